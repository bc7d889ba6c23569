import { formatDuration, type Pod, type Stored, sameValue, waitsForWorkloads } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { marksOf, revisionTemplate } from '@berth/api/rollout';
import type { Now } from '../controller.ts';
import { isServing, servingInMs } from '../endpoints/service-pods.ts';
import { disconnection } from '../pod-disconnection.ts';
import { isActive, isFinished, isReady } from '../pod-state.ts';
import { replicaLimits, watchedMs } from '../replica-health.ts';
import { type Revision, type Rollout, replicasOf } from './rollout.ts';
import type { Failure } from './rollout-verdict.ts';
import { isUnschedulable, reportedWait } from './wait-condition.ts';

/** Whether the time until the deadline runs: the candidate has no available replica, and nothing excuses that. */
export function isUnavailable(rollout: Rollout): boolean {
  const { now, view } = rollout;
  const { candidate, stable } = rollout.serving;
  if (candidate === undefined || stable === undefined || !rollout.wantsReplica()) return false;
  const { fresh, old } = replicasOf(rollout);
  const active = fresh.filter(isActive);
  const { minReadySeconds } = replicaLimits(rollout.workload);
  if (active.some((pod) => servingInMs(pod, minReadySeconds, view, now) === 0)) return false;
  const stablePods = rollout.podsOf(stable).filter(isActive);
  // The cause lies outside the release, for example in a database that is down.
  if (stablePods.length > 0 && !stablePods.some(isReady)) return false;
  if (active.length === 0)
    return (
      typeof marksOf(candidate).admission === 'object' || !old.some((pod) => !isFinished(pod) && delaysStart(pod, now))
    );
  const sharesNodes = stablePods.some(isUnschedulable) || sameValue(placementOf(candidate), placementOf(stable));
  return !active.every((pod) => waitsForWorkloads(pod) || disconnection(pod) || (isUnschedulable(pod) && sharesNodes));
}

/** The first new pod may have to wait for an old one that is lost, unready or within its grace period. */
function delaysStart(pod: Stored<Pod>, now: Now): boolean {
  const endMs = parseTime(pod.metadata.deletionTimestamp ?? '');
  return disconnection(pod) !== undefined || (endMs === undefined ? !isReady(pod) : endMs > now.wallMs);
}

/** Leaves out the parts of a template that cannot decide whether a node fits. */
function placementOf(revision: Revision): unknown {
  const { containers = [], initContainers = [], volumes = [], ...rest } = revisionTemplate(revision).spec ?? {};
  const needs = [...containers, ...initContainers].map(({ ports, resources }) => ({ ports, resources }));
  return { ...rest, needs, claims: volumes.filter((each) => each.persistentVolumeClaim ?? each.ephemeral) };
}

/** A release has failed if it has no available replica at its deadline. A replica that is ready may still become one. */
export function missedDeadline(rollout: Rollout): Failure | undefined {
  const { now, view } = rollout;
  const { deadlineMs } = replicaLimits(rollout.workload);
  const unavailableMs = now.wallMs - (marksOf(rollout.serving.candidate).unavailableSinceMs ?? now.wallMs);
  const fresh = replicasOf(rollout).fresh.filter(isActive);
  // The time in which the cluster or a node of the new pods was down does not count.
  const watched = fresh.flatMap((pod) => (pod.spec.nodeName ? watchedMs(pod, view, now) : []));
  const connectedMs = now.monotonicMs - (view.agentsConnectedSinceMs() ?? now.monotonicMs);
  if (Math.min(unavailableMs, connectedMs, ...watched) < deadlineMs || fresh.some((pod) => isServing(pod, view)))
    return undefined;
  const why = `no new replica was available within ${formatDuration(deadlineMs)}`;
  return { signal: 'NeverReady', why: `${why}; it waited ${reportedWait(rollout.workload) ?? 'for its pods'}` };
}
