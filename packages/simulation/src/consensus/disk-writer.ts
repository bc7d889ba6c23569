import type { Message, Persist, Send } from '@berth/raft';
import type { Process } from './process.ts';

/** Maximum number of writes in one synced batch. */
const maxBatch = 64;
/** The watermark is written again after this long. */
const watermarkUs = 1_000_000;

/**
 * Group commit as in the store: one batch is in flight, and later writes form the next. Holds dependent messages until
 * the write is durable.
 */
export class DiskWriter {
  readonly #process: Process;
  #queue: Persist[] = [];
  #inFlight: Persist[] = [];
  #held: Send[] = [];
  #watermarkAtUs = 0;
  /** The next batch fails. */
  failNext = false;
  stalledUntilUs = 0;

  constructor(process: Process) {
    this.#process = process;
  }

  get inFlight(): readonly Persist[] {
    return this.#inFlight;
  }

  /** The remaining duration of a disk stall. */
  get stalledUs(): number {
    return Math.max(0, this.stalledUntilUs - this.#process.world.queue.nowUs);
  }

  submit(write: Persist): void {
    this.#queue.push(write);
    if (this.#inFlight.length === 0) this.#start();
  }

  hold(send: Send): void {
    this.#held.push(send);
  }

  #start(): void {
    const { world } = this.#process;
    this.#inFlight = this.#queue.splice(0, maxBatch);
    if (this.#inFlight.length === 0) return;
    const { writeMs, slow, slowMs } = world.plan.disk;
    const ms = world.random.chance(slow) ? slowMs : world.random.waiting(writeMs);
    world.queue.after(ms * 1000 + this.stalledUs, () => this.#complete());
  }

  #complete(): void {
    const { member, world } = this.#process;
    if (!this.#process.alive) return;
    if (world.queue.nowUs < this.stalledUntilUs) {
      world.queue.at(this.stalledUntilUs, () => this.#complete());
      return;
    }
    if (this.failNext) {
      // The disk's content is unknown after a failed write, so the process exits without a retry (rule 54).
      this.failNext = false;
      world.probes.hit('write-error-aborts');
      member.crash('prefix');
      return;
    }
    const batch = this.#inFlight;
    for (const write of batch) {
      member.disk.write(write);
      world.checker.wrote(member, write);
    }
    if (world.queue.nowUs - this.#watermarkAtUs > watermarkUs) {
      member.disk.watermark = member.disk.lastIndex;
      this.#watermarkAtUs = world.queue.nowUs;
    }
    if (batch.length > 1) world.probes.hit('group-commit');
    this.#inFlight = [];
    this.#process.run(() => this.#report(batch));
    if (this.#process.alive && this.#inFlight.length === 0) this.#start();
  }

  #report(batch: readonly Persist[]): void {
    const seq = (batch.at(-1) as Persist).seq;
    for (const write of batch) if (write.install !== undefined) this.#process.applier.replace();
    const released: Message[] = [];
    const still: Send[] = [];
    for (const send of this.#held) {
      if (send.afterSeq <= seq) released.push(send.message);
      else still.push(send);
    }
    this.#held = still;
    for (const message of released) if (this.#process.alive) this.#process.post(message);
    this.#process.step({ kind: 'persisted', seq });
  }
}
