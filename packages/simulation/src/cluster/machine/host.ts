import { type Random, type Timers, timersOver, type VirtualWorld, type World } from '@berth/world';

/** A simulated machine. */
export interface Host {
  readonly name: string;
  readonly role: 'server' | 'node';
  readonly ip: string;
  readonly zone: string;
  isUp: boolean;
  /** How far its wall clock is ahead. */
  skewMs: number;
  /** Without it, work takes no time. */
  readonly cpu?: Cpu | undefined;
}

interface Cpu {
  /** Multiplies `cpuCostsMs`. */
  factor: number;
  /** The sum of all costs so far, without the factor. */
  workMs: number;
}

/** The work of a server's main thread. A heartbeat adds up to 0.2 ms and a new pod to about 3 ms, as on real servers. */
export const cpuCostsMs = {
  connection: 2,
  message: 0.1,
  byte: 0.000_002,
  proposal: 0.3,
  watchEvent: 0.2,
  clockRead: 0.005,
} as const;

/** The time that one turn of the event loop takes. */
const turnMs = 0.02;

/**
 * A process on a simulated machine. Promises cannot be killed, so every event enters a process through `deliver`: a dead
 * process gets no more timers and its I/O never settles.
 */
export class SimProcess {
  readonly host: Host;
  readonly world: World;
  /** Aborted when the process dies. */
  readonly died: AbortSignal;
  readonly #death = new AbortController();
  readonly #virtual: VirtualWorld;
  /** The events that arrived during a pause or during other work, oldest first. */
  readonly #held: (() => void)[] = [];
  /** This many of them have run. They are removed together, because `shift` copies a long array. */
  #released = 0;
  readonly #deathListeners = new Set<() => void>();
  readonly #threads: SimProcess[] = [];
  #cpu: Cpu | undefined;
  #busyUntilMs = 0;
  #pauses = 0;
  #isDraining = false;
  #pendingTimers = 0;
  isAlive = true;

  constructor(virtual: VirtualWorld, host: Host, random: Random) {
    this.host = host;
    this.#cpu = host.cpu;
    this.died = this.#death.signal;
    this.#virtual = virtual;
    const startMs = virtual.nowMs;
    const timers: Timers = {
      ...timersOver((delayMs, run) => this.schedule(Math.max(1, delayMs), run)),
      soon: (run) => void this.schedule(turnMs, run),
    };
    const clock = {
      monotonicMs: () => {
        this.charge(cpuCostsMs.clockRead);
        return Math.max(virtual.clock.monotonicMs(), this.#busyUntilMs) - startMs;
      },
      wallMs: () => virtual.clock.wallMs() + host.skewMs,
    };
    this.world = { clock, timers, random };
  }

  get isPaused(): boolean {
    return this.#pauses > 0;
  }

  get pendingTimers(): number {
    return this.#pendingTimers;
  }

  /** Later events wait until this work is done. */
  charge(costMs: number): void {
    if (this.#cpu === undefined) return;
    this.#cpu.workMs += costMs;
    this.#busyUntilMs = Math.max(this.#busyUntilMs, this.#virtual.nowMs) + costMs * this.#cpu.factor;
  }

  /** A worker thread, whose events do not wait for the work of this one. */
  thread(): SimProcess {
    if (this.#cpu === undefined) return this;
    const thread = new SimProcess(this.#virtual, this.host, this.world.random);
    thread.#cpu = undefined;
    this.#threads.push(thread);
    return thread;
  }

  /** Like `timers.after`, but without its minimum of one millisecond. */
  schedule(delayMs: number, run: () => void): Disposable {
    let isPending = true;
    const end = (): void => {
      if (isPending) this.#pendingTimers--;
      isPending = false;
    };
    const fire = (): void => {
      if (!isPending) return;
      end();
      run();
    };
    this.#pendingTimers++;
    const timer = this.#virtual.timers.after(delayMs, () => this.deliver(fire));
    return {
      [Symbol.dispose]() {
        end();
        timer[Symbol.dispose]();
      },
    };
  }

  /** Runs an event now, after the pause if the process is paused, or never if it is dead. */
  deliver(run: () => void): void {
    if (!this.isAlive) return;
    if (this.#pauses > 0 || this.#held.length > 0 || this.#busyUntilMs > this.#virtual.nowMs) {
      this.#held.push(run);
      if (!this.#isDraining) this.#drain();
    } else run();
  }

  /** Settles like the result of `work`, which runs inside the process after `delayMs`. */
  later<T>(delayMs: number, work: () => T | PromiseLike<T>): Promise<T> {
    return new Promise<void>((resolve) => this.schedule(delayMs, resolve)).then(work);
  }

  /** Stops the process until the result is disposed of, like SIGSTOP. */
  pause(): Disposable {
    this.#pauses++;
    const threads = this.#threads.map((thread) => thread.pause());
    return {
      [Symbol.dispose]: () => {
        this.#pauses--;
        for (const thread of threads) thread[Symbol.dispose]();
        if (!this.#isDraining) this.#drain();
      },
    };
  }

  /** For thousands of listeners: `died` compares each new one with all others. */
  onDeath(listener: () => void): Disposable {
    this.#deathListeners.add(listener);
    return { [Symbol.dispose]: () => void this.#deathListeners.delete(listener) };
  }

  kill(): void {
    this.isAlive = false;
    this.#held.length = 0;
    for (const listener of this.#deathListeners) listener();
    this.#deathListeners.clear();
    this.#death.abort();
    for (const thread of this.#threads) thread.kill();
  }

  #takeHeld(): (() => void) | undefined {
    const run = this.#held[this.#released++];
    if (2 * this.#released >= this.#held.length) {
      this.#held.splice(0, this.#released);
      this.#released = 0;
    }
    return run;
  }

  #drain(): void {
    this.#isDraining = this.#pauses === 0 && this.#held.length > 0;
    if (!this.#isDraining) return;
    const dueMs = this.#busyUntilMs;
    this.#virtual.timers.after(Math.max(0, dueMs - this.#virtual.nowMs), () => {
      // The promises of the previous event can have added work.
      if (this.#pauses === 0 && this.#busyUntilMs === dueMs) this.#takeHeld()?.();
      this.#drain();
    });
  }
}

/** Delivers events to a process in the order in which they were sent, although their delays differ. */
export function orderedDelivery(
  virtual: VirtualWorld,
  deliver: (run: () => void) => void,
): (delayMs: number, run: () => void) => void {
  let lastMs = 0;
  return (delayMs, run) => {
    // Virtual time is rounded to microseconds.
    lastMs = Math.max(lastMs + 0.002, virtual.nowMs + delayMs);
    virtual.timers.after(lastMs - virtual.nowMs, () => deliver(run));
  };
}
