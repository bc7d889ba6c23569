import type { LogIndex } from '../types/log-index.ts';
import type { MemberId } from '../types/member-id.ts';

/** A read that a follower asked for. */
export interface RemoteRead {
  readonly from: MemberId;
  readonly token: number;
  readonly requester: number;
}

export interface ReadBatch {
  readonly ids: number[];
  readonly remote: RemoteRead[];
}

/** Reads that one heartbeat round confirms. */
export interface ReadRound {
  readonly round: number;
  readonly index: LogIndex;
  readonly batch: ReadBatch;
}

/** The leader's pending ReadIndex requests. */
export interface LeaderReads {
  /** Arrived after the last round started: they need a round of their own (rule 32). */
  waiting: ReadBatch;
  /** Ascending by round. */
  rounds: ReadRound[];
  /** Reads in all of the above. */
  count: number;
}

export function newLeaderReads(): LeaderReads {
  return { waiting: { ids: [], remote: [] }, rounds: [], count: 0 };
}
