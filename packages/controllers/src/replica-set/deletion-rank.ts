import type { Pod, Stored } from '@berth/api';
import { compareText } from '../object-key.ts';
import type { DomainOf } from '../upgrade-domains.ts';
import type { CountedPod } from './pod-counts.ts';
import { replacedPod } from './replacement.ts';

const deletionCostAnnotation = 'controller.kubernetes.io/pod-deletion-cost';

/**
 * Sorts pods in the order in which they should be deleted. This is the order of Kubernetes (unassigned, pending, not
 * ready, deletion cost, more pods on the same node, newer) with three additions. Pods on an unreachable node, pods that
 * are ready but not yet available, and replacements whose original has returned are deleted early. The last rule lets a
 * returning node keep its containers. `domainOf` is set for a rollout by upgrade domain.
 */
export function rankForDeletion(pods: readonly CountedPod[], domainOf: DomainOf = () => ''): readonly CountedPod[] {
  const names = new Set(pods.map(({ pod }) => pod.metadata.name));
  const perNode = countPerNode(pods);
  const domains = [...new Set(pods.map(({ pod }) => domainOf(pod.spec.nodeName)))].sort(compareText);
  const turnOf = ({ spec }: Stored<Pod>): number => domains.indexOf(domainOf(spec.nodeName));
  const criteria = pods.map((counted) => ({ counted, rank: rankOf(counted, names, perNode, turnOf) }));
  criteria.sort(
    (left, right) =>
      compareRanks(left.rank, right.rank) ||
      compareText(creationTime(right.counted.pod), creationTime(left.counted.pod)) ||
      compareText(left.counted.pod.metadata.name, right.counted.pod.metadata.name),
  );
  return criteria.map(({ counted }) => counted);
}

/** Ranks are compared element by element. The smaller rank is deleted first. */
function rankOf(
  { pod, ready, available, disconnected }: CountedPod,
  names: ReadonlySet<string>,
  perNode: ReadonlyMap<string, number>,
  turnOf: (pod: Stored<Pod>) => number,
): readonly number[] {
  const original = replacedPod(pod);
  return [
    isAssigned(pod) ? 1 : 0,
    disconnected ? 0 : 1,
    pod.status?.phase === 'Running' ? 1 : 0,
    ready ? 1 : 0,
    available ? 1 : 0,
    turnOf(pod),
    original !== undefined && names.has(original) ? 0 : 1,
    deletionCost(pod),
    -(perNode.get(pod.spec.nodeName ?? '') ?? 0),
  ];
}

function compareRanks(left: readonly number[], right: readonly number[]): number {
  for (const [at, value] of left.entries()) {
    const difference = value - (right[at] ?? 0);
    if (difference !== 0) return difference;
  }
  return 0;
}

function countPerNode(pods: readonly CountedPod[]): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const { pod } of pods)
    if (isAssigned(pod)) counts.set(pod.spec.nodeName ?? '', (counts.get(pod.spec.nodeName ?? '') ?? 0) + 1);
  return counts;
}

function isAssigned(pod: Stored<Pod>): boolean {
  return (pod.spec.nodeName ?? '') !== '';
}

function deletionCost(pod: Stored<Pod>): number {
  const cost = Number(pod.metadata.annotations?.[deletionCostAnnotation] ?? '0');
  return Number.isSafeInteger(cost) ? cost : 0;
}

function creationTime(pod: Stored<Pod>): string {
  return pod.metadata.creationTimestamp;
}
