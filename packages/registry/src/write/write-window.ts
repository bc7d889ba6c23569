import type { WriteContext } from '../contract/registry.ts';

/** A client's write waits behind at most this many writes of controllers, the scheduler and nodes. */
const backgroundWritesMax = 256;

/**
 * Gives the writes of clients precedence. The cluster's own writes are sent in order, a limited number at a time. Their
 * writers limit their own concurrency, which bounds the queue.
 */
export class WriteWindow {
  readonly #queued: (() => void)[] = [];
  #sent = 0;

  /** Whether writes are waiting because the store is behind. */
  get isFull(): boolean {
    return this.#queued.length > 0;
  }

  /** Calls `send` synchronously unless the write has to wait. */
  run<Result>({ fence, requester }: WriteContext, send: () => Promise<Result>): Promise<Result> {
    const isBackground = fence !== undefined || requester.groups.some((group) => backgroundGroups.has(group));
    if (!isBackground) return send();
    const hasCapacity = this.#sent < backgroundWritesMax;
    const sent = hasCapacity ? send() : new Promise<void>((resolve) => this.#queued.push(resolve)).then(send);
    if (hasCapacity) this.#sent += 1;
    sent.then(this.#release, this.#release);
    return sent;
  }

  readonly #release = (): void => {
    const next = this.#queued.shift();
    if (next === undefined) this.#sent -= 1;
    else next();
  };
}

const backgroundGroups: ReadonlySet<string> = new Set(['system:servers', 'system:nodes']);
