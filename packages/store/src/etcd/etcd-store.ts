import type { World } from '@berth/world';
import { checkRevision } from '../range-response.ts';
import { checkRange, checkTxn } from '../request-validation.ts';
import { defaultRetention, type Retention } from '../retention.ts';
import { type Revision, revision } from '../revision.ts';
import type {
  HistoryPage,
  HistoryRequest,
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
import { EtcdChannel } from './etcd-channel.ts';
import { establishClusterId } from './etcd-cluster-id.ts';
import { EtcdCompactor } from './etcd-compactor.ts';
import { EtcdElection } from './etcd-election.ts';
import { defaultRequestTimeoutMs, type EtcdEndpoints } from './etcd-endpoints.ts';
import { EtcdKeys } from './etcd-keys.ts';
import { EtcdMaintenance } from './etcd-maintenance.ts';
import { EtcdMirror } from './etcd-mirror.ts';
import { rangeAtLeast, readRange } from './etcd-range.ts';
import { revisionAtWallTime } from './etcd-time.ts';
import { sendTxn } from './etcd-txn.ts';

export interface EtcdStoreOptions extends EtcdEndpoints {
  readonly world: World;
  /** Prefix of every key in etcd, so that several clusters can share one etcd. Default `berth/`. */
  readonly root?: string;
  /** This server's advertised addresses. Its `memberId` must be unique to each process. */
  readonly member: MemberAddress;
  /** The size limit applies to all data in etcd, and is capped at half of its quota. */
  readonly retention?: Partial<Retention>;
  /** Receives a message for the operator when etcd was full. Default: prints it to standard error. */
  readonly onNotice?: (notice: string) => void;
}

export interface ResignableStore extends Store {
  /** Gives up the leadership, if this server has it and there is another. Any of the others can take it. */
  resign(): Promise<void>;
}

/** Opens the key space kept by an etcd v3 cluster. Thin, because the contract is etcd's own. */
export async function openEtcdStore(options: EtcdStoreOptions): Promise<ResignableStore> {
  const maintenance = new EtcdMaintenance(options.world, options, options.onNotice ?? printNotice);
  const channel = new EtcdChannel(options.world, options, () => maintenance.freeSpace());
  const keys = new EtcdKeys(options.root ?? 'berth/');
  try {
    const clusterId = await establishClusterId(options.world, channel, keys);
    const store = new EtcdStore(options, channel, maintenance, keys, clusterId);
    await store.start();
    return store;
  } catch (error) {
    channel.close();
    maintenance.close();
    throw error;
  }
}

function printNotice(notice: string): void {
  process.stderr.write(`${notice}\n`);
}

class EtcdStore implements ResignableStore {
  readonly clusterId: string;
  readonly #world: World;
  readonly #channel: EtcdChannel;
  readonly #maintenance: EtcdMaintenance;
  readonly #keys: EtcdKeys;
  readonly #election: EtcdElection;
  readonly #mirror: EtcdMirror;
  readonly #watches: WatchHub;
  readonly #retention: Retention;
  #compactRevision: Revision = revision(0);
  #compactor: EtcdCompactor | undefined;
  #closed = false;

  constructor(
    options: EtcdStoreOptions,
    channel: EtcdChannel,
    maintenance: EtcdMaintenance,
    keys: EtcdKeys,
    clusterId: string,
  ) {
    this.clusterId = clusterId;
    this.#world = options.world;
    this.#channel = channel;
    this.#maintenance = maintenance;
    this.#keys = keys;
    this.#retention = { ...defaultRetention, ...options.retention };
    const election = new EtcdElection(options.world, channel, keys, options.member);
    this.#election = election;
    this.#mirror = new EtcdMirror(options.world, channel, keys, options.requestTimeoutMs ?? defaultRequestTimeoutMs, {
      loaded: (engine) => election.load(engine),
      group: ({ transaction, engine }) => {
        if (transaction.events.length > 0) this.#watches.publish(transaction);
        this.#compactor?.written(transaction.bytes);
        election.take(engine);
      },
      gap: (kept) => {
        this.#compactRevision = kept;
        this.#watches.endAll({ kind: 'compacted', compactRevision: kept });
      },
    });
    const mirror = this.#mirror;
    const compactRevision = (): Revision => this.#compactRevision;
    this.#watches = new WatchHub(options.world, {
      get revision() {
        return mirror.revision;
      },
      get compactRevision() {
        return compactRevision();
      },
      page: (from) => mirror.page(from),
    });
  }

  async start(): Promise<void> {
    await this.#mirror.start();
    await this.#mirror.reached(await this.#election.start());
    this.#compactor = new EtcdCompactor(this.#world, this.#retention, {
      isLeader: () => this.#election.notifier.present.kind === 'leader',
      present: () => this.#mirror.revision,
      revisionAt: (wallMs) => this.revisionAt(wallMs),
      compact: (to) => this.compact(to),
      usedBytes: () => this.#maintenance.usedBytes(),
      quotaBytes: () => this.#maintenance.quotaBytes,
    });
  }

  async range(request: RangeRequest): Promise<RangeResponse> {
    checkRange(request);
    this.#checkOpen();
    if (request.consistency.kind === 'atLeast')
      return rangeAtLeast(this.#world, this.#channel, this.#keys, request, request.consistency.revision);
    return readRange(this.#channel, this.#keys, request, request.consistency.kind === 'local');
  }

  async txn(request: TxnRequest): Promise<TxnResponse> {
    checkTxn(request);
    this.#checkOpen();
    const stamp = { wallMs: this.#world.clock.wallMs(), cause: request.cause ?? '' };
    const answer = await sendTxn(this.#channel, this.#keys, request, stamp);
    if (answer.responses.some(changedSomething)) await this.#mirror.reached(answer.revision);
    return answer;
  }

  watch(request: WatchRequest, sink: WatchSink): Disposable {
    return this.#watches.watch(request, sink);
  }

  async compact(to: Revision): Promise<void> {
    this.#checkOpen();
    await this.#channel.compact(to);
    this.#compactRevision = revision(Math.max(this.#compactRevision, to));
  }

  /** `compactRevision` is as far as this server has noticed; others may have compacted more. */
  status(): StoreStatus {
    return {
      revision: this.#mirror.revision,
      compactRevision: this.#compactRevision,
      leadership: this.#election.notifier.present,
      members: this.#election.members,
    };
  }

  onLeadership(listener: (leadership: Leadership) => void): Disposable {
    return this.#election.notifier.listen(listener);
  }

  resign(): Promise<void> {
    return this.#election.resign();
  }

  revisionAt(wallMs: number): Promise<Revision | undefined> {
    return revisionAtWallTime(this.#channel, this.#keys, this.#mirror, wallMs);
  }

  async history({ from, limit }: HistoryRequest): Promise<HistoryPage> {
    this.#checkOpen();
    checkRevision(from, { revision: this.#mirror.revision, compactRevision: this.#compactRevision });
    return await this.#mirror.page(from, limit);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#compactor?.[Symbol.dispose]();
    this.#watches.close();
    await this.#election.close();
    this.#mirror.close();
    this.#channel.close();
    this.#maintenance.close();
  }

  #checkOpen(): void {
    if (this.#closed) throw new StoreError('closed', 'the store is shutting down');
  }
}

function changedSomething(response: TxnResponse['responses'][number]): boolean {
  return response.kind === 'put' || (response.kind === 'delete' && response.previous.length > 0);
}
