import { ApiError, type Pod, resources } from '@berth/api';
import type { Registry, WriteContext } from '@berth/registry';
import type { World } from '@berth/world';
import { type PendingStatus, withPendingStatus } from './pod-status-change.ts';

/** Conditions being written at once. */
const writesMax = 8;
/** A write that failed is tried again after this. */
const retryMs = 1_000;

export interface UnschedulableWriterOptions {
  readonly registry: Pick<Registry, 'modify'>;
  readonly world: Pick<World, 'clock' | 'timers'>;
  readonly context: WriteContext;
  /** Called once for each pod and message, after the condition is written. */
  onWritten(pod: Pod, message: string): void;
  onFailed(pod: Pod, error: unknown): void;
}

interface PendingUpdate extends PendingStatus {
  readonly pod: Pod;
}

/**
 * Writes the reason why a pod is unschedulable to its PodScheduled condition. The latest message wins, unchanged
 * messages are not written again, and pods that have been scheduled in the meantime are skipped.
 */
export class UnschedulableWriter {
  readonly #options: UnschedulableWriterOptions;
  /** By uid: to be written. */
  readonly #waiting = new Map<string, PendingUpdate>();
  /** By uid: the last status written. */
  readonly #written = new Map<string, string>();
  readonly #writing = new Set<Promise<void>>();
  readonly #pauses = new Set<Disposable>();
  #isClosed = false;

  constructor(options: UnschedulableWriterOptions) {
    this.#options = options;
  }

  report(pod: Pod, status: PendingStatus): void {
    const { uid = '' } = pod.metadata;
    if (this.#written.get(uid) === textOf(status)) this.#waiting.delete(uid);
    else this.#waiting.set(uid, { pod, ...status });
    this.#pump();
  }

  /** The pod has a node, or is gone. */
  forget(uid: string): void {
    this.#waiting.delete(uid);
    this.#written.delete(uid);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#waiting.clear();
    for (const pause of this.#pauses) pause[Symbol.dispose]();
    await Promise.all(this.#writing);
  }

  #pump(): void {
    for (const [uid, update] of this.#waiting) {
      if (this.#writing.size >= writesMax) return;
      this.#waiting.delete(uid);
      const writing = this.#write(uid, update).finally(() => {
        this.#writing.delete(writing);
        this.#pump();
      });
      this.#writing.add(writing);
    }
  }

  /** Never rejects. */
  async #write(uid: string, update: PendingUpdate): Promise<void> {
    const { pod, message } = update;
    const { registry, world, context, onWritten, onFailed } = this.#options;
    const { namespace = '', name = '' } = pod.metadata;
    const text = textOf(update);
    this.#written.set(uid, text);
    try {
      await registry.modify(
        resources.pods,
        { namespace, name },
        'status',
        (current) => withPendingStatus(current, uid, update, world.clock.wallMs()),
        context,
      );
      onWritten(pod, message);
    } catch (error) {
      if (this.#written.get(uid) === text) this.#written.delete(uid);
      // The pod is gone.
      if (error instanceof ApiError && error.reason === 'NotFound') return;
      onFailed(pod, error);
      this.#retryLater(uid, update);
    }
  }

  #retryLater(uid: string, update: PendingUpdate): void {
    if (this.#isClosed) return;
    const pause = this.#options.world.timers.after(retryMs, () => {
      this.#pauses.delete(pause);
      if (!this.#waiting.has(uid) && !this.#written.has(uid)) this.#waiting.set(uid, update);
      this.#pump();
    });
    this.#pauses.add(pause);
  }
}

function textOf({ message, nominatedNodeName = '' }: PendingStatus): string {
  return `${nominatedNodeName}\n${message}`;
}
