import type { Node } from '@berth/api';
import { type ReactElement, useEffect } from 'react';
import { ObjectActions } from '../actions/object-actions.tsx';
import { useApiKinds } from '../cluster/discovery.ts';
import { useListable } from '../cluster/listable.ts';
import { useCan } from '../cluster/permissions.ts';
import { UsageGraphs } from '../graphs/usage-graphs.tsx';
import { byteText, coreText } from '../model/amount-text.ts';
import { objectRoute } from '../model/api-kind.ts';
import { type FleetNode, type Measure, measures, shareInUse } from '../model/fleet.ts';
import { ConditionText } from '../shell/mark.tsx';
import type { Routing } from '../shell/routing.ts';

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
      <NodeTools name={node.name} routing={routing} />
      <dl className="amounts">
        {measures.map((measure) => {
          const [title, text] = amountTexts[measure];
          return (
            <div key={measure}>
              <dt>{title}</dt>
              <dd>
                <meter min={0} max={1} value={shareInUse(node, measure)} aria-label={`${title} requested`} />
                {text(node.requested[measure])} of {text(node.available[measure])}
              </dd>
            </div>
          );
        })}
      </dl>
      <h3>{node.pods.length === 0 ? 'No pods' : 'Pods'}</h3>
      <ul className="pods">
        {node.pods.map((pod) => (
          <li key={pod.uid}>
            <a href={routing.href({ view: 'applications', chosen: ['pods', pod.namespace, pod.name] })}>
              <span className="name">{pod.name}</span>
              <small>{pod.namespace}</small>
            </a>
            <ConditionText health={pod.health} label={pod.label} />
          </li>
        ))}
      </ul>
      <UsageGraphs subject={{ kind: 'node', name: node.name }} />
    </aside>
  );
}

/** The links and actions of a node. The actions need the whole object, of which the fleet has only a summary. */
function NodeTools({ name, routing }: { readonly name: string; readonly routing: Routing }): ReactElement {
  const kind = useApiKinds()?.find(({ id }) => id === 'nodes');
  const [node] = useListable<Node>('nodes', undefined, `metadata.name=${name}`).items;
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
      {kind === undefined || node === undefined ? null : <ObjectActions kind={kind} object={node} routing={routing} />}
    </>
  );
}

/** Handles the Escape key, except in input fields and dialogs, where it has its own meaning. */
function useEscape(act: () => void): void {
  useEffect(() => {
    const look = ({ key, target }: KeyboardEvent): void => {
      if (key !== 'Escape' || target instanceof HTMLInputElement) return;
      if (document.querySelector('dialog[open]') === null) act();
    };
    document.addEventListener('keydown', look);
    return () => document.removeEventListener('keydown', look);
  });
}
