import type * as etcdV3 from '@berth/wire/etcd';
import type { World } from '@berth/world';
import type { ClientDuplexStream } from '@grpc/grpc-js';
import { recentPage } from '../mvcc/history-page.ts';
import { RecentHistory } from '../mvcc/recent-history.ts';
import { type Revision, revision } from '../revision.ts';
import type { HistoryPage } from '../store.ts';
import { StoreError } from '../store-error.ts';
import type { EtcdChannel } from './etcd-channel.ts';
import { type EngineEvent, type EventGroup, groupEvents } from './etcd-event-groups.ts';
import { readPast } from './etcd-history.ts';
import { asciiBytes, asciiText, type EtcdKeys } from './etcd-keys.ts';
import { decodeStamp, headerRevision } from './etcd-txn.ts';

/** Receives the mirror's events. */
export interface MirrorListener {
  group(group: EventGroup): void;
  /** The stream was disconnected until missed events were compacted. `kept` is the new start of the history. */
  gap(kept: Revision): void;
  /** The current engine keys, after the start and after a gap. */
  loaded(engine: readonly EngineEvent[]): void;
}

const recentBytesMax = 32 * 1024 * 1024;
const reconnectMs = 200;
/** How often to check that the stream delivers revisions that are known to be written. */
const checkEveryMs = 1000;

interface Waiting {
  readonly wanted: Revision;
  readonly sinceMs: number;
  readonly done: PromiseWithResolvers<void>;
}

/**
 * One watch over everything of the cluster, from which all watchers of this server are served: etcd sends each change once per server
 * instead of once per watcher. Keeps the newest events in memory.
 */
export class EtcdMirror {
  readonly #world: World;
  readonly #channel: EtcdChannel;
  readonly #keys: EtcdKeys;
  readonly #listener: MirrorListener;
  readonly #recent = new RecentHistory();
  readonly #limitMs: number;
  readonly #waiting = new Set<Waiting>();
  #stream: ClientDuplexStream<etcdV3.WatchRequest, etcdV3.WatchResponse> | undefined;
  #retry: Disposable | undefined;
  #checkTimer: Disposable | undefined;
  /** The stream's revision at the last check. */
  #seen: Revision = revision(0);
  #revision: Revision = revision(0);
  /** First revision from which `#recent` is complete. */
  #completeFrom = 1;
  #wallMs = 0;
  #closed = false;

  /** `limitMs` is the timeout for waiting for a revision. */
  constructor(world: World, channel: EtcdChannel, keys: EtcdKeys, limitMs: number, listener: MirrorListener) {
    this.#world = world;
    this.#limitMs = limitMs;
    this.#channel = channel;
    this.#keys = keys;
    this.#listener = listener;
  }

  /** All events up to this revision have been delivered. */
  get revision(): Revision {
    return this.#revision;
  }

  get recent(): RecentHistory {
    return this.#recent;
  }

  get completeFrom(): number {
    return this.#completeFrom;
  }

  async start(): Promise<void> {
    await this.#load();
    this.#follow();
    this.#checkTimer = this.#world.timers.every(checkEveryMs, () => this.#checkWaiters());
  }

