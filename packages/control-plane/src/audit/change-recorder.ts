import { resources } from '@berth/api';
import { keyOf, parseCause, parseStorageKey } from '@berth/registry';
import {
  defaultRetention,
  type Fence,
  type Operation,
  prefixRange,
  type Retention,
  revision,
  type Store,
  type StoreEvent,
  type Transaction,
} from '@berth/store';
import { RetryLoop, type World } from '@berth/world';
import type { Logger } from 'pino';
import {
  allRecordsBytesMax,
  bytesOf,
  changesIn,
  fairLimit,
  type RecordedChange,
  readRecords,
  recordBytesMax,
  recordKey,
  trimmed,
} from './change-records.ts';
import { addWriter, type HistoryWriter, progressWrite, readProgress } from './history-writers.ts';

export interface ChangeRecorderOptions {
  readonly store: Store;
  readonly fence: Fence;
  readonly world: Pick<World, 'clock' | 'failures' | 'timers'>;
  readonly log: Pick<Logger, 'warn'>;
  /** That of the history. The records are kept for a day in any case. */
  readonly retention?: Retention | undefined;
}

/** A round begins after this much was written: long before the size limit of the history can drop any of it. */
const roundBytesMin = 8 * 1024 * 1024;
/** Rounds that write a lot are rarer, so that the records add at most an eighth to the history. */
const writtenShareMax = 1 / 8;
/** One round reads no more; the next follows at once. */
const roundBytesMax = 128 * 1024 * 1024;
/** Also without writes, so that old changes expire. */
const roundEveryMs = 3_600_000;
/** The size of a change in the history, excluding its value. */
const changeOverheadBytes = 128;

/** Resources that change constantly and only describe other objects. */
const unrecorded: ReadonlySet<string> = new Set([resources.events.resource, resources.leases.resource]);

/** What a round has found in the history. */
interface Findings {
  through: number;
  bytes: number;
  /** By record key, oldest first. */
  readonly changes: Map<string, RecordedChange[]>;
  readonly writers: Map<string, HistoryWriter>;
}

/**
 * Copies who changed which object from the history into the change records, while this server is the leader. An
 * interrupted round is repeated by the next round, on this server or the next leader.
 */
export class ChangeRecorder implements AsyncDisposable {
  readonly #options: ChangeRecorderOptions;
  readonly #following = new DisposableStack();
  #unreadBytes = 0;
  #dueBytes = roundBytesMin;
  readonly #loop: RetryLoop;

