import { isFinalPhase, type Pod, type PodStatus } from '@berth/api';
import type { World } from '@berth/world';
import { messageOf } from '../engine/engine-error.ts';
import type { Log } from '../logging/log.ts';
import { type DiskUse, diskExcess, hasContainerLimit, hasVolumeLimit } from './disk-limits.ts';

/** As often as the kubelet. */
const scanIntervalMs = 10_000;
/** Measuring causes disk I/O, so it is limited to a tenth of the time. */
const restPerWork = 9;

export interface DiskGuardOptions {
  readonly pods: () => readonly { readonly pod: Pod; readonly status: PodStatus }[];
  readonly measure: (pod: Pod) => Promise<DiskUse>;
  readonly evict: (pod: Pod, message: string) => void;
  readonly world: World;
  readonly log: Log;
}

/** Evicts pods that exceed their ephemeral storage limits. */
export class DiskGuard implements Disposable {
  readonly #options: DiskGuardOptions;
  #timer: Disposable | undefined;
  #isClosed = false;

  constructor(options: DiskGuardOptions) {
    this.#options = options;
    this.#scheduleScan(scanIntervalMs);
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#timer?.[Symbol.dispose]();
  }

  #scheduleScan(pauseMs: number): void {
    this.#timer = this.#options.world.timers.after(pauseMs, () => void this.#scan());
  }

  async #scan(): Promise<void> {
    const { evict, log, measure, pods, world } = this.#options;
    const beganMs = world.clock.monotonicMs();
    for (const { pod, status } of pods()) {
      const isOver = isFinalPhase(status.phase);
      if (this.#isClosed || isOver || !(hasVolumeLimit(pod) || hasContainerLimit(pod))) continue;
      try {
        const excess = diskExcess(pod, await measure(pod));
        if (excess !== undefined) evict(pod, excess);
      } catch (error) {
        log.warn({ error: messageOf(error), pod: pod.metadata.name }, 'cannot measure the disk usage of a pod');
      }
    }
    if (!this.#isClosed)
      this.#scheduleScan(Math.max(scanIntervalMs, (world.clock.monotonicMs() - beganMs) * restPerWork));
  }
}
