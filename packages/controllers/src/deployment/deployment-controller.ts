import {
  type DeploymentCondition,
  type DeploymentStatus,
  type HealthReport,
  hasAutoRollback,
  isProven,
  labelSelectorTerms,
  matchesLabels,
  monitorSeconds,
  type Pod,
  type PodTemplateSpec,
  resources,
  revisionNumber,
  type Stored,
  upgradeDomainLabel,
} from '@berth/api';
import type { AnyObject, Controller, Now, ObjectKey, Plan, View, Write, WriteRejection } from '../controller.ts';
import { keyOf, objectKey } from '../object-key.ts';
import { expectsJob, jobWaitWrites } from '../order/pod-dependency.ts';
import { controllerOf, isDeleting } from '../ownership.ts';
import { looksUnhealthy, replicaLimits } from '../replica-health.ts';
import { awaitsRevisions } from '../revision-history.ts';
import { evaluateRollout, notEvaluated, type Verdict } from '../rollout/rollout-verdict.ts';
import { awaitsResponse, unansweredWrites } from '../rollout/unanswered-mark.ts';
import { dependencyPollMs, waitEvents } from '../rollout/wait-condition.ts';
import type { NodeLossSettings } from '../settings.ts';
import {
  followsRejection,
  markWrites,
  type RolloutTarget,
  renumberingWrites,
  rollbackWrites,
  rolloutTargetOf,
  sizesOf,
} from './auto-rollback.ts';
import { canaryEvidence } from './canary-evidence.ts';
import { canaryWait, waitsForOtherCanary } from './canary-wait.ts';
import {
  deadlineInMs,
  hasDeadline,
  isComplete,
  isOverdue,
  progressCondition,
  setProgress,
  withoutRollbackCondition,
  withPauseCondition,
  withProgressCondition,
  withRollbackConditions,
} from './deployment-progress.ts';
import {
  allSets,
  type ClaimedDeploymentState,
  type DeploymentState,
  readDeploymentState,
  specSize,
} from './deployment-state.ts';
import { deploymentStatus, statusWrites, updatedReplicas } from './deployment-status.ts';
import { isScalingEvent, proportionalSizes } from './proportional-scaling.ts';
import { type RolloutStep, recreationStep } from './recreation.ts';
import { creationWrite, currentHash, nextRevision, updateWrites } from './replica-set-writes.ts';
import { cleanupWrites } from './revision-history.ts';
import type { Sizing } from './rolling-update.ts';
import { isRollingUpdate } from './rollout-bounds.ts';
import {
  awaitsWake,
  isRestartHeld,
  rollbackTargetWrites,
  stableStartWrites,
  waitForDependencies,
} from './rollout-start.ts';
import {
  endingWrites,
  nextSteps,
  pausedStepWrites,
  stepAnnotations,
  steppedSizes,
  stepWrites,
} from './rollout-steps.ts';
import { blocksRollout, isWaiting, reasonsWithoutEvent, withWaitingCondition } from './rollout-wait.ts';

const { deployments } = resources;
const { replicaSets } = resources;

/** Traffic, the releases of servers, and changes of nodes or dependencies do not wake a Deployment. */
const stepPollMs = 1_000;

/** Rolls out Deployments by scaling one ReplicaSet per pod template. */
export function deploymentController(settings: NodeLossSettings): Controller {
  return {
    name: 'deployment',
    sharesThrottle: true,
    watches: [
      { resource: deployments.resource, keys: (object) => [objectKey(object)] },
      { resource: replicaSets.resource, keys: deploymentsOfReplicaSet },
      { resource: 'pods', whileAny: [deployments.resource], keys: concernedDeploymentOfPod },
      { resource: resources.healthReports.resource, keys: deploymentOfReport },
    ],
    reconcile(view, key, now): Plan {
      const deployment = view.of(deployments).get(key);
      if (deployment === undefined || awaitsRevisions(deployment)) return { writes: [] };
      const state = readDeploymentState(view, deployment);
      if (isDeleting(deployment)) return withoutRollout(state, { sized: [], cleaned: [] }, view, now);
      const jobWaits = jobWaitWrites(allSets(state), state.serving, view, now);
      if (jobWaits.length > 0) return { writes: [...state.claims, ...jobWaits] };
      if (awaitsWake(state, view) || expectsJob(state.current, now))
        return { writes: state.claims, requeueAfterMs: stepPollMs };
      const target = rolloutTargetOf(state);
      const ending = endingWrites(state, target, view, now);
      if (ending.length > 0) return { writes: [...state.claims, ...ending] };
      // A canary keeps its step, and is still evaluated, while the Deployment is paused or scaled.
      if (state.serving.hasOpenSteps) return rollout(state, view, now, settings);
      if (deployment.spec.paused === true || isScalingEvent(state)) {
        const moved = pausedStepWrites(target.state, view);
        if (moved.length > 0) return { writes: [...state.claims, ...moved] };
        const sized = updateWrites(
          state,
          sizesOf(state, target, proportionalSizes(target.state, state.serving.stable)),
        );
        return withoutRollout(state, { sized, cleaned: deployment.spec.paused ? cleanupWrites(state) : [] }, view, now);
      }
      const marks = [...rollbackTargetWrites(state), ...stableStartWrites(state, view)];
      if (marks.length > 0) return { writes: [...state.claims, ...marks] };
      const { candidate, restart } = state.serving;
      if (restart !== undefined && candidate === undefined) return restartCreation(state, restart, view);
      if (waitForDependencies(state, view) !== undefined) return heldRollout(state, view, now);
      return rollout(state, view, now, settings);
    },
    rejected(view, key, now, rejection): Plan {
      const deployment = view.of(deployments).get(key);
      return deployment === undefined
        ? { writes: [] }
        : creationRejected(readDeploymentState(view, deployment), now, rejection);
    },
  };
}

