import { type Pod, type PodCondition, parseTime, type Stored } from '@berth/api';
import { findCondition } from './conditions.ts';
import type { Now, View } from './controller.ts';
import { nodeGraceMs } from './node-lifecycle/node-grace.ts';
import { readyCondition } from './pod-state.ts';
import type { NodeLossSettings } from './settings.ts';
import { remainingDelayMs } from './stored-time.ts';
import { toleratedMs, unreachableTaint } from './toleration.ts';

/** On pods whose node nobody hears of; written by the node lifecycle controller, read by all who count pods. */
export const disconnectedCondition = 'berth.dev/Disconnected';
export const nodeLostReason = 'NodeLost';

/** Whether whoever counts pods should count this one. */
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

/** Whether a pod is unready only because its node has no contact with the servers: it was ready until then, and may well still serve. */
export function wasReadyWhenDisconnected(pod: Stored<Pod>): boolean {
  if (readyCondition(pod)?.reason !== nodeLostReason) return false;
  const gates = (pod.spec.readinessGates ?? []).map(({ conditionType }) => conditionType);
  return ['ContainersReady', ...gates].every((type) => findCondition(pod.status?.conditions, type)?.status === 'True');
}

/** While nobody is heard of, there is no event to wait for. */
const lookAgainMs = 5_000;

/**
 * How long nobody may be judged for the silence of a node. When the servers hear of no agent at all, the fault is likelier theirs than that of every
 * node at once; and once they hear of one again, the others have `graceMs` to come back as well.
 */
export function commonSilenceMs(view: View, now: Now, graceMs: number): number {
  const heardSinceMs = view.agentsHeardSinceMs();
  return heardSinceMs === undefined ? lookAgainMs : Math.max(0, heardSinceMs + graceMs - now.monotonicMs);
}

/**
 * The condition's time has whole seconds and another clock may have written it, so the session's monotonic time
 * decides wherever this leader has seen the session end; the condition's time, rounded up, holds when sessions flap.
 * A pod that tolerates `unreachable:NoExecute` is waited for as long as it says, and after an outage of all nodes as long again.
 */
export function presenceOf(pod: Stored<Pod>, view: View, now: Now, settings: NodeLossSettings): Presence {
  const condition = disconnection(pod);
  if (condition === undefined) return { kind: 'present' };
  const tolerated = toleratedMs(pod.spec.tolerations, { key: unreachableTaint, effect: 'NoExecute' });
  if (tolerated === Number.POSITIVE_INFINITY) return { kind: 'waited-for', remainingMs: tolerated };
  const remainingMs = Math.max(
    remainingPatienceMs(pod, condition, tolerated, view, now, settings),
    commonSilenceMs(view, now, Math.max(settings.newLeaderGraceMs, tolerated ?? 0)),
  );
  return remainingMs <= 0 ? { kind: 'lost' } : { kind: 'waited-for', remainingMs };
}

function remainingPatienceMs(
  pod: Stored<Pod>,
  condition: PodCondition,
  tolerated: number | undefined,
  view: View,
  now: Now,
  settings: NodeLossSettings,
): number {
  const session = view.nodeSession(pod.spec.nodeName ?? '');
  if (session === undefined && tolerated === undefined) return 0;
  const patienceMs = tolerated ?? settings.replaceLostAfterMs;
  const sinceWallMs = parseTime(condition.lastTransitionTime ?? '') ?? now.wallMs;
  const remainingByCondition = remainingDelayMs(sinceWallMs, 1_000 + patienceMs, now);
  const remainingBySession =
    session?.connected === false
      ? session.sinceMonotonicMs + nodeGraceMs(session, settings) + patienceMs - now.monotonicMs
      : Number.POSITIVE_INFINITY;
  return Math.min(remainingByCondition, remainingBySession);
}
