import type { agentV1 } from '@berth/wire';
import type { Clock } from '@berth/world';
import type { ObservedContainer } from '../pod-model/observed-container.ts';
import type { ProbeSample } from '../probe/container-prober.ts';

export interface ProbeTimingOptions {
  /** Oldest first. */
  readonly timingsOf: (uid: string, containerId: string) => readonly ProbeSample[];
  readonly cpus: number;
  /** The one-minute load average. */
  readonly load: () => number;
  readonly clock: Clock;
}

/** Above this CPU utilization, a slow probe may be caused by the host and not by the container. */
const busyShare = 0.8;

/** Reports the probe latency of containers, and whether the host was busy at the time. */
export class ProbeTiming {
  readonly #options: ProbeTimingOptions;
  #lastBusyMs = Number.NEGATIVE_INFINITY;

  constructor(options: ProbeTimingOptions) {
    this.#options = options;
  }

  /** Records the host's usage since the last measurement. An unknown usage counts as busy. */
  recordHostUsage(usage: agentV1.Usage | undefined): void {
    const { clock, load, cpus } = this.#options;
    if (usage === undefined || Math.max(usage.cpuNanocores / 1e9, load()) >= cpus * busyShare)
      this.#lastBusyMs = clock.monotonicMs();
  }

  /** Undefined before the first successful probe. */
  of({ id, identity }: ObservedContainer): agentV1.ProbeTimes | undefined {
    const answers = this.#options.timingsOf(identity.uid, id);
    const [first] = answers;
    if (first === undefined) return undefined;
    const times = answers.map(({ tookMs }) => Math.ceil(tookMs));
    return {
      answers: answers.length,
      fastestMs: Math.min(...times),
      slowestMs: Math.max(...times),
      nodeWasBusy: this.#lastBusyMs >= first.startedMs,
    };
  }
}
