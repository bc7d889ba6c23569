import { type Pod, resources, type Stored, zoneLabel } from '@berth/api';
import {
  answersNone,
  compareLatency,
  errorRequestsMin,
  noRequests,
  type PathTraffic,
  sumOfPaths,
} from '@berth/api/rollout';
import type { Now, PodTraffic, RevisionTraffic, View } from '../controller.ts';
import { availableInMs } from '../pod-state.ts';
import type { Signal } from '../replica-health.ts';
import { isSlower } from './probe-latency.ts';

/** Fewer errors may be a coincidence. */
const errorsMin = 5;
/** The share of failed requests must exceed that of the old replicas by this much. */
const errorMargin = 0.05;
/** In standard deviations: the chance that equally good revisions differ by more is about one in 30,000. */
const significanceMin = 4;
/** If the old replicas had too few requests to be a baseline, nearly all requests to the new ones must fail. */
const errorMarginWithoutBaseline = 0.9;
/** A smaller share of the recent requests may simply be in progress. */
const unansweredShareMin = 0.25;

export interface TrafficComparison {
  /** Whether any replica received requests through the ingress proxy recently. */
  readonly hasTraffic: boolean;
  /** The new replicas leave requests unanswered, which may also be long polls. */
  readonly isUnanswered: boolean;
  readonly failure?: { readonly signal: Signal; readonly why: string };
}

export interface TrafficSample {
  readonly fresh: readonly Stored<Pod>[];
  readonly old: readonly Stored<Pod>[];
  /** The rollout made no progress before its deadline. */
  readonly isOverdue: boolean;
  /** The new replicas are not spread like the old ones, so their distance to the proxies differs. */
  readonly comparesZones?: boolean | undefined;
  /** The revision has left requests unanswered, so only a successful response ends its wait. */
  readonly wasUnanswered?: boolean;
  /** All requests of the current canary step. */
  readonly stepTraffic?: readonly PathTraffic[] | undefined;
}

/**
 * Compares the requests of the ingress proxies to new and old replicas. The recent requests show a failure that begins
 * late in a long step, and the sum of the step shows one at a small share.
 */
export function compareTraffic(sample: TrafficSample, monitorMs: number, view: View, now: Now): TrafficComparison {
  const { stepTraffic = [] } = sample;
  const recent = sumOfPaths(recentPaths(sample, view));
  const warm = sample.fresh.filter((pod) => availableInMs(pod, monitorMs / 1000, now) === 0);
  const step = sumOfPaths(stepTraffic);
  const silent = [step, recent].find((each) => answersNone(each) && (each.fresh.sent ?? 0) >= errorsMin);
  // The last 30 seconds of a pod on a lost node can have only retries too.
  const isSure = sample.isOverdue || (silent === step && (step.fresh.retried ?? 0) >= errorRequestsMin);
  const failure =
    errorFailure(recent) ??
    errorFailure(step) ??
    (silent && isSure && sample.fresh.length > 0 ? silenceFailure(silent, sample) : undefined) ??
    latencyFailure(recentPaths({ ...sample, fresh: warm }, view)) ??
    latencyFailure(stepTraffic);
  const [fresh, old] = [unansweredAsErrors(recent.fresh), unansweredAsErrors(recent.old)];
  const isUnanswered =
    silent !== undefined ||
    (sample.wasUnanswered === true && recent.fresh.errors === recent.fresh.requests) ||
    (fresh.errors >= unansweredShareMin * fresh.requests && hasMoreErrors(fresh, old));
  return { hasTraffic: fresh.requests + old.requests > 0, isUnanswered, ...(failure && { failure }) };
}

function unansweredAsErrors({ errors, requests, responseMs, sent = 0 }: PodTraffic): PodTraffic {
  return { requests: Math.max(requests, sent), errors: errors + Math.max(0, sent - requests), responseMs };
}

function silenceFailure({ fresh, old }: PathTraffic, sample: TrafficSample): TrafficComparison['failure'] {
  const answered = old.requests - old.errors;
  // Without old pods, further waiting would only prolong an outage.
  const isDown = sample.old.length === 0 && sample.wasUnanswered;
  if ((answered === 0 && !isDown) || !hasMoreErrors(unansweredAsErrors(fresh), unansweredAsErrors(old)))
    return undefined;
  const advice = fresh.retried ? '; check that the new ones listen on the target port of their Service' : '';
  const beside = isDown ? '' : `, and old ones answered ${answered}`;
  const why = `new replicas answered none of ${fresh.sent} requests${beside}${advice}`;
  return { signal: 'RequestErrors', why };
}

function errorFailure({ fresh, old }: PathTraffic): TrafficComparison['failure'] {
  if (!hasMoreErrors(fresh, old)) return undefined;
  const beside = old.requests === 0 ? '' : `, and ${old.errors} of ${old.requests} to old ones`;
  const why = `${fresh.errors} of ${fresh.requests} requests to new replicas failed${beside}`;
  return { signal: 'RequestErrors', why };
}

function latencyFailure(paths: readonly PathTraffic[]): TrafficComparison['failure'] {
  const latency = compareLatency(paths);
  if (latency === undefined || !isSlower(latency.freshMs, latency.oldMs)) return undefined;
  const why = `new replicas took ${Math.round(latency.freshMs)} ms on average for ${latency.requests} requests, old ones ${Math.round(latency.oldMs)} ms`;
  return { signal: 'RequestLatency', why };
}

/** A two-proportion z-test. Errors that both revisions have are not caused by the new one. */
function hasMoreErrors(fresh: PodTraffic, old: PodTraffic): boolean {
  if (fresh.errors < errorsMin) return false;
  const freshRate = fresh.errors / fresh.requests;
  const oldRate = old.errors / Math.max(1, old.requests);
  if (old.requests < errorRequestsMin) return freshRate - oldRate >= errorMarginWithoutBaseline;
  const pooled = (fresh.errors + old.errors) / (fresh.requests + old.requests);
  const deviation = Math.sqrt(pooled * (1 - pooled) * (1 / fresh.requests + 1 / old.requests));
  return freshRate - oldRate >= Math.max(errorMargin, significanceMin * deviation);
}

function recentPaths(sample: TrafficSample, view: View): readonly PathTraffic[] {
  const paths = (['fresh', 'old'] as const).flatMap((side) =>
    sample[side].flatMap((pod) => {
      const traffic = view.podUsage(pod)?.traffic;
      if (traffic === undefined) return [];
      if (sample.comparesZones !== true) return onPath(side, { ...traffic, proxyNode: '', zone: '' }, view);
      const zone = zoneOf(pod.spec.nodeName ?? '', view);
      return (traffic.byProxy ?? [{ ...traffic, proxyNode: '' }]).map((each) => onPath(side, { ...each, zone }, view));
    }),
  );
  return mergedPaths(paths);
}

export function onPath(side: 'fresh' | 'old', traffic: Omit<RevisionTraffic, 'seenMs'>, view: View): PathTraffic {
  const path = `${zoneOf(traffic.proxyNode, view)}/${traffic.zone}`;
  return { path, fresh: noRequests, old: noRequests, [side]: traffic };
}

export function mergedPaths(paths: readonly PathTraffic[]): readonly PathTraffic[] {
  return [...Map.groupBy(paths, ({ path }) => path)].map(([path, same]) => sumOfPaths(same, path));
}

function zoneOf(nodeName: string, view: View): string {
  return view.of(resources.nodes).get(nodeName)?.metadata.labels?.[zoneLabel] ?? '';
}
