import { type Deployment, type Pod, type Stored, waitsForWorkloads } from '@berth/api';
import { canaryStateOf, canaryWaitReasons, monitorSeconds } from '@berth/api/rollout';
import { findCondition } from '../conditions.ts';
import { isServing } from '../endpoints/service-pods.ts';
import { isDeleting } from '../ownership.ts';
import { disconnection } from '../pod-disconnection.ts';
import { isActive } from '../pod-state.ts';
import { looksUnhealthy } from '../replica-health.ts';
import type { Phase } from '../rollout/rollout-phase.ts';
import {
  type Conditions,
  isUnschedulable,
  outlookOf,
  replicaCount,
  type Wait,
  waitForAdmission,
  waitForEndpoint,
  waitForLostNode,
  waitForMinReady,
  waitForReadiness,
  waiting,
  withWait,
} from '../rollout/wait-condition.ts';
import { missingEndpoint } from './canary-evidence.ts';
import { canaryWait, withPosition } from './canary-wait.ts';
import { deadlineInMs, progressing } from './deployment-progress.ts';
import { type DeploymentRollout, possibleSize, specReplicasOf, specSize, total } from './deployment-state.ts';
import { unfinishedOldPods } from './recreation.ts';
import { isRollingUpdate } from './rollout-bounds.ts';

/** Rejected pods already cause the ReplicaSet's `FailedCreate` event and the `ReplicaFailure` condition. */
const briefWaits: ReadonlySet<string> = new Set([
  'CopiesStarting',
  'CopiesReplaced',
  'Paused',
  'PodsRefused',
  canaryWaitReasons.timed,
]);
const plainWaits: ReadonlySet<string> = new Set([...briefWaits, 'CopiesProving']);

/** The wait reasons that cause no event. The monitoring period causes one only if automatic rollback is enabled. */
export function reasonsWithoutEvent({ metadata }: Deployment): ReadonlySet<string> {
  return monitorSeconds(metadata) === undefined ? plainWaits : briefWaits;
}

/**
 * Sets the condition that reports what a rollout waits for, its deadline and what happens then. Removes it when the
 * rollout is complete.
 */
export function withWaitingCondition(
  rollout: DeploymentRollout,
  phase: Phase,
  conditions: Conditions,
  { isComplete }: { readonly isComplete: boolean },
): Conditions {
  const usual = isComplete ? undefined : waitOf(rollout);
  const cause = 'wait' in phase ? phase.wait : phase.suspicion;
  // At a manual step the user decides, and commands that wait must return.
  const wait = usual?.reason === canaryWaitReasons.manual ? usual : (cause ?? usual);
  const isInStep = findCondition(conditions, progressing)?.reason === 'CanaryWaiting';
  const outlook = wait === undefined || isInStep ? '' : outlookOf(rollout, wait, deadlineInMs(rollout, conditions));
  return withWait(conditions, wait && withPosition(rollout.target, wait), outlook, rollout.now);
}

function waitOf(rollout: DeploymentRollout): Wait | undefined {
  const { target: state, view } = rollout;
  const { current, deployment, old } = state;
  if (deployment.spec.paused === true)
    return { reason: 'Paused', what: 'for `kubectl rollout resume`: the Deployment is paused' };
  const inStep = canaryWait(rollout);
  if (inStep !== undefined) return inStep;
  const failure = findCondition(current?.status?.conditions, 'ReplicaFailure');
  if (failure?.status === 'True') return waitForAdmission(failure.message);
  const wanted = specReplicasOf(deployment);
  const { availableReplicas = 0, readyReplicas = 0, replicas = 0 } = current?.status ?? {};
  if (current !== undefined && readyReplicas < replicas) {
    const unready = rollout.podsOf(current).filter((pod) => isActive(pod) && !isServing(pod, view));
    const starting = unready.filter((pod) => disconnection(pod) === undefined);
    const lost = starting.length === 0 ? waitForLostNode(unready) : undefined;
    return lost ?? waitForReadiness(starting, rollout);
  }
  if (availableReplicas < replicas) return waitForMinReady(replicas - availableReplicas);
  if (canaryStateOf(current)?.phase === 'steps') {
    const missing = missingEndpoint(state, view);
    return missing === undefined
      ? { reason: 'CopiesStarting', what: 'for the pods of the step' }
      : waitForEndpoint(missing);
  }
  if (specSize(current) < wanted || total(old, possibleSize) > 0) return waitForOldPods(rollout);
  if (replicas > wanted) return { reason: 'CopiesStarting', what: 'for the surplus replicas to terminate' };
  return replicas === wanted
    ? undefined
    : { reason: 'CopiesStarting', what: `for ${replicaCount(wanted - replicas, 'new')} to be created` };
}

function waitForOldPods({ target: state, view }: DeploymentRollout): Wait {
  const pods = isRollingUpdate(state.deployment) ? [] : unfinishedOldPods(state, view);
  const terminating = pods.filter((pod) => isDeleting(pod) && disconnection(pod) === undefined).length;
  const count = Math.max(terminating, total(state.old, possibleSize));
  const lost = terminating === 0 ? waitForLostNode(pods) : undefined;
  const what = count === 0 ? 'for the new replicas to be created' : `for ${replicaCount(count, 'old')} to terminate`;
  return lost ?? { reason: 'CopiesReplaced', what };
}

/** Whether the pod's status shows a problem that can block a rollout. A normally starting pod shows none. */
export function blocksRollout(pod: Stored<Pod>): boolean {
  return looksUnhealthy(pod) || isUnschedulable(pod) || waitsForWorkloads(pod);
}

/** Whether a rollout is under way. */
export function isWaiting({ status }: Deployment): boolean {
  return findCondition(status?.conditions, waiting) !== undefined;
}
