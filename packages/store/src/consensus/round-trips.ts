import type { Heartbeat, HeartbeatResponse, MemberId, Term } from '@berth/raft';

/** A peer with a shorter round-trip time is near: waiting for it costs no more than waiting for a busy member. */
const nearMs = 5;
/** Number of samples, a few seconds of heartbeats. The minimum counts, because a busy machine inflates the others. */
const sampleCount = 32;

interface PeerTimes {
  readonly term: Term;
  round: number;
  sentMs: number;
  readonly tookMs: number[];
  /** The last reported result. */
  near: boolean | undefined;
}

/** Determines on the leader which peers are near, from the round-trip times of heartbeats. */
export class RoundTrips {
  readonly #nowMs: () => number;
  readonly #peers = new Map<MemberId, PeerTimes>();

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  sent({ to, term, round }: Heartbeat): void {
    let times = this.#peers.get(to);
    if (times?.term !== term) {
      times = { term, round, sentMs: 0, tookMs: [], near: undefined };
      this.#peers.set(to, times);
    }
    times.round = round;
    times.sentMs = this.#nowMs();
  }

  /** Returns whether the peer is near, or undefined if that has not changed in this term. */
  responded({ from, term, round }: HeartbeatResponse): boolean | undefined {
    const times = this.#peers.get(from);
    if (times?.term !== term || times.round !== round) return undefined;
    times.tookMs.push(this.#nowMs() - times.sentMs);
    if (times.tookMs.length > sampleCount) times.tookMs.shift();
    const near = Math.min(...times.tookMs) < nearMs;
    if (near === times.near) return undefined;
    times.near = near;
    return near;
  }
}
