import {
  type DeploymentCondition,
  type DeploymentStatus,
  labelSelectorTerms,
  matchesLabels,
  monitorSeconds,
  type Pod,
  resources,
  type Stored,
} from '@berth/api';
import type { AnyObject, Controller, Now, ObjectKey, Plan, Refusal, View, Write } from '../controller.ts';
import { keyOf, objectKey } from '../object-key.ts';
import { controllerOf, isDeleting } from '../ownership.ts';
import { copyLimits, looksTroubled } from '../release/copy-trouble.ts';
import { waitEvents } from '../release/copy-wait.ts';
import { isProven } from '../release/release-marks.ts';
import { judge, notJudged, type Verdict } from '../release/release-verdict.ts';
import type { NodeLossSettings } from '../settings.ts';
import { revisionOf } from './deployment-annotations.ts';
import {
  deadlineInMs,
  hasDeadline,
  isComplete,
  isOverdue,
  notePause,
  noteProgress,
  noteUndone,
  progressCondition,
  setProgress,
  withoutUndone,
} from './deployment-progress.ts';
import { deploymentStatus, statusWrites } from './deployment-status.ts';
import { domainTurn } from './domain-turn.ts';
import { type ClaimedFamily, type Family, gatherFamily, specSize } from './family.ts';
import { isScalingEvent, proportionalSizes } from './proportional-scaling.ts';
import { type RolloutStep, recreationStep } from './recreation.ts';
import { creationWrite, currentHash, nextRevision, updateWrites } from './replica-set-writes.ts';
import { cleanupWrites } from './revision-history.ts';
import { rollingSizes, type Sizing } from './rolling-update.ts';
import { isRollingUpdate } from './rollout-bounds.ts';
import { dependencyPollMs, rollbackTargetWrites, waitForDependencies } from './rollout-start.ts';
import { holdsUp, inPassing, isWaiting, noteWait } from './rollout-wait.ts';
import {
  type Course,
  courseOf,
  lastGood,
  markWrites,
  renumberingWrites,
  sizesOf,
  undoWrites,
} from './undone-release.ts';

const { deployments } = resources;
const { replicaSets } = resources;

/** Rolls out Deployments by scaling one ReplicaSet per pod template. */
export function deploymentController(settings: NodeLossSettings): Controller {
  return {
    name: 'deployment',
    watches: [
      { resource: deployments.resource, keys: (object) => [objectKey(object)] },
      { resource: replicaSets.resource, keys: deploymentsOfReplicaSet },
      { resource: 'pods', keys: concernedDeploymentOfPod },
    ],
    reconcile(view, key, now): Plan {
      const deployment = view.of(deployments).get(key);
      if (deployment === undefined) return { writes: [] };
      const family = gatherFamily(view, deployment);
      if (isDeleting(deployment)) return withoutRollout(family, { sized: [], cleaned: [] }, view, now);
      if (deployment.spec.paused === true || isScalingEvent(family)) {
        const course = courseOf(family);
        const sized = updateWrites(family, sizesOf(family, course, proportionalSizes(course.family)));
        return withoutRollout(
          family,
          { sized, cleaned: deployment.spec.paused ? cleanupWrites(family) : [] },
          view,
          now,
        );
      }
      const marks = rollbackTargetWrites(family);
      if (marks.length > 0) return { writes: [...family.claims, ...marks] };
      if (waitForDependencies(family, view) !== undefined) return heldRollout(family, view, now);
      return rollout(family, view, now, settings);
    },
    refused(view, key, now, refusal): Plan {
      const deployment = view.of(deployments).get(key);
      return deployment === undefined ? { writes: [] } : creationRefused(gatherFamily(view, deployment), now, refusal);
    },
  };
}

/**
 * While a Deployment is paused or being scaled, only existing ReplicaSets are resized. A new template is not rolled
 * out.
 */
