import {
  labelSelectorTerms,
  matchesLabels,
  type Pod,
  type ReplicaSet,
  resources,
  type Stored,
  unreachable,
} from '@berth/api';
import type { HealthReport } from '@berth/api/health';
import { hasAutoRollback, isProven, monitorSeconds } from '@berth/api/rollout';
import type { AnyObject, Controller, ObjectKey, Plan, View } from '../controller.ts';
import { keyOf, objectKey } from '../object-key.ts';
import { controllerOf, isDeleting } from '../ownership.ts';
import { looksUnhealthy, replicaHealth, replicaLimits } from '../replica-health.ts';
import { dryRunWrites, proofWrites, recordWrites, refusalWrites } from '../rollout/revision-writes.ts';
import { requeueAfter } from '../rollout/rollout.ts';
import { type Phase, rolloutPhase } from '../rollout/rollout-phase.ts';
import type { NodeLossSettings } from '../settings.ts';
import { isComplete } from './deployment-progress.ts';
import { deploymentRollout, wokenRevision } from './deployment-rollout.ts';
import { type DeploymentRollout, readDeploymentState, specReplicasOf, specSize, total } from './deployment-state.ts';
import { creationRejected, deploymentReport } from './deployment-status.ts';
import { hasOptionalSurge } from './optional-surge.ts';
import { proportionalSizes } from './proportional-scaling.ts';
import { recreationStep } from './recreation.ts';
import { creationWrites, updateWrites } from './replica-set-writes.ts';
import { cleanupWrites } from './revision-history.ts';
import { isRollingUpdate } from './rollout-bounds.ts';
import { endingWrites, nextSteps, pausedStepWrites, steppedSizes, stepWrites } from './rollout-steps.ts';
import { blocksRollout, isWaiting } from './rollout-wait.ts';

const { deployments, replicaSets } = resources;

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
      const rollout = deploymentRollout(readDeploymentState(view, deployment), view, now);
      const phase = rolloutPhase(rollout);
      if (phase.kind === 'restoring') return planOf(rollout, phase, settings);
      if (isDeleting(deployment)) return { writes: deploymentReport(rollout, phase).writes };
      const records = recordWrites(rollout, phase);
      const due = records.length > 0 ? records : endingWrites(rollout);
      const plan = due.length > 0 ? { writes: due } : planOf(rollout, phase, settings);
      return { ...plan, writes: [...rollout.claims, ...plan.writes] };
    },
    rejected(view, key, now, rejection): Plan {
      const deployment = view.of(deployments).get(key);
      if (deployment === undefined || rejection.write.kind !== 'create') return { writes: refusalWrites(rejection) };
      return creationRejected(readDeploymentState(view, deployment), rejection.write.object, rejection.message, now);
    },
  };
}

function planOf(rollout: DeploymentRollout, phase: Phase<Stored<ReplicaSet>>, settings: NodeLossSettings): Plan {
  switch (phase.kind) {
    case 'restoring':
      return { writes: [] };
    case 'waking':
      return starting(rollout, wokenRevision(rollout, rollout.view));
    case 'awaitingJob':
    case 'awaitingAdmission': {
      if (phase.served === undefined || total(rollout.target.old, specSize) === 0 || runsOnlyFailedPods(rollout))
        return starting(rollout, phase.served);
      const writes = [...deploymentReport(rollout, phase).writes, ...dryRunWrites(rollout, phase)];
      return { writes, ...requeueAfter([phase.recheckInMs]) };
    }
    case 'paused':
      return resizing(rollout, phase);
    case 'canary':
    case 'rolling':
    case 'restartingStable':
    case 'rollingBack':
    case 'complete':
      return replacing(rollout, phase, settings);
    default:
      return unreachable(phase);
  }
}