  /** Resolves once all events up to `wanted` have been delivered to the listener. Fails with `timeout` otherwise. */
  async reached(wanted: Revision): Promise<void> {
    if (this.#revision >= wanted) return;
    const waiting = { wanted, sinceMs: this.#world.clock.monotonicMs(), done: Promise.withResolvers<void>() };
    this.#waiting.add(waiting);
    await waiting.done.promise;
  }

  page(from: number, limit?: number): HistoryPage | Promise<HistoryPage> {
    if (from >= this.#completeFrom) return recentPage(this.#recent, from, this.#revision, limit);
    return readPast(this.#channel, this.#keys, { from, before: this.#completeFrom, limit });
  }

  close(): void {
    this.#closed = true;
    this.#retry?.[Symbol.dispose]();
    this.#checkTimer?.[Symbol.dispose]();
    this.#stream?.cancel();
    for (const { done } of this.#waiting) done.resolve();
    this.#waiting.clear();
  }

  /** Reads the engine's own keys. The stream continues right after the revision of this read. */
  async #load(): Promise<void> {
    const { from, to } = this.#keys.engine;
    const answer = await this.#channel.range({
      key: asciiBytes(from),
      rangeEnd: asciiBytes(to),
      limit: 0,
      revision: 0,
      serializable: false,
      keysOnly: false,
      countOnly: false,
    });
    this.#revision = headerRevision(answer.header);
    this.#completeFrom = this.#revision + 1;
    this.#recent.clear();
    const stamp = answer.kvs.find((kv) => asciiText(kv.key) === this.#keys.stamp);
    if (stamp !== undefined) this.#wallMs = decodeStamp(stamp.value).wallMs;
    this.#listener.loaded(
      answer.kvs.map((kv) => ({ etcdKey: asciiText(kv.key), value: kv.value, createRevision: kv.createRevision })),
    );
    this.#wake();
  }

  #follow(): void {
    if (this.#closed) return;
    const range = { key: asciiBytes(this.#keys.all.from), rangeEnd: asciiBytes(this.#keys.all.to) };
    const stream = this.#channel.openWatch(range, this.#revision + 1);
    this.#stream = stream;
    let over = false;
    const again = (): void => {
      if (over) return;
      over = true;
      this.#channel.failOver(stream);
      this.#retry = this.#world.timers.after(reconnectMs, () => this.#follow());
    };
    stream.on('data', (response) => {
      if (over) return;
      if (response.canceled) {
        over = true;
        stream.cancel();
        this.#restart(revision(response.compactRevision));
      } else {
        this.#take(response);
      }
    });
    stream.on('error', again);
    stream.on('end', again);
  }

  #take(response: etcdV3.WatchResponse): void {
    for (const group of groupEvents(this.#keys, response.events, this.#wallMs)) {
      const { transaction } = group;
      this.#wallMs = transaction.wallMs;
      this.#revision = transaction.revision;
      if (transaction.events.length > 0) this.#remember(group);
      this.#listener.group(group);
    }
    this.#wake();
  }

  #wake(): void {
    for (const waiting of this.#waiting) {
      if (waiting.wanted > this.#revision) continue;
      this.#waiting.delete(waiting);
      waiting.done.resolve();
    }
  }

  /**
   * Times out waiters. If they wait for a written revision and the stream has stalled, reopens it on another member.
   */
  #checkWaiters(): void {
    const nowMs = this.#world.clock.monotonicMs();
    const silent = this.#seen === this.#revision;
    this.#seen = this.#revision;
    let longestMs = 0;
    for (const waiting of this.#waiting) {
      const waitedMs = nowMs - waiting.sinceMs;
      longestMs = Math.max(longestMs, waitedMs);
      if (waitedMs < this.#limitMs) continue;
      this.#waiting.delete(waiting);
      const { wanted } = waiting;
      const text = `revision ${wanted} was written, but etcd did not deliver its events to this server within ${this.#limitMs / 1000} s`;
      waiting.done.reject(new StoreError('timeout', text));
    }
    if (silent && longestMs >= checkEveryMs) this.#stream?.cancel();
  }

  /** The newest transaction stays whatever its size: reading the past needs an event at or after `completeFrom`. */
  #remember(group: EventGroup): void {
    this.#recent.append(group.transaction);
    while (this.#recent.bytes > recentBytesMax && this.#recent.length > 1) {
      this.#recent.dropOldest();
      this.#completeFrom = this.#recent.oldest?.revision ?? this.#completeFrom;
    }
  }

  #restart(kept: Revision): void {
    this.#load().then(
      () => {
        this.#listener.gap(kept);
        this.#follow();
      },
      () => {
        if (!this.#closed) this.#retry = this.#world.timers.after(reconnectMs, () => this.#restart(kept));
      },
    );
  }
}
