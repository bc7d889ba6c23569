import { formatTime, type Pod, type PodCondition, type Stored } from '@berth/api';

/** The status that the scheduler reports for an unscheduled pod. */
export interface PendingStatus {
  readonly message: string;
  /** The node on which the pod is preempting others. */
  readonly nominatedNodeName?: string;
}

/**
 * The pod with this status. Undefined if it already has the status, is scheduled, or is a different pod with the same
 * name.
 */
export function withPendingStatus(current: Stored<Pod>, uid: string, wanted: PendingStatus, nowMs: number): unknown {
  const { spec, status } = current;
  if (current.metadata.uid !== uid || (spec.nodeName ?? '') !== '') return undefined;
  const conditions = status?.conditions ?? [];
  const before = conditions.find(({ type }) => type === 'PodScheduled');
  const { generation } = current.metadata;
  const isUnchanged =
    before?.status === 'False' &&
    before.reason === 'Unschedulable' &&
    before.message === wanted.message &&
    before.observedGeneration === generation;
  if (isUnchanged && (status?.nominatedNodeName ?? '') === (wanted.nominatedNodeName ?? '')) return undefined;
  const since = before?.status === 'False' ? before.lastTransitionTime : undefined;
  const condition: PodCondition = {
    type: 'PodScheduled',
    status: 'False',
    reason: 'Unschedulable',
    message: wanted.message,
    ...(generation === undefined ? {} : { observedGeneration: generation }),
    lastTransitionTime: since ?? formatTime(nowMs),
  };
  const others = conditions.filter(({ type }) => type !== 'PodScheduled');
  const { nominatedNodeName: _, ...rest } = status ?? {};
  const nomination = wanted.nominatedNodeName === undefined ? {} : { nominatedNodeName: wanted.nominatedNodeName };
  return { ...current, status: { ...rest, ...nomination, conditions: [...others, condition] } };
}
