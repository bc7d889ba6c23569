import type { Consumer, ConsumersResponse } from '@berth/api/health';
import { type ReactElement, useState } from 'react';
import { useApiQuery } from '../cluster/use-api-query.ts';
import { useViewing } from '../cluster/viewing.ts';
import { objectRoute } from '../model/api-kind.ts';
import { clockText, type Subject, subjectPath, valueText } from '../model/charts.ts';
import type { Routing } from '../shell/routing.ts';
import { FailureNote, UnknownView } from '../shell/when-known.tsx';
import { RoutePanel, refreshMs, UsagePanel } from './history-panels.tsx';

type Order = 'cpuCores' | 'memoryBytes';

const lists = [
  ['namespaces', 'Namespace'],
  ['workloads', 'Workload'],
  ['pods', 'Pod'],
  ['nodes', 'Node'],
] as const;
const rowsMax = 10;

/** The usage of the cluster or of the chosen namespace, and its largest consumers. */
export function MetricsView({ routing }: { readonly routing: Routing }): ReactElement {
  const { moment, namespace } = useViewing();
  const subject: Subject = namespace === undefined ? { kind: 'cluster' } : { kind: 'namespace', namespace };
  // The settled moment of the route is used, so that dragging the time slider sends no requests.
  const at = moment.kind === 'past' ? Date.parse(routing.route.at ?? '') : Number.NaN;
  const search = Number.isNaN(at) ? '' : `?at=${new Date(at).toISOString()}`;
  const consumers = useApiQuery<ConsumersResponse>(`${subjectPath(subject)}/consumers${search}`, {
    everyMs: refreshMs,
  });
  return (
    <div className="metrics">
      <h1>{namespace === undefined ? 'Usage of the cluster' : `Usage of the namespace ${namespace}`}</h1>
      {consumers.state === 'unknown' && consumers.cause === 'forbidden' ? (
        <UnknownView data={consumers} what="metrics" />
      ) : (
        <>
          <UsagePanel subject={subject} />
          {namespace !== undefined && (
            <section aria-label="Routes">
              <h2>Routes</h2>
              <RoutePanel namespace={namespace} />
            </section>
          )}
          <FailureNote data={consumers} what="the largest consumers" />
          {consumers.state === 'known' && <Consumers consumers={consumers.value} routing={routing} />}
        </>
      )}
    </div>
  );
}

function Consumers(props: { readonly consumers: ConsumersResponse; readonly routing: Routing }): ReactElement {
  const { consumers, routing } = props;
  const [order, setOrder] = useState<Order>('cpuCores');
  const filled = lists.filter(([list]) => consumers[list].length > 0);
  return (
    <section aria-label="Largest consumers">
      <div className="tools">
        <h2>Largest consumers at {clockText(consumers.atMs)}</h2>
        {filled.length > 0 && (
          <select aria-label="Order" value={order} onChange={({ target }) => setOrder(target.value as Order)}>
            <option value="cpuCores">By CPU</option>
            <option value="memoryBytes">By memory</option>
          </select>
        )}
      </div>
      {filled.length === 0 && <p className="graphs-note">No usage was reported for this time.</p>}
      <div className="consumers">
        {filled.map(([list, title]) => (
          <table key={list} aria-label={`Largest ${list}`}>
            <thead>
              <tr>
                <th scope="col">{title}</th>
                <th scope="col">CPU</th>
                <th scope="col">Memory</th>
              </tr>
            </thead>
            <tbody>
              {consumers[list]
                .toSorted((left, right) => right[order] - left[order])
                .slice(0, rowsMax)
                .map((each) => (
                  <ConsumerRow
                    key={`${each.resource} ${each.namespace} ${each.name}`}
                    consumer={each}
                    routing={routing}
                  />
                ))}
            </tbody>
          </table>
        ))}
      </div>
    </section>
  );
}

function ConsumerRow({ consumer, routing }: { readonly consumer: Consumer; readonly routing: Routing }): ReactElement {
  const { cpuCores, memoryBytes, name, namespace, resource } = consumer;
  const href = routing.href(
    resource === 'namespaces'
      ? { namespace: name }
      : { view: 'resources', chosen: objectRoute(resource, namespace, name) },
  );
  const place = routing.route.namespace === undefined ? namespace : undefined;
  const kind = resource.includes('.') ? resource.split('.')[0] : undefined;
  return (
    <tr>
      <td>
        <a className="name" href={href}>
          {name}
        </a>{' '}
        <small>{[kind, place].filter(Boolean).join(' in ')}</small>
      </td>
      <td>{valueText('cores', cpuCores)}</td>
      <td>{valueText('bytes', memoryBytes)}</td>
    </tr>
  );
}