/**
 * While a Deployment is paused or being scaled, only existing ReplicaSets are resized. A new template is not rolled
 * out.
 */
function withoutRollout(
  state: ClaimedDeploymentState,
  { sized, cleaned }: { readonly sized: readonly Write[]; readonly cleaned: readonly Write[] },
  view: View,
  now: Now,
): Plan {
  const { status: before, spec } = state.deployment;
  const counts = deploymentStatus(state, withPauseCondition(state, before?.conditions ?? [], now), now);
  const computed =
    awaitsResponse(state.current) && isComplete(state, counts)
      ? { ...counts, updatedReplicas: Math.max(0, updatedReplicas(state) - 1) }
      : counts;
  const { conditions = [] } = computed;
  const isPaused = spec.paused === true;
  const waits = isPaused
    ? withWaitingCondition(state, conditions, { isComplete: isComplete(state, computed) }, view, now)
    : conditions;
  const status = { ...computed, conditions: waits };
  return {
    writes: [
      ...state.claims,
      ...sized,
      ...cleaned,
      ...statusWrites(state, status, state.current === undefined ? undefined : currentRevision(state)),
    ],
  };
}

/** The failure of an earlier template says nothing about the one that waits, so its conditions are dropped. */
function heldRollout(state: ClaimedDeploymentState, view: View, now: Now): Plan {
  const before = withoutRollbackCondition(state.deployment.status?.conditions ?? []);
  const kept = before.filter(({ status, type }) => type !== 'Progressing' || status !== 'False');
  const status = deploymentStatus(state, kept, now);
  const conditions = withWaitingCondition(state, status.conditions ?? [], { isComplete: false }, view, now);
  const writes = [...state.claims, ...statusWrites(state, { ...status, conditions })];
  return { writes, requeueAfterMs: dependencyPollMs };
}

/** The stable revision restarts like any other: as a new ReplicaSet, which is monitored. It has no canary steps. */
function restartCreation(state: ClaimedDeploymentState, template: PodTemplateSpec, view: View): Plan {
  const deployment = { ...state.deployment, spec: { ...state.deployment.spec, template } };
  const restarted = { deployment, current: undefined, old: allSets(state) };
  if (nameIsTaken(restarted, view)) return afterCollision(state);
  return { writes: [...state.claims, creationWrite(restarted, 0, {})] };
}

