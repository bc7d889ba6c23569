import { type Node, parseTime, resources, type Stored, zoneLabel } from '@berth/api';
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

/**
 * How long the pods of a failing node may stay if they tolerate the failure for `toleratedMs`. Zero or less means that
 * they can be deleted now. The failing nodes of a zone are evicted one after another, and a toleration starts at the
 * turn of its node. The order is derived from node state alone, so nothing is stored.
 */
export function evictionDelayMs(nodeName: string, toleratedMs: number, view: View, now: Now): number {
  const all = view
    .of(resources.nodes)
    .list()
    .map((node) => healthOf(node, view, now));
  const own = all.find(({ name }) => name === nodeName);
  if (own === undefined || own.isHealthy) return 0;
  const cluster = all.filter(({ isHealthy, sinceMs }) => isHealthy || sinceMs >= own.sinceMs - incidentMs);
  const zone = cluster.filter((node) => node.zone === own.zone);
  const startMs = view.agentsConnectedSinceMs() ?? now.monotonicMs;
  const turnMs = Math.max(turnIn('cluster', cluster, own, startMs), turnIn('zone', zone, own, startMs));
  return turnMs + toleratedMs - now.monotonicMs;
}

function turnIn(scope: 'cluster' | 'zone', group: readonly NodeHealth[], own: NodeHealth, startMs: number): number {
  const inOrder = group.toSorted((left, right) => left.sinceMs - right.sinceMs || compareText(left.name, right.name));
  const healthy = inOrder.filter(({ isHealthy }) => isHealthy);
  const failing = inOrder.filter(({ isHealthy }) => !isHealthy);
  // A zone that is lost as a whole has to be replaced, at the normal rate.
  const isLostZone = scope === 'zone' && healthy.length === 0;
  const isMostlyFailing = !isLostZone && failing.length > Math.max(1, healthy.length);
  const normalIntervalMs = scope === 'zone' ? evictionIntervalMs : 0;
  const intervalMs = isMostlyFailing ? slowEvictionIntervalMs : normalIntervalMs;
  // Until half of the group is back, every node that returns restarts the tolerations of the others.
  const recovered = healthy[Math.min(Math.ceil(group.length / 2), healthy.length) - 1] ?? failing.at(-1);
  let turnMs = Math.max(startMs, recovered?.sinceMs ?? startMs, failing[0]?.sinceMs ?? startMs);
  if (isMostlyFailing) turnMs += intervalMs;
  for (const node of failing.slice(1, failing.indexOf(own) + 1)) turnMs = Math.max(turnMs + intervalMs, node.sinceMs);
  return turnMs;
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
