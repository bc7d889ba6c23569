import { type Pod, resources, type Stored } from '@berth/api';
import type { Now, View } from '../controller.ts';
import { presenceOf } from '../pod-disconnection.ts';
import { isFinished } from '../pod-state.ts';
import type { NodeLossSettings } from '../settings.ts';
import { type DeploymentState, isObserved, specReplicasOf, specSize } from './deployment-state.ts';
import type { Sizing } from './rolling-update.ts';

interface RolloutStep {
  /** Undefined while the rollout waits for old pods. */
  readonly sizing: Sizing | undefined;
  /** When a disconnected pod is no longer waited for. */
  readonly recheckInMs?: number;
}

/**
 * The `Recreate` strategy: all old pods terminate before a new one starts. Pods on a lost node are not waited for, just
 * as their ReplicaSet replaces them. While a disconnected pod is still waited for, the others keep running, because
 * they could not be replaced until that wait is over.
 */
export function recreationStep(state: DeploymentState, view: View, now: Now, settings: NodeLossSettings): RolloutStep {
  const presences = unfinishedOldPods(state, view).map((pod) => presenceOf(pod, view, now, settings));
  const waits = presences.flatMap((presence) => (presence.kind === 'waited-for' ? [presence.remainingMs] : []));
  if (waits.length > 0) {
    const recheckInMs = Math.min(...waits);
    return { sizing: undefined, ...(Number.isFinite(recheckInMs) ? { recheckInMs } : {}) };
  }
  const active = state.old.filter((replicaSet) => specSize(replicaSet) > 0);
  if (active.length > 0) {
    const old = new Map(active.map(({ metadata }) => [metadata.name, 0]));
    return { sizing: { current: specSize(state.current), old } };
  }
  const haveTerminated = presences.every(({ kind }) => kind === 'lost') && state.old.every(isObserved);
  return { sizing: haveTerminated ? { current: specReplicasOf(state.deployment), old: new Map() } : undefined };
}

export function unfinishedOldPods({ old }: DeploymentState, view: View): readonly Stored<Pod>[] {
  return old.flatMap(({ metadata }) => view.of(resources.pods).ownedBy(metadata.uid)).filter((pod) => !isFinished(pod));
}
