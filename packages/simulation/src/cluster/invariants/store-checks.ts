import { crc32 } from 'node:zlib';
import type { ObjectCache } from '@berth/registry';
import {
  prefixRange,
  type Revision,
  type Store,
  type StoreEvent,
  type TxnRequest,
  type TxnResponse,
} from '@berth/store';
import type { StoredState } from './stored-state.ts';
import type { Fail } from './violation.ts';

/** The checksum of each value that a revision wrote, by key; -1 for a deletion. */
type Written = ReadonlyMap<string, number>;

type Put = readonly [key: string, checksum: number];

/** Invariants 1 and 2: one history for all servers, which contains every acknowledged write. */
export class StoreChecks {
  readonly #state: StoredState;
  readonly #fail: Fail;
  readonly #committed: (events: readonly StoreEvent[], revision: Revision, checksum: number) => void;
  readonly #history = new Map<number, Written>();
  /** The first and last revision that was written with the fence of each term. */
  readonly #terms = new Map<number, { first: number; last: number }>();
  /** Acknowledged writes whose revision no watch has delivered yet. */
  #acknowledged: { readonly revision: number; readonly puts: readonly Put[] }[] = [];
  /** How often each key may still get each value: its proposals, less those that were rejected or applied. */
  readonly #possible = new Map<string, number>();
  /** The revision at which each cache was last compared. */
  readonly #comparedAt = new WeakMap<ObjectCache, number>();
  readonly #resumedAt = new WeakMap<Store, number>();
  /** The cause of each acknowledged revision, for traces. */
  readonly causes: Map<number, string> = new Map();

  /** `committed` is called once for each revision, in order, when the first server applies it. */
  constructor(
    state: StoredState,
    fail: Fail,
    committed: (events: readonly StoreEvent[], revision: Revision, checksum: number) => void,
  ) {
    this.#state = state;
    this.#fail = fail;
    this.#committed = committed;
  }

  follow(server: string, store: Store): void {
    const { compactRevision, revision } = store.status();
    // A restarted server may have applied entries that no server had applied before.
    let next = Math.max(compactRevision, Math.min(revision, this.#state.revision) + 1, 2);
    store.watch(
      { ...prefixRange('/'), startRevision: next as Revision },
      {
        events: (events, at) => {
          if (at !== next) this.#fail(2, `a watch on ${server} got revision ${at} instead of ${next}`);
          next = at + 1;
          this.#compare(server, events, at);
          return true;
        },
        end: ({ kind }) =>
          kind === 'compacted' ? this.follow(server, store) : this.#fail(2, `a watch on ${server} ended: ${kind}`),
      },
    );
  }

  proposed(request: TxnRequest): void {
    for (const put of putsOf(request)) this.#possible.set(put.join(), (this.#possible.get(put.join()) ?? 0) + 1);
  }

  rejected(request: TxnRequest): void {
    for (const put of putsOf(request)) this.#settle(put);
  }

  acknowledged(request: TxnRequest, { revision, succeeded }: TxnResponse): void {
    const { cause = '', fence } = request;
    const puts = putsOf(request);
    if (!succeeded) this.rejected(request);
    if (!succeeded || puts.length === 0) return;
    this.causes.set(revision, cause);
    this.#acknowledged.push({ revision, puts });
    const isOfLeader =
      /^(controller:|scheduler)/.test(cause) && puts.some(([key]) => !key.startsWith('/registry/events'));
    if (fence === undefined && isOfLeader) this.#fail(1, `a write of ${cause} would be accepted from a deposed leader`);
    if (fence === undefined) return;
    const term = Number(fence.token);
    for (const [other, { first, last }] of this.#terms) {
      if ((other > term && first < revision) || (other < term && last > revision))
        this.#fail(1, `the writes of the leaders of terms ${term} and ${other} overlap at revision ${revision}`);
    }
    const { first = revision, last = revision } = this.#terms.get(term) ?? {};
    this.#terms.set(term, { first: Math.min(first, revision), last: Math.max(last, revision) });
  }

  /** Call periodically. */
  checkAcknowledged(): void {
    this.#acknowledged = this.#acknowledged.filter(({ puts, revision }) => {
      const written = this.#history.get(revision);
      const lost = written && puts.find(([key, checksum]) => written.get(key) !== checksum);
      if (lost !== undefined) this.#fail(1, `the acknowledged write of ${lost[0]} is not in revision ${revision}`);
      return written === undefined;
    });
  }

  /** Starts a watch at one of the latest revisions, as a client that resumes does, and checks its first event. */
  checkResumption(server: string, store: Store): void {
    const { compactRevision, gaps, revision } = store.status();
    const start = revision - (revision % 3);
    if (start <= Math.max(compactRevision, gaps?.at(-1)?.to ?? 1) || this.#resumedAt.get(store) === revision) return;
    this.#resumedAt.set(store, revision);
    let isFirst = true;
    const events = (_events: unknown, at: Revision): boolean => {
      if (isFirst && at !== start) this.#fail(2, `a watch on ${server} from revision ${start} began with ${at}`);
      if (isFirst) queueMicrotask(() => watch[Symbol.dispose]());
      isFirst = false;
      return true;
    };
    const watch = store.watch(
      { ...prefixRange('/'), startRevision: start as Revision },
      { events, end: () => undefined },
    );
  }

  /** A cache can be compared only while it is at the latest revision. */
  checkCache(server: string, cache: ObjectCache): void {
    if (!cache.synced || cache.revision !== this.#state.revision) return;
    if (this.#comparedAt.get(cache) === cache.revision) return;
    this.#comparedAt.set(cache, cache.revision);
    for (const [resource, index] of this.#state.indexes) {
      const [cached, stored] = [cache.of(resource).list(), index.list()];
      const isEqual = stored.every(
        ({ metadata }, at) => cached[at]?.metadata.resourceVersion === metadata.resourceVersion,
      );
      if (!isEqual || cached.length !== stored.length)
        this.#fail(2, `the cached ${resource} of ${server} differ from the store at revision ${cache.revision}`);
    }
  }

  #settle(put: Put): void {
    const possible = this.#possible.get(put.join());
    if (possible === 0)
      this.#fail(1, `a write of ${put[0]} was applied twice, or although it was reported as rejected`);
    if (possible !== undefined) this.#possible.set(put.join(), possible - 1);
  }

  #compare(server: string, events: readonly StoreEvent[], revision: Revision): void {
    const written: Written = new Map(
      events.map((event) => (event.kind === 'put' ? [event.kv.key, crc32(event.kv.value)] : [event.key, -1])),
    );
    const known = this.#history.get(revision);
    if (known === undefined) {
      if (revision > Math.max(this.#state.revision, 1) + 1) this.#fail(2, `${server} skipped to revision ${revision}`);
      this.#history.set(revision, written);
      for (const put of written) this.#settle(put);
      this.#committed(events, revision, crc32([...written].join()));
    } else if ([...known].join() !== [...written].join())
      this.#fail(
        1,
        `revision ${revision} on ${server} changes ${[...written.keys()]}, but it changed ${[...known.keys()]} before, or to other values`,
      );
  }
}

function putsOf({ success }: TxnRequest): Put[] {
  return success.flatMap((operation) => (operation.kind === 'put' ? [[operation.key, crc32(operation.value)]] : []));
}
