import type { Pod, Stored } from '@berth/api';
import { type ReactElement, useMemo } from 'react';
import { useApiQuery } from '../cluster/use-api-query.ts';
import { mapKnown } from '../model/known.ts';
import { type Explanation, type VerdictGroup, verdictTable } from '../model/placement.ts';
import { StaleNote, UnknownNote } from '../shell/when-known.tsx';
import { Wide } from '../shell/wide.tsx';
import '../style/why.css';

/** The number of nodes to request results for, enough for a whole large cluster. */
const nodesMax = 2_000;

/** Shows why a pod is unschedulable, rule by rule, and what would make it fit. */
export function PlacementReasons({ pod }: { readonly pod: Stored<Pod> }): ReactElement {
  const { name, namespace = '', resourceVersion } = pod.metadata;
  const path = `/berth/v1/explain/${encodeURIComponent(namespace)}/${encodeURIComponent(name)}?nodes=${nodesMax}`;
  const explanation = useApiQuery<Explanation>(path, { of: resourceVersion });
  const shown = useMemo(
    () => mapKnown(explanation, (value) => ({ value, table: verdictTable(value.nodes) })),
    [explanation],
  );
  const what = `the decision of ${pod.spec.schedulerName ?? 'the scheduler'}`;
  if (shown.state !== 'known') return <UnknownNote data={shown} what={what} />;
  const { table, value } = shown.value;
  return (
    <>
      <StaleNote data={shown} what={what} />
      {value.suggestions.length === 0 ? null : (
        <section aria-labelledby="help-title">
          <h3 id="help-title">Suggestions</h3>
          <ul className="sentences">
            {value.suggestions.map(({ text }) => (
              <li key={text}>It {text}.</li>
            ))}
          </ul>
        </section>
      )}
      <section aria-labelledby="rules-title">
        <h3 id="rules-title">
          {value.fits} of {value.nodeCount} nodes can run this pod
        </h3>
        <Wide>
          <table className="verdicts">
            <thead>
              <tr>
                <th scope="col">Nodes</th>
                {table.rules.map((rule) => (
                  <th scope="col" key={rule}>
                    {wordsOf(rule)}
                  </th>
                ))}
              </tr>
            </thead>
            <tbody>
              {table.groups.map((group) => (
                <tr key={group.nodes[0]}>
                  <th scope="row">
                    <NodeNames group={group} />
                  </th>
                  {table.rules.map((rule) => (
                    <td key={rule}>{group.reasons.get(rule) ?? <span className="fits">passes</span>}</td>
                  ))}
                </tr>
              ))}
            </tbody>
          </table>
        </Wide>
      </section>
    </>
  );
}

const namesMax = 3;

function NodeNames({ group: { nodes } }: { readonly group: VerdictGroup }): ReactElement {
  if (nodes.length <= namesMax) return <span className="name">{nodes.join(', ')}</span>;
  return (
    <details>
      <summary>{nodes.length} nodes</summary>
      <span className="name">{nodes.join(', ')}</span>
    </details>
  );
}

/** Turns `NodeResourcesFit` into `Node resources fit`. */
function wordsOf(rule: string): string {
  const words = rule.replaceAll(/(?<=[a-z])(?=[A-Z])/g, ' ').toLowerCase();
  return words.charAt(0).toUpperCase() + words.slice(1);
}
