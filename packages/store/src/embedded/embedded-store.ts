import type { World } from '@berth/world';
import { boundedRange } from '../key-range.ts';
import type { StorageReport } from '../link/storage-report.ts';
import { checkRevision, currentRangeResponse, firstChange, pastRangeResponse } from '../range-response.ts';
import { checkRange, checkTxn } from '../request-validation.ts';
import type { Revision } from '../revision.ts';
import { SnapshotSource } from '../snapshot/snapshot-source.ts';
import { withDeletionMark } from '../state/low-disk-commands.ts';
import type {
  Fence,
  HistoryPage,
  HistoryRequest,
  Leadership,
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
import type { PeerTls, RestrictedServers } from '../transport/peer-credentials.ts';
import { duplicateResponse } from './duplicate-response.ts';
import { Engine } from './engine.ts';
import { type Members, members } from './members.ts';
import type { EmbeddedMetrics } from './metrics.ts';
import { compileOptions, type EmbeddedStoreOptions } from './options.ts';

/** The store that is part of the server itself: replicated by Raft, kept in LevelDB. */
export interface EmbeddedStore extends Store {
  readonly memberId: string;
  readonly members: Members;
  /** The result of verifying the data directory at startup. */
  readonly storage: StorageReport;
  metrics(): EmbeddedMetrics;
  /** New connections use this certificate from now on. */
  replaceCredentials(tls: PeerTls): void;
  /**
   * Rejects and disconnects the listed servers unless they present one of their keys. Other servers may use any key.
   */
  restrictServers(servers: RestrictedServers): void;
  /**
   * A consistent snapshot of the store, including history, in the format that `restoreSnapshot` reads. `linearizable`
   * (the default) includes every acknowledged write; `local` works without a leader.
   */
  snapshot(consistency?: 'linearizable' | 'local'): AsyncIterable<Uint8Array>;
}

/**
 * Opens this server's cluster member. Resolves when its state is loaded and Raft is running; a leader may not be known
 * yet. Rejects with an error for the operator if the data directory is unusable.
 *
 * The path of a write, `txn`:
 * 1. It is validated and encoded as a command that carries all nondeterministic inputs (`state/command.ts`).
 * 2. The `Proposer` gives it a sequence number in this server's session and sends it to the consensus thread.
 * 3. There `ConsensusDriver` steps the Raft core. The leader, local or remote, appends the entry; `LogWriter` syncs it
 *    in a batch; `PeerTransport` replicates it to the followers, which sync and acknowledge it.
 * 4. Once durable on a majority, it is committed and returns to the main thread as `apply`.
 * 5. The `Replica` applies it to the in-memory index, publishes its events to watchers and queues it for the disk.
 * 6. The `Proposer` sees the applied entry and responds.
 */
export async function openEmbeddedStore(options: EmbeddedStoreOptions): Promise<EmbeddedStore> {
  const engine = new Engine(options.world, compileOptions(options));
  await engine.start();
  return new Embedded(options.world, engine);
}

const notYetAfterMs = 3_000;

class Embedded implements EmbeddedStore {
  readonly clusterId: string;
  readonly memberId: string;
  readonly members: Members;
  readonly #world: World;
  readonly #engine: Engine;
  #closing: Promise<void> | undefined;

  constructor(world: World, engine: Engine) {
    this.#world = world;
    this.#engine = engine;
    this.clusterId = engine.identity.clusterId;
    this.memberId = String(engine.identity.memberId);
    this.members = members({
      clusterId: this.clusterId,
      view: engine.view,
      ask: (request) => {
        this.#checkOpen();
        return engine.administer(request);
      },
    });
  }

  get storage(): StorageReport {
    return this.#engine.report;
  }

  async txn(request: TxnRequest): Promise<TxnResponse> {
    checkTxn(request);
    this.#checkOpen();
    const wallMs = this.#world.clock.wallMs();
    const answer = await this.#engine.proposer.propose({
      kind: 'txn',
      wallMs,
      fenceTerm: termOf(request.fence),
      request: withDeletionMark(request),
    });
    if (answer.kind === 'txn') return answer.response;
    if (answer.kind === 'repeated')
      return await duplicateResponse(this.#engine.replica.state.history, request, answer.result);
    throw new Error(`unexpected result for a transaction: ${answer.kind}`);
  }

  async range(request: RangeRequest): Promise<RangeResponse> {
    checkRange(request);
    this.#checkOpen();
    const { consistency } = request;
    if (consistency.kind === 'linearizable') await this.#engine.reads.pass();
    if (consistency.kind === 'atLeast') await this.#reached(consistency.revision);
    const { machine, history } = this.#engine.replica.state;
    const at = request.revision;
    if (at === undefined || at === machine.space.revision) return currentRangeResponse(machine.space, request);
    checkRevision(at, { revision: machine.space.revision, compactRevision: history.floor });
    return pastRangeResponse(at, await history.stateAt(boundedRange(request), at), request);
  }

  watch(request: WatchRequest, sink: WatchSink): Disposable {
    this.#checkOpen();
    return this.#engine.replica.watches.watch(request, sink);
  }

  async compact(to: Revision): Promise<void> {
    this.#checkOpen();
    const answer = await this.#engine.proposer.propose({ kind: 'compact', to });
    if (answer.kind === 'repeated' && answer.result.outcome !== 'succeeded')
      throw new StoreError('compacted', `revision ${to} has been compacted`);
  }

  status(): StoreStatus {
    const { machine, history } = this.#engine.replica.state;
    const gaps = machine.space.breaks.gaps.filter(({ to }) => to >= history.floor);
    return {
      revision: machine.space.revision,
      compactRevision: history.floor,
      ...(gaps.length === 0 ? {} : { gaps }),
      leadership: this.#engine.view.notifier.present,
      members: this.#engine.view.members,
    };
  }

  onLeadership(listener: (leadership: Leadership) => void): Disposable {
    return this.#engine.view.notifier.listen(listener);
  }

  revisionAt(wallMs: number): Promise<Revision | undefined> {
    return this.#engine.replica.state.history.revisionAt(wallMs);
  }

  async history({ from, limit }: HistoryRequest): Promise<HistoryPage> {
    this.#checkOpen();
    const { machine, history } = this.#engine.replica.state;
    checkRevision(from, { revision: machine.space.revision, compactRevision: history.floor });
    return await history.page(Math.max(firstChange, from), limit);
  }

  metrics(): EmbeddedMetrics {
    return this.#engine.metrics();
  }

  replaceCredentials(tls: PeerTls): void {
    this.#engine.replaceCredentials(tls);
  }

  restrictServers(servers: RestrictedServers): void {
    this.#engine.restrictServers(servers);
  }

  async *snapshot(consistency: 'linearizable' | 'local' = 'linearizable'): AsyncGenerator<Uint8Array, void, undefined> {
    this.#checkOpen();
    if (consistency === 'linearizable') await this.#engine.reads.pass();
    const { writer, database } = this.#engine.replica.state;
    await writer.sync();
    const source = await SnapshotSource.ofRecords(database);
    if (source === undefined) throw new StoreError('unavailable', 'the store is empty: nothing was ever written');
    try {
      yield* source.stream();
    } finally {
      await source.close();
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#closing ??= this.#engine.stop();
    return this.#closing;
  }

  async #reached(wanted: Revision): Promise<void> {
    const { replica } = this.#engine;
    const present = (): Revision => replica.state.machine.space.revision;
    const outcome = await replica.waiters.wait(() => present() >= wanted, notYetAfterMs);
    if (outcome === 'closed') throw new StoreError('closed', 'the store is shutting down');
    if (outcome === 'timeout')
      throw new StoreError(
        'not-yet',
        `this server did not reach revision ${wanted} within 3 s; its current revision is ${present()}`,
      );
  }

  #checkOpen(): void {
    if (this.#closing !== undefined) throw new StoreError('closed', 'the store is shutting down');
  }
}

/** This engine's fencing token is the leader's Raft term. Any other token was not issued by this cluster. */
function termOf(fence: Fence | undefined): number | undefined {
  if (fence === undefined) return undefined;
  const term = Number(fence.token);
  if (!Number.isSafeInteger(term) || term < 1)
    throw new StoreError('fenced', `the fencing token "${fence.token}" is not a leadership term of this cluster`);
  return term;
}
