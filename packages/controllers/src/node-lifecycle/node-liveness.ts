import { formatTime, type Node, type NodeCondition, resources, type Stored } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { findCondition, withCondition } from '../conditions.ts';
import type { Now, View } from '../controller.ts';
import { serverLossDelayMs } from '../large-clusters.ts';
import { nodeGraceMs } from '../node-grace.ts';
import type { NodeLossSettings } from '../settings.ts';
import { remainingDelayMs } from '../stored-time.ts';

/** The state of a node according to its agent's sessions. */
export type Liveness =
  | { readonly kind: 'connected'; readonly connectedForMs: number }
  /** Disconnected, but still within its grace period. */
  | { readonly kind: 'silent'; readonly lostInMs: number }
  | { readonly kind: 'lost'; readonly silentForMs: number; readonly sinceMonotonicMs: number };

/** How long the gateway has to write `Ready` itself after a session begins. */
const gatewayWritesWithinMs = 1_000;

/**
 * A leader that is new or was stalled has no session information yet, so every node gets `newLeaderGraceMs` to report.
 * The time in which the leader did not run extends both periods, because it could not accept a session then.
 */
export function livenessOf(nodeName: string, view: View, now: Now, settings: NodeLossSettings): Liveness {
  const session = view.nodeSession(nodeName);
  if (session?.connected === true) {
    return { kind: 'connected', connectedForMs: now.monotonicMs - session.sinceMonotonicMs };
  }
  const stalledMs = now.stalledMsSince ?? (() => 0);
  const reconnectMs = serverLossDelayMs(view.of(resources.nodes).list().length);
  const graceEndsMs =
    now.observingSinceMonotonicMs + settings.newLeaderGraceMs + reconnectMs + stalledMs(now.observingSinceMonotonicMs);
  const lostAtMs =
    session === undefined
      ? Math.max(graceEndsMs, now.monotonicMs + registrationGraceMs(nodeName, view, now, settings))
      : Math.max(
          graceEndsMs,
          session.sinceMonotonicMs +
            nodeGraceMs(session, settings) +
            // While the agents of the former leader reconnect, the servers are slow to accept any session.
            (session.hasLostServer || session.sinceMonotonicMs < graceEndsMs ? reconnectMs : 0) +
            stalledMs(session.sinceMonotonicMs),
        );
  if (now.monotonicMs < lostAtMs) return { kind: 'silent', lostInMs: lostAtMs - now.monotonicMs };
  const silentForMs = now.monotonicMs - (session?.sinceMonotonicMs ?? now.observingSinceMonotonicMs);
  return { kind: 'lost', silentForMs, sinceMonotonicMs: lostAtMs };
}

/** A node that has just registered at another server can reach the leader's cache before its session is reported. */
function registrationGraceMs(nodeName: string, view: View, now: Now, { nodeLossAfterMs }: NodeLossSettings): number {
  const node = view.of(resources.nodes).get(nodeName);
  const createdMs = parseTime(node?.metadata.creationTimestamp ?? '');
  if (createdMs === undefined || findCondition(node?.status?.conditions, 'Ready')?.status !== 'True')
    return Number.NEGATIVE_INFINITY;
  // The timestamp has a resolution of one second.
  return remainingDelayMs(createdMs, 1_000 + nodeLossAfterMs, now) || Number.NEGATIVE_INFINITY;
}

/** The conditions of a lost node. Returns them unchanged if the loss is already recorded. */
export function lostConditions(node: Stored<Node>, silentForMs: number, now: Now): readonly NodeCondition[] {
  const conditions = node.status?.conditions ?? [];
  const ready = findCondition(conditions, 'Ready');
  if (ready?.status === 'Unknown') return conditions;
  const never = ready === undefined;
  const since = formatTime(now.wallMs - silentForMs);
  return withCondition<NodeCondition>(conditions, {
    ...ready,
    type: 'Ready',
    status: 'Unknown',
    reason: never ? 'NodeStatusNeverUpdated' : 'NodeStatusUnknown',
    message: never ? "the node's agent never reported" : `the node's agent has not reported since ${since}`,
    lastTransitionTime: formatTime(now.wallMs),
  });
}

/** For a connected node that is still `Unknown`: when to check whether the gateway has written the agent's status. */
export function returnCheckInMs(node: Stored<Node>, connectedForMs: number): number | undefined {
  if (findCondition(node.status?.conditions, 'Ready')?.status !== 'Unknown') return undefined;
  return Math.max(0, gatewayWritesWithinMs - connectedForMs);
}

/**
 * The gateway writes `Ready` when an agent opens a session. If another server records the loss after that write, only
 * this function sets the node back to ready.
 */
export function returnedConditions(node: Stored<Node>, connectedForMs: number, now: Now): readonly NodeCondition[] {
  const conditions = node.status?.conditions ?? [];
  const ready = findCondition(conditions, 'Ready');
  if (returnCheckInMs(node, connectedForMs) !== 0) return conditions;
  return withCondition<NodeCondition>(conditions, {
    ...ready,
    type: 'Ready',
    status: 'True',
    reason: 'AgentReady',
    message: "the node's agent is connected",
    lastTransitionTime: formatTime(now.wallMs),
  });
}
