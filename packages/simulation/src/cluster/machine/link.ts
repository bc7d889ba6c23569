import { EventQueue, type VirtualWorld } from '@berth/world';

const bytesPerMsOfMbit = 125;
/** Shorter transfers take no event of their own. */
const negligibleMs = 0.02;

/** One direction of a host's network interface. The transfers in progress share its bandwidth equally. */
export class Link {
  readonly #virtual: VirtualWorld;
  /** In Mbit/s. The lowest applies. */
  readonly #limits: number[] = [];
  /** Its time is the number of bytes that a transfer would have sent if it had always been in progress. */
  readonly #ends = new EventQueue();
  #transfers = 0;
  #advancedMs = 0;
  #timer: Disposable | undefined;
  bytesPerMs: number = Number.POSITIVE_INFINITY;

  constructor(virtual: VirtualWorld) {
    this.#virtual = virtual;
  }

  limit(mbitPerSecond: number): Disposable {
    const limits = this.#limits;
    this.#change(() => limits.push(mbitPerSecond));
    return { [Symbol.dispose]: () => this.#change(() => limits.splice(limits.indexOf(mbitPerSecond), 1)) };
  }

  delays(bytes: number): boolean {
    return (bytes * (this.#transfers + 1)) / this.bytesPerMs > negligibleMs;
  }

  transfer(bytes: number, done: () => void): void {
    this.#change(() => {
      this.#transfers++;
      this.#ends.after(bytes, () => {
        this.#change(() => this.#transfers--);
        done();
      });
    });
  }

  /** Accounts for the progress at the former share, and schedules the next end at the new one. */
  #change(apply: () => unknown): void {
    const ends = this.#ends;
    const { nowMs, timers } = this.#virtual;
    if (ends.nextUs !== undefined && nowMs > this.#advancedMs) {
      const sentBytes = ((nowMs - this.#advancedMs) * this.bytesPerMs) / this.#transfers;
      ends.advanceTo(Math.min(ends.nextUs, ends.nowUs + sentBytes));
    }
    this.#advancedMs = nowMs;
    apply();
    this.bytesPerMs = Math.min(...this.#limits) * bytesPerMsOfMbit;
    this.#timer?.[Symbol.dispose]();
    if (ends.nextUs === undefined) return;
    this.#timer = timers.after(((ends.nextUs - ends.nowUs) * this.#transfers) / this.bytesPerMs, () => {
      this.#advancedMs = this.#virtual.nowMs;
      ends.runNext();
    });
  }
}
