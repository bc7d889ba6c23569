import { join } from 'node:path';
import type { Entry, LogBase } from '@berth/raft';
import type { World } from '@berth/world';
import { unpackFrames } from '../consensus/frame-packing.ts';
import { type Disk, realDisk } from '../host/disk.ts';
import type { StateFound } from '../link/core-messages.ts';
import { defaultRetention, type Retention, segmentBytesOf } from '../retention.ts';
import type { ImportedState } from '../snapshot/snapshot-import.ts';
import { type LoadedMachine, type OpenedMachine, openMachine, StateDamage, StateInUse } from '../state/load-machine.ts';
import { StateDatabase } from '../state/state-database.ts';
import { type Outcome, StateMachine } from '../state/state-machine.ts';
import { freshStart, type StateWriterStart, startOf } from '../state/state-writer.ts';
import { WatchHub } from '../watch/watch-hub.ts';
import { AppliedState } from './applied-state.ts';
import { AppliedWaiters } from './applied-waiters.ts';
import { PreloadedState } from './preloaded-state.ts';

/**
 * Entries are applied for this long in one turn of the event loop. While a backlog remains, they get as much time as
 * the other work of the last turn took, or a busy follower would fall further and further behind.
 */
const sliceMsMin = 5;
const sliceMsMax = 50;
/** Applied bytes that may wait for LevelDB; beyond it applying waits too. */
const backlogBytesMax = 32 * 1024 * 1024;
/** How long to wait for a concurrently started process to release the state's lock, and how often to retry. */
const lockWaitMsMax = 5000;
const lockRetryMs = 50;

export interface ReplicaListener {
  /** Called with the outcome of each entry, right after it was applied. */
  outcome(entry: Entry, outcome: Outcome): void;
  /** Everything up to `index` is applied here. */
  applied(index: number): void;
  /** A snapshot replaced the state. The outcomes of the skipped entries were not reported. */
  stateReplaced(): void;
  failed(error: unknown): void;
}

interface OpenedState {
  readonly directory: string;
  readonly database: StateDatabase;
  readonly loaded: LoadedMachine | undefined;
}

/**
 * This server's applied state and its watchers. Applies committed entries in order, in time slices short enough not to
 * block the main thread.
 */
export class Replica {
  readonly #world: World;
  readonly #path: string;
  readonly #disk: Disk;
  readonly #listener: ReplicaListener;
  readonly watches: WatchHub;
  readonly waiters: AppliedWaiters;
  readonly #segmentBytes: number;
  readonly #staged = new Map<string, ImportedState>();
  #clusterId = '';
  #preloaded: PreloadedState | undefined;
  #opened: OpenedState | undefined;
  #directory = '';
  #state: AppliedState | undefined;
  #queue: Entry[] = [];
  #next = 0;
  #busy = false;
  #working: Promise<void> = Promise.resolve();
  #retiring: Promise<void> = Promise.resolve();
  #closed = false;

  constructor(
    world: World,
    path: string,
    listener: ReplicaListener,
    retention: Retention = defaultRetention,
    disk: Disk = realDisk,
  ) {
    this.#disk = disk;
    this.#segmentBytes = segmentBytesOf(retention);
    this.#world = world;
    this.#path = path;
    this.#listener = listener;
    this.waiters = new AppliedWaiters(world.timers);
    const present = (): AppliedState => this.state;
    this.watches = new WatchHub(world, {
      get revision() {
        return present().machine.space.revision;
      },
      get compactRevision() {
        return present().history.floor;
      },
      isSkipped: (at) => present().history.isSkipped(at),
      page: (from) => present().history.page(from),
    });
  }

  /** Name of the active state directory. */
  get directory(): string {
    return this.#directory;
  }

