import { ApiError, nextBackoffDelay, type Pod, resources } from '@berth/api';
import type { Registry, WriteContext } from '@berth/registry';
import type { World } from '@berth/world';

/** The backoff before a failed deletion is retried. It doubles up to the maximum. */
const retryMs = 200;
const retryMsMax = 10_000;

export interface EvictionWriterOptions {
  readonly registry: Pick<Registry, 'delete'>;
  readonly world: Pick<World, 'timers'>;
  readonly context: WriteContext;
  /** Called once for each victim that is deleted so that `preemptor` can run on `node`. */
  onEvicted(victim: Pod, preemptor: Pod, node: string): void;
  onFailed(victim: Pod, error: unknown): void;
}

/** Deletes preemption victims with their grace period, and retries until they are gone. */
export class EvictionWriter {
  readonly #options: EvictionWriterOptions;
  readonly #writing = new Set<Promise<void>>();
  /** Pauses before another try, by uid of the victim. */
  readonly #pauses = new Map<string, Disposable>();
  /** The uids of victims whose deletion is in progress or written. */
  readonly #evicting = new Set<string>();
  #isClosed = false;

  constructor(options: EvictionWriterOptions) {
    this.#options = options;
  }

  evict(victim: Pod, preemptor: Pod, node: string): void {
    const { uid = '' } = victim.metadata;
    if (this.#evicting.has(uid)) return;
    this.#evicting.add(uid);
    this.#try(victim, preemptor, node, retryMs);
  }

  /** The pod is gone. */
  forget(uid: string): void {
    this.#evicting.delete(uid);
    this.#pauses.get(uid)?.[Symbol.dispose]();
    this.#pauses.delete(uid);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const pause of this.#pauses.values()) pause[Symbol.dispose]();
    this.#pauses.clear();
    await Promise.all(this.#writing);
  }

  #try(victim: Pod, preemptor: Pod, node: string, pauseMs: number): void {
    const writing = this.#write(victim, preemptor, node, pauseMs).finally(() => this.#writing.delete(writing));
    this.#writing.add(writing);
  }

  /** Never rejects. */
  async #write(victim: Pod, preemptor: Pod, node: string, pauseMs: number): Promise<void> {
    const { registry, context, onEvicted, onFailed } = this.#options;
    const { namespace = '', name = '', uid = '' } = victim.metadata;
    try {
      const scheduler = preemptor.spec.schedulerName ?? 'default-scheduler';
      const disruption = {
        reason: 'PreemptionByScheduler',
        message: `${scheduler}: preempting to accommodate a higher priority pod`,
      };
      await registry.delete(resources.pods, { namespace, name }, { preconditions: { uid }, disruption }, context);
      onEvicted(victim, preemptor, node);
    } catch (error) {
      // Gone already, or another pod of the same name.
      if (error instanceof ApiError && (error.reason === 'NotFound' || error.reason === 'Conflict')) return;
      onFailed(victim, error);
      if (this.#isClosed || !this.#evicting.has(uid)) return;
      const again = (): void => {
        this.#pauses.delete(uid);
        this.#try(victim, preemptor, node, nextBackoffDelay(pauseMs, retryMsMax));
      };
      this.#pauses.set(uid, this.#options.world.timers.after(pauseMs, again));
    }
  }
}
