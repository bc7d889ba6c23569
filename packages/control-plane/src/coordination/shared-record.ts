import { type KeyValue, prefixRange, type Store, type WatchEnd } from '@berth/store';
import type { World } from '@berth/world';

export interface SharedRecordOptions {
  readonly store: Pick<Store, 'range' | 'txn' | 'watch'>;
  readonly world: Pick<World, 'timers'>;
  readonly serverName: string;
  /** Names of all servers of the cluster. */
  servers(): readonly string[];
}

export interface FoundRecord<T> {
  readonly kv: KeyValue | undefined;
  readonly record: T | undefined;
}

const pollMs = 250;

/**
 * Coordinates a multi-step procedure across all servers. The record with the current step and each server's progress
 * are stored under one key prefix.
 */
export class SharedRecord<T> implements AsyncDisposable {
  readonly #options: SharedRecordOptions;
  readonly #prefix: string;
  readonly #recordKey: string;
  readonly #closing = new AbortController();
  #watch: Disposable | undefined;
  #running: Promise<void> = Promise.resolve();
  #wake = Promise.withResolvers<void>();

  constructor(options: SharedRecordOptions, prefix: string, name: string) {
    this.#options = options;
    this.#prefix = prefix;
    this.#recordKey = prefix + name;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort(new Error('the server is shutting down'));
    this.#watch?.[Symbol.dispose]();
    this.#wake.resolve();
    await this.#running;
  }

  /**
   * Runs `step` now and after every change. It returns when to run again without a change: `soon`, a delay in
   * milliseconds, or `settled` for never. A failed step is retried soon.
   */
  follow(step: () => Promise<'soon' | 'settled' | number>, failed: (error: unknown) => void): void {
    this.#open();
    this.#running = this.#run(step, failed);
  }

  wake(): void {
    this.#wake.resolve();
    this.#wake = Promise.withResolvers();
  }

  async read(kind: 'linearizable' | 'local'): Promise<FoundRecord<T>> {
    const { kvs } = await this.#options.store.range({ from: this.#recordKey, consistency: { kind } });
    const [kv] = kvs;
    return { kv, record: kv && (JSON.parse(textOf(kv)) as T) };
  }

  /** Resolves to false if the record was changed concurrently. */
  async write(before: KeyValue | undefined, record: T, cause: string): Promise<boolean> {
    const key = this.#recordKey;
    const { succeeded } = await this.#options.store.txn({
      compare: [
        before === undefined
          ? { key, target: 'version', is: '=', version: 0 }
          : { key, target: 'mod', is: '=', revision: before.modRevision },
      ],
      success: [{ kind: 'put', key, value: Buffer.from(JSON.stringify(record)) }],
      cause,
    });
    return succeeded;
  }

  /** Records that this server has reached the step. */
  async reportReached(step: string): Promise<void> {
    const { serverName, store } = this.#options;
    const key = this.#reachedPrefix + serverName;
    const { kvs } = await store.range({ from: key, consistency: { kind: 'local' } });
    if (kvs[0] !== undefined && textOf(kvs[0]) === step) return;
    await store.txn({
      compare: [],
      success: [{ kind: 'put', key, value: Buffer.from(step) }],
      cause: `server:${serverName}`,
    });
  }

  /** The servers that have not reached the step. */
  async behind(step: string): Promise<readonly string[]> {
    const { servers, store } = this.#options;
    const { kvs } = await store.range({ ...prefixRange(this.#reachedPrefix), consistency: { kind: 'linearizable' } });
    const there = new Set(kvs.filter((kv) => textOf(kv) === step).map(({ key }) => key));
    return servers().filter((name) => !there.has(this.#reachedPrefix + name));
  }

  get #reachedPrefix(): string {
    return `${this.#prefix}reached/`;
  }

  async #run(step: () => Promise<'soon' | 'settled' | number>, failed: (error: unknown) => void): Promise<void> {
    const { timers } = this.#options.world;
    const { signal } = this.#closing;
    while (!signal.aborted) {
      const wake = this.#wake.promise;
      const next = await step().catch((error: unknown) => {
        if (!signal.aborted) failed(error);
        return 'soon' as const;
      });
      if (next === 'settled') await wake;
      else if (next === 'soon') await timers.sleep(pollMs, signal).catch(() => undefined);
      else {
        const waiting = new AbortController();
        const ended = AbortSignal.any([signal, waiting.signal]);
        await Promise.race([wake, timers.sleep(next, ended).catch(() => undefined)]);
        waiting.abort();
      }
    }
  }

  #open(): void {
    if (this.#closing.signal.aborted) return;
    this.#watch = this.#options.store.watch(prefixRange(this.#prefix), {
      events: () => {
        this.wake();
        return true;
      },
      end: (reason: WatchEnd) => {
        if (reason.kind !== 'closed') queueMicrotask(() => this.#open());
        this.wake();
      },
    });
  }
}

function textOf({ value }: KeyValue): string {
  return Buffer.from(value).toString();
}