/** A release that has stopped the stable pods can be superseded before its verdict, by one that then waits. */
function runsOnlyFailedPods({
  deployment,
  now,
  podsOf,
  serving: { stable },
  target,
  view,
}: DeploymentRollout): boolean {
  if (!hasAutoRollback(deployment) || !isProven(stable) || specSize(stable) > 0) return false;
  const pods = target.old.flatMap((set) => podsOf(set));
  const limits = replicaLimits(deployment);
  return pods.length > 0 && pods.every((pod) => replicaHealth(pod, limits, view, now).kind === 'failing');
}

/** Gives all replicas to an earlier revision. Without one, it writes nothing, because a status would call the rollout complete. */
function starting(rollout: DeploymentRollout, set: AnyObject | undefined): Plan {
  if (set === undefined) return { writes: [], requeueAfterMs: stepPollMs };
  const old = new Map(rollout.target.old.map(({ metadata }) => [metadata.name, 0]));
  old.set(set.metadata.name, specReplicasOf(rollout.deployment));
  // The current revision gets its number last, so that it still counts as untried after an interruption.
  return { writes: updateWrites(rollout, { current: 0, old }).toReversed() };
}

/** While a Deployment is paused or being scaled, only existing ReplicaSets are resized. */
function resizing(rollout: DeploymentRollout, phase: Phase): Plan {
  const moved = pausedStepWrites(rollout);
  if (moved.length > 0) return { writes: moved };
  const sized = updateWrites(rollout, proportionalSizes(rollout.target, rollout.serving.stable));
  const cleaned = rollout.deployment.spec.paused ? cleanupWrites(rollout) : [];
  return { writes: [...sized, ...cleaned, ...deploymentReport(rollout, phase).writes] };
}

/** Moves the replicas to the revision that should have them. */
function replacing(rollout: DeploymentRollout, phase: Phase, settings: NodeLossSettings): Plan {
  const { current, deployment, now, serving, target, view } = rollout;
  const isRolling = isRollingUpdate(deployment);
  const steps = nextSteps(rollout, phase);
  const stepped = stepWrites(target, steps);
  if (stepped.length > 0) return { writes: stepped };
  const { recheckInMs, sizing } = isRolling
    ? { sizing: steppedSizes(rollout, steps, phase), recheckInMs: undefined }
    : recreationStep(target, view, now, settings);
  // While a `Recreate` rollout waits for old pods to terminate, the current ReplicaSet is neither resized nor created.
  const isCreated = current === undefined && sizing !== undefined && (isRolling || sizing.old.size === 0);
  const [creation] = isCreated ? creationWrites(rollout, deployment.spec.template, sizing.current, steps) : [];
  if (creation !== undefined && creation.kind !== 'create') return { writes: [creation] };
  const report = deploymentReport(rollout, phase, creation?.object);
  const sized = updateWrites(rollout, sizing ?? { current: specSize(target.current), old: new Map() });
  const isPolled = report.isInStep || steps.canary?.phase === 'steps' || steps.domain !== undefined;
  const waits = [report.deadlineInMs || undefined, phase.recheckInMs, recheckInMs, isPolled ? stepPollMs : undefined];
  // Without replicas, nothing has shown that the revision works.
  const completed = report.isComplete && specSize(target.current) > 0 ? target.current : undefined;
  const isOver = isComplete(rollout, deployment.status ?? {}) || (report.isComplete && serving.rejected !== undefined);
  return {
    writes: [
      ...(creation ? [creation] : []),
      // Both replace whole ReplicaSets, so they cannot be in the same plan.
      ...(sized.length > 0 ? sized : proofWrites(rollout, completed)),
      ...(isOver ? cleanupWrites(rollout) : []),
      ...report.writes,
    ],
    // Timestamps have a resolution of one second. Add one, so that the deadline has passed at the next reconciliation.
    ...requeueAfter(waits.map((ms) => ms && ms + 1_000)),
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
    const isAwaited =
      blocksRollout(pod) || (hasOptionalSurge(deployment) && pod.metadata.deletionTimestamp !== undefined);
    return !isRollingUpdate(deployment) || isMonitored || (isWaiting(deployment) && isAwaited);
  });
}
