import type { ApiClient } from '../client/api-client.ts';
import { formatTable } from '../terminal/table.ts';
import type { Terminal } from '../terminal/terminal.ts';

/** The response of `GET /berth/v1/explain/NAMESPACE/NAME`. */
interface PodExplanation {
  readonly namespace: string;
  readonly name: string;
  readonly state: string;
  readonly node?: string;
  readonly nodeCount: number;
  readonly fits: number;
  /** The number of nodes for each rejection reason. */
  readonly reasons: Readonly<Record<string, number>>;
  readonly nodes: readonly {
    readonly node: string;
    readonly refusals: readonly { readonly rule: string; readonly reasons: readonly string[] }[];
    readonly score?: number;
    readonly parts: readonly { readonly rule: string; readonly points: number }[];
  }[];
  readonly suggestions: readonly { readonly text: string }[];
}

/** `berth explain pod NAME`: prints each scheduling rule's result on each node, and what would make the pod fit. */
export async function explain(
  client: ApiClient,
  terminal: Terminal,
  type: string,
  name: string,
  { namespace = client.namespace, nodes }: { readonly namespace?: string; readonly nodes?: number },
): Promise<number> {
  if (!['pod', 'pods', 'po'].includes(type))
    throw new Error(`only pods can be explained, got ${type}; use berth explain pod NAME`);
  const path = `/berth/v1/explain/${encodeURIComponent(namespace)}/${encodeURIComponent(name)}`;
  const explanation = await client.json<PodExplanation>({ path, query: { nodes } });
  const place =
    explanation.node === undefined ? `is ${explanation.state}` : `is ${explanation.state}, on ${explanation.node}`;
  terminal.line(
    `pod ${explanation.namespace}/${explanation.name} ${place}; it fits on ${explanation.fits} of ${explanation.nodeCount} nodes`,
  );
  const reasons = Object.entries(explanation.reasons).sort(([, left], [, right]) => right - left);
  for (const [reason, count] of reasons) terminal.line(`  ${count} x ${reason}`);
  terminal.line();
  const rows = explanation.nodes.map(({ node, refusals, score, parts }) =>
    refusals.length === 0
      ? [node, String(score ?? ''), parts.map(({ rule, points }) => `${rule} ${points}`).join(', ')]
      : [node, '-', refusals.flatMap(({ rule, reasons: why }) => why.map((each) => `${rule}: ${each}`)).join('; ')],
  );
  for (const line of formatTable([['NODE', 'SCORE', 'WHY'], ...rows])) terminal.line(line);
  const hidden = explanation.nodeCount - explanation.nodes.length;
  if (hidden > 0) terminal.line(`and ${hidden} more: --nodes ${explanation.nodeCount}`);
  if (explanation.suggestions.length > 0) terminal.line();
  for (const { text } of explanation.suggestions) terminal.line(text);
  return 0;
}
