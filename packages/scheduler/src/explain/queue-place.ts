import type { Cluster } from '../cluster/cluster.ts';
import { type PodId, podState } from '../pod/pod-table.ts';
import type { NamespaceId, NamespaceShare } from '../pod/share-table.ts';

/** Where a pod without a node stands among the others. Pods that fit nowhere count too, although they delay nobody. */
export interface QueuePlace {
  /** The waiting pods of a higher priority. */
  readonly higherPriority: number;
  /** The waiting pods of its priority and namespace that are older. */
  readonly older: number;
  /** The namespaces with waiting pods of its priority, including its own, in the order in which they are served. */
  readonly namespaces: readonly (NamespaceShare & { readonly waiting: number })[];
}

/** Undefined for a pod that does not wait for the scheduler. */
export function queuePlaceOf({ pods, shares }: Cluster, pod: PodId): QueuePlace | undefined {
  const isWaiting = (each: PodId): boolean =>
    pods.state[each] === podState.pending || pods.state[each] === podState.parked;
  if (!isWaiting(pod)) return undefined;
  const priorityOf = (each: PodId): number => pods.priorities[each] as number;
  const namespaceOf = (each: PodId): NamespaceId => pods.namespaceOf(each);
  const waiting: PodId[] = [];
  for (let each = 0; each < pods.capacity; each += 1) if (isWaiting(each)) waiting.push(each);
  const peers = waiting
    .filter((each) => priorityOf(each) === priorityOf(pod))
    .sort((left, right) => (pods.precedes(left, right) ? -1 : 1));
  const byNamespace = Map.groupBy(peers, namespaceOf);
  return {
    higherPriority: waiting.filter((each) => priorityOf(each) > priorityOf(pod)).length,
    older: byNamespace.get(namespaceOf(pod))?.indexOf(pod) ?? 0,
    namespaces: [...byNamespace]
      .map(([id, { length }]) => ({ ...shares.shareOf(id), waiting: length }))
      .sort((left, right) => left.share / left.weight - right.share / right.weight),
  };
}
