import { notice } from './outbox.ts';
import { knownLeader } from './role-transitions.ts';
import type { RaftState } from './state.ts';

/**
 * Quarantines a member that has lost a vote or acknowledged entries. It neither votes nor counts towards a quorum until
 * it has everything that a leader of a later term has committed. By then, the lost data no longer matters (rule 57).
 */
export function enterQuarantine(state: RaftState): void {
  const upTo = state.hardState.term;
  if (state.hardState.quarantinedUpTo === upTo) return;
  state.hardState = { ...state.hardState, quarantinedUpTo: upTo };
  state.outbox.hardStateChanged = true;
  notice(state, { kind: 'quarantine-entered', upTo });
}

/** Call whenever the commit index or the durable index has advanced. */
export function maybeLeaveQuarantine(state: RaftState): void {
  const { hardState, log } = state;
  if (hardState.quarantinedUpTo === undefined || hardState.term <= hardState.quarantinedUpTo) return;
  // If the entry at the commit index is of the current term, everything committed before the election is included.
  if (log.termAt(log.commitIndex) !== hardState.term || state.disk.durableIndex < log.commitIndex) return;
  // A lost vote in this term either helped this leader or had no effect. Record a vote, so that it cannot vote again.
  const vote = hardState.vote ?? knownLeader(state);
  state.hardState = { ...hardState, vote, quarantinedUpTo: undefined };
  state.outbox.hardStateChanged = true;
  notice(state, { kind: 'quarantine-left', term: hardState.term, commit: log.commitIndex });
}
