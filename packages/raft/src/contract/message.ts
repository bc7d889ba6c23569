import type { Entry, Proposal, ProposalId } from '../types/entry.ts';
import type { LogIndex } from '../types/log-index.ts';
import type { MemberId } from '../types/member-id.ts';
import type { SnapshotMeta } from '../types/snapshot.ts';
import type { Term } from '../types/term.ts';

/** The fields of every message. */
export interface Envelope {
  readonly from: MemberId;
  readonly to: MemberId;
  /**
   * The sender's process incarnation. Messages from an incarnation older than the latest known one are dropped (rule
   * 23).
   */
  readonly incarnation: number;
  /** The sender's term, also on pre-vote requests (which ask about the term after it). */
  readonly term: Term;
}

/** The status that a follower includes in every response. */
interface FollowerStatus {
  /** The sender may have lost votes or acknowledged entries, so it does not count towards a quorum. */
  readonly quarantined: boolean;
}

/** Asks whether the receiver would vote for the sender in `term + 1`. Changes nothing at the receiver (rule 8). */
export interface PreVoteRequest extends Envelope {
  readonly kind: 'pre-vote-request';
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
}

export interface PreVoteResponse extends Envelope {
  readonly kind: 'pre-vote-response';
  /** The term that the pre-vote is for: the request's term plus one. */
  readonly candidateTerm: Term;
  readonly granted: boolean;
}

export interface VoteRequest extends Envelope {
  readonly kind: 'vote-request';
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
  /** The leader requested this election, so voters grant their vote although they know a leader (rule 14). */
  readonly transfer: boolean;
}

/** A granted vote is durable before it is sent. */
export interface VoteResponse extends Envelope {
  readonly kind: 'vote-response';
  readonly granted: boolean;
}

/** AppendEntries, starting at `previousIndex + 1`. Without entries it is a probe. */
export interface Append extends Envelope {
  readonly kind: 'append';
  readonly previousIndex: LogIndex;
  readonly previousTerm: Term;
  readonly commit: LogIndex;
  readonly entries: readonly Entry[];
}

/** Acknowledges that the log matches the leader's, and is durable, up to `matchIndex`. */
export interface AppendAccepted extends Envelope, FollowerStatus {
  readonly kind: 'append-accepted';
  readonly matchIndex: LogIndex;
  /** The end of the sender's log, from which the leader can detect lost entries. */
  readonly lastIndex: LogIndex;
}

/**
 * The commit index, for a peer that has acknowledged all appends. It has no response; if it is lost, the next heartbeat
 * carries the index.
 */
export interface CommitNotice extends Envelope {
  readonly kind: 'commit-notice';
  readonly commit: LogIndex;
}

export interface AppendRejected extends Envelope, FollowerStatus {
  readonly kind: 'append-rejected';
  /** `previousIndex` of the rejected append. */
  readonly rejectedIndex: LogIndex;
  /** Highest index that may still match, with the term it has here (rule 30). */
  readonly hintIndex: LogIndex;
  readonly hintTerm: Term;
  readonly lastIndex: LogIndex;
}

export interface Heartbeat extends Envelope {
  readonly kind: 'heartbeat';
  /** Never beyond what the receiver is known to hold. */
  readonly commit: LogIndex;
  /** The leader's heartbeat round in this term, from 1. The responses confirm reads (rule 32). */
  readonly round: number;
  /** The receiver has lost entries that it acknowledged, and must enter quarantine (rule 23). */
  readonly lostPromise: boolean;
}

export interface HeartbeatResponse extends Envelope, FollowerStatus {
  readonly kind: 'heartbeat-response';
  readonly round: number;
  /** Highest feature level this member can apply. */
  readonly supportedFeatureLevel: number;
  readonly diskLow: boolean;
}

export interface SnapshotOffer extends Envelope {
  readonly kind: 'snapshot-offer';
  readonly snapshot: SnapshotMeta;
}

export interface SnapshotChunk extends Envelope {
  readonly kind: 'snapshot-chunk';
  readonly snapshotId: number;
  readonly offset: number;
  readonly data: Uint8Array;
  /** Checksum of `data`. */
  readonly checksum: number;
  readonly last: boolean;
}

