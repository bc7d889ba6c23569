import { type Node, resources, type Stored, zoneLabel } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { findCondition } from '../conditions.ts';
import type { Now, View } from '../controller.ts';
import { compareText } from '../object-key.ts';
import { isInFuture } from '../stored-time.ts';

/** Between the evictions of two nodes of a zone, as Kubernetes' `--node-eviction-rate`. */
const evictionIntervalMs = 10_000;
/** The same while most nodes of the zone or of the cluster are failing, as Kubernetes' `--secondary-node-eviction-rate`. */
const slowEvictionIntervalMs = 100_000;
/** Nodes that failed so much earlier belong to another incident and delay nothing. */
const incidentMs = 3_600_000;

interface NodeHealth {
  readonly name: string;
  readonly zone: string | undefined;
  readonly isHealthy: boolean;
  /** Since when it is connected, or failing; on the monotonic clock. */
  readonly sinceMs: number;
}

type Scope = 'cluster' | 'zone';
/** When the tolerations of a node's pods start. Undefined for a healthy node. */
type TurnOf = (nodeName: string) => number | undefined;

/** All pods share one order, until a node or a session changes. */
const knownOrders = new WeakMap<readonly Stored<Node>[], { readonly inputs: string; readonly turnOf: TurnOf }>();

/**
 * How long the pods of a failing node may stay if they tolerate the failure for `toleratedMs`. Zero or less means that
 * they can be deleted now. The failing nodes of a zone are evicted one after another, and a toleration starts at the
 * turn of its node. The order is derived from node state alone, so nothing is stored.
 */
export function evictionDelayMs(nodeName: string, toleratedMs: number, view: View, now: Now): number {
  const nodes = view.of(resources.nodes).list();
  const version = view.nodeSessionsVersion?.();
  const startMs = view.agentsConnectedSinceMs() ?? now.monotonicMs;
  // Stored times are converted with the wall clock, which can jump.
  const inputs = [version, startMs, now.observingSinceMonotonicMs, Math.floor(now.wallMs / 1_000)].join();
  let known = knownOrders.get(nodes);
  if (version === undefined || known?.inputs !== inputs) {
    known = {
      inputs,
      turnOf: evictionOrder(
        nodes.map((node) => healthOf(node, view, now)),
        startMs,
      ),
    };
    knownOrders.set(nodes, known);
  }
  const turnMs = known.turnOf(nodeName);
  return turnMs === undefined ? 0 : turnMs + toleratedMs - now.monotonicMs;
}

function evictionOrder(all: NodeHealth[], startMs: number): TurnOf {
  all.sort((left, right) => left.sinceMs - right.sinceMs || compareText(left.name, right.name));
  const failing = new Map(all.filter(({ isHealthy }) => !isHealthy).map((node) => [node.name, node]));
  const groups = new Map<string, ReadonlyMap<NodeHealth, number>>();
  return (nodeName) => {
    const own = failing.get(nodeName);
    if (own === undefined) return undefined;
    const first = failing.values().find(({ sinceMs }) => sinceMs >= own.sinceMs - incidentMs) ?? own;
    const turnIn = (scope: Scope): number => {
      const key = JSON.stringify(scope === 'zone' ? [first.name, own.zone] : [first.name]);
      const isMember = ({ isHealthy, sinceMs, zone }: NodeHealth): boolean =>
        (isHealthy || sinceMs >= first.sinceMs) && (scope === 'cluster' || zone === own.zone);
      const turns = groups.get(key) ?? turnsIn(scope, all.filter(isMember), startMs);
      groups.set(key, turns);
      return turns.get(own) as number;
    };
    return Math.max(turnIn('cluster'), turnIn('zone'));
  };
}

function turnsIn(scope: Scope, inOrder: readonly NodeHealth[], startMs: number): ReadonlyMap<NodeHealth, number> {
  const healthy = inOrder.filter(({ isHealthy }) => isHealthy);
  const failing = inOrder.filter(({ isHealthy }) => !isHealthy);
  // A zone that is lost as a whole has to be replaced, at the normal rate.
  const isLostZone = scope === 'zone' && healthy.length === 0;
  const isMostlyFailing = !isLostZone && failing.length > Math.max(1, healthy.length);
  const normalIntervalMs = scope === 'zone' ? evictionIntervalMs : 0;
  const intervalMs = isMostlyFailing ? slowEvictionIntervalMs : normalIntervalMs;
  // Until half of the group is back, every node that returns restarts the tolerations of the others.
  const recovered = healthy[Math.min(Math.ceil(inOrder.length / 2), healthy.length) - 1] ?? failing.at(-1);
  let turnMs = Math.max(startMs, recovered?.sinceMs ?? startMs, failing[0]?.sinceMs ?? startMs);
  if (isMostlyFailing) turnMs += intervalMs;
  const turns = new Map<NodeHealth, number>();
  for (const node of failing) {
    turnMs = Math.max(turnMs, node.sinceMs);
    turns.set(node, turnMs);
    turnMs += intervalMs;
  }
  return turns;
}

function healthOf({ metadata, status }: Stored<Node>, view: View, now: Now): NodeHealth {
  const place = { name: metadata.name, zone: metadata.labels?.[zoneLabel] };
  const session = view.nodeSession(metadata.name);
  const ready = findCondition(status?.conditions, 'Ready');
  if (session?.connected === false) return { ...place, isHealthy: false, sinceMs: session.sinceMonotonicMs };
  const connectedMs = session?.sinceMonotonicMs ?? now.observingSinceMonotonicMs;
  if (ready?.status === 'True') return { ...place, isHealthy: true, sinceMs: connectedMs };
  const failedMs = parseTime(ready?.lastTransitionTime ?? '');
  const isKnown = failedMs !== undefined && !isInFuture(failedMs, now);
  return { ...place, isHealthy: false, sinceMs: isKnown ? now.monotonicMs - (now.wallMs - failedMs) : connectedMs };
}
