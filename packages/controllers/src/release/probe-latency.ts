import type { Pod, Stored } from '@berth/api';
import type { Now, ProbeTimes, View } from '../controller.ts';
import { availableInMs, isReady } from '../pod-state.ts';
import { sameValue } from '../sameness.ts';

/**
 * A new replica is slow if its fastest probe exceeds the slowest probe of an old replica by both this factor and this
 * margin.
 */
const slowFactor = 3;
const slowMarginMs = 100;
/** Fewer slow probes may be a coincidence. */
const answersMin = 3;
/**
 * A single slow probe of an old replica would hide a slow revision. Wait this long beyond the monitoring period for it
 * to leave the window.
 */
const doubtMs = 60_000;

/** Most new replicas respond to their probes much more slowly than the old ones. */
export interface Slowness {
  /** False while they may be warming up or have too few probes, or if old replicas were slow too. */
  readonly isSure: boolean;
  readonly why: string;
}

interface Timed extends ProbeTimes {
  readonly container: string;
  readonly nodeName: string | undefined;
  /** The probe's action. The latencies of different actions are not comparable. */
  readonly question: unknown;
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
  const usualOf = yardstick(before);
  const compared = fresh.flatMap((pod) => {
    const pairs = timesOf(pod, view).flatMap((timed) => {
      const usual = usualOf(timed);
      return usual === undefined ? [] : [{ ...timed, usual, pod }];
    });
    return pairs.length === 0 ? [] : [pairs];
  });
  const isReadyFor = (pod: Stored<Pod>, ms: number): boolean => availableInMs(pod, ms / 1_000, now) === 0;
  const slow = compared.flatMap(
    (pairs) =>
      pairs.find(({ fastestMs, pod, usual }) =>
        isSlower(fastestMs, isReadyFor(pod, monitorMs + doubtMs) ? usual.slowestMs : usual.fastestMs),
      ) ?? [],
  );
  const [first] = slow;
  if (first === undefined || slow.length * 2 <= compared.length) return undefined;
  const sure = slow.filter(
    ({ answers, fastestMs, pod, usual }) =>
      answers >= answersMin && isReadyFor(pod, monitorMs) && isSlower(fastestMs, usual.slowestMs),
  );
  const { answers, container, fastestMs, pod, usual } = sure[0] ?? first;
  const figures = `container ${container} took ${fastestMs} ms or more for each of its last ${answers} probes, old replicas up to ${usual.slowestMs} ms`;
  return {
    isSure: sure.length * 2 > compared.length,
    why: `${slow.length} of ${compared.length} new replicas are slow; ${pod.metadata.name}: ${figures}`,
  };
}

function isSlower(freshMs: number, oldMs: number): boolean {
  return freshMs >= Math.max(oldMs * slowFactor, oldMs + slowMarginMs);
}

/**
 * Finds the baseline among old replicas, which are sorted fastest first. It is a replica on the same node, which has
 * the same load. Otherwise, unless the node is busy, it is the median of all.
 */
function yardstick(old: readonly Timed[]): (fresh: Timed) => Timed | undefined {
  const byNode = Map.groupBy(old, ({ nodeName }) => nodeName);
  const byContainer = new Map<string, readonly Timed[]>();
  return ({ container, nodeName, nodeWasBusy, question }) => {
    const isLike = (other: Timed): boolean => other.container === container && sameValue(other.question, question);
    const neighbour = byNode.get(nodeName)?.findLast(isLike);
    if (neighbour !== undefined || nodeWasBusy) return neighbour;
    const all = byContainer.get(container) ?? old.filter(isLike);
    byContainer.set(container, all);
    return all[Math.floor(all.length / 2)];
  };
}

function timesOf(pod: Stored<Pod>, view: View): readonly Timed[] {
  if (!isReady(pod)) return [];
  const { containers, initContainers = [], nodeName } = pod.spec;
  return (view.podUsage(pod)?.containers ?? []).flatMap(({ name, probe }) => {
    if (probe === undefined) return [];
    const spec = [...containers, ...initContainers].find((container) => container.name === name);
    const { exec, grpc, httpGet, tcpSocket } = spec?.readinessProbe ?? spec?.livenessProbe ?? {};
    return [{ ...probe, container: name, nodeName, question: { exec, grpc, httpGet, tcpSocket } }];
  });
}
