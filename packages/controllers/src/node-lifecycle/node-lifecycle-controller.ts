import { type Node, type NodeCondition, type Pod, resources, type Stored, sameValue, unreachable } from '@berth/api';
import { findCondition } from '../conditions.ts';
import type { AnyObject, Controller, Now, Plan, View, Write } from '../controller.ts';
import { disconnection, outageDelayMs } from '../pod-disconnection.ts';
import type { NodeLossSettings } from '../settings.ts';
import { wantedTaints } from './condition-taints.ts';
import { evictionDelayMs } from './eviction-rate.ts';
import { type Liveness, livenessOf, lostConditions, returnCheckInMs, returnedConditions } from './node-liveness.ts';
import { markDisconnected, markingDelayMs, unmarkReported } from './pod-marking.ts';
import { evictions } from './taint-eviction.ts';

/** Determines node health from the agents' sessions, and updates each node and its pods accordingly. */
export function nodeLifecycleController(settings: NodeLossSettings): Controller {
  return {
    name: 'node-lifecycle',
    watches: [
      { resource: 'nodes', keys: (node) => [node.metadata.name] },
      { resource: 'pods', keys: nodeKeysOfPod },
    ],
    nodeSessionKeys: (nodeName) => [nodeName],
    reconcile(view, key, now): Plan {
      const node = view.of(resources.nodes).get(key);
      if (node === undefined) return { writes: [] };
      return reconcileNode(node, view, now, settings);
    },
  };
}

/**
 * A pod change triggers reconciliation only if the pod is marked as disconnected or its node is unhealthy.
 * Reconciliation visits every pod on the node, so running it for each pod change would be expensive on full nodes. A
 * change of the node itself always triggers it.
 */
function nodeKeysOfPod(object: AnyObject, view: View): readonly string[] {
  const pod = object as Stored<Pod>;
  const node = view.of(resources.nodes).get(pod.spec.nodeName ?? '');
  if (node === undefined) return [];
  const evicts = node.spec.taints?.some(({ effect }) => effect === 'NoExecute') === true;
  const isReady = findCondition(node.status?.conditions, 'Ready')?.status === 'True';
  return evicts || !isReady || disconnection(pod) !== undefined ? [node.metadata.name] : [];
}

function reconcileNode(node: Stored<Node>, view: View, now: Now, settings: NodeLossSettings): Plan {
  const liveness = livenessOf(node.metadata.name, view, now, settings);
  const pods = view.of(resources.pods).by('node', node.metadata.name);
  const updated = withConditions(node, conditionsFor(node, liveness, now));
  const taints = wantedTaints(updated, now);
  const { name } = node.metadata;
  const heldMs = liveness.kind === 'lost' ? markingDelayMs(name, liveness.sinceMonotonicMs, view, now, settings) : 0;
  const evicted = evictions(
    pods,
    taints,
    now,
    (toleratedMs) =>
      heldMs || outageDelayMs(view, now, settings.newLeaderGraceMs) || evictionDelayMs(name, toleratedMs, view, now),
  );
  const marks = liveness.kind === 'lost' ? markDisconnected(node, pods, now) : [];
  const marked = heldMs > 0 ? [] : marks;
  const isReachable =
    liveness.kind === 'connected' || (liveness.kind === 'silent' && view.nodeSession(name)?.isUnreported);
  const unmarked = isReachable ? unmarkReported(pods) : [];
  const requeueAfterMs = Math.min(
    evicted.requeueAfterMs ?? Number.POSITIVE_INFINITY,
    nextCheckInMs(updated, liveness) ?? Number.POSITIVE_INFINITY,
    marks.length > marked.length ? heldMs : Number.POSITIVE_INFINITY,
  );
  return {
    writes: [
      ...statusWrites(node, updated),
      ...taintWrites(updated, taints),
      ...marked.filter(({ kind }) => kind !== 'event'),
      ...unmarked,
      ...evicted.writes,
      ...marked.filter(({ kind }) => kind === 'event'),
    ],
    ...(Number.isFinite(requeueAfterMs) ? { requeueAfterMs } : {}),
  };
}

function conditionsFor(node: Stored<Node>, liveness: Liveness, now: Now): readonly NodeCondition[] {
  switch (liveness.kind) {
    case 'connected':
      return returnedConditions(node, liveness.connectedForMs, now);
    case 'silent':
      return node.status?.conditions ?? [];
    case 'lost':
      return lostConditions(node, liveness.silentForMs, now);
    default:
      return unreachable(liveness);
  }
}

function nextCheckInMs(updated: Stored<Node>, liveness: Liveness): number | undefined {
  if (liveness.kind === 'silent') return liveness.lostInMs;
  return liveness.kind === 'connected' ? returnCheckInMs(updated, liveness.connectedForMs) : undefined;
}

function withConditions(node: Stored<Node>, conditions: readonly NodeCondition[]): Stored<Node> {
  return sameValue(node.status?.conditions, conditions) ? node : { ...node, status: { ...node.status, conditions } };
}

function statusWrites(before: Stored<Node>, object: Stored<Node>): readonly Write[] {
  if (object === before) return [];
  const lost = object.status?.conditions?.some(({ type, status }) => type === 'Ready' && status === 'Unknown');
  const status = lost ? 'NodeNotReady' : 'NodeReady';
  return [
    {
      kind: 'updateStatus',
      resource: 'nodes',
      object,
      event: {
        about: before,
        type: 'Normal',
        reason: status,
        message: `Node ${before.metadata.name} status is now: ${status}`,
      },
    },
  ];
}

function taintWrites(node: Stored<Node>, taints: Stored<Node>['spec']['taints'] & {}): readonly Write[] {
  if (sameValue(node.spec.taints, taints)) return [];
  const { taints: _before, ...spec } = node.spec;
  const object: Stored<Node> = { ...node, spec: taints.length === 0 ? spec : { ...spec, taints } };
  return [{ kind: 'update', resource: 'nodes', object }];
}
