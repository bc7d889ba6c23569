import type { LogIndex } from './log-index.ts';
import type { Term } from './term.ts';

/**
 * The entry kinds that this version can apply. A member stores an entry of an unknown kind, but stops applying there
 * and reports it. It never skips an entry (rule 70).
 */
export const entryKinds = {
  /** The no-op entry of a new leader, which lets entries of earlier terms commit (rule 16). No payload. */
  empty: 1,
  /** A command of the state machine. */
  command: 2,
  /** A complete membership configuration, in effect as soon as it is appended (rule 37). */
  configuration: 3,
  /** Raises the feature level of the cluster. */
  featureLevel: 4,
} as const;

/**
 * One log entry. The core knows only its position and size. The leader frames the bytes once, and they are stored and
 * sent unchanged. `frame` is immutable; see `entry-frame.ts` for its layout.
 */
export interface Entry {
  readonly index: LogIndex;
  readonly term: Term;
  /** One of `entryKinds`, or a number of a later version. */
  readonly kind: number;
  readonly frame: Uint8Array;
}

/**
 * The client session of a command, so that a retry is applied only once (rules 60 to 63). All zero for commands without
 * a session. The core only carries it; the state machine keeps the session table.
 */
export interface Origin {
  /** The session ID, an integer below 2^53. */
  readonly session: number;
  /** Position of the request within its session, from 1. */
  readonly sequence: number;
  /** The client has seen the results of all lower sequence numbers, so they may be dropped. */
  readonly ackedBelow: number;
}

export const noOrigin: Origin = { session: 0, sequence: 0, ackedBelow: 0 };

/** A command that a client wants appended. */
export interface Proposal extends Origin {
  readonly payload: Uint8Array;
}

/** Identifies a proposal in responses. */
export interface ProposalId {
  readonly session: number;
  readonly sequence: number;
}
