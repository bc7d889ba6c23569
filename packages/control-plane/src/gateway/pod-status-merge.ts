import { isDeepStrictEqual } from 'node:util';
import { isFinalPhase, type Pod, type PodCondition, type PodStatus } from '@berth/api';
import { resumeFailedCondition } from '@berth/api/backup';
import { healthCheckCondition, repeatedCrashesCondition, unhealthyCondition } from '@berth/api/stack';

/** The conditions that the agent owns. All others belong to servers or controllers and are kept. */
const agentConditions: ReadonlySet<string> = new Set([
  'Initialized',
  'Ready',
  'ContainersReady',
  'PodReadyToStartContainers',
  'PodResizePending',
  'PodResizeInProgress',
  resumeFailedCondition,
  repeatedCrashesCondition,
  healthCheckCondition,
  unhealthyCondition,
]);

/** `status.reason` of a pod whose node is lost, as the node lifecycle controller writes it. */
const nodeLostReason = 'NodeLost';

/**
 * Merges the agent's status into `pod`. Returns undefined if nothing changes, or if a late report would change a
 * terminal phase.
 */
export function mergedPodStatus<T extends Pod>(pod: T, reported: PodStatus): T | undefined {
  const current = pod.status ?? {};
  const hasEnded = isFinalPhase(current.phase);
  if (hasEnded && reported.phase !== current.phase) return undefined;
  const status: PodStatus = {
    ...serverFields(current),
    ...withoutLostMark(reported),
    ...withStoredCounts('initContainerStatuses', current, reported),
    ...withStoredCounts('containerStatuses', current, reported),
    conditions: mergeConditions(current.conditions ?? [], reported.conditions ?? []),
  };
  return isDeepStrictEqual(status, current) ? undefined : { ...pod, status };
}

/** Whether a leader has marked the pod as lost and its agent has not reported since. */
export function isMarkedLost(pod: { readonly [field: string]: unknown } | undefined): boolean {
  return (pod?.['status'] as PodStatus | undefined)?.reason === nodeLostReason;
}

/** An agent repeats the stored reason of a failed pod, also if the pod failed while its node was lost. */
function withoutLostMark(reported: PodStatus): PodStatus {
  const { reason, message: _message, ...rest } = reported;
  return reason === nodeLostReason ? rest : reported;
}

/** A restart count never falls, although an agent that has started from its disk may know only an older one. */
function withStoredCounts(
  list: 'containerStatuses' | 'initContainerStatuses',
  current: PodStatus,
  reported: PodStatus,
): PodStatus {
  const statuses = reported[list]?.map((status) => {
    const stored = current[list]?.find(({ name }) => name === status.name);
    return stored === undefined
      ? status
      : { ...status, restartCount: Math.max(stored.restartCount, status.restartCount) };
  });
  return statuses === undefined ? {} : { [list]: statuses };
}

/** The fields that the agent does not know. The reason NodeLost is not kept, because a reporting node is not lost. */
function serverFields({ qosClass, nominatedNodeName, resourceClaimStatuses }: PodStatus): PodStatus {
  return {
    ...(qosClass === undefined ? {} : { qosClass }),
    ...(nominatedNodeName === undefined ? {} : { nominatedNodeName }),
    ...(resourceClaimStatuses === undefined ? {} : { resourceClaimStatuses }),
  };
}

function mergeConditions(current: readonly PodCondition[], reported: readonly PodCondition[]): readonly PodCondition[] {
  const isReported = (type: string): boolean => reported.some((condition) => condition.type === type);
  const kept = current.filter(({ type }) => !agentConditions.has(type) && !isReported(type));
  return [...reported, ...kept];
}
