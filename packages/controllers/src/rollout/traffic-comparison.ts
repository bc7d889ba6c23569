import type { Pod, Stored } from '@berth/api';
import type { Now, PodTraffic, View } from '../controller.ts';
import { availableInMs } from '../pod-state.ts';
import type { Signal } from '../replica-health.ts';
import { isSlower } from './probe-latency.ts';

/** Fewer errors may be a coincidence. */
const errorsMin = 5;
/** The share of failed requests must exceed that of the old replicas by this much. */
const errorMargin = 0.05;
/** In standard deviations: the chance that equally good revisions differ by more is about one in 30,000. */
const significanceMin = 4;
/** With fewer requests, the old replicas are no baseline, and nearly all requests to the new ones must fail. */
const baselineRequestsMin = 10;
const errorMarginWithoutBaseline = 0.9;
/** With fewer requests, the first few slow ones of a new process dominate the average. */
const latencyRequestsMin = 100;

export interface TrafficComparison {
  /** Whether any replica received requests through the ingress proxy recently. */
  readonly hasTraffic: boolean;
  readonly failure?: { readonly signal: Signal; readonly why: string };
}

/** Compares the recent requests of the ingress proxies to new and old replicas. */
export function compareTraffic(
  replicas: { readonly fresh: readonly Stored<Pod>[]; readonly old: readonly Stored<Pod>[] },
  monitorMs: number,
  view: View,
  now: Now,
): TrafficComparison {
  const [fresh, old] = [sumOf(replicas.fresh, view), sumOf(replicas.old, view)];
  if (hasMoreErrors(fresh, old)) {
    const beside = old.requests === 0 ? '' : `, and ${old.errors} of ${old.requests} to old ones`;
    const why = `${fresh.errors} of ${fresh.requests} requests to new replicas failed${beside}`;
    return { hasTraffic: true, failure: { signal: 'RequestErrors', why } };
  }
  const warm = sumOf(
    replicas.fresh.filter((pod) => availableInMs(pod, monitorMs / 1000, now) === 0),
    view,
  );
  const [warmMs, oldMs] = [warm.responseMs / warm.requests, old.responseMs / old.requests];
  if (Math.min(warm.requests, old.requests) >= latencyRequestsMin && isSlower(warmMs, oldMs)) {
    const why = `new replicas took ${Math.round(warmMs)} ms on average for ${warm.requests} requests, old ones ${Math.round(oldMs)} ms`;
    return { hasTraffic: true, failure: { signal: 'RequestLatency', why } };
  }
  return { hasTraffic: fresh.requests + old.requests > 0 };
}

/** A two-proportion z-test. Errors that both revisions have are not caused by the new one. */
function hasMoreErrors(fresh: PodTraffic, old: PodTraffic): boolean {
  if (fresh.errors < errorsMin) return false;
  const freshRate = fresh.errors / fresh.requests;
  const oldRate = old.errors / Math.max(1, old.requests);
  if (old.requests < baselineRequestsMin) return freshRate - oldRate >= errorMarginWithoutBaseline;
  const pooled = (fresh.errors + old.errors) / (fresh.requests + old.requests);
  const deviation = Math.sqrt(pooled * (1 - pooled) * (1 / fresh.requests + 1 / old.requests));
  return freshRate - oldRate >= Math.max(errorMargin, significanceMin * deviation);
}

function sumOf(pods: readonly Stored<Pod>[], view: View): PodTraffic {
  const figures = pods.flatMap((pod) => view.podUsage(pod)?.traffic ?? []);
  const sum = (field: keyof PodTraffic) => figures.reduce((total, each) => total + each[field], 0);
  return { requests: sum('requests'), errors: sum('errors'), responseMs: sum('responseMs') };
}
