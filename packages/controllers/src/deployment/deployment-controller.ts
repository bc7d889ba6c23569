import {
  type DeploymentCondition,
  type DeploymentStatus,
  type HealthReport,
  hasAutoRollback,
  labelSelectorTerms,
  marksOf,
  matchesLabels,
  monitorSeconds,
  type Pod,
  type ReplicaSet,
  resources,
  revisionNumber,
  type Stored,
  unreachable,
} from '@berth/api';
import { withoutCondition } from '../conditions.ts';
import type { AnyObject, Controller, Now, ObjectKey, Plan, View, Write, WriteRejection } from '../controller.ts';
import { keyOf, objectKey } from '../object-key.ts';
import { controllerOf, isDeleting } from '../ownership.ts';
import { looksUnhealthy } from '../replica-health.ts';
import { expectsJob } from '../rollout/dependency-wait.ts';
import { jobWaitWrites, proofWrites, recordWrites } from '../rollout/revision-writes.ts';
import { type Phase, rolloutPhase, verdictIn } from '../rollout/rollout-phase.ts';
import { dependencyPollMs, rolledBack, type Wait, waitEvents } from '../rollout/wait-condition.ts';
import type { NodeLossSettings } from '../settings.ts';
import { canaryWait, waitsForOtherCanary } from './canary-wait.ts';
import {
  deadlineInMs,
  hasDeadline,
  isComplete,
  progressCondition,
  setProgress,
  withPauseCondition,
  withProgressCondition,
  withRollbackConditions,
} from './deployment-progress.ts';
import { type DeploymentRollout, deploymentRollout } from './deployment-rollout.ts';
import {
  type ClaimedDeploymentState,
  type DeploymentState,
  readDeploymentState,
  specReplicasOf,
  specSize,
  targetOf,
  total,
} from './deployment-state.ts';
import { deploymentStatus, statusWrites, updatedReplicas } from './deployment-status.ts';
import { proportionalSizes } from './proportional-scaling.ts';
import { type RolloutStep, recreationStep } from './recreation.ts';
import { creationWrites, currentHash, nameIsTaken, nextRevision, updateWrites } from './replica-set-writes.ts';
import { cleanupWrites } from './revision-history.ts';
import { isRollingUpdate, rolloutBounds } from './rollout-bounds.ts';
import { awaitsWake, rollbackTargetWrites, wokenRevision } from './rollout-start.ts';
import { endingWrites, nextSteps, pausedStepWrites, steppedSizes, stepWrites } from './rollout-steps.ts';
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
      if (deployment === undefined) return { writes: [] };
      const state = readDeploymentState(view, deployment);
      const rollout = deploymentRollout(state, view, now);
      const phase = rolloutPhase(rollout, view, now);
      if (phase.kind === 'restoring') return { writes: [] };
      const turn = { state, rollout, phase, view, now, settings };
      const records = isDeleting(deployment) ? [] : dueRecords(turn);
      const plan = isDeleting(deployment)
        ? resizing(turn, [])
        : records.length > 0
          ? { writes: records }
          : planOf(turn);
      return { ...plan, writes: [...state.claims, ...plan.writes] };
    },
    rejected(view, key, now, rejection): Plan {
      const deployment = view.of(deployments).get(key);
      return deployment === undefined
        ? { writes: [] }
        : creationRejected(readDeploymentState(view, deployment), now, rejection);
    },
  };
}

/** What one reconciliation knows. */
interface Reconciliation {
  readonly state: ClaimedDeploymentState;
  readonly rollout: DeploymentRollout;
  readonly phase: Phase<Stored<ReplicaSet>>;
  readonly view: View;
  readonly now: Now;
  readonly settings: NodeLossSettings;
}

/** Each of these replaces whole ReplicaSets, so a plan has only one of them. */
function dueRecords({ now, phase, rollout, state, view }: Reconciliation): readonly Write[] {
  const isIdle = awaitsWake(state, view) || expectsJob(state.current, now);
  const isHeld = phase.kind === 'awaitingJob' && state.serving.rejected === undefined;
  const isSuspended = phase.kind === 'waking' || phase.kind === 'paused';
  const due = [
    jobWaitWrites(rollout, view, now),
    isIdle ? [] : endingWrites(state, view, now),
    isSuspended || phase.kind === 'canary' ? [] : rollbackTargetWrites(state),
    isSuspended || isHeld ? [] : recordWrites(rollout, phase),
  ];
  return due.find(({ length }) => length > 0) ?? [];
}

function planOf(turn: Reconciliation): Plan {
  const { now, phase, state, view } = turn;
  switch (phase.kind) {
    case 'restoring':
    case 'waking': {
      const woken = expectsJob(state.current, now) ? undefined : wokenRevision(state, view);
      return woken === undefined ? { writes: [], requeueAfterMs: stepPollMs } : starting(state, woken);
    }
    case 'paused': {
      const target = targetOf(state);
      const moved = pausedStepWrites(target, view);
      if (moved.length > 0) return { writes: moved };
      const sized = updateWrites(state, proportionalSizes(target, state.serving.stable));
      return resizing(turn, [...sized, ...(state.deployment.spec.paused ? cleanupWrites(state) : [])]);
    }
    case 'awaitingJob': {
      if (state.serving.rejected !== undefined) return replacing(turn);
      if (total(state.old, specSize) > 0) return holding(turn, phase.wait);
      const { maxSurge, maxUnavailable } = rolloutBounds(state.deployment);
      // Such a rollout would stop the stable revision again at once.
      const isFutile = maxSurge > 0 && maxUnavailable >= specReplicasOf(state.deployment);
      return isFutile ? replacing(turn) : starting(state, phase.served);
    }
    case 'canary':
    case 'rolling':
    case 'restartingStable':
    case 'rollingBack':
    case 'complete':
      return replacing(turn);
    default:
      return unreachable(phase);
  }
}