  get state(): AppliedState {
    if (this.#state === undefined) throw new Error('the replica was not started');
    return this.#state;
  }

  /** Starts to open the state before the consensus thread has named its directory. */
  preload(): void {
    this.#preloaded = new PreloadedState(this.#path, this.#disk);
  }

  /** Opens and verifies the state in a directory. A corrupt state is moved aside and replaced by an empty one. */
  async openState(directory: string): Promise<StateFound> {
    await this.#opened?.database.close();
    const path = join(this.#path, directory);
    try {
      const { database, loaded, salvaged } = (await this.#takePreloaded(directory)) ?? (await this.#openMachine(path));
      this.#opened = { directory, database, loaded };
      if (loaded === undefined) return { kind: 'empty' };
      const whole = { kind: 'whole', base: loaded.meta.base } as const;
      return salvaged === undefined ? whole : { ...whole, salvaged };
    } catch (error) {
      if (!(error instanceof StateDamage)) throw error;
      const aside = await this.#setAside(path);
      this.#opened = { directory, database: await StateDatabase.open(path, this.#disk), loaded: undefined };
      return { kind: 'damaged', reason: `${error.message}; it was moved to ${aside}` };
    }
  }

  /** Starts with the state that was opened last, or at `base` if that state was empty. */
  start(clusterId: string, base: LogBase): void {
    const opened = this.#opened;
    if (opened === undefined) throw new Error('no state was opened');
    this.#clusterId = clusterId;
    this.#directory = opened.directory;
    const { machine, start } =
      opened.loaded === undefined
        ? { machine: new StateMachine(), start: freshStart(base) }
        : { machine: opened.loaded.machine, start: startOf(opened.loaded) };
    this.#state = this.#inUse(machine, opened.database, start);
  }

  enqueue(frames: Uint8Array): void {
    for (const entry of unpackFrames(frames)) this.#queue.push(entry);
    if (!this.#busy) this.#working = this.#work();
  }

  /** Registers a verified snapshot, in its own directory, for `switchTo`. */
  stage(directory: string, imported: ImportedState): void {
    this.#staged.set(directory, imported);
  }

  /** Activates a staged state. Queued entries are dropped, because the snapshot includes them. */
  switchTo(directory: string): void {
    const imported = this.#staged.get(directory);
    if (imported === undefined) throw new Error(`state ${directory} was never staged`);
    this.#staged.delete(directory);
    this.#queue = [];
    this.#next = 0;
    const old = this.state;
    const oldPath = join(this.#path, this.#directory);
    this.#directory = directory;
    this.#state = this.#inUse(imported.machine, imported.database, startOf(imported));
    this.#retiring = this.#retiring
      .then(() => old.close())
      .then(() => this.#disk.rm(oldPath, { recursive: true, force: true }))
      .catch((error) => this.#listener.failed(error));
    this.watches.catchUpAll();
    this.#listener.stateReplaced();
    this.waiters.wake();
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.watches.close();
    this.waiters.close();
    await this.#working;
    await this.#retiring;
    await this.#takePreloaded('');
    for (const { database } of this.#staged.values()) await database.close();
    if (this.#state === undefined) await this.#opened?.database.close();
    else await this.#state.close();
  }

  #inUse(machine: StateMachine, database: StateDatabase, start: StateWriterStart): AppliedState {
    const withSegmentSize = { ...start, segmentBytes: this.#segmentBytes };
    return new AppliedState(this.#world.timers, this.#clusterId, machine, database, withSegmentSize, (error) =>
      this.#listener.failed(error),
    );
  }

  /**
   * Retries while the state is locked. This server holds the log's lock, so the other process is about to fail and
   * exit.
   */
  async #openMachine(path: string): Promise<OpenedMachine> {
    const { clock, timers } = this.#world;
    const endMs = clock.monotonicMs() + lockWaitMsMax;
    for (;;) {
      try {
        return await openMachine(path, undefined, this.#disk);
      } catch (error) {
        if (!(error instanceof StateInUse) || clock.monotonicMs() > endMs) throw error;
        await timers.sleep(lockRetryMs);
      }
    }
  }

  /** Keeps a corrupt state for inspection, replacing any earlier one. */
  async #setAside(path: string): Promise<string> {
    const aside = join(this.#path, 'damaged-state');
    await this.#disk.rm(aside, { recursive: true, force: true });
    await this.#disk.rename(path, aside);
    return aside;
  }

  async #takePreloaded(directory: string): Promise<OpenedMachine | undefined> {
    const preloaded = this.#preloaded;
    this.#preloaded = undefined;
    return await preloaded?.take(directory);
  }

  /** Applies the first slice synchronously, so that a single entry is not delayed. */
  async #work(): Promise<void> {
    this.#busy = true;
    const { clock } = this.#world;
    let pausedMs = clock.monotonicMs();
    try {
      while (this.#next < this.#queue.length && !this.#closed) {
        this.#slice(Math.min(Math.max(sliceMsMin, clock.monotonicMs() - pausedMs), sliceMsMax));
        pausedMs = clock.monotonicMs();
        if (this.state.writer.backlogBytes > backlogBytesMax) await this.state.writer.idle();
        else if (this.#next < this.#queue.length)
          await new Promise<void>((resolve) => this.#world.timers.soon(resolve));
      }
    } catch (error) {
      this.#closed = true;
      this.#listener.failed(error);
    } finally {
      this.#busy = false;
    }
  }

  #slice(sliceMs: number): void {
    const { state } = this;
    const endMs = this.#world.clock.monotonicMs() + sliceMs;
    do {
      const entry = this.#queue[this.#next++] as Entry;
      const outcome = state.apply(entry);
      if (outcome.kind === 'txn' && outcome.transaction !== undefined) this.watches.publish(outcome.transaction);
      this.#listener.outcome(entry, outcome);
    } while (this.#next < this.#queue.length && this.#world.clock.monotonicMs() < endMs);
    if (this.#next >= this.#queue.length) {
      this.#queue = [];
      this.#next = 0;
    }
    state.persist();
    this.#listener.applied(state.position.index);
    this.waiters.wake();
  }
}
