import { ApiError } from '@berth/api';
import type { Store } from '@berth/store';
import type { World } from '@berth/world';
import type { Logger } from 'pino';
import { type FoundRecord, SharedRecord, type SharedRecordOptions } from '../coordination/shared-record.ts';
import { newSecretKey, type SecretKey } from './encrypted-value.ts';
import type { KeyRing } from './key-ring.ts';
import type { SecretEncryption } from './secret-encryption.ts';
import { countSecrets, reencryptSecrets, type SecretCount } from './secret-reencryption.ts';

/**
 * - `spreading`: the key is distributed to all servers. Nothing is encrypted with it yet.
 * - `rewriting`: new writes use the key, and the leader re-encrypts the existing Secrets.
 * - `resting`: all Secrets use the key. Old keys are kept while the history or a snapshot may need them.
 */
export type KeyPhase = 'spreading' | 'rewriting' | 'resting';

interface KeyRecord {
  readonly phase: KeyPhase;
  /** The id of the current key. `former` has the ids of old keys. */
  readonly key: string;
  readonly former: readonly string[];
  readonly startedMs: number;
  /** When the last Secret was re-encrypted. */
  readonly rewritten?: { readonly revision: number; readonly atMs: number };
}

export interface KeyStatus extends KeyRecord {
  /** Servers that have not reached this phase: they are down, or run a version that cannot read encrypted Secrets. */
  readonly waitingFor: readonly string[];
  readonly secrets: SecretCount;
}

export interface KeyRotationOptions extends SharedRecordOptions {
  /** The underlying store, in which Secrets are encrypted. */
  readonly store: Store;
  readonly world: World;
  readonly ring: KeyRing;
  readonly encryption: SecretEncryption;
  readonly log: Pick<Logger, 'info' | 'warn' | 'debug'>;
  /** The minimum time for which an old key is kept, for scheduled snapshots. */
  readonly formerKeyMs: number;
  /** Fetches a key from the other servers. Resolves to undefined if none has it. */
  fetchKey(id: string): Promise<SecretKey | undefined>;
}

/** How often to check whether the history still needs an old key. */
const oldKeyCheckMs = 60_000;

/**
 * Distributes and rotates the encryption key for Secrets while the cluster runs. Keys are sent from server to server
 * and never written to the store. An upgraded cluster gets its first key the same way, once all servers support
 * encryption.
 */
export class KeyRotation implements AsyncDisposable {
  readonly #options: KeyRotationOptions;
  readonly #shared: SharedRecord<KeyRecord>;
  readonly #following: Disposable;
  /** The id of a new key that is not in the record yet. */
  #pendingKey: string | undefined;

  constructor(options: KeyRotationOptions) {
    this.#options = options;
    this.#shared = new SharedRecord(options, '/berth/secret-keys/', 'rotation');
    this.#shared.follow('keyRotation', () => this.#step(), options.log);
    this.#following = options.store.onLeadership(() => this.#shared.wake());
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#following[Symbol.dispose]();
    await this.#shared[Symbol.asyncDispose]();
  }

