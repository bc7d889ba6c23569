import { createRaft, type Effect, type Event, type Message, type RaftOptions, type RaftState, step } from '@berth/raft';
import { Applier } from './applier.ts';
import { DiskWriter } from './disk-writer.ts';
import { LeaderLoops } from './leader-loops.ts';
import { PendingRequests } from './pending-requests.ts';
import type { Recovered } from './sim-disk.ts';
import type { SimMember } from './sim-member.ts';
import { SnapshotDriver } from './snapshot-driver.ts';
import type { World } from './world.ts';

/** Length of a tick on a perfect clock. */
const tickUs = 50_000;
/** Maximum delay of a message that may wait. */
const maxDelayUs = 5_000;

/** One run of a server: the core and a single-threaded driver. A crash loses everything that is not on disk. */
export class Process {
  readonly member: SimMember;
  readonly world: World;
  readonly raft: RaftState;
  readonly writer: DiskWriter;
  readonly applier: Applier;
  readonly snapshots: SnapshotDriver;
  readonly requests: PendingRequests;
  readonly #loops: LeaderLoops;
  #alive = true;
  #paused = false;
  #backlog: (() => void)[] = [];
  #lastTickUs: number;

  constructor(member: SimMember, options: RaftOptions, recovered: Recovered) {
    this.member = member;
    this.world = member.world;
    this.raft = createRaft(options, recovered.stored);
    this.writer = new DiskWriter(this);
    this.applier = new Applier(this, recovered.machine, member.disk.image.base);
    this.snapshots = new SnapshotDriver(this);
    this.requests = new PendingRequests(this);
    this.#loops = new LeaderLoops(this);
    this.#lastTickUs = this.world.queue.nowUs;
    this.#scheduleTick();
  }

  get alive(): boolean {
    return this.#alive;
  }

  get incarnation(): number {
    return this.raft.options.incarnation;
  }

  /** A turn of the event loop; waits while the process is paused. */
  run(task: () => void): void {
    if (!this.#alive) return;
    if (this.#paused) this.#backlog.push(task);
    else task();
  }

  later(delayUs: number, task: () => void): void {
    this.world.queue.after(delayUs, () => this.run(task));
  }

  step(event: Event): void {
    if (!this.#alive) return;
    const { effects } = step(this.raft, event);
    this.world.checker.stepped(this, event, effects);
    for (const effect of effects) {
      if (!this.#alive) return;
      this.#execute(effect);
    }
  }

  #execute(effect: Effect): void {
    switch (effect.kind) {
      case 'persist':
        this.writer.submit(effect);
        return;
      case 'send':
        if (effect.afterSeq > 0) this.writer.hold(effect);
        else if (effect.mayWait) this.later(this.world.random.fraction() * maxDelayUs, () => this.post(effect.message));
        else this.post(effect.message);
        return;
      case 'apply':
        this.applier.apply(effect);
        return;
      case 'read-ready':
        this.requests.completeReads(effect.ids, effect.index);
        return;
      case 'read-failed':
        this.requests.completeReads(effect.ids, undefined);
        return;
      case 'proposals-rejected':
        this.requests.rejected(effect.ids, effect.certain);
        return;
      case 'membership-appended':
        this.requests.completeChange(effect.id, 'appended');
        return;
      case 'membership-rejected':
        this.requests.completeChange(effect.id, 'rejected');
        return;
      case 'role-changed':
        this.#loops.follow(effect.role, effect.term);
        return;
      case 'read-entries':
        this.#readEntries(effect);
        return;
      case 'checkpoint':
        this.#checkpoint();
        return;
      default:
        this.#executeSnapshot(effect);
    }
  }

  #executeSnapshot(effect: Effect): void {
    switch (effect.kind) {
      case 'open-snapshot':
        this.snapshots.open(effect);
        return;
      case 'load-chunk':
        this.snapshots.load(effect);
        return;
      case 'close-snapshot':
        this.snapshots.close(effect.snapshotId);
        return;
      case 'store-chunk':
        this.snapshots.store(effect);
        return;
      case 'stage-snapshot':
        this.snapshots.stage(effect.snapshot);
        return;
      case 'discard-snapshot':
        this.snapshots.discard();
        return;
      default:
    }
  }

  #readEntries({ reader, from, to, maxBytes }: Extract<Effect, { kind: 'read-entries' }>): void {
    const { disk } = this.member;
    // The response contains what is on the disk now, however long a hung disk delays it.
    const entries = disk.read(from, to, maxBytes);
    const ms = this.world.random.waiting(this.world.plan.disk.writeMs);
    this.later(ms * 1000 + this.writer.stalledUs, () => {
      // On a corrupt record the process exits, and the next start determines how much is lost.
      if (entries.length > 0) this.step({ kind: 'entries-read', reader, entries });
      else if (disk.damaged) this.member.crash('kept');
    });
  }

  #checkpoint(): void {
    this.later(this.world.random.waiting(this.world.plan.disk.writeMs) * 1000, () => {
      const { disk } = this.member;
      disk.image = this.applier.image();
      disk.watermark = disk.lastIndex;
      this.world.checker.checkpointed(this.member, this.applier.machine);
      this.step({ kind: 'checkpointed', index: disk.image.base.index });
    });
  }

  /** Sends a message. */
  post(message: Message): void {
    this.world.checker.released(this.member, message);
    this.world.network.send({ message, directory: this.member.disk.directory });
    this.member.afterSend(message);
  }

  #scheduleTick(): void {
    this.world.queue.after(tickUs / this.member.clockRate, () => {
      if (!this.#alive || this.#paused) return;
      this.#tick(1);
      this.#scheduleTick();
    });
  }

  #tick(elapsedTicks: number): void {
    this.#lastTickUs = this.world.queue.nowUs;
    this.step({ kind: 'tick', elapsedTicks });
  }

  /** Whole ticks that have passed and were not delivered yet. */
  #elapsedTicks(): number {
    return Math.floor(((this.world.queue.nowUs - this.#lastTickUs) * this.member.clockRate) / tickUs);
  }

  /**
   * Simulates a pause, such as garbage collection or a suspended machine. Afterwards, queued events come first, then
   * one tick for the whole time.
   */
  pause(forUs: number, clockRuns: boolean): void {
    if (this.#paused) return;
    this.#paused = true;
    this.world.queue.after(forUs, () => {
      if (!this.#alive) return;
      this.#paused = false;
      const elapsed = clockRuns ? Math.max(1, this.#elapsedTicks()) : 1;
      const backlog = this.#backlog;
      this.#backlog = [];
      for (const task of backlog) this.run(task);
      if (!this.#alive) return;
      this.#tick(elapsed);
      this.#scheduleTick();
    });
  }

  die(): void {
    this.#alive = false;
    this.#backlog = [];
  }
}
