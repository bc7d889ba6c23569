import type { RoleKind } from '../contract/effect.ts';
import type { LogIndex } from '../types/log-index.ts';
import type { MemberId } from '../types/member-id.ts';
import type { LeaderReads } from './leader-reads.ts';
import type { Progress } from './progress.ts';

export interface Follower {
  readonly kind: 'follower';
  readonly leader: MemberId | undefined;
}

/**
 * Checks with a pre-vote whether it could win an election, without changing durable state. It knows no leader (rule 8).
 */
export interface PreCandidate {
  readonly kind: 'pre-candidate';
  readonly votes: Map<MemberId, boolean>;
}

export interface Candidate {
  readonly kind: 'candidate';
  readonly votes: Map<MemberId, boolean>;
  /** The write after which its own vote counts (rule 2). */
  readonly ownVoteSeq: number;
}

export interface Leader {
  readonly kind: 'leader';
  /** The no-op entry that started this term. Once it is committed, all earlier entries are too. */
  readonly firstIndex: LogIndex;
  /** All other members of the active configuration. */
  readonly progress: Map<MemberId, Progress>;
  /** Members removed by a change that is not yet committed. */
  readonly departed: Set<MemberId>;
  readonly reads: LeaderReads;
  /** Bytes of own entries that are not yet committed. */
  uncommittedBytes: number;
  /** Latest heartbeat round started. */
  round: number;
  heartbeatElapsed: number;
  /** Ticks since the quorum was last checked. */
  quorumElapsed: number;
  transfer: Transfer | undefined;
  /** Bytes of snapshots that may still be sent in this tick. */
  snapshotBudget: number;
  /** Ticks since this member became leader, including stalls. */
  leaderTicks: number;
  /** `leaderTicks` at the last transfer that was started to raise the term for a quarantined voter. */
  renewedAt: number;
}

export interface Transfer {
  readonly to: MemberId;
  elapsed: number;
  /** `timeout-now` was sent. */
  sent: boolean;
}

export type Role = Follower | PreCandidate | Candidate | Leader;

/** All valid role transitions. Any other one breaks an invariant. */
export const roleTransitions: Readonly<Record<RoleKind, readonly RoleKind[]>> = {
  follower: ['follower', 'pre-candidate', 'candidate'],
  'pre-candidate': ['follower', 'pre-candidate', 'candidate'],
  candidate: ['follower', 'pre-candidate', 'leader'],
  leader: ['follower'],
};
