import { type ReplicaSet, resources, type Stored, waitsForWorkloads } from '@berth/api';
import {
  canarySteps,
  isLastProven,
  isProven,
  monitorSeconds,
  revisionNumber,
  verdictOf,
  workloadMarksOf,
} from '@berth/api/rollout';
import type { AnyObject, Now, View } from '../controller.ts';
import { highestRevision } from '../deployment-revision.ts';
import { hasPassedJobs } from '../order/upgrade-order.ts';
import { isDeleting } from '../ownership.ts';
import { newPod } from '../rollout/pod-writes.ts';
import { wakerOf } from '../wakeables.ts';
import { canaryEvidence } from './canary-evidence.ts';
import { currentAnnotations, withRevision } from './deployment-annotations.ts';
import { deadlineInMs } from './deployment-progress.ts';
import {
  allSets,
  type ClaimedDeploymentState,
  type DeploymentRollout,
  specReplicasOf,
  specSize,
  total,
} from './deployment-state.ts';
import { isScalingEvent } from './proportional-scaling.ts';
import { creationWrites } from './replica-set-writes.ts';
import { isRollingUpdate, rolloutBounds } from './rollout-bounds.ts';

export function deploymentRollout(state: ClaimedDeploymentState, view: View, now: Now): DeploymentRollout {
  const { current, deployment, serving } = state;
  const { maxSurge, maxUnavailable } = rolloutBounds(deployment);
  const wanted = specReplicasOf(deployment);
  const revisions = allSets(state);
  const podsOf = ({ metadata }: AnyObject) => view.of(resources.pods).ownedBy(metadata.uid);
  // At zero replicas, its autoscaler is about to wake it.
  const isWaking = wanted === 0 ? awaitsTrial(state, view) : wokenRevision(state, view) !== undefined;
  const rollout: DeploymentRollout = {
    ...state,
    workload: deployment,
    view,
    now,
    revisions,
    newest: current,
    suspension: isWaking ? 'waking' : deployment.spec.paused === true || isScalingEvent(state) ? 'paused' : undefined,
    maxUnavailable: isRollingUpdate(deployment) ? maxUnavailable : Number.POSITIVE_INFINITY,
    stopsFirst:
      specSize(serving.restart ? serving.candidate : current) === 0 && (maxSurge === 0 || maxUnavailable >= wanted),
    wantsReplica: () => wanted > 0,
    podsOf,
    // A pod that is lost or evicted meanwhile is replaced from its own revision.
    hasStarted: (set) => specSize(set) > 0 && (hasPassedJobs(set) || !podsOf(set).every(waitsForWorkloads)),
    evidence: () => ({ ...canaryEvidence(rollout), isOverdue: (deadlineInMs(rollout) ?? 1) <= 0 }),
    podOf: (set) => newPod(set, set.spec.template ?? {}),
    creationWrites: (template) => creationWrites(rollout, template, 0, {}),
    renumbered(set, number) {
      const before = set.metadata.annotations;
      const annotations =
        set === current ? currentAnnotations(before, deployment.metadata, number) : withRevision(before, number);
      return { ...set, metadata: { ...set.metadata, annotations } };
    },
  };
  return rollout;
}

/** Whether the template replaces another one, and has not run since, or has yet to pass its monitoring. */
export function hasUntriedRevision({ current, deployment, old, serving }: ClaimedDeploymentState): boolean {
  if (old.length === 0 || deployment.spec.paused === true) return false;
  if (current === undefined || serving.restart !== undefined) return true;
  if (verdictOf(current) !== undefined) return false;
  const isMonitored = monitorSeconds(deployment.metadata) !== undefined;
  return isMonitored ? !isLastProven(current) : revisionNumber(current) < highestRevision(old);
}

/** Whether it sleeps or has slept with an untried revision. The mark counts too, because a release can remove the autoscaler. */
function awaitsTrial(state: ClaimedDeploymentState, view: View): boolean {
  const { deployment } = state;
  return (
    hasUntriedRevision(state) && (workloadMarksOf(deployment).isSleeping || wakerOf(view, deployment) !== undefined)
  );
}

/**
 * A Deployment that is woken with a new revision starts the stable one first, if that would have kept serving during the
 * rollout. A failing revision then causes no outage, and no canary step is skipped.
 */
export function wokenRevision(state: ClaimedDeploymentState, view: View): Stored<ReplicaSet> | undefined {
  const { deployment, serving } = state;
  const isWoken = specReplicasOf(deployment) > 0 && total(allSets(state), specSize) === 0;
  if (!isWoken || !isRollingUpdate(deployment) || !awaitsTrial(state, view) || serving.hasOpenSteps) return undefined;
  // The user may be undoing the stable revision.
  if (isProven(serving.candidate)) return undefined;
  const keepsServing = rolloutBounds(deployment).maxUnavailable < specReplicasOf(deployment);
  if (!keepsServing && canarySteps(deployment.metadata).length === 0) return undefined;
  const earlier = state.old.filter((set) => !isDeleting(set) && verdictOf(set) === undefined);
  const latest = highestRevision(earlier);
  return earlier.find((set) => set === serving.stable) ?? earlier.find((set) => revisionNumber(set) === latest);
}
