import { type KeyValue, prefixRange, type Store, type WatchEnd } from '@berth/store';
import { RetryLoop, type WorkName, type WorkOptions, type World } from '@berth/world';

export interface SharedRecordOptions {
  readonly store: Pick<Store, 'range' | 'txn' | 'watch'>;
  readonly world: Pick<World, 'failures' | 'timers'>;
  readonly serverName: string;
  /** Names of all servers of the cluster. */
  servers(): readonly string[];
}

export interface FoundRecord<T> {
  readonly kv: KeyValue | undefined;
  readonly record: T | undefined;
}

const pollMs = 250;
/** One step may re-encrypt all Secrets or install a package. */
const overdueMs = 300_000;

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
  #loop: RetryLoop | undefined;

  constructor(options: SharedRecordOptions, prefix: string, name: string) {
    this.#options = options;
    this.#prefix = prefix;
    this.#recordKey = prefix + name;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort(new Error('the server is shutting down'));
    this.#watch?.[Symbol.dispose]();
    await this.#loop?.[Symbol.asyncDispose]();
  }

  /**
   * Runs `step` now and after every change. It returns when to run again without a change: `soon`, a delay in
   * milliseconds, or `settled` for never. A failed step is retried soon.
   */
  follow(name: WorkName, step: () => Promise<'soon' | 'settled' | number>, log?: WorkOptions['log']): void {
    const attempt = async (): Promise<void> => {
      const next = await step();
      if (typeof next === 'number') this.#loop?.requestAfter(next);
      if (next !== 'soon') return;
      // The step's own writes must not shorten this pause.
      await this.#options.world.timers.sleep(pollMs, this.#closing.signal).catch(() => undefined);
      this.wake();
    };
    this.#open();
    this.#loop = new RetryLoop(name, attempt, {
      world: this.#options.world,
      log,
      overdueMs,
      retryMsMax: pollMs,
      defers: true,
    });
    this.wake();
  }

  wake(): void {
    this.#loop?.request();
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
