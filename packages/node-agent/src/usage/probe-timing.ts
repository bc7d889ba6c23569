import type { agentV1 } from '@berth/wire';
import type { Clock } from '@berth/world';
import type { ObservedContainer } from '../pod/observed-container.ts';
import type { ProbeAnswer } from '../probe/container-prober.ts';

export interface ProbeTimingOptions {
  /** Oldest first. */
  readonly answersOf: (uid: string, containerId: string) => readonly ProbeAnswer[];
  readonly processors: number;
  /** Tasks that run, or wait for a processor or a disk, on average over a minute. */
  readonly load: () => number;
  readonly clock: Clock;
}

/** Of the processors: from here on a program may be slow for no fault of its own. */
const busyShare = 0.8;

/** How long containers take to answer their probes, and whether the machine may be to blame. */
export class ProbeTiming {
  readonly #options: ProbeTimingOptions;
  #lastBusyMs = Number.NEGATIVE_INFINITY;

  constructor(options: ProbeTimingOptions) {
    this.#options = options;
  }

  /** What the machine has used since the last look. One that could not be measured counts as busy. */
  noteMachine(usage: agentV1.Usage | undefined): void {
    const { clock, load, processors } = this.#options;
    if (usage === undefined || Math.max(usage.cpuNanocores / 1e9, load()) >= processors * busyShare)
      this.#lastBusyMs = clock.monotonicMs();
  }

  /** Undefined before the first good answer. */
  of({ id, identity }: ObservedContainer): agentV1.ProbeTimes | undefined {
    const answers = this.#options.answersOf(identity.uid, id);
    const [first] = answers;
    if (first === undefined) return undefined;
    const times = answers.map(({ tookMs }) => Math.ceil(tookMs));
    return {
      answers: answers.length,
      fastestMs: Math.min(...times),
      slowestMs: Math.max(...times),
      nodeWasBusy: this.#lastBusyMs >= first.askedMs,
    };
  }
}
