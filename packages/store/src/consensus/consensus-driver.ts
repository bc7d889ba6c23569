import {
  type Configuration,
  createRaft,
  type Effect,
  type EffectKind,
  type Event,
  inspect,
  type LogIndex,
  type MemberId,
  type Message,
  memberId,
  type RaftState,
  step,
} from '@berth/raft';
import { grpcNetwork, type RpcNetwork } from '@berth/wire';
import { onSharedTick, type World } from '@berth/world';
import { type Disk, realDisk } from '../host/disk.ts';
import type { AdminRequest } from '../link/admin.ts';
import type { CoreIdentity, CoreOptions, FromCore, StateFound, ToCore } from '../link/core-messages.ts';
import { isNeededToFreeSpace } from '../state/low-disk-commands.ts';
import { PeerCredentials } from '../transport/peer-credentials.ts';
import { PeerTransport } from '../transport/peer-transport.ts';
import { AdminRouting } from './admin-routing.ts';
import { Administration } from './administration.ts';
import { eventOf } from './core-events.ts';
import { coreMetrics, NoticeCounts } from './core-metrics.ts';
import { coreRaftOptions } from './core-raft-options.ts';
import { DiskSpace, membersWithLowDisk } from './disk-space.ts';
import { packFrames } from './frame-packing.ts';
import { IncomingSnapshot } from './incoming-snapshot.ts';
import { LagTransfer } from './lag-transfer.ts';
import { LogWriter } from './log-writer.ts';
import { LoopHealth } from './loop-health.ts';
import { type OpenedDirectory, openDirectory } from './open-directory.ts';
import { nextToPromote } from './promotion.ts';
import { wasRemoved } from './removal.ts';
import { RoundTrips } from './round-trips.ts';
import { SnapshotTraffic } from './snapshot-traffic.ts';
import { Ticker } from './ticker.ts';

/** Supported versions of the Raft message format. */
const protocol = { protocolMin: 1, protocolMax: 1 };
const periodicTasksMs = 1_000;

type Post = (message: FromCore, transfer?: readonly ArrayBuffer[]) => void;

/** What the cluster simulation replaces in the consensus thread. */
export interface CorePorts {
  readonly disk: Disk;
  readonly rpc: RpcNetwork;
  readonly credentials: PeerCredentials;
}

/**
 * Drives the Raft core: feeds it events and executes its effects, without making decisions itself. It owns the log, the
 * peer connections and the ticker. It reaches the main thread only by messages, so neither thread blocks the other.
 */
export class ConsensusDriver {
  readonly #world: World;
  readonly #options: CoreOptions;
  readonly #post: Post;
  readonly #identity: CoreIdentity;
  readonly #state: RaftState;
  readonly #opened: OpenedDirectory;
  readonly #writer: LogWriter;
  readonly #transport: PeerTransport;
  readonly #snapshots: SnapshotTraffic;
  readonly #administration: Administration;
  readonly #routing: AdminRouting;
  readonly #notices = new NoticeCounts();
  readonly #roundTrips: RoundTrips;
  readonly #events: Event[] = [];
  /** Messages that wait for a write. */
  #held: Extract<Effect, { kind: 'send' }>[] = [];
  #running: Disposable[] = [];
  readonly #health: LoopHealth;
  readonly #lagTransfer: LagTransfer;
  #ticker: Ticker | undefined;
  #disk: DiskSpace | undefined;
  #stepping = false;
  #removed = false;
  #dead = false;

  /** Opens or initializes the data directory, then starts listening and ticking. Errors are worded for the operator. */
  static async start(
    world: World,
    options: CoreOptions,
    post: Post,
    openState: (directory: string) => Promise<StateFound>,
    ports: CorePorts = { disk: realDisk, rpc: grpcNetwork, credentials: new PeerCredentials(options.tls) },
  ): Promise<ConsensusDriver> {
    const opened = await openDirectory(world, options, openState, ports.disk);
    const incoming = new IncomingSnapshot(opened.directory.incoming, ports.disk);
    const partialSnapshot = await incoming.resume();
    const { identity, incarnation } = opened.promises.promises;
    const raftOptions = coreRaftOptions(options, memberId(identity.memberId), incarnation, world.random);
    const acceptsOnLowDisk = (payload: Uint8Array): boolean =>
      driver.#disk?.hasSpaceFor(payload.length) === true && isNeededToFreeSpace(payload);
    const state = createRaft({ ...raftOptions, acceptsOnLowDisk }, { ...opened.log.stored, partialSnapshot });
    const driver: ConsensusDriver = new ConsensusDriver(world, options, post, opened, incoming, state, ports);
    await driver.#begin();
    return driver;
  }

