import { type ReactElement, useEffect } from 'react';
import { patchObject } from '../cluster/actions.ts';
import { byteText, coreText } from '../model/amount-text.ts';
import { type FleetNode, type Measure, measures, shareInUse } from '../model/fleet.ts';
import { ActionButton } from '../shell/action-button.tsx';
import { ConditionText } from '../shell/mark.tsx';
import type { Routing } from '../shell/routing.ts';

const amountTexts: Readonly<Record<Measure, readonly [string, (amount: number) => string]>> = {
  cpu: ['CPU', coreText],
  memory: ['Memory', byteText],
  pods: ['Pods', String],
};

/** A cordoned node gets no new pods. */
function cordon(unschedulable: boolean): object {
  return { spec: { unschedulable } };
}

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
      <p className="together">
        <ActionButton act={() => patchObject({ kind: 'nodes', name: node.name }, 'merge', cordon(!node.isCordoned))}>
          {node.isCordoned ? 'Uncordon' : 'Cordon'}
        </ActionButton>
      </p>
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
    </aside>
  );
}

/** Handles the Escape key, except in input fields, where it has its own meaning. */
function useEscape(act: () => void): void {
  useEffect(() => {
    const look = ({ key, target }: KeyboardEvent): void => {
      if (key === 'Escape' && !(target instanceof HTMLInputElement)) act();
    };
    document.addEventListener('keydown', look);
    return () => document.removeEventListener('keydown', look);
  });
}
