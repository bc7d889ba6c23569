import { type Pod, resources, type Stored } from '@berth/api';
import type { Now, View } from '../controller.ts';
import { presenceOf } from '../pod-disconnection.ts';
import { isFinished } from '../pod-state.ts';
import type { NodeLossSettings } from '../settings.ts';
import { type Family, isObserved, specSize, wantedReplicas } from './family.ts';
import type { Sizing } from './rolling-update.ts';

export interface RolloutStep {
  /** Undefined while the rollout waits for old pods. */
  readonly sizing: Sizing | undefined;
  /** When a disconnected pod is no longer waited for. */
  readonly lookAgainMs?: number;
}

/**
 * The `Recreate` strategy: all old pods terminate before a new one starts. Pods on a lost node are not waited for, just
 * as their ReplicaSet replaces them. While a disconnected pod is still waited for, the others keep running, because
 * they could not be replaced until that wait is over.
 */
export function recreationStep(family: Family, view: View, now: Now, settings: NodeLossSettings): RolloutStep {
  const presences = unfinishedOldPods(family, view).map((pod) => presenceOf(pod, view, now, settings));
  const waits = presences.flatMap((presence) => (presence.kind === 'waited-for' ? [presence.remainingMs] : []));
  if (waits.length > 0) {
    const lookAgainMs = Math.min(...waits);
    return { sizing: undefined, ...(Number.isFinite(lookAgainMs) ? { lookAgainMs } : {}) };
  }
  const living = family.old.filter((replicaSet) => specSize(replicaSet) > 0);
  if (living.length > 0) {
    const old = new Map(living.map(({ metadata }) => [metadata.name, 0]));
    return { sizing: { current: specSize(family.current), old } };
  }
  const haveEnded = presences.every(({ kind }) => kind === 'lost') && family.old.every(isObserved);
  return { sizing: haveEnded ? { current: wantedReplicas(family.deployment), old: new Map() } : undefined };
}

export function unfinishedOldPods({ old }: Family, view: View): readonly Stored<Pod>[] {
  return old.flatMap(({ metadata }) => view.of(resources.pods).ownedBy(metadata.uid)).filter((pod) => !isFinished(pod));
}
