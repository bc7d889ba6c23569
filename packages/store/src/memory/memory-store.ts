import type { World } from '@berth/world';
import { boundedRange } from '../key-range.ts';
import { LeadershipNotifier } from '../leadership-notifier.ts';
import { recentPage } from '../mvcc/history-page.ts';
import { KeySpace } from '../mvcc/key-space.ts';
import { PastView } from '../mvcc/past-view.ts';
import { RecentHistory } from '../mvcc/recent-history.ts';
import { checkRevision, currentRangeResponse, pastRangeResponse } from '../range-response.ts';
import { checkRange, checkTxn } from '../request-validation.ts';
import { defaultRetention, type Retention } from '../retention.ts';
import type { Revision } from '../revision.ts';
import type {
  HistoryPage,
  HistoryRequest,
  KeyValue,
  Leadership,
  MemberAddress,
  RangeRequest,
  RangeResponse,
  Store,
  StoreStatus,
  TxnRequest,
  TxnResponse,
  WatchRequest,
  WatchSink,
} from '../store.ts';
import { StoreError } from '../store-error.ts';
import { WatchHub } from '../watch/watch-hub.ts';

export interface MemoryStoreOptions {
  /** Default: a random UUID. */
  readonly clusterId?: string;
  /** The only member. Default: named `memory`, without addresses. */
  readonly member?: MemberAddress;
  /** The members that `status` reports, for a fork that models several servers. Default: `member`. */
  readonly members?: StoreStatus['members'];
  /** Default: 24 h, 64 MiB. */
  readonly retention?: Partial<Retention>;
  /** The state to start from. It has no history. Default: empty. */
  readonly initial?: { readonly revision: Revision; readonly kvs: Iterable<KeyValue> };
  /** How long a commit takes. Writes that arrive meanwhile are committed together. Default: writes apply at once. */
  readonly commitMs?: number;
}

/** An in-memory store whose leadership the caller controls, for tests and what-if runs. */
export interface MemoryStore extends Store {
  /**
   * Simulates an election. `lead` starts a new term and invalidates the old fence; the other outcomes give up
   * leadership.
   */
  elect(outcome: 'lead' | { readonly follow: MemberAddress } | { readonly leaderless: string }): void;
}

/** A store with the same contract, index and watches as the replicated engine, but without persistence. */
export function memoryStore(world: World, options: MemoryStoreOptions = {}): MemoryStore {
  return new InMemory(world, options);
}

const notYetAfterMs = 3000;
const historyBytesMax = 64 * 1024 * 1024;

class InMemory implements MemoryStore {
  readonly clusterId: string;
  readonly #world: World;
  readonly #members: StoreStatus['members'];
  readonly #retention: Retention;
  readonly #space: KeySpace;
  readonly #history = new RecentHistory();
  readonly #watches: WatchHub;
  readonly #notifier: LeadershipNotifier;
  readonly #waiting = new Set<() => void>();
  readonly #commitMs: number | undefined;
  readonly #startRevision: Revision;
  #commit: Promise<void> | undefined;
  #term = 1;
  #closed = false;

