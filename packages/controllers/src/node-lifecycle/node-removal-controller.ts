import {
  formatDuration,
  formatTime,
  type Node,
  type NodeCondition,
  removeAfterMs,
  resources,
  type Stored,
  sameValue,
  zoneLabel,
} from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { findCondition, withCondition, withoutCondition } from '../conditions.ts';
import type { Controller, Now, Plan, View, Write } from '../controller.ts';
import type { NodeLossSettings } from '../settings.ts';
import { isInFuture } from '../stored-time.ts';
import { livenessOf } from './node-liveness.ts';
import { type Obstacle, obstacleOf } from './removal-obstacles.ts';

const { nodes } = resources;

/** On a lost node with `--remove-after`: True while something keeps it, and False while only its time runs. */
const removalBlocked = 'RemovalBlocked';
/** Cluster Autoscaler sets this taint before it deletes a machine. */
const scaleDownTaint = 'ToBeDeletedByClusterAutoscaler';
/** Obstacles and other nodes are not watched, because a lost node is rare and its removal is not urgent. */
const recheckMs = 15_000;
/** The agents get at least this long to find a new leader. It may follow an outage that left no trace in the store. */
const leaderGraceMs = 60_000;

/** Deletes a node that has been lost for its `--remove-after`. The deletion revokes its identity. */
export function nodeRemovalController(settings: NodeLossSettings): Controller {
  return {
    name: 'node-removal',
    watches: [
      {
        resource: nodes.resource,
        keys(object) {
          const { metadata, status } = object as Stored<Node>;
          const hasCondition = findCondition(status?.conditions, removalBlocked) !== undefined;
          return hasCondition || removeAfterMs(metadata) !== undefined ? [metadata.name] : [];
        },
      },
    ],
    reconcile(view, key, now): Plan {
      const node = view.of(nodes).get(key);
      if (node === undefined || node.metadata.deletionTimestamp !== undefined) return { writes: [] };
      const afterMs = removeAfterMs(node.metadata);
      if (afterMs === undefined || readyOf(node)?.status !== 'Unknown')
        return { writes: conditionWrites(node, undefined) };
      return reconcileLost(node, afterMs, view, now, settings);
    },
  };
}

function reconcileLost(node: Stored<Node>, afterMs: number, view: View, now: Now, settings: NodeLossSettings): Plan {
  const lastTransitionTime = formatTime(now.wallMs);
  const report = (status: string, { message, reason }: Obstacle, inMs = recheckMs): Plan => ({
    writes: conditionWrites(node, { type: removalBlocked, status, reason, message, lastTransitionTime }),
    requeueAfterMs: Math.min(inMs, recheckMs),
  });
  const blocked = ({ message, reason }: Obstacle): Plan =>
    report('True', { reason, message: `the lost node is not removed, because ${message}` });
  const obstacle = obstacleOf(node, view);
  if (obstacle !== undefined) return blocked(obstacle);
  const isScaledDown = node.spec.taints?.some(({ key }) => key === scaleDownTaint) === true;
  const peersSinceMs = isScaledDown ? 0 : peersReadySinceMs(node, view, now);
  if (typeof peersSinceMs !== 'number') return blocked(peersSinceMs);
  const dueMs = Math.max(sinceMs(node, now), peersSinceMs) + afterMs;
  const remainingMs = Math.max(dueMs - now.wallMs, leaderDelayMs(node, afterMs, view, now, settings));
  if (remainingMs > 0) {
    const message = `the node is removed at ${formatTime(dueMs)} or soon after, unless it returns`;
    return report('False', { reason: 'RemovalScheduled', message }, remainingMs);
  }
  const { name: key, resourceVersion, uid } = node.metadata;
  const message = `Removed node ${key}, which was lost for more than ${formatDuration(afterMs)}`;
  const event = { about: node, type: 'Normal', reason: 'NodeRemoved', message } as const;
  return { writes: [{ kind: 'delete', resource: nodes.resource, key, uid, resourceVersion, event }] };
}

/**
 * Since when another node of the zone has been ready. The time counts from then at the earliest, so that the first node
 * that returns after an outage does not cause the removal of all others.
 */
function peersReadySinceMs(node: Stored<Node>, view: View, now: Now): number | Obstacle {
  const zone = node.metadata.labels?.[zoneLabel];
  const ready = view
    .of(nodes)
    .list()
    .filter((other) => readyOf(other)?.status === 'True');
  if (ready.length === 0) return { reason: 'AllNodesLost', message: 'no node is ready' };
  const peers = ready.filter(({ metadata }) => zone === undefined || metadata.labels?.[zoneLabel] === zone);
  if (peers.length === 0) return { reason: 'ZoneLost', message: `no node of the zone ${zone} is ready` };
  return peers.reduce((earliest, peer) => Math.min(earliest, sinceMs(peer, now)), Number.POSITIVE_INFINITY);
}

/** What this leader must still observe. A loss that it has seen itself must also have lasted on its monotonic clock. */
function leaderDelayMs(node: Stored<Node>, afterMs: number, view: View, now: Now, settings: NodeLossSettings): number {
  const { name } = node.metadata;
  const liveness = livenessOf(name, view, now, settings);
  if (liveness.kind !== 'lost') return recheckMs;
  const sessionMs = view.nodeSession(name) === undefined ? 0 : afterMs - liveness.silentForMs;
  return Math.max(sessionMs, now.observingSinceMonotonicMs + leaderGraceMs - now.monotonicMs);
}

/** The last change of `Ready`. In place of a time that a wrong clock wrote, the start of this leader counts. */
function sinceMs(node: Stored<Node>, now: Now): number {
  const storedMs = parseTime(readyOf(node)?.lastTransitionTime ?? '');
  return storedMs === undefined || isInFuture(storedMs, now)
    ? now.wallMs - (now.monotonicMs - now.observingSinceMonotonicMs)
    : storedMs;
}

function readyOf({ status }: Stored<Node>): NodeCondition | undefined {
  return findCondition(status?.conditions, 'Ready');
}

function conditionWrites(node: Stored<Node>, condition: NodeCondition | undefined): readonly Write[] {
  const before = node.status?.conditions ?? [];
  const conditions = condition ? withCondition(before, condition) : withoutCondition(before, removalBlocked);
  if (sameValue(before, conditions)) return [];
  const object: Stored<Node> = { ...node, status: { ...node.status, conditions } };
  const write = { kind: 'updateStatus', resource: nodes.resource, object } as const;
  if (condition === undefined) return [write];
  const { message = '', status } = condition;
  const kind =
    status === 'True'
      ? ({ type: 'Warning', reason: removalBlocked } as const)
      : ({ type: 'Normal', reason: 'RemovalScheduled' } as const);
  return [{ ...write, event: { about: node, message, ...kind } }];
}
