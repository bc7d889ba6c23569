import type { serverV1 } from '@berth/wire';
import type { Clock } from '@berth/world';
import { historyPage, mergePage } from './history-pages.ts';
import { slotAt, slotCount } from './series.ts';
import type { UsageHistory } from './usage-history.ts';

/** Resolves to undefined if the server is down. */
export type HistoryPeer = (request: serverV1.UsageHistoryRequest) => Promise<serverV1.UsageHistoryResponse | undefined>;

type CopyOutcome = 'complete' | 'incomplete' | 'no-response';

export interface HistoryRecoveryOptions {
  readonly clock: Clock;
  history(): Pick<UsageHistory, 'lastSlot' | 'store'>;
  peers(): readonly HistoryPeer[];
  /** Without a leader, this server may be cut off from the reports of most nodes. */
  hasLeader(): boolean;
}

/** After this time, a server that has started has received a report from every node. */
const warmUpMs = 15_000;
/** If a server does not respond, the copy is tried at this many steps. Then the gap stays. */
const attemptsMax = 4;

/** Copies the steps that this server missed, during a restart, a stall or a partition, from another server. */
export class HistoryRecovery {
  readonly #options: HistoryRecoveryOptions;
  readonly #startedMs: number;
  /** The steps from this slot on may be missing or incomplete. */
  #missingFrom: number | undefined;
  /** The steps from this slot on may lack some nodes, so they must not replace those of another server. */
  #partialFrom: number | undefined;
  #lastSlot: number;
  #isCopying = false;
  #failedAttempts = 0;

  constructor(options: HistoryRecoveryOptions) {
    this.#options = options;
    this.#startedMs = options.clock.monotonicMs();
    this.#lastSlot = slotAt(options.clock.wallMs());
    this.#missingFrom = this.#lastSlot - slotCount + 1;
  }

  /** Called at each step. Returns whether this server has enough reports to record it. */
  step(slot: number): boolean {
    const { clock, hasLeader } = this.#options;
    const isWarm = clock.monotonicMs() - this.#startedMs >= warmUpMs;
    // After a stall or a change of the clock, the reports in memory are old too.
    const isOnTime = slot === this.#lastSlot + 1;
    if (isWarm && isOnTime && hasLeader()) void this.copy(slot - 1);
    else {
      this.#missingFrom = Math.min(this.#missingFrom ?? slot, this.#lastSlot + 1, slot);
      this.#partialFrom ??= slot;
    }
    this.#lastSlot = slot;
    return isWarm;
  }

  /** Answers another server. */
  respond({ cursor, fromSlot, toSlot }: serverV1.UsageHistoryRequest): serverV1.UsageHistoryResponse {
    const knownTo = Math.min(toSlot, (this.#partialFrom ?? Number.POSITIVE_INFINITY) - 1);
    const page = historyPage(this.#options.history().store, { fromSlot, toSlot: knownTo }, cursor);
    return { page, isComplete: this.#missingFrom === undefined || this.#missingFrom > toSlot };
  }

  /**
   * Asks the other servers in turn until one has all missing steps up to `toSlot`. If all respond and none has, the
   * gap stays. With `isFirst`, the server has just started and may reach nobody yet, so the next step tries again.
   */
  async copy(toSlot: number, { isFirst = false }: { readonly isFirst?: boolean } = {}): Promise<void> {
    const fromSlot = this.#missingFrom;
    if (fromSlot === undefined || this.#isCopying) return;
    this.#isCopying = true;
    const outcomes = new Set<CopyOutcome>();
    try {
      for (const peer of this.#options.peers())
        if (!outcomes.has('complete')) outcomes.add(await this.#copyFrom(peer, fromSlot, toSlot));
    } finally {
      this.#isCopying = false;
    }
    if (!outcomes.has('complete')) {
      if (isFirst) return;
      if (outcomes.has('no-response') && ++this.#failedAttempts < attemptsMax) return;
    }
    this.#failedAttempts = 0;
    // A step that was missed during the copy is still to be copied.
    const isCaughtUp = this.#lastSlot <= toSlot + (isFirst ? 0 : 1);
    this.#missingFrom = isCaughtUp ? undefined : toSlot + 1;
    if (isCaughtUp) this.#partialFrom = undefined;
  }

  async #copyFrom(peer: HistoryPeer, fromSlot: number, toSlot: number): Promise<CopyOutcome> {
    const history = this.#options.history();
    for (let cursor = 0; ;) {
      const response = await peer({ fromSlot, toSlot, cursor });
      if (response?.page === undefined) return 'no-response';
      mergePage(history.store, response.page, history.lastSlot);
      ({ cursor } = response.page);
      if (cursor === 0) return response.isComplete ? 'complete' : 'incomplete';
    }
  }
}