function rollout(state: ClaimedDeploymentState, view: View, now: Now, settings: NodeLossSettings): Plan {
  const { deployment, current } = state;
  const target = rolloutTargetOf(state);
  const verdict = verdictOn(state, target, view, now);
  const hasRejection = verdict.kind === 'failed' || target.rollback !== undefined || followsRejection(state);
  const renumbering = hasRejection ? renumberingWrites(state) : [];
  if (renumbering.length > 0) return { writes: [...state.claims, ...renumbering] };
  if (verdict.kind === 'failed') return { writes: [...state.claims, ...rollbackWrites(state, verdict)] };
  // A canary step has the sum of its requests instead.
  const monitored = hasAutoRollback(deployment) && !state.serving.hasOpenSteps ? state.serving.candidate : undefined;
  const marks = unansweredWrites(allSets(state), monitored, verdict.isUnanswered);
  if (marks.length > 0) return { writes: [...state.claims, ...marks] };
  const isRolling = isRollingUpdate(deployment);
  const suspicion = verdict.kind === 'suspect' ? verdict.wait : undefined;
  const isSuspect = suspicion !== undefined;
  const steps = target.rollback === undefined ? nextSteps(state, { isSuspect }, view, now) : {};
  const stepped = stepWrites(target.state, steps);
  if (stepped.length > 0) return { writes: [...state.claims, ...stepped] };
  const step: RolloutStep = isRolling
    ? { sizing: steppedSizes(target.state, steps, { isSuspect }, view) }
    : recreationStep(target.state, view, now, settings);
  const isHeld = isRestartHeld(state, view);
  const sizing = isHeld ? undefined : step.sizing;
  // While a `Recreate` rollout waits for old pods to terminate, the current ReplicaSet is neither resized nor created.
  const kept: Sizing = { current: specSize(target.state.current), old: new Map() };
  const created = current === undefined && sizing !== undefined && (isRolling || sizing.old.size === 0);
  if (created && nameIsTaken(state, view)) return afterCollision(state);

  let conditions = withPauseCondition(state, deployment.status?.conditions ?? [], now);
  if (created || current !== undefined) conditions = withCurrentSetCondition(state, conditions, now);
  const counts = deploymentStatus(target.state, conditions, now);
  // Clients take a rollout for complete when all replicas are updated, so one of a suspect revision does not count.
  const uncounted = Number(isSuspect && isComplete(target.state, counts));
  const status = { ...counts, updatedReplicas: Math.max(0, updatedReplicas(target.state) - uncounted) };
  const isDone = isComplete(target.state, status);
  const isInStep = canaryWait(state, view, now) !== undefined || waitsForOtherCanary(state, view);
  const progress =
    target.rollback === undefined
      ? withoutRollbackCondition(withProgressCondition(state, status, { isInStep }, now))
      : withRollbackConditions(target.state, status.conditions ?? [], target.rollback, now);
  const waits = withWaitingCondition(target.state, progress, { isComplete: isDone, suspicion }, view, now);
  const finished: DeploymentStatus = {
    ...status,
    updatedReplicas: Math.max(0, updatedReplicas(state) - uncounted),
    conditions: waits,
  };
  const sized = updateWrites(state, sizesOf(state, target, sizing ?? kept));
  const isPolled = isHeld || isInStep || steps.canary?.phase === 'steps' || steps.domain !== undefined;
  const recheckInMs = soonest(
    deadlineInMs(state, progress, now),
    verdict.recheckInMs,
    step.recheckInMs,
    isPolled ? stepPollMs : undefined,
  );
  return {
    writes: [
      ...state.claims,
      ...(created ? [creationWrite(state, sizing.current, stepAnnotations(steps))] : []),
      ...sized,
      // Both replace whole ReplicaSets, so they cannot be in the same plan.
      ...(sized.length === 0 ? markWrites(state, isDone ? target.state.current : undefined) : []),
      ...(isComplete(state, deployment.status ?? {}) || (isDone && target.rollback) ? cleanupWrites(state) : []),
      ...statusWrites(state, finished, created || current !== undefined ? currentRevision(state) : undefined),
      ...waitEvents(deployment, waits, reasonsWithoutEvent(deployment)),
    ],
    // Timestamps have a resolution of one second. Add one, so that the deadline has passed at the next reconciliation.
    ...(recheckInMs === undefined ? {} : { requeueAfterMs: Math.max(0, recheckInMs) + 1_000 }),
  };
}

function soonest(...waits: readonly (number | undefined)[]): number | undefined {
  const known = waits.filter((wait) => wait !== undefined);
  return known.length === 0 ? undefined : Math.min(...known);
}

/** Evaluates a rollout only if it is in progress, has automatic rollback enabled, and has a revision to return to. */
function verdictOn({ serving }: ClaimedDeploymentState, { state }: RolloutTarget, view: View, now: Now): Verdict {
  const { deployment } = state;
  const current = serving.candidate;
  if (!hasAutoRollback(deployment) || current === undefined || isComplete(state, deployment.status ?? {}))
    return notEvaluated;
  // Without surge, an old pod must stop before a new one can answer.
  if (awaitsResponse(current) && specSize(current) === 0) return notEvaluated;
  const podsOf = ({ metadata }: AnyObject) => view.of(resources.pods).ownedBy(metadata.uid);
  const replicas = { fresh: podsOf(current), old: state.old.flatMap(podsOf) };
  const comparesZones = upgradeDomainLabel(deployment.metadata) !== undefined;
  return evaluateRollout(
    {
      ...replicas,
      comparesZones,
      ...canaryEvidence(state, view, now),
      limits: replicaLimits(deployment),
      wasUnanswered: awaitsResponse(current),
      isReturning: isProven(current),
      isOverdue: isOverdue(state, now),
    },
    view,
    now,
  );
}

