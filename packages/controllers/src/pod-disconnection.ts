import type { Pod, PodCondition, Stored } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { findCondition } from './conditions.ts';
import type { Now, View } from './controller.ts';
import { nodeGraceMs } from './node-grace.ts';
import { readyCondition } from './pod-state.ts';
import { replacementDelayMs } from './replacement-rate.ts';
import type { NodeLossSettings } from './settings.ts';
import { remainingDelayMs } from './stored-time.ts';
import { toleratedMs, unreachableTaint } from './toleration.ts';

/**
 * The condition on pods of an unreachable node. The node lifecycle controller writes it, and the controllers that count
 * pods read it.
 */
export const disconnectedCondition = 'berth.dev/Disconnected';
export const nodeLostReason = 'NodeLost';

/** Whether controllers should count a pod as a replica. */
export type Presence =
  | { readonly kind: 'present' }
  /** Disconnected, but not for long enough: it still counts for `remainingMs` (may be infinite). */
  | { readonly kind: 'waited-for'; readonly remainingMs: number }
  /** To be replaced; kept in case its node comes back. */
  | { readonly kind: 'lost' };

export function disconnection(pod: Stored<Pod>): PodCondition | undefined {
  const condition = findCondition(pod.status?.conditions, disconnectedCondition);
  return condition?.status === 'True' ? condition : undefined;
}

/**
 * Whether a pod is unready only because its node lost contact with the servers. It was ready until then and may still
 * be serving.
 */
export function wasReadyWhenDisconnected(pod: Stored<Pod>): boolean {
  if (readyCondition(pod)?.reason !== nodeLostReason) return false;
  const gates = (pod.spec.readinessGates ?? []).map(({ conditionType }) => conditionType);
  return ['ContainersReady', ...gates].every((type) => findCondition(pod.status?.conditions, type)?.status === 'True');
}

/** The polling interval while no agent is connected, since there is no event to wait for. */
const recheckInMs = 5_000;

/**
 * How long to suspend the handling of unreachable nodes. If no agent is connected, a control plane failure is more
 * likely than the failure of every node. Once the first agent reconnects, the others get `graceMs` to follow.
 */
export function outageDelayMs(view: View, now: Now, graceMs: number): number {
  const connectedSinceMs = view.agentsConnectedSinceMs();
  return connectedSinceMs === undefined ? recheckInMs : Math.max(0, connectedSinceMs + graceMs - now.monotonicMs);
}

/**
 * The condition's timestamp has a resolution of one second and may come from another clock. So the session's monotonic
 * time is used if this leader saw the session close, and the timestamp, rounded up, is the limit when sessions flap. A
 * pod that tolerates `unreachable:NoExecute` is waited for as long as its toleration, which restarts after an outage of
 * all nodes.
 */
export function presenceOf(pod: Stored<Pod>, view: View, now: Now, settings: NodeLossSettings): Presence {
  const condition = disconnection(pod);
  if (condition === undefined) return { kind: 'present' };
  const tolerated = toleratedMs(pod.spec.tolerations, { key: unreachableTaint, effect: 'NoExecute' });
  if (tolerated === Number.POSITIVE_INFINITY) return { kind: 'waited-for', remainingMs: tolerated };
  const remainingMs = Math.max(
    remainingWaitMs(pod, condition, tolerated, view, now, settings),
    replacementDelayMs(pod.spec.nodeName ?? '', tolerated ?? settings.replaceLostAfterMs, view, now),
    outageDelayMs(view, now, Math.max(settings.newLeaderGraceMs, tolerated ?? 0)),
  );
  return remainingMs <= 0 ? { kind: 'lost' } : { kind: 'waited-for', remainingMs };
}

function remainingWaitMs(
  pod: Stored<Pod>,
  condition: PodCondition,
  tolerated: number | undefined,
  view: View,
  now: Now,
  settings: NodeLossSettings,
): number {
  const session = view.nodeSession(pod.spec.nodeName ?? '');
  if (session === undefined && tolerated === undefined) return 0;
  const timeoutMs = tolerated ?? settings.replaceLostAfterMs;
  const sinceWallMs = parseTime(condition.lastTransitionTime ?? '') ?? now.wallMs;
  const remainingByCondition = remainingDelayMs(sinceWallMs, 1_000 + timeoutMs, now);
  const remainingBySession =
    session?.connected === false
      ? session.sinceMonotonicMs + nodeGraceMs(session, settings) + timeoutMs - now.monotonicMs
      : Number.POSITIVE_INFINITY;
  return Math.min(remainingByCondition, remainingBySession);
}
