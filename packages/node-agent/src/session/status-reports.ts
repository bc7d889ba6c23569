import type { Pod, PodStatus } from '@berth/api';
import type { World } from '@berth/world';
import type { ReportQueue } from './report-queue.ts';

/** Queues pod statuses and measures pod start latency. */
export class StatusReports {
  readonly #reports: ReportQueue;
  readonly #world: World;
  readonly #onStarted: (seconds: number) => void;
  /** When each pod was first seen. Removed once it runs. */
  readonly #waitingSinceMs = new Map<string, number>();
  readonly #seen = new Set<string>();

  constructor(options: {
    readonly reports: ReportQueue;
    readonly world: World;
    readonly onStarted: (seconds: number) => void;
  }) {
    this.#reports = options.reports;
    this.#world = options.world;
    this.#onStarted = options.onStarted;
  }

  status(pod: Pod, status: PodStatus): void {
    const { namespace = '', name = '', uid = '' } = pod.metadata;
    this.#reports.podStatus({ namespace, name, uid, status: Buffer.from(JSON.stringify(status)), gone: false });
    const nowMs = this.#world.clock.monotonicMs();
    if (!this.#seen.has(uid)) {
      this.#seen.add(uid);
      // A pod that is already running when first seen was started by an earlier agent.
      if (status.phase === 'Pending') this.#waitingSinceMs.set(uid, nowMs);
      return;
    }
    const sinceMs = this.#waitingSinceMs.get(uid);
    if (status.phase !== 'Running' || sinceMs === undefined) return;
    this.#waitingSinceMs.delete(uid);
    this.#onStarted((nowMs - sinceMs) / 1000);
  }

  /** Reports that the pod is fully cleaned up. `pod` is its last known object. */
  gone(uid: string, pod: Pod | undefined): void {
    this.#waitingSinceMs.delete(uid);
    this.#seen.delete(uid);
    if (pod === undefined) return;
    const { namespace = '', name = '' } = pod.metadata;
    this.#reports.podStatus({ namespace, name, uid, status: Buffer.alloc(0), gone: true });
  }
}
