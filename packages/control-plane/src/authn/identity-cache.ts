import { type KeyValue, prefixRange, type Revision, type Store, type StoreEvent, type WatchEnd } from '@berth/store';
import type { World } from '@berth/world';
import type { Identity } from '../pki/identity.ts';
import {
  type IdentityEntry,
  identityPrefix,
  parseIdentityKey,
  parseRecord,
  parseRevocation,
  recordKey,
  type Validity,
  validityOf,
} from './identity-records.ts';

type IdentityListener = (changed: readonly Identity[]) => void;

/** The cached identity records. Every authenticator must check a certificate here before accepting it. */
export interface IdentityCache {
  /**
   * Whether a certificate is still valid according to the cache; see `caughtUp`. `key` is the hash of its public key.
   */
  validity(identity: Identity, key: string, issuedMs?: number): Validity;
  entry(identity: Identity): IdentityEntry;
  /** The former owner of a revoked key, or undefined if the key is not revoked. */
  formerOwnerOf(key: string): Identity | undefined;
  /** All names of a kind that have an entry, unordered. */
  names(kind: Identity['kind']): readonly string[];
  /**
   * Whether this server has loaded all revocations from before it started or last regained a leader. Until then, no
   * client is accepted. During a partition it keeps using its cache.
   */
  readonly isCurrent: boolean;
  /** Waits for `isCurrent`. Resolves to false on a timeout. */
  caughtUp(): Promise<boolean>;
  /**
   * Refreshes the cache from a quorum, if there is one. Call before a rejection: a client may just have rejoined
   * through another server.
   */
  readNewest(): Promise<void>;
  /** Called with the identities that may have been revoked, so that their open connections are checked again. */
  onChange(listener: IdentityListener): Disposable;
}

export interface IdentityCacheOptions {
  readonly store: Pick<Store, 'range' | 'watch' | 'onLeadership'>;
  readonly world: Pick<World, 'timers'>;
}

/** How long a request waits for a server that is catching up. */
const timeoutMs = 3_000;
const retryMs = 100;
const everything = prefixRange(identityPrefix);

/** The records of all identities, replicated into the memory of this server. */
export class StoredIdentities implements IdentityCache, AsyncDisposable {
  readonly #options: IdentityCacheOptions;
  readonly #entries = new Map<string, IdentityEntry>();
  readonly #revisions = new Map<string, Revision>();
  readonly #listeners = new Set<IdentityListener>();
  readonly #closing = new AbortController();
  readonly #leadership: Disposable;
  readonly #running: Promise<void>;
  #current = Promise.withResolvers<void>();
  #isCurrent = false;
  #hasLeader = false;
  #confirming = Promise.resolve();

  constructor(options: IdentityCacheOptions) {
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
    const timeout = this.#options.world.timers.sleep(timeoutMs, waited.signal).catch(() => undefined);
    await Promise.race([this.#current.promise, timeout]);
    waited.abort();
    return this.#isCurrent;
  }

  async readNewest(): Promise<void> {
    try {
      await this.#readFromQuorum();
    } catch {
      // Without a quorum, the cached state applies.
    }
  }

  validity(identity: Identity, key: string, issuedMs?: number): Validity {
    return validityOf(identity, key, this.entry(identity), issuedMs);
  }

  entry(identity: Identity): IdentityEntry {
    return this.#entries.get(recordKey(identity)) ?? {};
  }

  formerOwnerOf(key: string): Identity | undefined {
    for (const [at, { record, revocation }] of this.#entries) {
      const isRevoked = record?.struckKeys?.includes(key) === true;
      if (isRevoked || (revocation !== undefined && record?.keys.includes(key) === true))
        return parseIdentityKey(at)?.identity;
    }
    return undefined;
  }

  names(kind: Identity['kind']): readonly string[] {
    const prefix = recordKey({ kind, name: '' });
    return [...this.#entries.keys()].filter((key) => key.startsWith(prefix)).map((key) => key.slice(prefix.length));
  }

  onChange(listener: IdentityListener): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort(new Error('the identity cache is closed'));
    this.#leadership[Symbol.dispose]();
    await Promise.all([this.#running, this.#confirming]);
    this.#listeners.clear();
  }

  #fallBehind(): void {
    if (this.#isCurrent) this.#current = Promise.withResolvers<void>();
    this.#isCurrent = false;
  }

  async #readFromQuorum(): Promise<void> {
    const { kvs, revision } = await this.#options.store.range({ ...everything, consistency: { kind: 'linearizable' } });
    this.#replace(kvs, revision);
  }

  /** Loads all records with a linearizable read, so that no earlier write is missing. */
  async #confirm(): Promise<void> {
    const { world } = this.#options;
    const { signal } = this.#closing;
    while (!signal.aborted && this.#hasLeader) {
      try {
        await this.#readFromQuorum();
        this.#isCurrent = true;
        this.#current.resolve();
        return;
      } catch {
        await world.timers.sleep(retryMs, signal).catch(() => undefined);
      }
    }
  }

  /** Lists and watches the local store, and relists when the watch ends. */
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
        // The store is temporarily unavailable or closing.
      }
      await world.timers.sleep(retryMs, signal).catch(() => undefined);
    }
  }

  /** Applies a complete list. Records that it lacks were deleted. */
  #replace(kvs: readonly KeyValue[], at: Revision): void {
    const present = new Set(kvs.map(({ key }) => key));
    const gone = [...this.#revisions.keys()].filter((key) => !present.has(key));
    this.#take([
      ...kvs.map((kv): StoreEvent => ({ kind: 'put', kv, previous: undefined })),
      ...gone.map((key): StoreEvent => ({ kind: 'delete', key, modRevision: at, previous: undefined })),
    ]);
  }

  #take(events: readonly StoreEvent[]): true {
    const changed: Identity[] = [];
    for (const event of events) {
      const key = event.kind === 'put' ? event.kv.key : event.key;
      const revision = event.kind === 'put' ? event.kv.modRevision : event.modRevision;
      // Events come from both the watch and quorum reads, so one may be stale.
      if (revision <= (this.#revisions.get(key) ?? 0)) continue;
      this.#revisions.set(key, revision);
      const identity = this.#change(event, key);
      if (identity !== undefined) changed.push(identity);
    }
    if (changed.length > 0) for (const listener of [...this.#listeners]) listener(changed);
    return true;
  }

  #change(event: StoreEvent, key: string): Identity | undefined {
    const found = parseIdentityKey(key);
    if (found === undefined) return undefined;
    const at = recordKey(found.identity);
    const { record, revocation } = this.#entries.get(at) ?? {};
    const next =
      found.part === 'record'
        ? { record: event.kind === 'put' ? parseRecord(event.kv) : undefined, revocation }
        : { record, revocation: event.kind === 'put' ? parseRevocation(event.kv) : undefined };
    this.#entries.set(at, next);
    return found.identity;
  }
}