/** Gives all replicas to an earlier revision. */
function starting(state: ClaimedDeploymentState, { metadata }: AnyObject): Plan {
  const wanted = specReplicasOf(state.deployment);
  const current = targetOf(state).current?.metadata.name === metadata.name ? wanted : 0;
  // The current revision gets its number last, so that it still counts as untried after an interruption.
  return { writes: updateWrites(state, { current, old: new Map([[metadata.name, wanted]]) }).toReversed() };
}

/** While a Deployment is paused, scaled or deleted, a new template is not rolled out. */
function resizing({ now, state, view }: Reconciliation, writes: readonly Write[]): Plan {
  const { status: before, spec } = state.deployment;
  const counts = deploymentStatus(state, withPauseCondition(state, before?.conditions ?? [], now), now);
  const computed =
    marksOf(state.current).isUnanswered && isComplete(state, counts)
      ? { ...counts, updatedReplicas: Math.max(0, updatedReplicas(state) - 1) }
      : counts;
  const { conditions = [] } = computed;
  const waits =
    spec.paused === true
      ? withWaitingCondition(state, conditions, { isComplete: isComplete(state, computed) }, view, now)
      : conditions;
  const revision = state.current === undefined ? undefined : currentRevision(state);
  return { writes: [...writes, ...statusWrites(state, { ...computed, conditions: waits }, revision)] };
}

/** The failure of an earlier template says nothing about the one that waits, so its conditions are dropped. */
function holding({ now, state, view }: Reconciliation, cause: Wait): Plan {
  const before = withoutCondition(state.deployment.status?.conditions, rolledBack);
  const kept = before.filter(({ status, type }) => type !== 'Progressing' || status !== 'False');
  const status = deploymentStatus(state, kept, now);
  const conditions = withWaitingCondition(state, status.conditions ?? [], { isComplete: false, cause }, view, now);
  return { writes: statusWrites(state, { ...status, conditions }), requeueAfterMs: dependencyPollMs };
}

/** Moves the replicas to the revision that should have them. */
function replacing({ now, phase, rollout, settings, state, view }: Reconciliation): Plan {
  const { deployment, current } = state;
  const target = targetOf(state);
  const isRollback = state.serving.rejected !== undefined;
  const verdict = verdictIn(phase);
  const isRolling = isRollingUpdate(deployment);
  const isSuspect = verdict.kind === 'suspect';
  const steps = isRollback ? {} : nextSteps(state, { isSuspect }, view, now);
  const stepped = stepWrites(target, steps);
  if (stepped.length > 0) return { writes: stepped };
  const step: RolloutStep = isRolling
    ? { sizing: steppedSizes(target, steps, { isSuspect }, view) }
    : recreationStep(target, view, now, settings);
  const isHeld = phase.kind === 'awaitingJob' && isRollback;
  const sizing = isHeld ? undefined : step.sizing;
  // While a `Recreate` rollout waits for old pods to terminate, the current ReplicaSet is neither resized nor created.
  const created = current === undefined && sizing !== undefined && (isRolling || sizing.old.size === 0);
  const creation = created ? creationWrites(state, state, sizing.current, steps, view) : [];
  if (created && nameIsTaken(state, view)) return { writes: creation };

  let conditions = withPauseCondition(state, deployment.status?.conditions ?? [], now);
  if (created || current !== undefined) conditions = withCurrentSetCondition(state, conditions, now);
  const counts = deploymentStatus(target, conditions, now);
  // Clients take a rollout for complete when all replicas are updated, so one of a suspect revision does not count.
  const uncounted = Number(isSuspect && isComplete(target, counts));
  const status = { ...counts, updatedReplicas: Math.max(0, updatedReplicas(target) - uncounted) };
  const isDone = isComplete(target, status);
  const isInStep = canaryWait(state, view, now) !== undefined || waitsForOtherCanary(state, view);
  const progressed = isRollback ? (status.conditions ?? []) : withProgressCondition(state, status, { isInStep }, now);
  const progress = withRollbackConditions(state, progressed, now);
  const cause = isHeld ? phase.wait : isSuspect ? verdict.wait : undefined;
  const waits = withWaitingCondition(target, progress, { isComplete: isDone, cause }, view, now);
  const finished: DeploymentStatus = {
    ...status,
    updatedReplicas: Math.max(0, updatedReplicas(state) - uncounted),
    conditions: waits,
  };
  const sized = updateWrites(state, sizing ?? { current: specSize(target.current), old: new Map() });
  const isPolled = isHeld || isInStep || steps.canary?.phase === 'steps' || steps.domain !== undefined;
  const recheckInMs = soonest(
    deadlineInMs(state, progress, now),
    verdict.kind === 'failed' ? undefined : verdict.recheckInMs,
    step.recheckInMs,
    isPolled ? stepPollMs : undefined,
  );
  // Without replicas, nothing has shown that the revision works.
  const completed = isDone && target.current && specSize(target.current) > 0 ? [target.current] : [];
  return {
    writes: [
      ...creation,
      // Both replace whole ReplicaSets, so they cannot be in the same plan.
      ...(sized.length > 0 ? sized : proofWrites(rollout, completed)),
      ...(isComplete(state, deployment.status ?? {}) || (isDone && isRollback) ? cleanupWrites(state) : []),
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
