import { type Taint, unreachable } from '@berth/api';

/** One thing to do. */
export type Change =
  /** Reduce the pod's requests to at most these amounts. */
  | { readonly kind: 'request'; readonly atMost: Readonly<Record<string, string>> }
  /** The node is changed. */
  | {
      readonly kind: 'node';
      readonly node: string;
      readonly uncordon: boolean;
      readonly removeTaints: readonly Taint[];
      readonly addLabels: Readonly<Record<string, string>>;
    }
  /** Pods leave the node. */
  | { readonly kind: 'evict'; readonly uids: readonly string[] };

/** What would make a pod fit on a node: all of the changes together. */
export interface Suggestion {
  readonly node: string;
  readonly changes: readonly Change[];
  /** A human-readable description. */
  readonly text: string;
}

/** `NAMESPACE/NAME` of a pod; undefined for one that the reader may not see. */
type NameOfPod = (uid: string) => string | undefined;

export function suggestionText(node: string, changes: readonly Change[], nameOfPod: NameOfPod): string {
  return `would fit on ${node} if ${changes.map((change) => changeText(change, nameOfPod)).join(' and ')}`;
}

/** The same suggestion for a reader who may see only some pods: the others are counted, without their names and uids. */
export function withVisiblePods({ changes, node }: Suggestion, nameOfPod: NameOfPod): Suggestion {
  const visible = changes.map((change) =>
    change.kind === 'evict' ? { ...change, uids: change.uids.filter((uid) => nameOfPod(uid) !== undefined) } : change,
  );
  return { node, changes: visible, text: suggestionText(node, changes, nameOfPod) };
}

function podsText(uids: readonly string[], nameOfPod: NameOfPod): string {
  const names = uids.flatMap((uid) => nameOfPod(uid) ?? []);
  const hidden = uids.length - names.length;
  const others = hidden === 0 ? [] : [`${hidden} ${hidden === 1 ? 'pod' : 'pods'} that you may not read`];
  return [...names, ...others].join(', ');
}

function changeText(change: Change, nameOfPod: NameOfPod): string {
  switch (change.kind) {
    case 'request':
      return `it requested at most ${Object.entries(change.atMost)
        .map(([resource, amount]) => `${amount} ${resource}`)
        .join(', ')}`;
    case 'node':
      return nodeText(change);
    case 'evict':
      return `${podsText(change.uids, nameOfPod)} were evicted from the node`;
    default:
      return unreachable(change);
  }
}

function nodeText({ uncordon, removeTaints, addLabels }: Extract<Change, { kind: 'node' }>): string {
  const labels = Object.entries(addLabels).map(([key, value]) => `${key}=${value}`);
  const taints = removeTaints.map(
    ({ key, value, effect }) => `${key}${value === undefined ? '' : `=${value}`}:${effect}`,
  );
  return [
    ...(uncordon ? ['the node were uncordoned'] : []),
    ...(taints.length === 0 ? [] : [`the node did not have the taint ${taints.join(', ')}`]),
    ...(labels.length === 0 ? [] : [`the node had the label ${labels.join(', ')}`]),
  ].join(' and ');
}
