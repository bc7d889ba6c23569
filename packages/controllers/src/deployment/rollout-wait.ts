import {
  canaryStateOf,
  canaryWaitReasons,
  type Deployment,
  type DeploymentCondition,
  isLastProven,
  monitorSeconds,
  type Pod,
  resources,
  type Stored,
  waitsForWorkloads,
} from '@berth/api';
import { findCondition, withoutCondition } from '../conditions.ts';
import type { Now, View } from '../controller.ts';
import { isDeleting } from '../ownership.ts';
import { disconnection } from '../pod-disconnection.ts';
import { isActive, isReady } from '../pod-state.ts';
import { looksUnhealthy, replicaLimits } from '../replica-health.ts';
import {
  deadlineOutlook,
  isUnschedulable,
  outlooks,
  replicaCount,
  rolledBack,
  type Wait,
  waitCondition,
  waitForAdmission,
  waitForEndpoint,
  waitForLostNode,
  waitForMinReady,
  waitForReadiness,
  waiting,
} from '../rollout/wait-condition.ts';
import { missingEndpoint } from './canary-evidence.ts';
import { canaryWait, withPosition } from './canary-wait.ts';
import { deadlineInMs } from './deployment-progress.ts';
import { type DeploymentState, possibleSize, specReplicasOf, specSize, total } from './deployment-state.ts';
import { unfinishedOldPods } from './recreation.ts';
import { isRollingUpdate } from './rollout-bounds.ts';

type Conditions = readonly DeploymentCondition[];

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
  state: DeploymentState,
  conditions: Conditions,
  { isComplete, cause }: { readonly isComplete: boolean; readonly cause?: Wait | undefined },
  view: View,
  now: Now,
): Conditions {
  const usual = isComplete ? undefined : waitOf(state, view, now);
  // At a manual step the user decides, and commands that wait must return.
  const wait = usual?.reason === canaryWaitReasons.manual ? usual : (cause ?? usual);
  if (wait === undefined) return withoutCondition(conditions, waiting);
  const next = waitCondition(withPosition(state, wait), outlook(state, wait, conditions, now), conditions, now);
  return [...withoutCondition(conditions, waiting), { ...next, lastUpdateTime: next.lastTransitionTime }];
}

function waitOf(state: DeploymentState, view: View, now: Now): Wait | undefined {
  const { current, deployment, old } = state;
  if (deployment.spec.paused === true)
    return { reason: 'Paused', what: 'for `kubectl rollout resume`: the Deployment is paused' };
  const inStep = canaryWait(state, view, now);
  if (inStep !== undefined) return inStep;
  const failure = findCondition(current?.status?.conditions, 'ReplicaFailure');
  if (failure?.status === 'True') return waitForAdmission(failure.message);
  const wanted = specReplicasOf(deployment);
  const { availableReplicas = 0, readyReplicas = 0, replicas = 0 } = current?.status ?? {};
  if (readyReplicas < replicas) {
    const own = view.of(resources.pods).ownedBy(current?.metadata.uid ?? '');
    const unready = own.filter((pod) => isActive(pod) && !isReady(pod));
    const starting = unready.filter((pod) => disconnection(pod) === undefined);
    const lost = starting.length === 0 ? waitForLostNode(unready) : undefined;
    return lost ?? waitForReadiness(starting, replicaLimits(deployment), view, now);
  }
  if (availableReplicas < replicas) return waitForMinReady(replicas - availableReplicas);
  if (canaryStateOf(current)?.phase === 'steps') {
    const missing = missingEndpoint(state, view);
    return missing === undefined
      ? { reason: 'CopiesStarting', what: 'for the pods of the step' }
      : waitForEndpoint(missing);
  }
  if (specSize(current) < wanted || total(old, possibleSize) > 0) return waitForOldPods(state, view);
  return replicas === wanted
    ? undefined
    : { reason: 'CopiesStarting', what: `for ${replicaCount(wanted - replicas, 'new')} to be created` };
}

function waitForOldPods(state: DeploymentState, view: View): Wait {
  const pods = isRollingUpdate(state.deployment) ? [] : unfinishedOldPods(state, view);
  const terminating = pods.filter((pod) => isDeleting(pod) && disconnection(pod) === undefined).length;
  const count = Math.max(terminating, total(state.old, possibleSize));
  const lost = terminating === 0 ? waitForLostNode(pods) : undefined;
  return lost ?? { reason: 'CopiesReplaced', what: `for ${replicaCount(count, 'old')} to terminate` };
}

/** Whether the pod's status shows a problem that can block a rollout. A normally starting pod shows none. */
export function blocksRollout(pod: Stored<Pod>): boolean {
  return looksUnhealthy(pod) || isUnschedulable(pod) || waitsForWorkloads(pod);
}

/** Whether a rollout is under way. */
export function isWaiting({ status }: Deployment): boolean {
  return findCondition(status?.conditions, waiting) !== undefined;
}

/**
 * Describes the deadline, counted from the last progress. A completed rollout has no deadline for replicas that fail
 * later.
 */
function outlook(state: DeploymentState, wait: Wait, conditions: Conditions, now: Now): string {
  const { metadata, spec } = state.deployment;
  if (findCondition(conditions, rolledBack) !== undefined) return outlooks.rollback;
  if (findCondition(conditions, 'Progressing')?.reason === 'ProgressDeadlineExceeded') return outlooks.overdue;
  if (findCondition(conditions, 'Progressing')?.reason === 'CanaryWaiting') return '';
  const inMs = spec.paused === true ? undefined : deadlineInMs(state, conditions, now);
  if (inMs === undefined) return outlooks.endless;
  return deadlineOutlook(
    wait,
    inMs,
    { canRollBack: monitorSeconds(metadata) !== undefined && !isLastProven(state.current) },
    now,
  );
}
