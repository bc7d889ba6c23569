import { type Pod, type Stored, sameValue } from '@berth/api';
import type { Now, ProbeTimes, View } from '../controller.ts';
import { availableInMs, isReady } from '../pod-state.ts';

/**
 * A new replica is slow if its fastest probe exceeds the slowest probe of an old replica by both this factor and this
 * margin.
 */
const slowFactor = 3;
const slowMarginMs = 100;
/** Fewer slow probes may be a coincidence, because the first probe of a container is often slow. */
const answersMin = 5;
/**
 * A single slow probe of an old replica would hide a slow revision. Wait this long beyond the monitoring period for it
 * to leave the window.
 */
const outlierWindowMs = 60_000;

/** Most new replicas respond to their probes much more slowly than the old ones. */
export interface Slowness {
  /** False while they may be warming up or have too few probes, or if old replicas were slow too. */
  readonly isSure: boolean;
  readonly why: string;
}

interface ProbeSample extends ProbeTimes {
  readonly container: string;
  readonly nodeName: string | undefined;
  /** The probe's action. The latencies of different actions are not comparable. */
  readonly action: unknown;
}

/**
 * Also undefined if nothing can be compared: there are no probes, no old replicas, or the agents report no latencies.
 */
export function slownessOf(
  { fresh, old }: { readonly fresh: readonly Stored<Pod>[]; readonly old: readonly Stored<Pod>[] },
  monitorMs: number,
  view: View,
  now: Now,
): Slowness | undefined {
  const before = old.flatMap((pod) => timesOf(pod, view)).sort((left, right) => left.slowestMs - right.slowestMs);
  const baselineOf = baselineFinder(before);
  const compared = fresh.flatMap((pod) => {
    const pairs = timesOf(pod, view).flatMap((sample) => {
      const baseline = baselineOf(sample);
      return baseline === undefined ? [] : [{ ...sample, baseline, pod }];
    });
    return pairs.length === 0 ? [] : [pairs];
  });
  const isReadyFor = (pod: Stored<Pod>, ms: number): boolean => availableInMs(pod, ms / 1_000, now) === 0;
  const slow = compared.flatMap(
    (pairs) =>
      pairs.find(({ fastestMs, pod, baseline }) =>
        isSlower(fastestMs, isReadyFor(pod, monitorMs + outlierWindowMs) ? baseline.slowestMs : baseline.fastestMs),
      ) ?? [],
  );
  const [first] = slow;
  if (first === undefined || slow.length * 2 <= compared.length) return undefined;
  const sure = slow.filter(
    ({ answers, fastestMs, pod, baseline }) =>
      answers >= answersMin && isReadyFor(pod, monitorMs) && isSlower(fastestMs, baseline.slowestMs),
  );
  const { answers, container, fastestMs, pod, baseline } = sure[0] ?? first;
  const figures = `container ${container} took ${fastestMs} ms or more for each of its last ${answers} probes, old replicas up to ${baseline.slowestMs} ms`;
  return {
    isSure: sure.length * 2 > compared.length,
    why: `${slow.length} of ${compared.length} new replicas are slow; ${pod.metadata.name}: ${figures}`,
  };
}

export function isSlower(freshMs: number, oldMs: number): boolean {
  return freshMs >= Math.max(oldMs * slowFactor, oldMs + slowMarginMs);
}

/**
 * Finds the baseline among old replicas, which are sorted fastest first. It is a replica on the same node, which has
 * the same load. Otherwise, unless the node is busy, it is the median of all.
 */
function baselineFinder(old: readonly ProbeSample[]): (fresh: ProbeSample) => ProbeSample | undefined {
  const byNode = Map.groupBy(old, ({ nodeName }) => nodeName);
  const byContainer = new Map<string, readonly ProbeSample[]>();
  return ({ container, nodeName, nodeWasBusy, action }) => {
    const isLike = (other: ProbeSample): boolean => other.container === container && sameValue(other.action, action);
    const neighbour = byNode.get(nodeName)?.findLast(isLike);
    if (neighbour !== undefined || nodeWasBusy) return neighbour;
    const all = byContainer.get(container) ?? old.filter(isLike);
    byContainer.set(container, all);
    return all[Math.floor(all.length / 2)];
  };
}

function timesOf(pod: Stored<Pod>, view: View): readonly ProbeSample[] {
  if (!isReady(pod)) return [];
  const { containers, initContainers = [], nodeName } = pod.spec;
  return (view.podUsage(pod)?.containers ?? []).flatMap(({ name, probe }) => {
    if (probe === undefined) return [];
    const spec = [...containers, ...initContainers].find((container) => container.name === name);
    const { exec, grpc, httpGet, tcpSocket } = spec?.readinessProbe ?? spec?.livenessProbe ?? {};
    return [{ ...probe, container: name, nodeName, action: { exec, grpc, httpGet, tcpSocket } }];
  });
}