  private constructor(
    world: World,
    options: CoreOptions,
    post: Post,
    opened: OpenedDirectory,
    incoming: IncomingSnapshot,
    state: RaftState,
    { credentials, rpc }: CorePorts,
  ) {
    this.#world = world;
    this.#options = options;
    this.#post = post;
    this.#opened = opened;
    this.#state = state;
    const { identity, incarnation } = opened.promises.promises;
    this.#identity = { ...identity, incarnation };
    const failed = (error: unknown): void => this.#fail(error);
    const dispatch = (event: Event): void => this.dispatch(event);
    this.#writer = new LogWriter(opened.log.database, opened.promises, world, opened.log.writerStart, {
      durable: (seq) => this.#durable(seq),
      installed: (stateFolder, snapshotId) => {
        post({ kind: 'switch-state', stateFolder, snapshotId });
        // The received file has been imported and is as large as the state, so delete it.
        this.#snapshots.execute({ kind: 'discard-snapshot', snapshotId });
      },
      failed,
    });
    this.#snapshots = new SnapshotTraffic(incoming, { post, dispatch, failed });
    const configuration = (): Configuration => inspect(state).configuration;
    this.#administration = new Administration({ world, groupId: identity.groupId, configuration, dispatch });
    this.#routing = new AdminRouting(identity.groupId, state, this.#administration);
    this.#roundTrips = new RoundTrips(() => world.clock.monotonicMs());
    this.#health = new LoopHealth(world, options.timings.tickMs);
    this.#lagTransfer = new LagTransfer({
      electionMs: options.timings.electionMs,
      electionTicks: state.options.electionTicks,
      nowMs: () => world.clock.monotonicMs(),
      loopLagMs: () => this.#health.sustainedMs,
      loopLagMsOf: (peer) => this.#transport.loopLagMsOf(peer),
    });
    this.#transport = new PeerTransport({
      world,
      credentials,
      rpc,
      listen: options.listen,
      self: {
        ...protocol,
        clusterId: identity.groupId,
        member: memberId(identity.memberId),
        directory: identity.directory,
        incarnation,
      },
      address: options.address,
      reconnectMsMax: options.timings.electionMs / 2,
      configuration,
      wasRemoved: (id) => {
        const { configuration: latest, configurationCommitted } = inspect(state);
        return configurationCommitted && wasRemoved(latest, id);
      },
      onRemoved: () => this.#onRemoved(),
      loopLagMs: () => Math.round(this.#health.sustainedMs),
      message: (message) => this.#onMessage(message),
      peerDown: (peer) => this.dispatch({ kind: 'peer-down', peer }),
      reachability: (peers) => post({ kind: 'unreachable', peers: new Map(peers) }),
      administer: (request) => this.#routing.handleForwarded(request),
    });
  }

  /** The single entry point for events. Each event is processed completely before the next one. */
  dispatch(event: Event): void {
    this.#ticker?.before(event);
    if (this.#dead) return;
    this.#events.push(event);
    if (this.#stepping) return;
    this.#stepping = true;
    try {
      for (let next = this.#events.shift(); next !== undefined; next = this.#events.shift()) {
        const { effects } = step(this.#state, next);
        for (const effect of effects) this.#execute(effect);
      }
    } catch (error) {
      this.#fail(error);
    } finally {
      this.#stepping = false;
    }
  }

  /** From the main thread. */
  receive(message: ToCore): void {
    if (message.kind === 'administer') void this.#administer(message.id, message.request);
    if (message.kind === 'credentials') this.#transport.replaceCredentials(message.tls);
    if (message.kind === 'restrict') this.#transport.restrict(message.servers);
    if (message.kind === 'snapshot-staged') this.#writer.stagedDirectories.set(message.snapshotId, message.stateFolder);
    const event = eventOf(message);
    if (event !== undefined) this.dispatch(event);
  }

  /** Shuts down cleanly: all acknowledged data is on disk, and the next start knows exactly where the log ends. */
  async stop(): Promise<void> {
    const failed = this.#dead;
    this.#dead = true;
    for (const each of this.#running) each[Symbol.dispose]();
    this.#ticker?.close();
    this.#disk?.close();
    this.#administration.close();
    this.#transport.close();
    await this.#snapshots.close();
    // After a failed write, nothing more is written, not even the final watermark.
    if (!failed) await this.#writer.close();
    await this.#opened.promises.close();
    await this.#opened.log.database.close();
  }

  async #begin(): Promise<void> {
    const port = await this.#transport.listen();
    const { configuration, configurationCommitted } = inspect(this.#state);
    const { report, log } = this.#opened;
    this.#post({ kind: 'started', identity: this.#identity, report, base: log.stored.base, configuration, port });
    if (configurationCommitted) this.#checkRemoved(configuration);
    this.#transport.follow(configuration);
    this.#writer.deleteObsolete();
    const { tickMs } = this.#options.timings;
    const { heartbeatTicks, electionTicks } = this.#state.options;
    this.#ticker = new Ticker({
      ...{ world: this.#world, tickMs, heartbeatTicks, electionTicks },
      role: () => this.#state.role.kind,
      isAlone: () => this.#state.role.kind === 'leader' && inspect(this.#state).peers.length === 0,
      tick: (elapsedTicks) => this.dispatch({ kind: 'tick', elapsedTicks }),
      late: (lagMs) => this.#health.note(lagMs),
    });
    this.#disk = new DiskSpace(this.#world, this.#opened.directory, this.#options.diskReserveBytes, (low) =>
      this.dispatch({ kind: 'disk-space', low }),
    );
    this.#running.push(onSharedTick(this.#world.timers, periodicTasksMs, () => this.#runPeriodicTasks()));
    this.#campaignIfSingleVoter();
  }

  /** Skips the election timeout in a single-voter cluster, where no other member can be the leader. */
  #campaignIfSingleVoter(): void {
    const { configuration } = inspect(this.#state);
    const [voter, ...others] = configuration.voters;
    if (voter !== this.#state.options.id || others.length > 0 || configuration.outgoing.length > 0) return;
    const ticks = 2 * this.#state.options.electionTicks;
    for (let tick = 0; tick < ticks && inspect(this.#state).role === 'follower'; tick++)
      this.dispatch({ kind: 'tick', elapsedTicks: 1 });
  }

  #execute(effect: Effect): void {
    this.#administration.observe(effect);
    const handle = this.#handlers[effect.kind] as (effect: Effect) => void;
    handle(effect);
  }

  readonly #handlers: { readonly [K in EffectKind]: (effect: Extract<Effect, { kind: K }>) => void } = {
    persist: (effect) => this.#writer.submit(effect),
    send: (effect) => {
      if (effect.afterSeq === 0) this.#send(effect);
      else this.#held.push(effect);
    },
    apply: ({ entries }) => {
      const frames = packFrames(entries);
      this.#post({ kind: 'apply', frames }, [frames.buffer]);
    },
    'read-entries': ({ reader, from, to, maxBytes }) => void this.#readEntries(reader, from, to, maxBytes),
    checkpoint: (effect) => this.#post(effect),
    'open-snapshot': (effect) => this.#snapshots.execute(effect),
    'load-chunk': (effect) => this.#snapshots.execute(effect),
    'close-snapshot': (effect) => this.#snapshots.execute(effect),
    'store-chunk': (effect) => this.#snapshots.execute(effect),
    'stage-snapshot': (effect) => this.#snapshots.execute(effect),
    'discard-snapshot': (effect) => this.#snapshots.execute(effect),
    'read-ready': (effect) => this.#post(effect),
    'read-failed': (effect) => this.#post(effect),
    'proposals-rejected': ({ kind, ids, reason }) =>
      this.#post({ kind, ids, reason, lowDisks: reason === 'disk-full' ? membersWithLowDisk(this.#state) : [] }),
    'membership-appended': () => undefined,
    'membership-rejected': () => undefined,
    'transfer-ended': () => undefined,
    'role-changed': ({ role, term, leader }) => this.#post({ kind: 'role', role, term, leader }),
    'configuration-changed': ({ configuration, committed }) => {
      if (committed) this.#checkRemoved(configuration);
      this.#transport.follow(configuration);
      this.#post({ kind: 'configuration', configuration, committed });
    },
    notice: ({ notice }) => {
      this.#notices.add(notice);
      this.#post({ kind: 'notice', notice });
      if (notice.kind === 'removed') this.#onRemoved();
      if (notice.kind === 'learner-caught-up') queueMicrotask(() => this.#promote());
    },
  };

  /** Sends the messages that waited for this write to become durable, before any other event is processed. */
  #durable(seq: number): void {
    if (this.#dead) return;
    const held = this.#held;
    this.#held = held.filter(({ afterSeq }) => afterSeq > seq);
    for (const effect of held) if (effect.afterSeq <= seq) this.#send(effect);
    this.dispatch({ kind: 'persisted', seq });
  }

  #send({ message, mayWait }: Extract<Effect, { kind: 'send' }>): void {
    if (message.kind === 'heartbeat') this.#roundTrips.sent(message);
    this.#transport.send(message, mayWait);
  }

  #onMessage(message: Message): void {
    this.dispatch({ kind: 'message', message });
    if (message.kind !== 'heartbeat-response') return;
    const near = this.#roundTrips.responded(message);
    if (near !== undefined) this.dispatch({ kind: 'peer-near', peer: message.from, near });
  }

  async #readEntries(reader: MemberId | 'apply', from: LogIndex, to: LogIndex, maxBytes: number): Promise<void> {
    try {
      const entries = await this.#opened.log.database.read(this.#writer.generation, from, to, maxBytes);
      this.dispatch({ kind: 'entries-read', reader, entries });
    } catch (error) {
      this.#fail(error);
    }
  }

  async #administer(id: number, request: AdminRequest): Promise<void> {
    const outcome = await this.#routing.route(request, this.#transport);
    this.#post({ kind: 'administered', id, outcome });
  }

  #promote(): void {
    const promotable = nextToPromote(this.#state);
    if (promotable !== undefined) void this.#administration.execute({ kind: 'promote', member: promotable });
  }

  /** Checks whether this member has been removed from the configuration. */
  #checkRemoved(configuration: Configuration): void {
    if (wasRemoved(configuration, this.#state.options.id)) this.#onRemoved();
  }

  #onRemoved(): void {
    if (this.#removed) return;
    this.#removed = true;
    this.#post({ kind: 'removed' });
  }

  #runPeriodicTasks(): void {
    this.#promote();
    this.#transport.disconnectRemoved();
    const transferee = this.#lagTransfer.pickTransferee(inspect(this.#state));
    if (transferee !== undefined) this.dispatch({ kind: 'transfer', to: transferee });
    const metrics = coreMetrics({
      state: this.#state,
      notices: this.#notices,
      writer: this.#writer,
      loopLagMs: this.#health.takeLongestMs(),
      loopLagMsP99: this.#health.p99Ms,
      lagAbdications: this.#lagTransfer.count,
      freeBytes: this.#disk?.freeBytes ?? 0,
      transport: this.#transport,
    });
    this.#post({ kind: 'metrics', metrics });
  }

  /** After a failed write, nothing may be sent or retried: the kernel may have dropped the unwritten pages. */
  #fail(error: unknown): void {
    if (this.#dead) return;
    this.#dead = true;
    this.#transport.close();
    this.#post({ kind: 'fatal', reason: error instanceof Error ? (error.stack ?? error.message) : String(error) });
  }
}
