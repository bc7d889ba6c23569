import type { Event } from '@berth/raft';
import type { World } from '@berth/world';

/** More ticks than this at once are a stall. Queued messages are then processed first, as they may be heartbeats. */
const stallTicks = 3;
/** An idle leader sends at least this many heartbeats in an election timeout. */
const idleHeartbeatsMin = 5;
/** An idle follower waits this much longer than the leader, so that a heartbeat normally comes before its timer. */
const followerSlackTicks = 2;
/** Node.js rounds timers to milliseconds. */
const earlyMsMax = 2;

export interface TickerOptions {
  readonly world: World;
  readonly tickMs: number;
  readonly heartbeatTicks: number;
  readonly electionTicks: number;
  role(): string;
  /** Whether the cluster has no other member, which would wait for heartbeats. */
  isAlone(): boolean;
  tick(elapsedTicks: number): void;
  /** Called with the delay of each timer, which can be negative. */
  late(lagMs: number): void;
}

/**
 * Turns clock time into ticks. After a stall, the event loop polls twice before the tick is emitted, so that heartbeats
 * queued in the sockets are received before an election starts.
 *
 * A member is idle after an election timeout with nothing but heartbeats. It then emits several ticks at once: a leader
 * from a slower timer, and a follower when a heartbeat arrives. No tick is lost, so every timeout keeps its length.
 */
export class Ticker {
  readonly #options: TickerOptions;
  /** The ticks between the heartbeats of an idle leader. Below 2, the member is never idle. */
  readonly #idleTicks: number;
  #timer: Disposable | undefined;
  /** How long after the last tick the timer is due. */
  #timerTicks = 1;
  #quietTicks = 0;
  /**
   * When the last tick was due. Ticks keep their phase: followers that took it from the same message would start their
   * elections at the same instant, and split the vote.
   */
  #lastMs: number;
  #isClosed = false;

  constructor(options: TickerOptions) {
    const { world, heartbeatTicks, electionTicks } = options;
    this.#options = options;
    this.#idleTicks = Math.floor(electionTicks / idleHeartbeatsMin / heartbeatTicks) * heartbeatTicks;
    this.#lastMs = world.clock.monotonicMs();
    this.#startTimer(1);
  }

  /** Must be called before Raft gets the event, because the ticks of an idle member precede it. */
  before(event: Event): void {
    if (event.kind === 'tick') return;
    const kind = event.kind === 'message' ? event.message.kind : undefined;
    if (kind === 'heartbeat-response') return;
    const isHeartbeat = kind === 'heartbeat' && this.#options.role() === 'follower';
    if (!isHeartbeat) this.#quietTicks = 0;
    const staysIdle = isHeartbeat && this.#isIdle;
    if (this.#timerTicks === 1 && !staysIdle) return;
    this.#emitTicks();
    if (staysIdle) this.#options.late(0);
    this.#startTimer(staysIdle ? this.#idleTicks + followerSlackTicks : 1);
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.[Symbol.dispose]();
  }

  get #isIdle(): boolean {
    return this.#idleTicks > 1 && this.#quietTicks >= this.#options.electionTicks;
  }

  #startTimer(ticks: number): void {
    if (this.#isClosed) return;
    const { world, tickMs } = this.#options;
    this.#timer?.[Symbol.dispose]();
    this.#timerTicks = ticks;
    const delayMs = this.#lastMs + ticks * tickMs - world.clock.monotonicMs();
    this.#timer = world.timers.after(Math.max(1, Math.ceil(delayMs)), () => this.#beat());
  }

  #beat(): void {
    const { world, tickMs, late } = this.#options;
    const lagMs = world.clock.monotonicMs() - this.#lastMs - this.#timerTicks * tickMs;
    late(lagMs);
    // A member that lacks CPU time, or whose heartbeat is overdue, needs every tick.
    const isOverdue = this.#timerTicks > Math.max(1, this.#idleTicks) && !this.#options.isAlone();
    if (lagMs > tickMs || isOverdue) this.#quietTicks = 0;
    if (lagMs <= (stallTicks - 1) * tickMs) this.#onTimer();
    else world.timers.soon(() => world.timers.soon(() => this.#onTimer()));
  }

  #onTimer(): void {
    this.#emitTicks();
    const { electionTicks, isAlone, role } = this.#options;
    if (this.#isIdle && role() === 'leader') this.#startTimer(isAlone() ? electionTicks : this.#idleTicks);
    else this.#startTimer(1);
  }

  /** Emits a stall as one event, and the ticks of an idle member in parts that Raft does not take for a stall. */
  #emitTicks(): void {
    const { world, tickMs, tick } = this.#options;
    const elapsedTicks = Math.floor((world.clock.monotonicMs() + earlyMsMax - this.#lastMs) / tickMs);
    if (elapsedTicks <= 0) return;
    this.#lastMs += elapsedTicks * tickMs;
    if (elapsedTicks >= this.#timerTicks + stallTicks) {
      this.#quietTicks = 0;
      tick(elapsedTicks);
      return;
    }
    this.#quietTicks += elapsedTicks;
    for (let left = elapsedTicks; left > 0; left -= stallTicks) tick(Math.min(left, stallTicks));
  }
}
