import { equallyNearMs } from '../network/endpoint-choice.ts';
import { tickMs } from './path-health.ts';

/** A zone's round trip is the shortest of so many replies, because a busy agent at either end only adds time. */
const samplesCount = 8;
const advantageRatio = 0.8;
const advantageTicks = 30_000 / tickMs;

/** Keeps the round trips that rank the zones steady, so that traffic does not move with every measurement. */
export class ZoneRanking {
  /** Replaced by a new map on each change. */
  roundTripsMs: ReadonlyMap<string, number> = new Map();
  readonly #samples = new Map<string, number[]>();
  /** Since which tick each pair of zones has been ranked wrongly. */
  #wrongSince = new Map<string, number>();

  record(zone: string, roundTripMs: number): void {
    const samples = this.#samples.get(zone) ?? [];
    if (samples.push(roundTripMs) > samplesCount) samples.shift();
    this.#samples.set(zone, samples);
  }

  /** Forgets all other zones with the next `update`. */
  keep(zones: ReadonlySet<string>): void {
    for (const zone of this.#samples.keys()) if (!zones.has(zone)) this.#samples.delete(zone);
  }

  update(tick: number): void {
    const zones = [...this.#samples]
      .filter(([, samples]) => samples.length === samplesCount)
      .map(([name, samples]): RankedZone => {
        const measuredMs = Math.round(Math.min(...samples));
        return { name, measuredMs, rankedMs: this.roundTripsMs.get(name) ?? measuredMs };
      });
    const next = new Map(zones.map(({ name, rankedMs }) => [name, rankedMs]));
    const wrongSince = new Map<string, number>();
    for (const a of zones)
      for (const b of zones) {
        if (!isUnderrated(a, b)) continue;
        const pair = `${a.name} ${b.name}`;
        const since = this.#wrongSince.get(pair) ?? tick;
        if (tick - since < advantageTicks) wrongSince.set(pair, since);
        else next.set(a.name, a.measuredMs).set(b.name, b.measuredMs);
      }
    this.#wrongSince = wrongSince;
    if (next.size !== this.roundTripsMs.size || [...next].some(([name, ms]) => this.roundTripsMs.get(name) !== ms))
      this.roundTripsMs = next;
  }
}

interface RankedZone {
  readonly name: string;
  readonly measuredMs: number;
  readonly rankedMs: number;
}

/** Whether `a` should take the traffic of `b`, or share it again. */
function isUnderrated(a: RankedZone, b: RankedZone): boolean {
  const [leadMs, rankedLeadMs] = [b.measuredMs - a.measuredMs, b.rankedMs - a.rankedMs];
  if (Math.abs(leadMs) <= equallyNearMs / 2) return rankedLeadMs < -equallyNearMs;
  return leadMs > equallyNearMs && a.measuredMs <= advantageRatio * b.measuredMs && rankedLeadMs <= equallyNearMs;
}
