import { type ReactElement, useState } from 'react';
import { useCan } from '../cluster/permissions.ts';
import { useClock, useViewing } from '../cluster/viewing.ts';
import { ageText } from '../model/amount-text.ts';
import { objectRoute } from '../model/api-kind.ts';
import type { Application, Replica } from '../model/applications.ts';
import { ConditionText } from '../shell/mark.tsx';
import type { Routing } from '../shell/routing.ts';
import { Wide } from '../shell/wide.tsx';

const firstRows = 10;
const moreRows = 200;

interface ReplicaTableProps {
  readonly application: Application;
  /** The replica whose logs and graphs are shown. */
  readonly shown: Replica | undefined;
  readonly routing: Routing;
  onShell(pod: string): void;
}

export function ReplicaTable({ application, onShell, routing, shown }: ReplicaTableProps): ReactElement {
  const nowMs = useClock();
  const { moment } = useViewing();
  const { kind, name, namespace, replicas } = application;
  const mayExec = useCan({ verb: 'create', group: '', resource: 'pods', subresource: 'exec', namespace });
  const seesNodes = useCan({ verb: 'list', group: '', resource: 'nodes' });
  const [rowsMax, setRowsMax] = useState(firstRows);
  if (replicas.length === 0) return <p>There are no replicas.</p>;
  const rows = replicas.filter((replica, index) => index < rowsMax || replica === shown);
  const nodeCell = ({ name: pod, pod: { spec } }: Replica): ReactElement => {
    if (spec.nodeName === undefined)
      return <a href={routing.href({ view: 'why', chosen: [namespace, pod] })}>none: why?</a>;
    if (!seesNodes) return <span className="name">{spec.nodeName}</span>;
    return (
      <a className="name" href={routing.href({ view: 'fleet', chosen: ['node', spec.nodeName] })}>
        {spec.nodeName}
      </a>
    );
  };
  return (
    <>
      <Wide>
        <table className="replicas">
          <thead>
            <tr>
              {['Replica', 'State', 'Node', 'Restarts', 'Age'].map((title) => (
                <th key={title} scope="col">
                  {title}
                </th>
              ))}
              <th scope="col">
                <span className="unseen">Actions</span>
              </th>
            </tr>
          </thead>
          <tbody>
            {rows.map((replica) => {
              const { metadata, status } = replica.pod;
              const restarts = (status?.containerStatuses ?? []).reduce((sum, each) => sum + each.restartCount, 0);
              const chosen = replica === shown ? [kind, namespace, name] : [kind, namespace, name, replica.name];
              return (
                <tr key={metadata.uid} aria-current={replica === shown}>
                  <td>
                    <a className="name" href={routing.href({ chosen })}>
                      {replica.name}
                    </a>
                  </td>
                  <td>
                    <ConditionText health={replica.health} label={replica.label} />
                  </td>
                  <td>{nodeCell(replica)}</td>
                  <td className="figure">{restarts}</td>
                  <td className="figure">{ageText(metadata.creationTimestamp, nowMs)}</td>
                  <td>
                    <a
                      href={routing.href({ view: 'resources', chosen: objectRoute('pods', namespace, replica.name) })}
                      aria-label={`Details of ${replica.name}`}
                    >
                      Details
                    </a>
                    {mayExec && moment.kind === 'now' && status?.phase === 'Running' ? (
                      <button type="button" className="quiet" onClick={() => onShell(replica.name)}>
                        Shell
                      </button>
                    ) : null}
                  </td>
                </tr>
              );
            })}
          </tbody>
        </table>
      </Wide>
      {rows.length === replicas.length ? null : (
        <p className="tools">
          <button type="button" className="quiet" onClick={() => setRowsMax(rowsMax + moreRows)}>
            Show more
          </button>
          <small>
            {rows.length} of {replicas.length.toLocaleString('en')} replicas, unhealthy ones first
          </small>
        </p>
      )}
    </>
  );
}
