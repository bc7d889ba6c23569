import type { MemberId } from './member-id.ts';
import { noTerm, type Term } from './term.ts';

/**
 * Raft's persistent state. It is durable before any message that depends on it is sent (rules 1, 2). A vote is cleared
 * only when the term increases (rule 3).
 */
export interface HardState {
  readonly term: Term;
  /** The candidate that this member voted for in `term`. */
  readonly vote: MemberId | undefined;
  /**
   * Set while the member is quarantined because it may have lost a vote or acknowledged entries. It neither votes nor
   * counts towards a quorum until it has everything that a leader of a term **above** this one has committed (rule 57).
   */
  readonly quarantinedUpTo: Term | undefined;
}

export const initialHardState: HardState = { term: noTerm, vote: undefined, quarantinedUpTo: undefined };

/**
 * The hard state that a driver must make durable **before** it discards corrupt records that may have been
 * acknowledged. Otherwise, after a second crash, the log would merely look short.
 */
export function quarantined(hardState: HardState): HardState {
  return { ...hardState, quarantinedUpTo: hardState.term };
}
