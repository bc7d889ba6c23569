import { join } from 'node:path';
import type { Entry, Proposal } from '@berth/raft';
import type { World } from '@berth/world';
import type { AdminOutcome, AdminRequest } from '../link/admin.ts';
import type { CoreIdentity, FromCore } from '../link/core-messages.ts';
import { packProposals } from '../link/proposal-packing.ts';
import type { StorageReport } from '../link/storage-report.ts';
import type { Outcome } from '../state/state-machine.ts';
import type { PeerTls, RestrictedServers } from '../transport/peer-credentials.ts';
import { ClusterView } from './cluster-view.ts';
import type { CoreLink } from './core-link.ts';
import { LeaderMaintenance } from './leader-maintenance.ts';
import { MemberRecordUpdater } from './member-record-updater.ts';
import type { EmbeddedMetrics } from './metrics.ts';
import type { CompiledOptions } from './options.ts';
import { Proposer } from './proposer.ts';
import { ReadBarrier } from './read-barrier.ts';
import { Replica, type ReplicaListener } from './replica.ts';
import { Scrubber } from './scrubber.ts';
import { SnapshotSending } from './snapshot-sending.ts';
import { SnapshotStaging } from './snapshot-staging.ts';

const appliedEveryMs = 5;

/**
 * Wires together the main-thread components of the embedded store, which do not know each other, and dispatches the
 * messages of the consensus thread to them.
 */
export class Engine {
  readonly view: ClusterView = new ClusterView();
  readonly replica: Replica;
  readonly proposer: Proposer;
  readonly reads: ReadBarrier;
  readonly #world: World;
  readonly #options: CompiledOptions;
  readonly #link: CoreLink;
  readonly #sending: SnapshotSending;
  readonly #staging: SnapshotStaging;
  readonly #maintenance: LeaderMaintenance;
  readonly #scrubber: Scrubber;
  readonly #recordUpdater: MemberRecordUpdater;
  readonly #starting: PromiseWithResolvers<void> = Promise.withResolvers<void>();
  readonly #admins = new Map<number, (outcome: AdminOutcome) => void>();
  #nextAdmin = 1;
  #coreMetrics: EmbeddedMetrics['core'];
  #identity: CoreIdentity = { clusterId: '', groupId: '', memberId: 0, incarnation: 0 };
  #report: StorageReport = { verdict: 'ok', reasons: [] };
  #appliedIndex = 0;
  #appliedReportTimer: Disposable | undefined;
  #stopped = false;

  constructor(world: World, options: CompiledOptions) {
    this.#world = world;
    this.#options = options;
    const { core, ports, requestTimeoutMs: timeoutMs } = options;
    const failed = (error: unknown): void =>
      this.#fail(error instanceof Error ? (error.stack ?? error.message) : String(error));
    const listener: ReplicaListener = {
      outcome: (entry, outcome) => this.#applied(entry, outcome),
      applied: (index) => this.#reportApplied(index),
      stateReplaced: () => this.#stateReplaced(),
      failed,
    };
    this.replica = new Replica(world, core.dataDirectory, listener, options.retention, ports.disk);
    const timing = { world, view: this.view, electionMs: core.timings.electionMs, timeoutMs };
    this.proposer = new Proposer({ ...timing, send: (proposals) => this.#propose(proposals) });
    this.reads = new ReadBarrier({
      ...timing,
      waiters: this.replica.waiters,
      appliedIndex: () => this.replica.state.position.index,
      ask: (id) => this.#link.post({ kind: 'read', id }),
    });
    this.#sending = new SnapshotSending(world);
    this.#staging = new SnapshotStaging(core.dataDirectory, options.onDamage, ports.disk);
    this.#maintenance = new LeaderMaintenance({
      world,
      retention: options.retention,
      everyMs: options.maintenanceEveryMs,
      isLeader: () => this.view.notifier.present.kind === 'leader',
      state: () => this.replica.state,
      propose: (command) => this.proposer.propose(command),
    });
    const directories = (): string[] =>
      ['log', this.replica.directory].map((directory) => join(core.dataDirectory, directory));
    this.#scrubber = new Scrubber(world, ports.disk, options.scrubPauseMs, directories, options.onDamage);
    this.#recordUpdater = new MemberRecordUpdater(core.address, this.view, (request) => this.administer(request));
    this.replica.preload();
    this.#link = ports.openCoreLink(core, (message) => this.#receive(message), failed);
  }