function withoutRollout(
  family: ClaimedFamily,
  { sized, cleaned }: { readonly sized: readonly Write[]; readonly cleaned: readonly Write[] },
  view: View,
  now: Now,
): Plan {
  const { status: before, spec } = family.deployment;
  const reckoned = deploymentStatus(family, notePause(family, before?.conditions ?? [], now), now);
  const { conditions = [] } = reckoned;
  const isPaused = spec.paused === true;
  const waits = isPaused
    ? noteWait(family, conditions, { isComplete: isComplete(family, reckoned) }, view, now)
    : conditions;
  const status = { ...reckoned, conditions: waits };
  return {
    writes: [
      ...family.claims,
      ...sized,
      ...cleaned,
      ...statusWrites(family, status, family.current === undefined ? undefined : currentRevision(family)),
    ],
  };
}

/** The failure of an earlier template says nothing about the one that waits, so its conditions are dropped. */
function heldRollout(family: ClaimedFamily, view: View, now: Now): Plan {
  const before = withoutUndone(family.deployment.status?.conditions ?? []);
  const kept = before.filter(({ status, type }) => type !== 'Progressing' || status !== 'False');
  const status = deploymentStatus(family, kept, now);
  const conditions = noteWait(family, status.conditions ?? [], { isComplete: false }, view, now);
  const writes = [...family.claims, ...statusWrites(family, { ...status, conditions })];
  return { writes, requeueAfterMs: dependencyPollMs };
}

function rollout(family: ClaimedFamily, view: View, now: Now, settings: NodeLossSettings): Plan {
  const { deployment, current } = family;
  const course = courseOf(family);
  const verdict = verdictOn(family, course, view, now);
  const renumbering = verdict.kind === 'failed' || course.undone !== undefined ? renumberingWrites(family) : [];
  if (renumbering.length > 0) return { writes: [...family.claims, ...renumbering] };
  if (verdict.kind === 'failed') return { writes: [...family.claims, ...undoWrites(family, verdict)] };
  const isRolling = isRollingUpdate(deployment);
  const isSuspect = verdict.kind === 'suspect';
  const step: RolloutStep = isRolling
    ? { sizing: rollingSizes(course.family, isSuspect ? new Map() : domainTurn(course.family, view)) }
    : recreationStep(course.family, view, now, settings);
  const { sizing } = step;
  // While a `Recreate` rollout waits for old pods to terminate, the current ReplicaSet is neither resized nor created.
  const kept: Sizing = { current: specSize(course.family.current), old: new Map() };
  const created = current === undefined && sizing !== undefined && (isRolling || sizing.old.size === 0);
  if (created && nameIsTaken(family, view)) return afterCollision(family);

  let conditions = notePause(family, deployment.status?.conditions ?? [], now);
  if (created || current !== undefined) conditions = noteCurrentSet(family, conditions, now);
  const status = deploymentStatus(course.family, conditions, now);
  const isDone = isComplete(course.family, status);
  const progress =
    course.undone === undefined
      ? withoutUndone(noteProgress(family, status, now))
      : noteUndone(course.family, status.conditions ?? [], course.undone, now);
  const waits = noteWait(course.family, progress, { isComplete: isDone, isSuspect }, view, now);
  const finished: DeploymentStatus = {
    ...status,
    updatedReplicas: current?.status?.replicas ?? 0,
    conditions: waits,
  };
  const sized = updateWrites(family, sizesOf(family, course, sizing ?? kept));
  const lookAgainMs = soonest(deadlineInMs(family, progress, now), verdict.lookAgainMs, step.lookAgainMs);
  return {
    writes: [
      ...family.claims,
      ...(created ? [creationWrite(family, sizing.current)] : []),
      ...sized,
      // Both replace whole ReplicaSets, so they cannot be in the same plan.
      ...(sized.length === 0 ? markWrites(family, isDone && course.undone === undefined) : []),
      ...(isComplete(family, deployment.status ?? {}) ? cleanupWrites(family) : []),
      ...statusWrites(family, finished, created || current !== undefined ? currentRevision(family) : undefined),
      ...waitEvents(deployment, waits, inPassing(deployment)),
    ],
    // Timestamps have a resolution of one second. Add one, so that the deadline has passed at the next reconciliation.
    ...(lookAgainMs === undefined ? {} : { requeueAfterMs: Math.max(0, lookAgainMs) + 1_000 }),
  };
}

