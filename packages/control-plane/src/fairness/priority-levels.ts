import type { PriorityLevelConfiguration } from '@berth/api';
import type { Timers } from '@berth/world';
import { FairQueue, type WaitOutcome } from './fair-queue.ts';
import { SharedCapacity } from './shared-capacity.ts';

/** A request that has waited this long for a seat is rejected. */
const seatWaitMs = 15_000;

/** The requests that share seats and a queue. */
export interface Flow {
  readonly key: string;
  /** False for a schema without a distinguisher: its one flow may fill the level. */
  readonly hasShare: boolean;
}

export type SeatRejection = Exclude<WaitOutcome, Disposable> | 'concurrency-limit' | 'queue-full';

/** The seats and the queue of one priority level on this server. A seat is one request that is being served. */
export class PriorityLevel {
  readonly name: string;
  readonly own: SharedCapacity = new SharedCapacity(0);
  readonly queue: FairQueue;
  uid = '';
  isExempt = false;
  lendable = 0;
  borrowed = 0;
  borrowingLimit = 0;
  /** The queue limits per flow and for the whole level. Both are 0 for a level that rejects instead of queuing. */
  waitingMax = { flow: 0, level: 0 };

  constructor(name: string, timers: Pick<Timers, 'after'>, lent: SharedCapacity) {
    this.name = name;
    const heldBy = (flow: string): number => this.own.heldBy(flow) + lent.heldBy(flow);
    this.queue = new FairQueue({ timers, waitMs: seatWaitMs, heldBy });
  }

  /** The seats that other levels may borrow now. */
  get idleLendable(): number {
    return Math.max(0, Math.min(this.lendable, this.own.capacity - this.own.used));
  }
}

/**
 * Divides a server's seats among the priority levels. A level always gets its nominal seats at once, even if it has lent them: the
 * borrowers then get no more until the loan has shrunk.
 */
export class PriorityLevels {
  readonly #seats: number;
  readonly #timers: Pick<Timers, 'after'>;
  readonly #lent = new SharedCapacity(0);
  /** Includes levels that were deleted while they had queued requests. */
  readonly #waitedFor = new Set<PriorityLevel>();
  #levels: ReadonlyMap<string, PriorityLevel> = new Map();

  constructor(seats: number, timers: Pick<Timers, 'after'>) {
    this.#seats = seats;
    this.#timers = timers;
  }

  get byName(): ReadonlyMap<string, PriorityLevel> {
    return this.#levels;
  }

  /** Levels that remain keep the requests that they serve or queue. */
  configure(configurations: readonly PriorityLevelConfiguration[]): void {
    const sharesOf = ({ spec }: PriorityLevelConfiguration) =>
      (spec?.limited ?? spec?.exempt)?.nominalConcurrencyShares ?? 0;
    const total = configurations.reduce((sum, each) => sum + sharesOf(each), 0);
    const levels = new Map<string, PriorityLevel>();
    for (const configuration of configurations) {
      const { name = '', uid = '' } = configuration.metadata;
      const { exempt, limited, type } = configuration.spec ?? {};
      const level = this.#levels.get(name) ?? new PriorityLevel(name, this.#timers, this.#lent);
      const nominal = Math.ceil((this.#seats * sharesOf(configuration)) / Math.max(1, total));
      const percentOf = (percent: number): number => Math.round((nominal * percent) / 100);
      const { handSize = 0, queueLengthLimit = 0, queues = 0 } = limited?.limitResponse?.queuing ?? {};
      level.uid = uid;
      level.isExempt = type === 'Exempt';
      level.own.capacity = nominal;
      level.lendable = percentOf((limited ?? exempt)?.lendablePercent ?? 0);
      level.borrowingLimit =
        limited?.borrowingLimitPercent === undefined ? this.#seats : percentOf(limited.borrowingLimitPercent);
      level.waitingMax = { flow: handSize * queueLengthLimit, level: queues * queueLengthLimit };
      levels.set(name, level);
    }
    this.#levels = levels;
    this.#dispatch();
  }

  /** A seat if the request need not wait. Dispose of it once. */
  take(level: PriorityLevel, flow: Flow): Disposable | undefined {
    return level.queue.lengthOf(flow.key) > 0 ? undefined : this.#seat(level, flow);
  }

  /** Queues a request for which `take` had no seat. */
  async wait(level: PriorityLevel, flow: Flow, signal: AbortSignal): Promise<Disposable | SeatRejection> {
    const { queue, waitingMax } = level;
    if (waitingMax.level === 0) return 'concurrency-limit';
    if (queue.length >= waitingMax.level || queue.lengthOf(flow.key) >= waitingMax.flow) return 'queue-full';
    this.#waitedFor.add(level);
    return await queue.wait(flow.key, () => this.#seat(level, flow), signal);
  }

  /** The most that a level can serve at once now, with what it can borrow. */
  currentLimitOf(level: PriorityLevel): number {
    const free = Math.max(0, this.#lendableTo(level) - this.#lent.used);
    return level.own.capacity + Math.min(level.borrowingLimit, level.borrowed + free);
  }

  #seat(level: PriorityLevel, { hasShare, key }: Flow): Disposable | undefined {
    const takeOf = (seats: SharedCapacity) => (hasShare ? seats.take(key) : seats.takeUnshared(key));
    const own = takeOf(level.own);
    if (own === undefined) this.#lent.capacity = level.borrowed < level.borrowingLimit ? this.#lendableTo(level) : 0;
    const seat = own ?? takeOf(this.#lent);
    if (seat === undefined) return undefined;
    const borrowed = own === undefined ? 1 : 0;
    level.borrowed += borrowed;
    return {
      [Symbol.dispose]: () => {
        seat[Symbol.dispose]();
        level.borrowed -= borrowed;
        this.#dispatch();
      },
    };
  }

  #lendableTo(borrower: PriorityLevel): number {
    let seats = 0;
    for (const level of this.#levels.values()) if (level !== borrower) seats += level.idleLendable;
    return seats;
  }

  /** The level that has borrowed the least comes first. */
  #dispatch(): void {
    if (this.#waitedFor.size === 0) return;
    for (const level of [...this.#waitedFor].sort((left, right) => left.borrowed - right.borrowed)) {
      level.queue.dispatch();
      if (level.queue.length === 0) this.#waitedFor.delete(level);
    }
  }
}
