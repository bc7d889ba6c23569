import type { Pod, ReplicaSet, Stored } from '@berth/api';
import type { Now, View } from '../controller.ts';
import { servingInMs } from '../endpoints/service-pods.ts';
import { presenceOf } from '../pod-disconnection.ts';
import { isActive, isFinished } from '../pod-state.ts';
import type { NodeLossSettings } from '../settings.ts';
import { replacedPod } from './replacement.ts';

/** A pod that counts as a replica, with the properties that rank it for deletion. */
export interface CountedPod {
  readonly pod: Stored<Pod>;
  readonly ready: boolean;
  readonly available: boolean;
  readonly disconnected: boolean;
}

/** The pods of a ReplicaSet, classified by whether they count as replicas. */
export interface PodCounts {
  readonly counted: readonly CountedPod[];
  /**
   * Pods on lost nodes, or restarting after their node returned. They are replaced and not counted, but kept in case
   * they recover.
   */
  readonly lost: readonly Stored<Pod>[];
  /** The number of pods that are being deleted and have not finished. */
  readonly terminating: number;
  /** The time until a timeout changes the classification of a pod, if any. */
  readonly changesInMs: number | undefined;
}

/**
 * How long a pod has to become ready again after its node returns, for example from a reboot, before its replacement
 * becomes permanent.
 */
const restartGraceMs = 120_000;

export function countPods(
  replicaSet: Stored<ReplicaSet>,
  pods: readonly Stored<Pod>[],
  view: View,
  now: Now,
  settings: NodeLossSettings,
): PodCounts {
  const minReadySeconds = replicaSet.spec.minReadySeconds ?? 0;
  // A replaced pod stays lost until its mark is removed, even if its node's session flaps.
  const replaced = new Set(pods.filter(isActive).map(replacedPod));
  const counted: CountedPod[] = [];
  const lost: Stored<Pod>[] = [];
  let changesInMs = Number.POSITIVE_INFINITY;
  let terminating = 0;
  for (const pod of pods) {
    if (!isActive(pod)) {
      if (!isFinished(pod)) terminating += 1;
      continue;
    }
    const presence = presenceOf(pod, view, now, settings);
    if (presence.kind === 'lost' || (presence.kind === 'waited-for' && replaced.has(pod.metadata.name))) {
      lost.push(pod);
      continue;
    }
    if (presence.kind === 'waited-for') changesInMs = Math.min(changesInMs, presence.remainingMs);
    const availableIn = servingInMs(pod, minReadySeconds, view, now);
    if (availableIn !== undefined && availableIn > 0) changesInMs = Math.min(changesInMs, availableIn);
    counted.push({
      pod,
      ready: availableIn !== undefined,
      available: availableIn === 0,
      disconnected: presence.kind === 'waited-for',
    });
  }
  const restarting = restartingOriginals(replicaSet, counted, view, now);
  changesInMs = Math.min(changesInMs, ...restarting.values());
  return {
    counted: counted.filter(({ pod }) => !restarting.has(pod)),
    lost: [...lost, ...restarting.keys()],
    terminating,
    changesInMs: Number.isFinite(changesInMs) ? changesInMs : undefined,
  };
}

/**
 * Replaced pods that are restarting on their returned node, with their remaining grace period. If they were counted
 * now, they would be deleted as the unready surplus, and every reboot would move a node's pods permanently.
 */
function restartingOriginals(
  { spec }: Stored<ReplicaSet>,
  counted: readonly CountedPod[],
  view: View,
  now: Now,
): ReadonlyMap<Stored<Pod>, number> {
  const surplus = counted.length - (spec.replicas ?? 1);
  if (surplus <= 0) return new Map();
  const replaced = new Set(
    counted.filter(({ pod }) => (pod.spec.nodeName ?? '') !== '').map(({ pod }) => replacedPod(pod)),
  );
  const graceMs = restartGraceMs + (spec.minReadySeconds ?? 0) * 1_000;
  const restarting = counted.flatMap(({ available, pod }) => {
    if (available || !replaced.has(pod.metadata.name)) return [];
    const session = view.nodeSession(pod.spec.nodeName ?? '');
    const remainingMs = (session?.sinceMonotonicMs ?? now.observingSinceMonotonicMs) + graceMs - now.monotonicMs;
    return remainingMs > 0 ? [[pod, remainingMs] as const] : [];
  });
  return new Map(restarting.slice(0, surplus));
}
