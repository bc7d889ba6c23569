import { untilResult } from '@berth/testing';
import { expect } from 'vitest';
import {
  type KeyValue,
  type Operation,
  prefixRange,
  type Revision,
  type Store,
  StoreError,
  type StoreErrorCode,
  type StoreEvent,
  type TxnResponse,
  type WatchEnd,
} from '../../src/index.ts';
import type { WatchRequest } from '../../src/store.ts';

/** An engine under test. `stores` has one store for each server of the cluster. */
export interface Subject {
  readonly stores: readonly [Store, ...Store[]];
  close(): Promise<void>;
}

export interface ContractCase {
  readonly title: string;
  run(scope: Scope): Promise<void>;
}

/** One test's own key prefix, with shorthands for common operations. */
export class Scope {
  readonly store: Store;
  /** Another server of the same cluster, or the same one again. */
  readonly other: Store;
  readonly prefix: string;

  constructor(subject: Subject, prefix: string) {
    this.store = subject.stores[0];
    this.other = subject.stores.at(-1) as Store;
    this.prefix = prefix;
  }

  key(name: string): string {
    return this.prefix + name;
  }

  async put(name: string, value: string): Promise<Revision> {
    return (await this.txn(this.putting(name, value))).revision;
  }

  async delete(name: string): Promise<Revision> {
    return (await this.txn({ kind: 'delete', from: this.key(name) })).revision;
  }

  txn(...success: Operation[]): Promise<TxnResponse> {
    return this.store.txn({ compare: [], success });
  }

  putting(name: string, value: string): Operation {
    return { kind: 'put', key: this.key(name), value: bytes(value) };
  }

  /** `name=value` of every key here, linearizable. */
  async all(revision?: Revision, store: Store = this.store): Promise<string[]> {
    const request = { ...prefixRange(this.prefix), consistency: { kind: 'linearizable' } as const };
    const { kvs } = await store.range(revision === undefined ? request : { ...request, revision });
    return kvs.map((kv) => this.show(kv));
  }

  async get(name: string): Promise<KeyValue | undefined> {
    const answer = await this.store.range({ from: this.key(name), consistency: { kind: 'linearizable' } });
    return answer.kvs[0];
  }

  show(kv: KeyValue): string {
    return `${kv.key.slice(this.prefix.length)}=${text(kv.value)}`;
  }

  /** `a=2 (was 1)`, `-a (was 2)`. */
  showEvent(event: StoreEvent): string {
    return eventLine(event, this.prefix.length);
  }

  watch(request: Partial<WatchRequest> = {}, store: Store = this.store): Recorder {
    return new Recorder(store, { ...prefixRange(this.prefix), ...request }, this.prefix.length);
  }
}

/** Records what a watch delivers and lets a test wait for it. */
export class Recorder {
  readonly received: string[] = [];
  readonly events: StoreEvent[] = [];
  readonly revisions: Revision[] = [];
  readonly bookmarks: Revision[] = [];
  ended: WatchEnd | undefined;
  readonly #skip: number;
  readonly #watch: Disposable;
  #wake: () => void = () => undefined;

  constructor(store: Store, request: WatchRequest, skip: number, accept: () => boolean = () => true) {
    this.#skip = skip;
    this.#watch = store.watch(request, {
      events: (events, revision) => {
        if (!accept()) return false;
        for (const event of events) this.#note(event);
        this.revisions.push(revision);
        this.#wake();
        return true;
      },
      bookmark: (revision) => {
        this.bookmarks.push(revision);
        this.#wake();
        return true;
      },
      end: (reason) => {
        this.ended = reason;
        this.#wake();
      },
    });
  }

  async until(reached: (recorder: Recorder) => boolean): Promise<this> {
    const change = (): Promise<void> =>
      new Promise((resolve) => {
        this.#wake = resolve;
      });
    await untilResult(() => this, reached, change);
    return this;
  }

  count(events: number): Promise<this> {
    return this.until((recorder) => recorder.events.length >= events);
  }

  [Symbol.dispose](): void {
    this.#watch[Symbol.dispose]();
  }

  #note(event: StoreEvent): void {
    this.events.push(event);
    this.received.push(eventLine(event, this.#skip));
  }
}

function eventLine(event: StoreEvent, skip: number): string {
  const key = (event.kind === 'put' ? event.kv.key : event.key).slice(skip);
  const was = event.previous === undefined ? '' : ` (was ${text(event.previous.value)})`;
  return event.kind === 'put' ? `${key}=${text(event.kv.value)}${was}` : `-${key}${was}`;
}

export function bytes(value: string): Uint8Array {
  return new TextEncoder().encode(value);
}

export function text(value: Uint8Array): string {
  return new TextDecoder().decode(value);
}

export async function expectError(code: StoreErrorCode, attempt: Promise<unknown>): Promise<void> {
  const outcome = await attempt.then(
    () => 'was accepted',
    (error: unknown) => error,
  );
  expect(outcome).toBeInstanceOf(StoreError);
  expect(outcome).toMatchObject({ code });
}
