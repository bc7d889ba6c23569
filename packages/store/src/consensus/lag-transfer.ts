import type { MemberId, RaftStatus } from '@berth/raft';

/** A leader that lags by more than this fraction of the election timeout risks being considered dead. */
const lagShareMax = 0.25;
/** Lower bound: tests use timeouts so short that any busy machine exceeds the fraction. */
const lagMsMin = 250;
/** The transferee must lag less by this factor, or leadership would keep moving between members. */
const transfereeLagFactor = 0.5;
const cooldownMs = 60_000;

/** The part of the Raft status that the decision needs. */
export type LeaderStatus = Pick<RaftStatus, 'role' | 'transferee' | 'configuration' | 'peers'>;

export interface LagTransferPort {
  readonly electionMs: number;
  readonly electionTicks: number;
  nowMs(): number;
  loopLagMs(): number;
  /** Undefined when it is not known. */
  loopLagMsOf(peer: MemberId): number | undefined;
}

/**
 * Transfers leadership from a leader whose thread lags continuously to a voter that does not lag, before the followers
 * time out. Isolated pauses do not justify a leader change
 * ([design](../../../../docs/internals/store.md#leader-election)).
 */
export class LagTransfer {
  readonly #port: LagTransferPort;
  #lastMs = Number.NEGATIVE_INFINITY;
  count = 0;

  constructor(port: LagTransferPort) {
    this.#port = port;
  }

  /**
   * Picks a transferee. Undefined if the lag is low, no voter is healthier, or the last transfer was under a minute
   * ago.
   */
  pickTransferee(status: LeaderStatus): MemberId | undefined {
    const { electionMs, loopLagMs, nowMs } = this.#port;
    const lagMs = loopLagMs();
    if (lagMs <= Math.max(lagMsMin, electionMs * lagShareMax)) return undefined;
    if (nowMs() - this.#lastMs < cooldownMs) return undefined;
    const transferee = this.#healthiest(status, lagMs * transfereeLagFactor);
    if (transferee === undefined) return undefined;
    this.#lastMs = nowMs();
    this.count += 1;
    return transferee;
  }

  #healthiest(status: LeaderStatus, lagMsMax: number): MemberId | undefined {
    const { role, transferee, configuration, peers } = status;
    if (role !== 'leader' || transferee !== undefined) return undefined;
    const contactTicksMax = this.#port.electionTicks / 2;
    const fit = peers.filter(
      (peer) =>
        configuration.voters.includes(peer.id) &&
        peer.state === 'replicate' &&
        peer.contactTicks < contactTicksMax &&
        !peer.quarantined &&
        !peer.diskLow &&
        (this.#port.loopLagMsOf(peer.id) ?? Number.POSITIVE_INFINITY) <= lagMsMax,
    );
    // Writes block until the transferee has the whole log, so prefer the most up-to-date voter.
    return fit.sort((a, b) => b.match - a.match)[0]?.id;
  }
}
