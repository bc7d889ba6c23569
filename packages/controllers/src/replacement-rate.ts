import { type Node, resources, type Stored } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { findCondition } from './conditions.ts';
import type { Now, View } from './controller.ts';
import { reconnectDelayMs, smallClusterNodesMax } from './large-clusters.ts';
import { remainingDelayMs } from './stored-time.ts';

/** With 30 pods on each node, this rate takes about half of the leader's main thread. */
const replacedNodesMax = 25;
const replacementIntervalMs = 5_000;

/** Both times are on the wall clock, so that a new leader continues the same order. */
interface Turn {
  readonly name: string;
  readonly lostMs: number;
  turnMs: number;
}

const knownTurns = new WeakMap<readonly Stored<Node>[], ReadonlyMap<string, Turn>>();

/**
 * How long the replacement of a node's disconnected pods must wait for the nodes that were lost before it. Without a
 * limit, the replacements for many nodes would overload the servers. `timeoutMs` starts at the turn of the node.
 */
export function replacementDelayMs(nodeName: string, timeoutMs: number, view: View, now: Now): number {
  const nodes = view.of(resources.nodes).list();
  if (nodes.length <= smallClusterNodesMax) return 0;
  const session = view.nodeSession(nodeName);
  // A node that has returned leaves the order, but its pods stay marked until it has reported them.
  if (session?.connected === true) return session.sinceMonotonicMs + reconnectDelayMs(nodes.length) - now.monotonicMs;
  const turns = knownTurns.get(nodes) ?? turnsOf(nodes);
  knownTurns.set(nodes, turns);
  const { lostMs = 0, turnMs = 0 } = turns.get(nodeName) ?? {};
  return turnMs === lostMs ? 0 : remainingDelayMs(lostMs, turnMs - lostMs + timeoutMs, now);
}

function turnsOf(nodes: readonly Stored<Node>[]): ReadonlyMap<string, Turn> {
  const turns: Turn[] = [];
  for (const { metadata, status } of nodes) {
    const ready = findCondition(status?.conditions, 'Ready');
    const lostMs = ready?.status === 'Unknown' ? parseTime(ready.lastTransitionTime ?? '') : undefined;
    if (lostMs !== undefined) turns.push({ name: metadata.name, lostMs, turnMs: lostMs });
  }
  turns.sort((left, right) => left.lostMs - right.lostMs);
  for (const [index, { turnMs }] of turns.entries()) {
    const next = turns[index + replacedNodesMax];
    if (next !== undefined) next.turnMs = Math.max(next.lostMs, turnMs + replacementIntervalMs);
  }
  return new Map(turns.map((turn) => [turn.name, turn]));
}