function currentRevision(state: DeploymentState): bigint {
  const next = nextRevision(state);
  const own = state.current === undefined ? 0n : revisionNumber(state.current);
  return own > next ? own : next;
}

function withCurrentSetCondition(
  state: ClaimedDeploymentState,
  conditions: readonly DeploymentCondition[],
  now: Now,
): readonly DeploymentCondition[] {
  const { deployment, current } = state;
  if (!hasDeadline(deployment)) return conditions;
  if (current === undefined) {
    const message = `Created new replica set "${deployment.metadata.name}-${currentHash(state)}"`;
    return setProgress(conditions, progressCondition('True', 'NewReplicaSetCreated', message, now));
  }
  // The return to an earlier ReplicaSet needs a deadline too.
  const isOpen =
    hasAutoRollback(deployment) && state.serving.candidate === current && !isComplete(state, deployment.status ?? {});
  if (conditions.some(({ reason, type }) => type === 'Progressing' && !(isOpen && reason === 'NewReplicaSetAvailable')))
    return conditions;
  const message = `Found new replica set "${current.metadata.name}"`;
  return setProgress(conditions, progressCondition('True', 'FoundNewReplicaSet', message, now));
}

/** The name derived from the hash is used by a ReplicaSet with a different owner or a different template. */
function nameIsTaken(state: DeploymentState, view: View): boolean {
  const { namespace, name } = state.deployment.metadata;
  return view.of(replicaSets).get(keyOf(namespace, `${name}-${currentHash(state)}`)) !== undefined;
}

function afterCollision(state: ClaimedDeploymentState): Plan {
  const { status } = state.deployment;
  const next = { ...status, collisionCount: (status?.collisionCount ?? 0) + 1 };
  return { writes: [...state.claims, ...statusWrites(state, next)] };
}

function creationRejected(state: DeploymentState, now: Now, { write, message }: WriteRejection): Plan {
  if (write.kind !== 'create') return { writes: [] };
  const text = `Failed to create new replica set "${write.object.metadata.name}": ${message}`;
  const failed = progressCondition('False', 'ReplicaSetCreateError', text, now);
  const conditions = state.deployment.status?.conditions ?? [];
  const status = deploymentStatus(state, setProgress(conditions, failed), now);
  return {
    writes: [
      ...statusWrites(state, status),
      { kind: 'event', about: state.deployment, type: 'Warning', reason: 'ReplicaSetCreateError', message: text },
    ],
  };
}

function deploymentOfReport(object: AnyObject): readonly ObjectKey[] {
  const { metadata, spec } = object as Stored<HealthReport>;
  const isCritical = spec.state === 'Critical' && spec.subject.kind === 'Deployment';
  return isCritical ? [keyOf(metadata.namespace, spec.subject.name)] : [];
}

/** The Deployment that controls a ReplicaSet, or all Deployments that could adopt it. */
function deploymentsOfReplicaSet(replicaSet: AnyObject, view: View): readonly ObjectKey[] {
  const { namespace, labels } = replicaSet.metadata;
  const controller = controllerOf(replicaSet);
  if (controller !== undefined) return controller.kind === 'Deployment' ? [keyOf(namespace, controller.name)] : [];
  return view
    .of(deployments)
    .list(namespace)
    .filter(({ spec }) => matchesLabels(labelSelectorTerms(spec.selector), labels))
    .map(objectKey);
}

/**
 * Pod changes matter to a Deployment in three cases: a `Recreate` rollout waits for old pods, automatic rollback
 * monitors new pods, or the status reports what blocks the rollout.
 */
function concernedDeploymentOfPod(object: AnyObject, view: View): readonly ObjectKey[] {
  const pod = object as Stored<Pod>;
  const replicaSet = view.of(replicaSets).get(keyOf(pod.metadata.namespace, controllerOf(pod)?.name ?? ''));
  if (replicaSet === undefined) return [];
  return deploymentsOfReplicaSet(replicaSet, view).filter((key) => {
    const deployment = view.of(deployments).get(key);
    if (deployment === undefined) return false;
    const isMonitored = monitorSeconds(deployment.metadata) !== undefined && looksUnhealthy(pod);
    return !isRollingUpdate(deployment) || isMonitored || (isWaiting(deployment) && blocksRollout(pod));
  });
}
