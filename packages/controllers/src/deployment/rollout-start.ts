import {
  canarySteps,
  isLastProven,
  isProven,
  monitorSeconds,
  type ReplicaSet,
  revisionNumber,
  type Stored,
  verdictOf,
  workloadMarksOf,
} from '@berth/api';
import type { View, Write } from '../controller.ts';
import { highestRevision } from '../deployment-revision.ts';
import { isDeleting } from '../ownership.ts';
import { markWrites } from '../rollout/revision-writes.ts';
import { wakerOf } from '../wakeables.ts';
import {
  allSets,
  type ClaimedDeploymentState,
  type DeploymentState,
  guaranteedAvailable,
  specReplicasOf,
  specSize,
  total,
} from './deployment-state.ts';
import { isRollingUpdate, rolloutBounds } from './rollout-bounds.ts';

/** When automatic rollback is switched on together with a new template, the revision that serves is marked before it is scaled down: it is the one to return to. */
export function rollbackTargetWrites({ current, deployment, old }: DeploymentState): readonly Write[] {
  if (
    specSize(current) > 0 ||
    monitorSeconds(deployment.metadata) === undefined ||
    [current, ...old].some(isLastProven)
  )
    return [];
  const [only, another] = old.filter((set) => specSize(set) > 0);
  const isAvailable = only !== undefined && another === undefined && guaranteedAvailable(only) >= specSize(only);
  return isAvailable ? markWrites(only, { proof: 'last' }) : [];
}

/** Whether the template replaces another one, and has not run since, or has yet to pass its monitoring. */
export function hasUntriedRevision({ current, deployment, old, serving }: ClaimedDeploymentState): boolean {
  if (old.length === 0 || deployment.spec.paused === true) return false;
  if (current === undefined || serving.restart !== undefined) return true;
  if (verdictOf(current) !== undefined) return false;
  const isMonitored = monitorSeconds(deployment.metadata) !== undefined;
  return isMonitored ? !isLastProven(current) : revisionNumber(current) < highestRevision(old);
}

/** False if a user has stopped it. The mark counts too, because a release can remove the autoscaler of a sleeping workload. */
function sleepsAtZero({ deployment }: DeploymentState, view: View): boolean {
  return workloadMarksOf(deployment).isSleeping || wakerOf(view, deployment) !== undefined;
}

/** Its autoscaler is about to wake it for a new revision. A status would call the rollout complete meanwhile. */
export function awaitsWake(state: ClaimedDeploymentState, view: View): boolean {
  const { deployment } = state;
  return specReplicasOf(deployment) === 0 && hasUntriedRevision(state) && sleepsAtZero(state, view);
}

/**
 * A Deployment that is woken with a new revision starts the stable one first, if that would have kept serving during the
 * rollout. A failing revision then causes no outage, and no canary step is skipped.
 */
export function wokenRevision(state: ClaimedDeploymentState, view: View): Stored<ReplicaSet> | undefined {
  const { deployment, serving } = state;
  const isWoken = specReplicasOf(deployment) > 0 && total(allSets(state), specSize) === 0;
  if (!isWoken || !isRollingUpdate(deployment) || !hasUntriedRevision(state) || serving.hasOpenSteps) return undefined;
  // The user may be undoing the stable revision.
  if (isProven(serving.candidate) || !sleepsAtZero(state, view)) return undefined;
  const keepsServing = rolloutBounds(deployment).maxUnavailable < specReplicasOf(deployment);
  if (!keepsServing && canarySteps(deployment.metadata).length === 0) return undefined;
  const earlier = state.old.filter((set) => !isDeleting(set) && verdictOf(set) === undefined);
  const latest = highestRevision(earlier);
  return earlier.find((set) => set === serving.stable) ?? earlier.find((set) => revisionNumber(set) === latest);
}
