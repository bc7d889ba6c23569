/** The time between two ticks of the prober, and so the shortest time between two probes of one path. */
export const tickMs = 250;
/** A path is down after this many probes in a row without a reply. Counting probes makes a stall of the agent harmless. */
const missesMin = 4;
const historyMax = 100;

interface SentProbe {
  readonly sequence: number;
  readonly tick: number;
  readonly sentMs: number;
  isAnswered: boolean;
}

/** What the probes of one path to one peer have shown. */
export class PathHealth {
  /** The tick of the first reply since the path was last down. Undefined while it is down. */
  upSinceTick: number | undefined;
  /** The number of probes that were sent since the last reply. */
  misses = 0;
  /** The tick in which the newest answered probe was sent. */
  answeredTick: number = Number.NEGATIVE_INFINITY;
  /** The tick in which the first probe since the last reply was sent. */
  firstMissTick = 0;
  roundTripMs: number | undefined;
  readonly #history: SentProbe[] = [];

  get isUp(): boolean {
    return this.upSinceTick !== undefined;
  }

  /** The tick of the newest probe. */
  get sentTick(): number | undefined {
    return this.#history.at(-1)?.tick;
  }

  /** Call once in each tick, before sending. */
  expire(): void {
    if (this.misses >= this.#missesMax) this.upSinceTick = undefined;
  }

  sent(sequence: number, tick: number, nowMs: number): void {
    if (this.misses === 0) this.firstMissTick = tick;
    this.misses += 1;
    this.#history.push({ sequence, tick, sentMs: nowMs, isAnswered: false });
    if (this.#history.length > historyMax) this.#history.shift();
  }

  /** Returns the probe's round trip, or undefined if no such probe is waiting for its reply. */
  answered(sequence: number, tick: number, nowMs: number): number | undefined {
    const probe = this.#history.findLast((each) => each.sequence === sequence);
    if (probe === undefined || probe.isAnswered) return undefined;
    probe.isAnswered = true;
    const sampleMs = nowMs - probe.sentMs;
    if (!this.isUp) {
      // Loss and round trip describe the path since it came up. The first reply may have waited for a handshake.
      this.#history.splice(0, this.#history.indexOf(probe));
      this.roundTripMs = undefined;
    } else {
      this.roundTripMs = this.roundTripMs === undefined ? sampleMs : 0.8 * this.roundTripMs + 0.2 * sampleMs;
    }
    this.misses = 0;
    this.answeredTick = Math.max(this.answeredTick, probe.tick);
    this.upSinceTick ??= tick;
    return sampleMs;
  }

  /** Leaves out the probes whose replies may still arrive. */
  lossRatio(tick: number): number {
    const settled = this.#history.filter((probe) => probe.isAnswered || tick - probe.tick >= this.#missesMax);
    return settled.length === 0 ? 0 : settled.filter(({ isAnswered }) => !isAnswered).length / settled.length;
  }

  get #missesMax(): number {
    return Math.max(missesMin, Math.ceil((2 * (this.roundTripMs ?? 0)) / tickMs));
  }
}