  constructor(options: ChangeRecorderOptions) {
    this.#options = options;
    this.#loop = new RetryLoop('changeRecords', () => this.#round(), {
      ...options,
      overdueMs: 60_000,
      retryMsMax: 30_000,
    });
    const everyMs = Math.min(roundEveryMs, (options.retention ?? defaultRetention).historyMs / 2);
    this.#following.use(options.world.timers.every(everyMs, () => this.#loop.request()));
    this.#follow();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#following.dispose();
    await this.#loop[Symbol.asyncDispose]();
  }

  #follow(): void {
    const { store, world } = this.#options;
    const watch = store.watch(prefixRange('/'), {
      events: (events) => {
        for (const event of events) this.#unreadBytes += historyBytesOf(event);
        if (this.#unreadBytes >= this.#dueBytes && this.#loop.running === undefined) this.#loop.request();
        return true;
      },
      end: ({ kind }) => {
        if (kind !== 'closed' && !this.#following.disposed)
          this.#following.use(world.timers.after(1_000, () => this.#follow()));
      },
    });
    this.#following.use(watch);
  }

  async #round(): Promise<void> {
    this.#unreadBytes = 0;
    const { store, world } = this.#options;
    const progress = await readProgress(store, 'linearizable');
    const found = await this.#read(progress.through);
    if (this.#following.disposed) return;
    const nowMs = world.clock.wallMs();
    const writtenBytes = await this.#updateRecords(found.changes, nowMs - defaultRetention.historyMs);
    this.#dueBytes = Math.max(roundBytesMin, writtenBytes / writtenShareMax);
    if (found.bytes >= roundBytesMax) this.#unreadBytes = this.#dueBytes;
    // Avoid writes in an idle cluster.
    if (found.writers.size > 0)
      await this.#write(
        progressWrite(
          progress,
          { through: found.through, nowMs, writers: [...found.writers.values()] },
          this.#options.retention,
        ),
      );
    if (this.#unreadBytes >= this.#dueBytes) this.#loop.request();
  }

  async #read(after: number): Promise<Findings> {
    const { store, world } = this.#options;
    const found: Findings = { through: after, bytes: 0, changes: new Map(), writers: new Map() };
    const last = store.status().revision;
    while (found.through < last && found.bytes < roundBytesMax && !this.#following.disposed) {
      const from = revision(Math.max(2, found.through + 1, store.status().compactRevision));
      const page = await store.history({ from });
      for (const transaction of page.transactions) note(found, transaction);
      found.through = page.through;
      await world.timers.sleep(0);
    }
    return found;
  }

  /** Returns the bytes that it has written. */
  async #updateRecords(added: Findings['changes'], expiredMs: number): Promise<number> {
    const stored = new Map(
      (await readRecords(this.#options.store, undefined, 'linearizable')).map((kv) => [kv.key, kv]),
    );
    const keys = [...new Set([...stored.keys(), ...added.keys()])];
    const sizeOf = (key: string): number => (stored.get(key)?.value.length ?? 0) + bytesOf(added.get(key) ?? []);
    const bytesMax = Math.min(
      recordBytesMax,
      fairLimit(
        keys.map((key) => Math.min(recordBytesMax, sizeOf(key))),
        allRecordsBytesMax,
      ),
    );
    let writtenBytes = 0;
    for (const key of keys) {
      const kv = stored.get(key);
      const before = kv === undefined ? [] : changesIn(kv);
      const [newest = 0] = before.at(-1) ?? [];
      const fresh = (added.get(key) ?? []).filter(([at]) => at > newest);
      const changes = trimmed(
        [...before, ...fresh].filter(([, wallMs]) => wallMs > expiredMs),
        bytesMax,
      );
      if (fresh.length === 0 && changes.length === before.length) await this.#options.world.timers.sleep(0);
      else if (changes.length === 0) await this.#write({ kind: 'delete', from: key });
      else {
        const value = Buffer.from(JSON.stringify(changes));
        await this.#write({ kind: 'put', key, value });
        writtenBytes += value.length;
      }
    }
    return writtenBytes;
  }

  async #write(operation: Operation): Promise<void> {
    const { fence, store } = this.#options;
    await store.txn({ compare: [], success: [operation], fence, cause: recorderCause });
  }
}

const recorderCause = 'server:change-recorder';

function historyBytesOf(event: StoreEvent): number {
  return changeOverheadBytes + (event.kind === 'put' ? event.kv.value.length : 0);
}

function note(found: Findings, { cause, events, revision: at, wallMs }: Transaction): void {
  if (cause === recorderCause) return;
  const { kind, name: user } = parseCause(cause);
  const writer = user === undefined ? kind : `${kind}:${user}`;
  for (const event of events) {
    const { name = '', namespace, resource } = parseStorageKey(keyOf(event)) ?? {};
    const bytes = historyBytesOf(event);
    found.bytes += bytes;
    addWriter(found.writers, { writer, bytes, ...(namespace === undefined ? {} : { namespace }) });
    if (kind !== 'user' || resource === undefined || unrecorded.has(resource)) continue;
    const type = event.kind === 'delete' ? 'deleted' : event.kv.version === 1 ? 'created' : 'changed';
    const changes = found.changes.get(recordKey(namespace)) ?? [];
    found.changes.set(recordKey(namespace), changes);
    changes.push([at, wallMs, type, resource, name, user ?? '']);
  }
}