  /**
   * Starts a rotation. During the `spreading` phase it starts over with another key, in case the first was lost with
   * its server.
   */
  async begin(): Promise<void> {
    const found = await this.#shared.read('linearizable');
    if (found.record?.phase === 'rewriting')
      throw new ApiError(
        'Conflict',
        'a key rotation is already in progress: run "berth secrets status" to see its state',
      );
    if (!(await this.#distribute(found)))
      throw new ApiError('Conflict', 'another key rotation was started at the same time');
  }

  async status(): Promise<KeyStatus | undefined> {
    const { record } = await this.#shared.read('linearizable');
    if (record === undefined) return undefined;
    const waitingFor = await this.#shared.behind(reached(record));
    return { ...record, waitingFor, secrets: await countSecrets(this.#options.store, record.key) };
  }

  async #step(): Promise<'soon' | 'settled' | number> {
    const { log, ring } = this.#options;
    const found = await this.#shared.read('local');
    const { kv, record } = found;
    if (record === undefined) {
      await this.#first(found);
      return 'soon';
    }
    if (ring.isLost(record.key)) {
      await this.#distribute(found);
      return 'soon';
    }
    if (ring.key(record.key) === undefined && !(await this.#addKey(found, record))) return 'soon';
    if (record.phase !== 'spreading' && ring.writing?.id !== record.key) {
      await ring.writeWith(record.key);
      log.info({ key: record.key }, 'new Secret writes are encrypted with this key');
    }
    await this.#shared.reportReached(reached(record));
    if (record.phase === 'resting') return await this.#pruneOldKeys(found, record);
    if ((await this.#shared.behind(reached(record))).length > 0) return 'soon';
    if (record.phase === 'spreading') await this.#write(kv, { ...record, phase: 'rewriting' });
    else await this.#rewrite(found, record, { phase: 'resting' });
    return 'soon';
  }

  /** A new cluster already encrypts with a key. An upgraded cluster starts to distribute its first one. */
  async #first(found: FoundRecord<KeyRecord>): Promise<void> {
    const { ring, world } = this.#options;
    const key = ring.writing?.id;
    if (key === undefined) await this.#distribute(found);
    else await this.#write(found.kv, { phase: 'resting', key, former: [], startedMs: world.clock.wallMs() });
  }

  async #distribute({ kv, record }: FoundRecord<KeyRecord>): Promise<boolean> {
    const { ring, world } = this.#options;
    const next = newSecretKey(world.random);
    this.#pendingKey = next.id;
    try {
      await ring.addKey(next);
      const inUse = record?.phase === 'spreading' ? ring.writing?.id : record?.key;
      const former = new Set([...(inUse === undefined ? [] : [inUse]), ...(record?.former ?? [])]);
      return await this.#write(kv, {
        phase: 'spreading',
        key: next.id,
        former: [...former].filter((id) => ring.key(id) !== undefined),
        startedMs: world.clock.wallMs(),
      });
    } finally {
      this.#pendingKey = undefined;
    }
  }

  /** Fetches the key. Resolves to false if it was lost with the server that created it and is being replaced. */
  async #addKey(found: FoundRecord<KeyRecord>, record: KeyRecord): Promise<boolean> {
    const { fetchKey, ring, servers, store } = this.#options;
    const key = await fetchKey(record.key);
    if (key !== undefined) {
      await ring.addKey(key);
      return true;
    }
    const isNeeded =
      record.phase === 'spreading'
        ? (await this.#shared.behind(reached(record))).length < servers().length
        : (await countSecrets(store, record.key)).encrypted > 0;
    if (isNeeded)
      throw new Error(
        `no reachable server has the key ${record.key}, with which Secrets are encrypted: restore pki/secret-keys.json from a backup into the data directory and restart the server`,
      );
    await this.#distribute(found);
    return false;
  }

  /** Removes old keys once nothing needs them. */
  async #pruneOldKeys(found: FoundRecord<KeyRecord>, record: KeyRecord): Promise<'settled' | number> {
    const { formerKeyMs, ring, store, world } = this.#options;
    const { compactRevision, leadership } = store.status();
    const pendingKey = this.#pendingKey === undefined ? [] : [this.#pendingKey];
    await ring.keepOnly([record.key, ...record.former, ...pendingKey]);
    if (record.former.length === 0 || leadership.kind !== 'leader') return 'settled';
    const { atMs = record.startedMs, revision = 0 } = record.rewritten ?? {};
    if (compactRevision <= revision || world.clock.wallMs() < atMs + formerKeyMs) return oldKeyCheckMs;
    // A write with an unknown outcome may have been committed with an old key.
    await this.#rewrite(found, record, { former: [] });
    return oldKeyCheckMs;
  }

  /**
   * Re-encrypts all Secrets and stores `next`. If Secrets with an old key turn up after the rotation, it only records
   * the time.
   */
  async #rewrite(
    { kv }: FoundRecord<KeyRecord>,
    record: KeyRecord,
    next: Pick<Partial<KeyRecord>, 'phase' | 'former'>,
  ): Promise<void> {
    const { log, encryption, serverName, store, world } = this.#options;
    const { leadership } = store.status();
    if (leadership.kind !== 'leader') return;
    const count = await reencryptSecrets({ store, encryption, key: record.key, fence: leadership.fence, serverName });
    const rewritten = { revision: store.status().revision, atMs: world.clock.wallMs() };
    if (count > 0) log.info({ key: record.key, count }, 're-encrypted Secrets with the current key');
    const isLate = count > 0 && record.phase === 'resting';
    await this.#write(kv, { ...record, rewritten, ...(isLate ? {} : next) });
  }

  #write(before: FoundRecord<KeyRecord>['kv'], record: KeyRecord): Promise<boolean> {
    return this.#shared.write(before, record, `server:${this.#options.serverName}`);
  }
}

function reached({ key, phase }: KeyRecord): string {
  return `${phase} ${key}`;
}
