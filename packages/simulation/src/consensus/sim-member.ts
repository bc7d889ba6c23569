import { type Configuration, type Member, type Message, memberId, raftOptions } from '@berth/raft';
import { checksum } from './checksum.ts';
import type { DurableMessageKind } from './fault.ts';
import { Process } from './process.ts';
import { type CrashImage, SimDisk } from './sim-disk.ts';
import type { World } from './world.ts';

/** A server of the simulated cluster: a disk, a clock, and most of the time a process. */
export class SimMember {
  readonly id: number;
  readonly world: World;
  readonly record: Member;
  readonly clockRate: number;
  disk: SimDisk;
  process: Process | undefined;
  featureLevel: number;
  /** Permanently shut down by the operator. */
  retired = false;
  /** Its directory was wiped, so all peers must reject it under its old ID. */
  wiped = false;
  /** It lost data that it may have acknowledged. Its incarnations before `lostDataBefore` did not know that. */
  lostData = false;
  lostDataBefore = 0;
  /** It lost acknowledged data in a way that its driver can detect. Set until it leaves quarantine. */
  lostPromise = false;
  #wallOffsetMs: number;
  #armed: { readonly promise: DurableMessageKind; readonly image: CrashImage; readonly downMs: number } | undefined;

  constructor(world: World, record: Member, configuration: Configuration, featureLevel: number) {
    const { drift } = world.plan.clocks;
    this.id = record.id;
    this.world = world;
    this.record = record;
    this.featureLevel = featureLevel;
    this.clockRate = 1 + (world.random.fraction() * 2 - 1) * drift;
    this.#wallOffsetMs = world.random.between(-50, 50);
    this.disk = new SimDisk(record.directory, configuration);
  }

  get up(): boolean {
    return this.process?.alive === true;
  }

  /** Its wall clock, which is used only as data (rule 66). */
  wallMs(): number {
    return 1_700_000_000_000 + Math.round(this.world.queue.nowUs / 1000) + this.#wallOffsetMs;
  }

  jumpWallClock(byMs: number): void {
    this.#wallOffsetMs += byMs;
  }

  start(): void {
    if (this.up || this.retired) return;
    const { world } = this;
    const options = raftOptions({
      ...world.plan.core,
      id: memberId(this.id),
      incarnation: world.nextIncarnation(),
      seed: world.random.uint32(),
      checksum,
      supportedFeatureLevel: this.featureLevel,
    });
    const recovered = this.disk.recover();
    if (recovered.tornTail > 0) world.probes.hit('torn-tail-discarded');
    if (recovered.stored.promiseLost) world.probes.hit('damage-found');
    if (recovered.stored.partialSnapshot !== undefined) world.probes.hit('partial-snapshot-kept');
    this.process = new Process(this, options, recovered);
    world.checker.started(this.process);
  }

  crash(image: CrashImage): void {
    const { process } = this;
    if (process === undefined || !process.alive) return;
    process.die();
    this.process = undefined;
    this.disk.crash(process.writer.inFlight, image, this.world.random);
    this.world.checker.crashed(this);
  }

  /** Crashes, and comes back after a while. */
  bounce(image: CrashImage, downMs: number): void {
    this.crash(image);
    this.world.queue.after(downMs * 1000, () => this.start());
  }

  /**
   * Crashes right after the next message of this kind was sent, when the state that it depends on must already be
   * durable.
   */
  armCrash(promise: DurableMessageKind, image: CrashImage, downMs: number): void {
    this.#armed = { promise, image, downMs };
  }

  disarm(): void {
    this.#armed = undefined;
  }

  afterSend(message: Message): void {
    const armed = this.#armed;
    if (armed === undefined || message.kind !== armed.promise) return;
    if (message.kind === 'vote-response' && !message.granted) return;
    this.#armed = undefined;
    this.world.probes.hit('crash-after-promise');
    this.bounce(armed.image, armed.downMs);
  }

  /** Records that data that it may have acknowledged is about to be lost. */
  loseData(): void {
    this.lostData = true;
    this.lostDataBefore = this.world.nextIncarnation();
  }

  /** Whether it cannot count towards a quorum, because it lost data and has not recovered yet. */
  get degraded(): boolean {
    if (this.wiped) return true;
    if (!this.lostData) return false;
    const quarantinedUpTo = this.process?.raft.hardState.quarantinedUpTo ?? this.disk.hardState.quarantinedUpTo;
    return !this.up || this.disk.damaged || quarantinedUpTo !== undefined;
  }

  /** An empty directory, as after the loss of the disk. */
  wipe(configuration: Configuration): void {
    this.loseData();
    this.wiped = true;
    this.disk = new SimDisk(`${this.record.directory}-again`, configuration);
  }
}
