import { type KeyValue, prefixRange, type Revision, type Store, type StoreEvent, type WatchEnd } from '@berth/store';
import type { World } from '@berth/world';
import type { Identity } from './identity.ts';
import {
  type IdentityEntry,
  identityPrefix,
  parseIdentityKey,
  parseRecord,
  parseStrike,
  recordKey,
  type Standing,
  standingOf,
} from './identity-records.ts';

/** Where doors ask. A door that lets in whom it has not asked about here is a fault. */
export interface IdentityLedger {
  /** Whether a certificate is still good, as far as this server knows: see `caughtUp`. `key` is the hash of its public key. */
  standing(identity: Identity, key: string, issuedMs?: number): Standing;
  entry(identity: Identity): IdentityEntry;
  /** Whose key this was before it was struck out; undefined for any other. */
  struckOut(key: string): Identity | undefined;
  /** Every name of a kind that has an entry, in no order. */
  names(kind: Identity['kind']): readonly string[];
  /**
   * Whether this server knows everybody who was struck out before it started, or before it found a leader again. Until then nobody may come
   * in. While it is cut off it goes on with what it knew.
   */
  readonly isCurrent: boolean;
  /** Resolves once it does; false when that takes longer than a caller should wait. */
  caughtUp(): Promise<boolean>;
  /** Learns what a quorum knows, if there is one. Before a refusal: who has just joined anew may be new to this server alone. */
  readNewest(): Promise<void>;
  /** Somebody may have been struck out: open connections have to be looked at. */
  onChange(listener: () => void): Disposable;
}

export interface IdentityLedgerOptions {
  readonly store: Pick<Store, 'range' | 'watch' | 'onLeadership'>;
  readonly world: Pick<World, 'timers'>;
}

/** How long a request waits for a server that is catching up. */
const patienceMs = 3_000;
const retryMs = 100;
const everything = prefixRange(identityPrefix);

/** The records of all identities, replicated into the memory of this server. */
export class StoredIdentities implements IdentityLedger, AsyncDisposable {
  readonly #options: IdentityLedgerOptions;
  readonly #entries = new Map<string, IdentityEntry>();
  readonly #revisions = new Map<string, Revision>();
  readonly #listeners = new Set<() => void>();
  readonly #closing = new AbortController();
  readonly #leadership: Disposable;
  readonly #running: Promise<void>;
  #current = Promise.withResolvers<void>();
  #isCurrent = false;
  #hasLeader = false;
  #confirming = Promise.resolve();

