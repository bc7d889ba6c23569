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
  readonly share?: Share;
  readonly wait?: string;
  readonly queue?: {
    readonly higherPriority: number;
    readonly older: number;
    /** The number of namespaces that are served first. `namespaces` lacks those that the user may not see. */
    readonly ahead: number;
    readonly namespaces: readonly (Share & { readonly waiting: number })[];
  };
  readonly avoided?: readonly { readonly node: string; readonly causes: Readonly<Record<string, number>> }[];
}

interface Share {
  readonly namespace: string;
  readonly weight: number;
  readonly resource?: string;
  readonly share: number;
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
  if (explanation.wait !== undefined) terminal.line(`the pod is ${explanation.wait}`);
  terminal.line();
  const rows = explanation.nodes.map(({ node, refusals, score, parts }) =>
    refusals.length === 0
      ? [node, String(score ?? ''), parts.map(({ rule, points }) => `${rule} ${points}`).join(', ')]
      : [node, '-', refusals.flatMap(({ rule, reasons: why }) => why.map((each) => `${rule}: ${each}`)).join('; ')],
  );
  for (const line of formatTable([['NODE', 'SCORE', 'WHY'], ...rows])) terminal.line(line);
  const hidden = explanation.nodeCount - explanation.nodes.length;
  if (hidden > 0) terminal.line(`and ${hidden} more: --nodes ${explanation.nodeCount}`);
  for (const { causes, node } of explanation.avoided ?? []) {
    const counts = Object.entries(causes).map(([cause, count]) => `${count} x ${cause}`);
    terminal.line(
      `${node} is avoided: this workload keeps failing there (${counts.join(', ')}), and runs well elsewhere`,
    );
  }
  for (const line of shareLines(explanation)) terminal.line(line);
  if (explanation.suggestions.length > 0) terminal.line();
  for (const { text } of explanation.suggestions) terminal.line(text);
  return 0;
}

function shareLines({ queue, share }: PodExplanation): readonly string[] {
  if (share === undefined) return [];
  const percent = (part: number): string => `${Number((100 * part).toPrecision(3))}%`;
  const held = (each: Share): string =>
    each.resource === undefined ? '0%' : `${percent(each.share)} of ${each.resource}`;
  const own = ['', `namespace ${share.namespace} has the weight ${share.weight} and holds ${held(share)}`];
  if (queue === undefined) return own;
  const { ahead, higherPriority, namespaces, older } = queue;
  const before = [
    ...(higherPriority > 0 ? [`${higherPriority} pod(s) of a higher priority`] : []),
    ...(ahead > 0 ? [`the pods of ${ahead} namespace(s) with a lower share for their weight`] : []),
    ...(older > 0 ? [`${older} older pod(s) of this namespace`] : []),
  ];
  const rows = namespaces.map((each) => [
    each.namespace,
    String(each.weight),
    held(each),
    percent(each.share / each.weight),
    String(each.waiting),
  ]);
  return [
    ...own,
    before.length === 0
      ? 'the pod is first in the queue; while it does not fit, later pods that fit are placed'
      : `served first, if they fit: ${before.join('; ')}`,
    ...(rows.length > 1 ? formatTable([['NAMESPACE', 'WEIGHT', 'SHARE', 'PER WEIGHT', 'WAITING'], ...rows]) : []),
  ];
}
