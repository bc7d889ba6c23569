import type { Node } from '@berth/api';
import type { NodeMaintenance } from '@berth/api/maintenance';
import { type ReactElement, useEffect } from 'react';
import { ConsequenceList } from '../actions/confirmation.tsx';
import { ObjectActions } from '../actions/object-actions.tsx';
import { useApiKinds } from '../cluster/discovery.ts';
import { useListable } from '../cluster/listable.ts';
import { useCan } from '../cluster/permissions.ts';
import { UsageGraphs } from '../graphs/usage-graphs.tsx';
import { byteText, coreText } from '../model/amount-text.ts';
import { objectRoute } from '../model/api-kind.ts';
import { type FleetNode, type Measure, measures, type NodeLoad, shareOf } from '../model/fleet.ts';
import { isForbidden } from '../model/known.ts';
import { maintenanceKindId, openDrain } from '../model/node-drain.ts';
import { ConditionText } from '../shell/mark.tsx';
import type { Routing } from '../shell/routing.ts';
import { FailureNote, WhenKnown } from '../shell/when-known.tsx';

const amountTexts: Readonly<Record<Measure, readonly [string, (amount: number) => string]>> = {
  cpu: ['CPU', coreText],
  memory: ['Memory', byteText],
  pods: ['Pods', String],
};

/** The resources and pods of one node. */
export function NodeDetail({ node, routing }: { readonly node: FleetNode; readonly routing: Routing }): ReactElement {
  useEscape(() => {
    document.querySelector<HTMLElement>('a.node[aria-current="true"]')?.focus();
    routing.go({ chosen: [] });
  });
  return (
    <aside className="detail" aria-label={`Node ${node.name}`}>
      <header>
        <h2>{node.name}</h2>
        <a className="close" href={routing.href({ chosen: [] })} aria-label="Close">
          ×
        </a>
      </header>
      <p>
        <ConditionText health={node.health} label={node.label} />
      </p>
      <DrainState name={node.name} />
      <NodeTools name={node.name} routing={routing} />
      <WhenKnown data={node.load} what="the pods of this node">
        {(load) => <Load node={node} load={load} routing={routing} />}
      </WhenKnown>
      <UsageGraphs subject={{ kind: 'node', name: node.name }} />
    </aside>
  );
}

function DrainState({ name }: { readonly name: string }): ReactElement | null {
  const maintenances = useListable<NodeMaintenance>(maintenanceKindId, undefined);
  if (isForbidden(maintenances)) return null;
  if (maintenances.state !== 'known') return <FailureNote data={maintenances} what="the drains" />;
  const drain = openDrain(maintenances.value, name);
  if (drain === undefined) return null;
  return (
    <section aria-label="Drain">
      <p>{drain.text}</p>
      {drain.remaining.length > 0 && <ConsequenceList consequences={drain.remaining} />}
    </section>
  );
}

function Load({
  load: { pods, requested },
  node,
  routing,
}: {
  readonly node: FleetNode;
  readonly load: NodeLoad;
  readonly routing: Routing;
}): ReactElement {
  return (
    <>
      <dl className="amounts">
        {measures.map((measure) => {
          const [title, text] = amountTexts[measure];
          return (
            <div key={measure}>
              <dt>{title}</dt>
              <dd>
                <meter
                  min={0}
                  max={1}
                  value={shareOf(requested[measure], node.available[measure])}
                  aria-label={`${title} requested`}
                />
                {text(requested[measure])} of {text(node.available[measure])}
              </dd>
            </div>
          );
        })}
      </dl>
      <h3>{pods.length === 0 ? 'No pods' : 'Pods'}</h3>
      <ul className="pods">
        {pods.map((pod) => (
          <li key={pod.uid}>
            <a href={routing.href({ view: 'applications', chosen: ['pods', pod.namespace, pod.name] })}>
              <span className="name">{pod.name}</span>
              <small>{pod.namespace}</small>
            </a>
            <ConditionText health={pod.health} label={pod.label} />
          </li>
        ))}
      </ul>
    </>
  );
}

/** The links and actions of a node. The actions need the whole object, of which the fleet has only a summary. */
function NodeTools({ name, routing }: { readonly name: string; readonly routing: Routing }): ReactElement {
  const kind = useApiKinds()?.find(({ id }) => id === 'nodes');
  const nodes = useListable<Node>('nodes', undefined, `metadata.name=${name}`);
  const node = nodes.state === 'known' ? nodes.value[0] : undefined;
  const mayPlan = useCan({ verb: 'post', path: '/berth/v1/plan' });
  return (
    <>
      <p className="tools">
        <a href={routing.href({ view: 'resources', chosen: objectRoute('nodes', undefined, name) })}>
          Details and YAML
        </a>
        <a href={routing.href({ view: 'map', chosen: ['node', name] })}>
          {mayPlan ? 'Simulate its loss' : 'Show on the map'}
        </a>
      </p>
      <FailureNote data={nodes} what="the actions of this node" />
      {kind === undefined || node === undefined ? null : <ObjectActions kind={kind} object={node} routing={routing} />}
    </>
  );
}

/** Handles the Escape key, except in input fields and dialogs, where it has its own meaning. */
function useEscape(act: () => void): void {
  useEffect(() => {
    const look = ({ defaultPrevented, key, target }: KeyboardEvent): void => {
      if (key !== 'Escape' || defaultPrevented || target instanceof HTMLInputElement) return;
      if (document.querySelector('dialog[open]') === null) act();
    };
    document.addEventListener('keydown', look);
    return () => document.removeEventListener('keydown', look);
  });
}
