import type { World } from '@berth/world';

/** A burst of changes, such as the slices of a rolling update, becomes one update. */
const coalesceMs = 20;
/** A message and its confirmation take a server about 0.4 ms, so updates take at most about a tenth of its time. */
const gapMsPerSession = 4;
/** A barrier can wait for two gaps, and must pass well within its timeout. */
const gapMsMax = 1_500;

interface Collected {
  /** The revision of the first change. */
  revision: number;
  readonly timer: Disposable;
  readonly announced: PromiseWithResolvers<void>;
}

/** Collects the changes of something that every session gets. The more sessions, the longer the gap between updates. */
export class PacedAnnouncer implements Disposable {
  readonly #world: World;
  readonly #sessionCount: () => number;
  readonly #announce: () => void;
  #collected: Collected | undefined;
  #lastMs = Number.NEGATIVE_INFINITY;

  constructor(world: World, sessionCount: () => number, announce: () => void) {
    this.#world = world;
    this.#sessionCount = sessionCount;
    this.#announce = announce;
  }

  get isCollecting(): boolean {
    return this.#collected !== undefined;
  }

  /** A change that is not in the store has no revision. */
  changed(revision: number = Number.POSITIVE_INFINITY): void {
    this.#collected ??= {
      revision,
      timer: this.#world.timers.after(Math.max(coalesceMs, this.#remainingGapMs()), () => this.flush()),
      announced: Promise.withResolvers(),
    };
    this.#collected.revision = Math.min(this.#collected.revision, revision);
  }

  /** Announces the collected changes now. */
  flush(): void {
    const collected = this.#collected;
    if (collected === undefined) return;
    collected.timer[Symbol.dispose]();
    this.#collected = undefined;
    this.#lastMs = this.#world.clock.monotonicMs();
    this.#announce();
    collected.announced.resolve();
  }

  /** Resolves when the changes up to this revision have been announced, which is at once if the gap allows it. */
  async announced(revision: number): Promise<void> {
    const collected = this.#collected;
    if (collected === undefined || collected.revision > revision) return;
    if (this.#remainingGapMs() <= coalesceMs) this.flush();
    else await collected.announced.promise;
  }

  [Symbol.dispose](): void {
    this.#collected?.timer[Symbol.dispose]();
    this.#collected?.announced.resolve();
  }

  #remainingGapMs(): number {
    const gapMs = Math.min(gapMsMax, gapMsPerSession * this.#sessionCount());
    return this.#lastMs + gapMs - this.#world.clock.monotonicMs();
  }
}
