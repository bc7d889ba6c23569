// The faults of a stack that its release has not caused, and that explain errors of its site.
import type { Pod } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { isPodReady } from '@berth/api/health';
import { readySinceMs, requestedRestartCount, type TrafficWatch } from '@berth/api/stack';
import { isStoppedService } from '../cluster/service-state.ts';
import type { LiveService } from '../cluster/stack-view.ts';

export interface OutsideFault {
  readonly text: string;
  /** Infinite while it lasts. */
  readonly untilMs: number;
}

interface StackState {
  readonly live: ReadonlyMap<string, Pick<LiveService, 'autoscaler' | 'pods' | 'workload'>>;
  readonly lostNodes: readonly string[];
  /** The end of the release. */
  readonly sinceMs: number;
}

/** The one that has ended last. The crashes of a service that the release has started are the release's own. */
export function outsideFault(
  { keptServices = [], startedServices = [] }: Pick<TrafficWatch, 'keptServices' | 'startedServices'>,
  { live, lostNodes, sinceMs }: StackState,
): OutsideFault | undefined {
  const faults = [...live].flatMap(([name, { autoscaler, pods, workload }]): OutsideFault | readonly [] => {
    const isStarted = startedServices.includes(name);
    if (!isStarted && !keptServices.includes(name)) return [];
    if (isStoppedService(workload)) return { text: `${name} was stopped`, untilMs: Infinity };
    if (pods.some(({ spec }) => lostNodes.includes(spec.nodeName ?? '')))
      return { text: `a server of ${name} was unreachable`, untilMs: Infinity };
    const sleeps = pods.length === 0 && autoscaler !== undefined;
    if (sleeps || (isStarted && pods.some((pod) => isUntouched(pod, sinceMs)))) return [];
    const text = isStarted ? `${name} was restarted or moved` : `${name}, which the release has not changed, was down`;
    return { text, untilMs: Math.min(...pods.map(workingSinceMs)) };
  });
  return faults.filter(({ untilMs }) => untilMs > sinceMs).sort((one, other) => other.untilMs - one.untilMs)[0];
}

/** Whether the release has started this replica, and no user has restarted it. */
function isUntouched(pod: Pod, sinceMs: number): boolean {
  const isRestarted = pod.spec.containers.some(({ name }) => requestedRestartCount(pod, name) > 0);
  return !isRestarted && (parseTime(pod.metadata.creationTimestamp ?? '') ?? Infinity) <= sinceMs;
}

/** A container without a health check may restart between two reports of its readiness. */
function workingSinceMs(pod: Pod): number {
  if (!isPodReady(pod)) return Infinity;
  const starts = (pod.status?.containerStatuses ?? []).map(({ state }) => parseTime(state?.running?.startedAt ?? ''));
  return Math.max(...[readySinceMs(pod), ...starts].map((timeMs) => timeMs ?? 0));
}