  constructor(world: World, options: MemoryStoreOptions) {
    this.clusterId = options.clusterId ?? world.random.uuid();
    this.#world = world;
    const member = options.member ?? {
      memberId: 'memory',
      name: 'memory',
      apiAddress: '',
      gatewayAddress: '',
      peerAddress: '',
    };
    this.#members = options.members ?? [{ ...member, role: 'voter' }];
    this.#retention = { ...defaultRetention, historyBytes: historyBytesMax, ...options.retention };
    const space = new KeySpace();
    const { initial } = options;
    const wallMs = world.clock.wallMs();
    if (initial === undefined) space.begin(wallMs);
    else space.restore({ ...initial, compactRevision: initial.revision, wallMs, createdMs: wallMs });
    this.#startRevision = space.revision;
    this.#commitMs = options.commitMs;
    const history = this.#history;
    this.#space = space;
    this.#watches = new WatchHub(world, {
      get revision() {
        return space.revision;
      },
      get compactRevision() {
        return space.compactRevision;
      },
      page: (from) => recentPage(history, from, space.revision),
    });
    this.#notifier = new LeadershipNotifier({ kind: 'leader', fence: { token: '1' } });
  }

  async range(request: RangeRequest): Promise<RangeResponse> {
    checkRange(request);
    this.#checkOpen();
    const { consistency } = request;
    if (consistency.kind === 'linearizable') this.#checkLeader();
    if (consistency.kind === 'atLeast') await this.#reached(consistency.revision);
    const at = request.revision;
    if (at === undefined || at === this.#space.revision) return currentRangeResponse(this.#space, request);
    checkRevision(at, this.#space);
    const view = new PastView(boundedRange(request));
    view.add(this.#history.from(at + 1, Number.POSITIVE_INFINITY));
    return pastRangeResponse(at, view.over(this.#space.present), request);
  }

  async txn(request: TxnRequest): Promise<TxnResponse> {
    checkTxn(request);
    if (this.#commitMs !== undefined && !this.#closed) await this.#nextCommit(this.#commitMs);
    this.#checkOpen();
    this.#checkLeader();
    const { fence } = request;
    if (fence !== undefined && fence.token !== String(this.#term))
      throw new StoreError(
        'fenced',
        `the write is from leadership term ${fence.token}, but the current term is ${this.#term}`,
      );
    const { response, transaction } = this.#space.apply(request, this.#world.clock.wallMs());
    if (transaction !== undefined) {
      this.#history.append(transaction);
      this.#watches.publish(transaction);
      this.#compactOld();
      for (const wake of this.#waiting) wake();
    }
    return response;
  }

  watch(request: WatchRequest, sink: WatchSink): Disposable {
    return this.#watches.watch(request, sink);
  }

  async compact(to: Revision): Promise<void> {
    this.#checkOpen();
    this.#checkLeader();
    if (to <= this.#space.compactRevision)
      throw new StoreError(
        'compacted',
        `revision ${to} has been compacted, history begins at ${this.#space.compactRevision}`,
      );
    checkRevision(to, this.#space);
    this.#compact(to);
  }

  status(): StoreStatus {
    return {
      revision: this.#space.revision,
      compactRevision: this.#space.compactRevision,
      leadership: this.#notifier.present,
      members: this.#members,
    };
  }

  onLeadership(listener: (leadership: Leadership) => void): Disposable {
    return this.#notifier.listen(listener);
  }

  elect(outcome: Parameters<MemoryStore['elect']>[0]): void {
    if (outcome === 'lead') {
      this.#term += 1;
      this.#notifier.announce({ kind: 'leader', fence: { token: String(this.#term) } });
    } else if ('follow' in outcome) {
      this.#term += 1;
      this.#notifier.announce({ kind: 'follower', leader: outcome.follow });
    } else {
      this.#notifier.announce({ kind: 'leaderless', reason: outcome.leaderless });
    }
  }

  async revisionAt(wallMs: number): Promise<Revision | undefined> {
    const found = this.#history.lastAtOrBefore(wallMs);
    if (found !== undefined) return found.revision;
    const oldest = this.#history.oldest;
    const everythingKept = oldest === undefined || oldest.revision === this.#startRevision + 1;
    return everythingKept && wallMs >= this.#space.createdMs ? this.#startRevision : undefined;
  }

  async history({ from, limit }: HistoryRequest): Promise<HistoryPage> {
    this.#checkOpen();
    checkRevision(from, this.#space);
    return recentPage(this.#history, from, this.#space.revision, limit);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed = true;
    this.#watches.close();
  }

  #nextCommit(commitMs: number): Promise<void> {
    this.#commit ??= this.#world.timers.sleep(commitMs).then(() => {
      this.#commit = undefined;
    });
    return this.#commit;
  }

  /** Resolves once the store has reached `wanted`. Fails with `not-yet` after 3 s. */
  async #reached(wanted: Revision): Promise<void> {
    if (this.#space.revision >= wanted) return;
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const wake = (): void => {
      if (this.#space.revision >= wanted) resolve();
    };
    this.#waiting.add(wake);
    using _timer = this.#world.timers.after(notYetAfterMs, () =>
      reject(
        new StoreError(
          'not-yet',
          `revision ${wanted} was not applied within 3 s; the current revision is ${this.#space.revision}`,
        ),
      ),
    );
    try {
      await promise;
    } finally {
      this.#waiting.delete(wake);
    }
  }

  #compactOld(): void {
    const { historyBytes, historyMs } = this.#retention;
    const horizonMs = this.#world.clock.wallMs() - historyMs;
    let target: Revision | undefined;
    while (this.#history.length > 1) {
      const oldest = this.#history.oldest;
      if (oldest === undefined || (this.#history.bytes <= historyBytes && oldest.wallMs >= horizonMs)) break;
      this.#history.dropOldest();
      target = this.#history.oldest?.revision;
    }
    if (target !== undefined && target > this.#space.compactRevision) this.#compact(target);
  }

  /** The transaction of the compact revision itself stays: a watch may still start there. */
  #compact(to: Revision): void {
    this.#space.compact(to);
    while ((this.#history.oldest?.revision ?? to) < to) this.#history.dropOldest();
  }

  #checkOpen(): void {
    if (this.#closed) throw new StoreError('closed', 'the store is shutting down');
  }

  #checkLeader(): void {
    const leadership = this.#notifier.present;
    if (leadership.kind === 'leaderless') throw new StoreError('unavailable', leadership.reason);
  }
}
