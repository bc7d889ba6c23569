import { isFinalPhase, type Pod, type PodStatus } from '@berth/api';
import { onSharedTick, WorkStatus, type World } from '@berth/world';
import { messageOf } from '../engine/engine-error.ts';
import { CommandError } from '../host/host-commands.ts';
import type { Log } from '../logging/log.ts';
import { type DiskExcess, type DiskUse, diskExcess, hasContainerLimit, hasVolumeLimit } from './disk-limits.ts';

/** As often as the kubelet. */
const scanIntervalMs = 10_000;
const tickMs = 1_000;
/** Measuring causes disk I/O, so it is limited to a tenth of the time. */
const restPerWork = 9;

export interface DiskGuardOptions {
  readonly pods: () => readonly { readonly pod: Pod; readonly status: PodStatus }[];
  readonly measure: (pod: Pod) => Promise<DiskUse>;
  readonly evict: (pod: Pod, excess: DiskExcess) => void;
  readonly world: World;
  readonly log: Log;
}

/** Evicts pods that exceed their ephemeral storage limits. */
export class DiskGuard implements Disposable {
  readonly #options: DiskGuardOptions;
  readonly #status: WorkStatus;
  readonly #timer: Disposable;
  /** The time until the next scan. It is infinite during a scan. */
  #pauseMs = scanIntervalMs;
  #isClosed = false;

  constructor(options: DiskGuardOptions) {
    this.#options = options;
    this.#status = new WorkStatus('diskUsage', { world: options.world });
    this.#timer = onSharedTick(options.world.timers, tickMs, () => {
      this.#pauseMs -= tickMs;
      if (this.#pauseMs <= 0) void this.#scan();
    });
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#status[Symbol.dispose]();
    this.#timer[Symbol.dispose]();
  }

  async #scan(): Promise<void> {
    const { evict, log, measure, pods, world } = this.#options;
    this.#pauseMs = Number.POSITIVE_INFINITY;
    const beganMs = world.clock.monotonicMs();
    let fault: CommandError | undefined;
    for (const { pod, status } of pods()) {
      const isOver = isFinalPhase(status.phase);
      if (this.#isClosed || isOver || !(hasVolumeLimit(pod) || hasContainerLimit(pod))) continue;
      try {
        const excess = diskExcess(pod, await measure(pod));
        if (excess !== undefined) evict(pod, excess);
      } catch (error) {
        log.warn({ error: messageOf(error), pod: pod.metadata.name }, 'cannot measure the disk usage of a pod');
        // A pod can cause a timeout, or an error of the engine, with its own files.
        if (error instanceof CommandError && error.interruption !== 'timeout') fault = error;
      }
    }
    if (fault === undefined) this.#status.succeeded();
    else this.#status.failed(fault);
    this.#pauseMs = Math.max(scanIntervalMs, (world.clock.monotonicMs() - beganMs) * restPerWork);
  }
}
