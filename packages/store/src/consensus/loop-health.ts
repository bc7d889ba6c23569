import type { World } from '@berth/world';

const windowMs = 10_000;
const rareShare = 0.01;
/**
 * A thread that is late for a tenth of its ticks is starved of CPU. Isolated pauses (garbage collection, a stopped
 * process) delay fewer ticks: even with a pause of half a second every second, ten ticks are on time between pauses.
 */
const sustainedShare = 0.1;
/** A few ticks are not significant, so assume that at least this fraction of the window's ticks was counted. */
const countedShareMin = 0.25;

/** Measures the event loop lag of the consensus thread from its ticks in the last ten seconds. */
export class LoopHealth {
  readonly #world: World;
  readonly #ticksOfWindow: number;
  /** When each tick came, oldest first. */
  #times: number[] = [];
  /** Late ticks, oldest first. */
  #late: { readonly atMs: number; readonly lagMs: number }[] = [];
  #p99Ms = 0;
  #sustainedMs = 0;
  /** Since it was last taken. */
  #longestMs = 0;

  constructor(world: World, tickMs: number) {
    this.#world = world;
    this.#ticksOfWindow = windowMs / tickMs;
  }

  /** Must be called for every tick. */
  note(lagMs: number): void {
    this.#longestMs = Math.max(this.#longestMs, lagMs);
    const nowMs = this.#world.clock.monotonicMs();
    const sinceMs = nowMs - windowMs;
    while ((this.#times[0] ?? nowMs) < sinceMs) this.#times.shift();
    while ((this.#late[0]?.atMs ?? nowMs) < sinceMs) this.#late.shift();
    this.#times.push(nowMs);
    if (lagMs >= 1) this.#late.push({ atMs: nowMs, lagMs });
    const lags = this.#late.map((tick) => tick.lagMs).sort((a, b) => b - a);
    const counted = Math.max(this.#times.length, this.#ticksOfWindow * countedShareMin);
    this.#p99Ms = lags[Math.floor(this.#ticksOfWindow * rareShare)] ?? 0;
    this.#sustainedMs = lags[Math.floor(counted * sustainedShare)] ?? 0;
  }

  /** Returns the longest tick delay since the previous call. */
  takeLongestMs(): number {
    const longestMs = this.#longestMs;
    this.#longestMs = 0;
    return longestMs;
  }

  /** 99th percentile of the tick delay; 0 if the ticks were on time. */
  get p99Ms(): number {
    return this.#p99Ms;
  }

  /** 90th percentile of the tick delay; 0 if fewer than a tenth of the ticks were late. */
  get sustainedMs(): number {
    return this.#sustainedMs;
  }
}