  constructor(options: IdentityLedgerOptions) {
    this.#options = options;
    this.#running = this.#follow();
    this.#leadership = options.store.onLeadership((leadership) => {
      const hadLeader = this.#hasLeader;
      this.#hasLeader = leadership.kind !== 'leaderless';
      const isRemoved = leadership.kind === 'leaderless' && leadership.removed === true;
      if (isRemoved || (this.#hasLeader && !hadLeader)) this.#fallBehind();
      if (this.#hasLeader && !hadLeader) this.#confirming = this.#confirming.then(() => this.#confirm());
    });
  }

  get isCurrent(): boolean {
    return this.#isCurrent;
  }

  async caughtUp(): Promise<boolean> {
    if (this.#isCurrent) return true;
    const waited = new AbortController();
    const patience = this.#options.world.timers.sleep(patienceMs, waited.signal).catch(() => undefined);
    await Promise.race([this.#current.promise, patience]);
    waited.abort();
    return this.#isCurrent;
  }

  async readNewest(): Promise<void> {
    try {
      await this.#askQuorum();
    } catch {
      // Without a quorum counts what this server knew.
    }
  }

  standing(identity: Identity, key: string, issuedMs?: number): Standing {
    return standingOf(identity, key, this.entry(identity), issuedMs);
  }

  entry(identity: Identity): IdentityEntry {
    return this.#entries.get(recordKey(identity)) ?? {};
  }

  struckOut(key: string): Identity | undefined {
    for (const [at, { record, strike }] of this.#entries) {
      const isStruck = record?.struckKeys?.includes(key) === true;
      if (isStruck || (strike !== undefined && record?.keys.includes(key) === true))
        return parseIdentityKey(at)?.identity;
    }
    return undefined;
  }

  names(kind: Identity['kind']): readonly string[] {
    const prefix = recordKey({ kind, name: '' });
    return [...this.#entries.keys()].filter((key) => key.startsWith(prefix)).map((key) => key.slice(prefix.length));
  }

  onChange(listener: () => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort(new Error('the records of identities are closed'));
    this.#leadership[Symbol.dispose]();
    await Promise.all([this.#running, this.#confirming]);
    this.#listeners.clear();
  }

  #fallBehind(): void {
    if (this.#isCurrent) this.#current = Promise.withResolvers<void>();
    this.#isCurrent = false;
  }

  async #askQuorum(): Promise<void> {
    const { kvs, revision } = await this.#options.store.range({ ...everything, consistency: { kind: 'linearizable' } });
    this.#replace(kvs, revision);
  }

  /** Asks a quorum for everything, so that nothing written before is missing. */
  async #confirm(): Promise<void> {
    const { world } = this.#options;
    const { signal } = this.#closing;
    while (!signal.aborted && this.#hasLeader) {
      try {
        await this.#askQuorum();
        this.#isCurrent = true;
        this.#current.resolve();
        return;
      } catch {
        await world.timers.sleep(retryMs, signal).catch(() => undefined);
      }
    }
  }

  /** Lists what this server has and goes on with every change; lists again when that breaks off. */
  async #follow(): Promise<void> {
    const { store, world } = this.#options;
    const { signal } = this.#closing;
    const { promise: closed, resolve: close } = Promise.withResolvers<WatchEnd>();
    signal.addEventListener('abort', () => close({ kind: 'closed' }), { once: true });
    while (!signal.aborted) {
      try {
        const { kvs, revision } = await store.range({ ...everything, consistency: { kind: 'local' } });
        this.#replace(kvs, revision);
        const { promise: ended, resolve: end } = Promise.withResolvers<WatchEnd>();
        using _watch = store.watch(
          { ...everything, startRevision: (revision + 1) as Revision },
          { events: (events) => this.#take(events), end },
        );
        await Promise.race([ended, closed]);
      } catch {
        // The store refuses for a moment, or is closing.
      }
      await world.timers.sleep(retryMs, signal).catch(() => undefined);
    }
  }

  /** A complete listing: what is missing in it was deleted. */
  #replace(kvs: readonly KeyValue[], at: Revision): void {
    const present = new Set(kvs.map(({ key }) => key));
    const gone = [...this.#revisions.keys()].filter((key) => !present.has(key));
    this.#take([
      ...kvs.map((kv): StoreEvent => ({ kind: 'put', kv, previous: undefined })),
      ...gone.map((key): StoreEvent => ({ kind: 'delete', key, modRevision: at, previous: undefined })),
    ]);
  }

  #take(events: readonly StoreEvent[]): true {
    let changed = false;
    for (const event of events) {
      const key = event.kind === 'put' ? event.kv.key : event.key;
      const revision = event.kind === 'put' ? event.kv.modRevision : event.modRevision;
      // Two ways lead here, and one may be late.
      if (revision <= (this.#revisions.get(key) ?? 0)) continue;
      this.#revisions.set(key, revision);
      changed = this.#change(event, key) || changed;
    }
    if (changed) for (const listener of [...this.#listeners]) listener();
    return true;
  }

  #change(event: StoreEvent, key: string): boolean {
    const found = parseIdentityKey(key);
    if (found === undefined) return false;
    const at = recordKey(found.identity);
    const { record, strike } = this.#entries.get(at) ?? {};
    const next =
      found.part === 'record'
        ? { record: event.kind === 'put' ? parseRecord(event.kv) : undefined, strike }
        : { record, strike: event.kind === 'put' ? parseStrike(event.kv) : undefined };
    this.#entries.set(at, next);
    return true;
  }
}