export interface SnapshotProgress extends Envelope, FollowerStatus {
  readonly kind: 'snapshot-progress';
  readonly snapshotId: number;
  /**
   * - `continue`: the next wanted chunk starts at `nextOffset`.
   * - `installed`: acknowledges that the snapshot, and so all entries up to it, are durable.
   * - `unneeded`: the sender's log already reaches `matchIndex` (rule 50).
   */
  readonly status: 'continue' | 'installed' | 'unneeded';
  readonly nextOffset: number;
  readonly matchIndex: LogIndex;
}

/** A follower asks for a read index on behalf of its readers. */
export interface ReadRequest extends Envelope {
  readonly kind: 'read-request';
  /** Chosen by the requesting incarnation. It only routes the response and confirms nothing. */
  readonly token: number;
}

export interface ReadResponse extends Envelope {
  readonly kind: 'read-response';
  readonly token: number;
  /** The incarnation that sent the request. */
  readonly requester: number;
  /** Undefined if the leader could not confirm its leadership. The follower should retry. */
  readonly index: LogIndex | undefined;
}

export interface Forward extends Envelope {
  readonly kind: 'forward';
  readonly proposals: readonly Proposal[];
}

export interface ForwardRejected extends Envelope {
  readonly kind: 'forward-rejected';
  readonly ids: readonly ProposalId[];
  readonly reason: ProposalRejection;
}

/** Leadership transfer: start an election immediately, without a pre-vote. */
export interface TimeoutNow extends Envelope {
  readonly kind: 'timeout-now';
}

/** Response to a leader or candidate of an older term, so that the terms converge (rule 9). */
export interface NewerTerm extends Envelope {
  readonly kind: 'newer-term';
}

/** Response to a member that is not in the configuration committed at `configurationIndex` (rule 43). */
export interface Removed extends Envelope {
  readonly kind: 'removed';
  readonly configurationIndex: LogIndex;
}

export type Message =
  | PreVoteRequest
  | PreVoteResponse
  | VoteRequest
  | VoteResponse
  | Append
  | AppendAccepted
  | AppendRejected
  | CommitNotice
  | Heartbeat
  | HeartbeatResponse
  | SnapshotOffer
  | SnapshotChunk
  | SnapshotProgress
  | ReadRequest
  | ReadResponse
  | Forward
  | ForwardRejected
  | TimeoutNow
  | NewerTerm
  | Removed;

export type MessageKind = Message['kind'];

/**
 * Why the responding member did **not** append a proposal.
 * - `no-leader`: it knows no leader.
 * - `not-leader`: the proposal was forwarded to a member that is no longer the leader.
 * - `busy`: too many uncommitted bytes; retry later (rule 68).
 * - `too-large`: above `maxProposalBytes`.
 * - `disk-full`: the leader or a quorum is low on disk space.
 * - `transferring`: a leadership transfer is in progress.
 */
export type ProposalRejection = 'no-leader' | 'not-leader' | 'busy' | 'too-large' | 'disk-full' | 'transferring';

/** Which of the three connections to a peer carries a message: bulk never delays a heartbeat. */
export type Channel = 'urgent' | 'log' | 'snapshot';

const channels: Readonly<Record<MessageKind, Channel>> = {
  'pre-vote-request': 'urgent',
  'pre-vote-response': 'urgent',
  'vote-request': 'urgent',
  'vote-response': 'urgent',
  append: 'log',
  'append-accepted': 'log',
  'append-rejected': 'log',
  'commit-notice': 'log',
  heartbeat: 'urgent',
  'heartbeat-response': 'urgent',
  'snapshot-offer': 'snapshot',
  'snapshot-chunk': 'snapshot',
  'snapshot-progress': 'snapshot',
  'read-request': 'urgent',
  'read-response': 'urgent',
  forward: 'log',
  'forward-rejected': 'log',
  'timeout-now': 'urgent',
  'newer-term': 'urgent',
  removed: 'urgent',
};

export function channelOf(message: Message): Channel {
  return channels[message.kind];
}
