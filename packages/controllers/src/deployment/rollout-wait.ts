import {
  type Deployment,
  type DeploymentCondition,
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
import { copyLimits, looksTroubled } from '../release/copy-trouble.ts';
import {
  copies,
  deadlineOutlook,
  fitsNowhere,
  outlooks,
  type Wait,
  waitCondition,
  waitForAdmission,
  waitForLostNode,
  waitForProbes,
  waitForProof,
  waitForReadiness,
  waiting,
} from '../release/copy-wait.ts';
import { rolledBack } from '../release/release-marks.ts';
import { deadlineInMs } from './deployment-progress.ts';
import { type Family, possibleSize, specSize, total, wantedReplicas } from './family.ts';
import { unfinishedOldPods } from './recreation.ts';
import { isRollingUpdate } from './rollout-bounds.ts';
import { waitForDependencies } from './rollout-start.ts';

type Conditions = readonly DeploymentCondition[];

/** Rejected pods already cause the ReplicaSet's `FailedCreate` event and the `ReplicaFailure` condition. */
const briefWaits: ReadonlySet<string> = new Set(['CopiesStarting', 'CopiesReplaced', 'Paused', 'PodsRefused']);
const plainWaits: ReadonlySet<string> = new Set([...briefWaits, 'CopiesProving']);

/** The wait reasons that cause no event. The monitoring period causes one only if automatic rollback is enabled. */
export function inPassing({ metadata }: Deployment): ReadonlySet<string> {
  return monitorSeconds(metadata) === undefined ? plainWaits : briefWaits;
}

/**
 * Sets the condition that reports what a rollout waits for, its deadline and what happens then. Removes it when the
 * rollout is complete.
 */
export function noteWait(
  family: Family,
  conditions: Conditions,
  { isComplete, isSuspect = false }: { readonly isComplete: boolean; readonly isSuspect?: boolean },
  view: View,
  now: Now,
): Conditions {
  const wait = isComplete ? undefined : isSuspect ? waitForProbes : waitOf(family, view, now);
  if (wait === undefined) return withoutCondition(conditions, waiting);
  const next = waitCondition(wait, outlook(family, conditions, now), conditions, now);
  return [...withoutCondition(conditions, waiting), { ...next, lastUpdateTime: next.lastTransitionTime }];
}

function waitOf(family: Family, view: View, now: Now): Wait | undefined {
  const { current, deployment, old } = family;
  if (deployment.spec.paused === true)
    return { reason: 'Paused', what: 'for `kubectl rollout resume`: the Deployment is paused' };
  const held = waitForDependencies(family, view);
  if (held !== undefined) return held;
  const refused = findCondition(current?.status?.conditions, 'ReplicaFailure');
  if (refused?.status === 'True') return waitForAdmission(refused.message);
  const wanted = wantedReplicas(deployment);
  const { availableReplicas = 0, readyReplicas = 0, replicas = 0 } = current?.status ?? {};
  if (readyReplicas < replicas) {
    const own = view.of(resources.pods).ownedBy(current?.metadata.uid ?? '');
    const unready = own.filter((pod) => isActive(pod) && !isReady(pod));
    const starting = unready.filter((pod) => disconnection(pod) === undefined);
    const lost = starting.length === 0 ? waitForLostNode(unready) : undefined;
    return lost ?? waitForReadiness(starting, copyLimits(deployment), view, now);
  }
  if (availableReplicas < replicas) return waitForProof(replicas - availableReplicas);
  if (specSize(current) < wanted || total(old, possibleSize) > 0) return waitForOldPods(family, view);
  return replicas === wanted
    ? undefined
    : { reason: 'CopiesStarting', what: `for ${copies(wanted - replicas, 'new')} to be created` };
}

function waitForOldPods(family: Family, view: View): Wait {
  const pods = isRollingUpdate(family.deployment) ? [] : unfinishedOldPods(family, view);
  const ending = pods.filter((pod) => isDeleting(pod) && disconnection(pod) === undefined).length;
  const count = Math.max(ending, total(family.old, possibleSize));
  const lost = ending === 0 ? waitForLostNode(pods) : undefined;
  return lost ?? { reason: 'CopiesReplaced', what: `for ${copies(count, 'old')} to terminate` };
}

/** Whether the pod's status shows a problem that can block a rollout. A normally starting pod shows none. */
export function holdsUp(pod: Stored<Pod>): boolean {
  return looksTroubled(pod) || fitsNowhere(pod) || waitsForWorkloads(pod);
}

/** Whether a rollout is under way. */
export function isWaiting({ status }: Deployment): boolean {
  return findCondition(status?.conditions, waiting) !== undefined;
}

/**
 * Describes the deadline, counted from the last progress. A completed rollout has no deadline for replicas that fail
 * later.
 */
function outlook(family: Family, conditions: Conditions, now: Now): string {
  const { metadata, spec } = family.deployment;
  if (findCondition(conditions, rolledBack) !== undefined) return outlooks.undone;
  if (findCondition(conditions, 'Progressing')?.reason === 'ProgressDeadlineExceeded') return outlooks.overdue;
  const inMs = spec.paused === true ? undefined : deadlineInMs(family, conditions, now);
  if (inMs === undefined) return outlooks.endless;
  return deadlineOutlook(inMs, { mayBeUndone: monitorSeconds(metadata) !== undefined }, now);
}
