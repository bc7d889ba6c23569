import { addAbortListener } from 'node:events';

/** Work with the same namespace and kind runs in turn. No work waits for a turn while it holds one, on any node. */
export interface Turn {
  /** Servers of 0.2.0 send none, so all their tasks of one kind share a queue. */
  readonly namespace: string | undefined;
  readonly kind: 'clone' | 'move' | 'restore' | 'standby';
  /** Work of the same group goes next, so that the capture which it shares does not expire. */
  readonly group?: string | undefined;
}

interface Waiter extends Pick<Turn, 'group'> {
  readonly begin: () => void;
}

/** A queue has at most one entry for each task that is assigned to the node. */
export class TurnQueue {
  /** A key exists while its turn is taken. */
  readonly #waiting = new Map<string, Set<Waiter>>();

  /** Rejects, and leaves the queue, as soon as the signal is aborted. */
  async take({ group, kind, namespace }: Turn, signal: AbortSignal): Promise<Disposable> {
    signal.throwIfAborted();
    const key = `${kind} ${namespace}`;
    const waiting = this.#waiting.get(key) ?? new Set();
    if (this.#waiting.has(key)) {
      const { promise, reject, resolve } = Promise.withResolvers<void>();
      const waiter = { group, begin: resolve };
      waiting.add(waiter);
      using _listener = addAbortListener(signal, () => {
        waiting.delete(waiter);
        reject(signal.reason);
      });
      await promise;
    }
    this.#waiting.set(key, waiting);
    return {
      [Symbol.dispose]: () => {
        const next = waiting.values().find((each) => each.group === group) ?? waiting.values().next().value;
        if (next === undefined) return void this.#waiting.delete(key);
        waiting.delete(next);
        next.begin();
      },
    };
  }
}