  get identity(): CoreIdentity {
    return this.#identity;
  }

  get report(): StorageReport {
    return this.#report;
  }

  /** Resolves when the state is loaded and Raft is running. Rejects with an error worded for the operator. */
  async start(): Promise<void> {
    try {
      await this.#starting.promise;
    } catch (error) {
      this.#stopped = true;
      await this.#link.waitForFailedStart();
      this.#maintenance.close();
      this.#scrubber.close();
      this.proposer.close();
      await this.replica.close();
      throw error;
    }
  }

  /** Waits for a leader for at most one election. */
  async administer(request: AdminRequest): Promise<AdminOutcome> {
    const { timers, clock } = this.#world;
    const { electionMs } = this.#options.core.timings;
    const endMs = clock.monotonicMs() + 2 * electionMs;
    for (;;) {
      const outcome = await this.#ask(request);
      const isTransient = outcome.kind === 'refused' && outcome.reason === 'no-leader';
      if (!isTransient || this.#stopped || clock.monotonicMs() > endMs) return outcome;
      await timers.sleep(electionMs / 10);
    }
  }

  replaceCredentials(tls: PeerTls): void {
    this.#link.post({ kind: 'credentials', tls });
  }

  restrictServers(servers: RestrictedServers): void {
    this.#link.post({ kind: 'restrict', servers });
  }

  metrics(): EmbeddedMetrics {
    const { machine, writer, position, history } = this.replica.state;
    return {
      revision: machine.space.revision,
      compactRevision: history.floor,
      keys: machine.space.present.size,
      historyBytes: writer.historyBytes,
      appliedIndex: position.index,
      backlogBytes: writer.backlogBytes,
      watchers: this.replica.watches.size,
      sessions: machine.sessions.size,
      pendingWrites: this.proposer.pending,
      pendingReads: this.reads.pending,
      scrub: this.#scrubber.report,
      core: this.#coreMetrics,
    };
  }

  /** Stops the consensus thread first, so that its last entries are applied and no more can arrive. */
  async stop(): Promise<void> {
    this.#maintenance.close();
    this.#scrubber.close();
    this.#recordUpdater.close();
    this.proposer.close();
    this.reads.close();
    this.#appliedReportTimer?.[Symbol.dispose]();
    await this.#link.stop();
    this.#stopped = true;
    for (const settle of this.#admins.values())
      settle({ kind: 'refused', reason: 'unavailable', message: 'the store is shutting down' });
    this.view.close();
    await this.#sending.closeAll();
    await this.#staging.close();
    await this.replica.close();
  }

  /** Handles the messages of the consensus thread in order. */
  #receive(message: FromCore): void {
    if (this.#stopped) return;
    const handle = this.#handlers[message.kind] as (message: FromCore) => void;
    handle(message);
  }

  readonly #handlers: { readonly [K in FromCore['kind']]: (message: Extract<FromCore, { kind: K }>) => void } = {
    'open-state': ({ stateFolder }) => {
      this.replica.openState(stateFolder).then(
        (found) => this.#link.post({ kind: 'state-opened', found }),
        (error) => this.#fail(`the state cannot be opened: ${String(error)}`),
      );
    },
    started: ({ identity, report, base, configuration }) => {
      this.#identity = identity;
      this.#report = report;
      this.replica.start(identity.clusterId, base);
      this.view.begin(identity.memberId, configuration, report);
      this.#starting.resolve();
    },
    refused: ({ message }) => this.#starting.reject(new Error(message)),
    apply: ({ frames }) => this.replica.enqueue(frames),
    'read-ready': ({ ids, index }) => this.reads.ready(ids, index),
    'read-failed': ({ ids, reason }) => this.reads.failed(ids, reason),
    'proposals-rejected': ({ ids, lowDisks, reason }) => this.proposer.rejected(ids, reason, lowDisks),
    role: (role) => this.view.setRole(role),
    configuration: ({ configuration }) => this.view.setConfiguration(configuration),
    removed: () => {
      this.view.setRemoved();
      this.#options.onRemoved(this.view.leaderlessReason());
    },
    unreachable: ({ peers }) => this.view.setUnreachable(peers),
    checkpoint: () => void this.#checkpoint(),
    'open-snapshot': (message) => void this.#send(message),
    'load-chunk': (message) => void this.#send(message),
    'close-snapshot': (message) => void this.#send(message),
    'snapshot-arriving': (message) => this.#staged(this.#staging.arrived(message)),
    'snapshot-discarded': ({ snapshotId }) => this.#staged(this.#staging.discarded(snapshotId)),
    'stage-snapshot': (message) => {
      this.#staged(this.#staging.stage(message, this.replica).then((answer) => this.#link.post(answer)));
    },
    'switch-state': ({ stateFolder }) => this.replica.switchTo(stateFolder),
    administered: ({ id, outcome }) => {
      this.#admins.get(id)?.(outcome);
      this.#admins.delete(id);
    },
    notice: ({ notice }) => this.#options.onNotice(notice),
    metrics: ({ metrics }) => {
      this.#coreMetrics = metrics;
    },
    fatal: ({ reason }) => this.#fail(reason),
    stopped: () => undefined,
  };

  #applied(entry: Entry, outcome: Outcome): void {
    this.proposer.applied(entry, outcome);
    this.view.applied(entry.term);
    if (outcome.kind === 'hash-checked' && outcome.found !== undefined && outcome.found !== outcome.expected)
      this.#fail(
        `the state of this server differs from the leader's: hash ${outcome.found} instead of ${outcome.expected}`,
      );
  }

  /** The consensus thread needs only an approximate applied index, so updates are coalesced for a few milliseconds. */
  #reportApplied(index: number): void {
    this.#appliedIndex = index;
    this.#appliedReportTimer ??= this.#world.timers.after(appliedEveryMs, () => {
      this.#appliedReportTimer = undefined;
      this.#link.post({ kind: 'applied', index: this.#appliedIndex });
    });
  }

  #stateReplaced(): void {
    const { machine, position } = this.replica.state;
    this.view.setConfiguration(position.configuration);
    this.view.applied(position.term);
    this.proposer.stateReplaced((session, sequence) => {
      const known = machine.sessions.lookup(session, sequence);
      return known.kind === 'repeated' ? known.result : undefined;
    });
  }

  #staged(work: Promise<void>): void {
    work.catch((error) => this.#fail(`a snapshot cannot be staged: ${String(error)}`));
  }

  async #checkpoint(): Promise<void> {
    const { writer } = this.replica.state;
    const { index } = writer.base;
    try {
      await writer.sync();
      this.#link.post({ kind: 'checkpointed', index });
    } catch {
      // The writer has already reported its failure, and the process is about to exit.
    }
  }

  #propose(proposals: readonly Proposal[]): void {
    const { count, packed } = packProposals(proposals);
    this.#link.post({ kind: 'propose', count, packed }, [packed]);
  }

  async #send(message: Parameters<SnapshotSending['execute']>[0]): Promise<void> {
    await this.#sending.execute(message, this.replica.state, (answer) => this.#link.post(answer));
  }

  #ask(request: AdminRequest): Promise<AdminOutcome> {
    const id = this.#nextAdmin++;
    return new Promise((resolve) => {
      this.#admins.set(id, resolve);
      this.#link.post({ kind: 'administer', id, request });
    });
  }

  #fail(reason: string): void {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#starting.reject(new Error(reason));
    this.#options.onFatal(reason);
  }
}
