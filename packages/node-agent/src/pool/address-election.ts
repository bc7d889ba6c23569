import type { PoolAddress } from '@berth/api';

export const heartbeatMs = 250;
/** The first candidate takes an address after this many heartbeats are missing, and each later one waits one more. */
const missesMax = 4;

/** A holder's claim: the wall-clock time at which it took the address. 0 releases the address. */
export type Claim = readonly [address: string, sinceMs: number];

export interface ElectionEffects {
  /** Sends a claim to the node with this address. */
  send(to: string, claim: Claim): void;
  /** The node has taken the address, or has found that another node announced it too. */
  announce(address: string): void;
  release(address: string): void;
}

interface Contest {
  candidates: PoolAddress['candidates'];
  /** Set while this node holds the address. */
  sinceMs: number | undefined;
  misses: number;
  /** The address of the node that was last heard to hold it. */
  holder: string | undefined;
}

/**
 * Decides without servers which candidate holds an address. Only the holder sends heartbeats, and it keeps the address
 * until it fails. Of two holders, the earlier claim wins; both compare the same numbers, so clock errors do no harm.
 */
export class AddressElection {
  readonly #nodeName: string;
  readonly #effects: ElectionEffects;
  readonly #contests = new Map<string, Contest>();

  constructor(nodeName: string, effects: ElectionEffects) {
    this.#nodeName = nodeName;
    this.#effects = effects;
  }

  held(): readonly string[] {
    return [...this.#contests].filter(([, { sinceMs }]) => sinceMs !== undefined).map(([address]) => address);
  }

  /** Takes the addresses for which this node is a candidate. */
  configure(addresses: ReadonlyMap<string, Pick<PoolAddress, 'candidates'>>, nowMs: number): void {
    for (const [address, contest] of this.#contests) {
      if (addresses.has(address)) continue;
      this.#contests.delete(address);
      if (contest.sinceMs === undefined) continue;
      for (const other of this.#others(contest)) this.#effects.send(other, [address, 0]);
      this.#effects.release(address);
    }
    for (const [address, { candidates }] of addresses) {
      const contest = this.#contests.get(address) ?? { candidates, sinceMs: undefined, misses: 0, holder: undefined };
      contest.candidates = candidates;
      this.#contests.set(address, contest);
      if (candidates.length === 1 && contest.sinceMs === undefined) this.#take(address, contest, nowMs);
    }
  }

  /** Call every `heartbeatMs`. */
  tick(nowMs: number): void {
    for (const [address, contest] of this.#contests) {
      contest.misses += 1;
      const rank = contest.candidates.findIndex(({ name }) => name === this.#nodeName);
      if (contest.sinceMs === undefined && contest.misses > missesMax + rank) this.#take(address, contest, nowMs);
      if (contest.sinceMs === undefined) continue;
      for (const other of this.#others(contest)) this.#effects.send(other, [address, contest.sinceMs]);
    }
  }

  received(from: string, [address, sinceMs]: Claim): void {
    const contest = this.#contests.get(address);
    const sender = contest?.candidates.find((candidate) => candidate.address === from);
    if (contest === undefined || (sender === undefined && from !== contest.holder)) return;
    if (contest.sinceMs === undefined) {
      if (sinceMs !== 0) Object.assign(contest, { misses: 0, holder: from });
      else if (from === contest.holder) contest.misses = missesMax;
      return;
    }
    const isEarlier =
      sinceMs < contest.sinceMs || (sinceMs === contest.sinceMs && (sender?.name ?? '') < this.#nodeName);
    if (sender === undefined || sinceMs === 0 || !isEarlier) {
      this.#effects.announce(address);
      return;
    }
    Object.assign(contest, { sinceMs: undefined, misses: 0, holder: from });
    // The winner must announce the address again, because neighbors may have learned this node's MAC address.
    this.#effects.send(from, [address, 0]);
    this.#effects.release(address);
  }

  #take(address: string, contest: Contest, nowMs: number): void {
    contest.sinceMs = nowMs;
    this.#effects.announce(address);
  }

  #others({ candidates }: Contest): readonly string[] {
    return candidates.filter(({ name }) => name !== this.#nodeName).map(({ address }) => address);
  }
}
