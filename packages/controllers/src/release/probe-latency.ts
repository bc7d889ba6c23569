import type { Pod, Stored } from '@berth/api';
import type { Now, ProbeTimes, View } from '../controller.ts';
import { availableInMs, isReady } from '../pod-state.ts';
import { sameValue } from '../sameness.ts';

/** A new copy is slow when its fastest answer takes so many times the slowest one of an old copy, and so much longer. */
const slowFactor = 3;
const slowMarginMs = 100;
/** Fewer slow answers may be chance. */
const answersMin = 3;
/** One late answer of an old copy would clear a slow release: for so long beyond the proving time it may yet be forgotten. */
const doubtMs = 60_000;

/** Most new copies answer their probes much later than the old ones. */
export interface Slowness {
  /** False while they may be warming up, have answered too few times, or old copies were late too. */
  readonly isSure: boolean;
  readonly why: string;
}

interface Timed extends ProbeTimes {
  readonly container: string;
  readonly nodeName: string | undefined;
  /** What the probe asks: the times of different questions say nothing. */
  readonly question: unknown;
}

/** Undefined too where nothing can be compared: without probes, without old copies, or with agents that tell no times. */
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
  const figures = `container ${container} took ${fastestMs} ms or more for each of its last ${answers} probes, old copies up to ${usual.slowestMs} ms`;
  return {
    isSure: sure.length * 2 > compared.length,
    why: `${slow.length} of ${compared.length} new copies are slow; ${pod.metadata.name}: ${figures}`,
  };
}

function isSlower(freshMs: number, oldMs: number): boolean {
  return freshMs >= Math.max(oldMs * slowFactor, oldMs + slowMarginMs);
}

/** What old copies take, given the fastest first: those on the same node, which suffer alike; else, unless that node is busy, the middle one of all. */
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