function soonest(...waits: readonly (number | undefined)[]): number | undefined {
  const known = waits.filter((wait) => wait !== undefined);
  return known.length === 0 ? undefined : Math.min(...known);
}

/** Evaluates a rollout only if it is in progress, has automatic rollback enabled, and has a revision to return to. */
function verdictOn(family: Family, { undone }: Course, view: View, now: Now): Verdict {
  const { current, deployment } = family;
  const isOnItsWay = !isComplete(family, deployment.status ?? {}) && undone === undefined;
  const isJudged = isOnItsWay && current !== undefined && !isProven(current) && lastGood(family) !== undefined;
  if (monitorSeconds(deployment.metadata) === undefined || !isJudged) return notJudged;
  const podsOf = ({ metadata }: AnyObject) => view.of(resources.pods).ownedBy(metadata.uid);
  const copies = { fresh: podsOf(current), old: family.old.flatMap(podsOf) };
  return judge({ ...copies, limits: copyLimits(deployment), isOverdue: isOverdue(family, now) }, view, now);
}

function currentRevision(family: Family): bigint {
  const next = nextRevision(family);
  const own = family.current === undefined ? 0n : revisionOf(family.current);
  return own > next ? own : next;
}

function noteCurrentSet(
  family: Family,
  conditions: readonly DeploymentCondition[],
  now: Now,
): readonly DeploymentCondition[] {
  const { deployment, current } = family;
  if (!hasDeadline(deployment)) return conditions;
  if (current === undefined) {
    const message = `Created new replica set "${deployment.metadata.name}-${currentHash(family)}"`;
    return setProgress(conditions, progressCondition('True', 'NewReplicaSetCreated', message, now));
  }
  if (conditions.some(({ type }) => type === 'Progressing')) return conditions;
  const message = `Found new replica set "${current.metadata.name}"`;
  return setProgress(conditions, progressCondition('True', 'FoundNewReplicaSet', message, now));
}

/** The name derived from the hash is used by a ReplicaSet with a different owner or a different template. */
function nameIsTaken(family: Family, view: View): boolean {
  const { namespace, name } = family.deployment.metadata;
  return view.of(replicaSets).get(keyOf(namespace, `${name}-${currentHash(family)}`)) !== undefined;
}

function afterCollision(family: ClaimedFamily): Plan {
  const { status } = family.deployment;
  const next = { ...status, collisionCount: (status?.collisionCount ?? 0) + 1 };
  return { writes: [...family.claims, ...statusWrites(family, next)] };
}

function creationRefused(family: Family, now: Now, { write, message }: Refusal): Plan {
  if (write.kind !== 'create') return { writes: [] };
  const text = `Failed to create new replica set "${write.object.metadata.name}": ${message}`;
  const failed = progressCondition('False', 'ReplicaSetCreateError', text, now);
  const conditions = family.deployment.status?.conditions ?? [];
  const status = deploymentStatus(family, setProgress(conditions, failed), now);
  return {
    writes: [
      ...statusWrites(family, status),
      { kind: 'event', about: family.deployment, type: 'Warning', reason: 'ReplicaSetCreateError', message: text },
    ],
  };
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
    const isJudged = monitorSeconds(deployment.metadata) !== undefined && looksTroubled(pod);
    return !isRollingUpdate(deployment) || isJudged || (isWaiting(deployment) && holdsUp(pod));
  });
}
