import type { PreVoteRequest, VoteRequest } from '../contract/message.ts';
import type { Notice } from '../contract/notice.ts';
import { findMember } from '../types/configuration.ts';
import type { LogIndex } from '../types/log-index.ts';
import { type Term, term } from '../types/term.ts';
import { resetElectionTimer } from './election-timeout.ts';
import { notice, sendMessage, sendWhenDurable } from './outbox.ts';
import { adoptTerm, becomeFollower } from './role-transitions.ts';
import type { RaftState } from './state.ts';

type Rejection = Extract<Notice, { kind: 'vote-refused' }>['reason'];

/** Responds without changing durable state (rule 8). */
export function onPreVoteRequest(state: RaftState, message: PreVoteRequest): void {
  const candidateTerm = term(message.term + 1);
  const rejection =
    candidateTerm <= state.hardState.term
      ? 'old-term'
      : leaderIsKnown(state)
        ? 'leader-known'
        : voteObstacle(state, message.lastIndex, message.lastTerm);
  sendMessage(state, message.from, { kind: 'pre-vote-response', candidateTerm, granted: rejection === undefined });
  if (rejection !== undefined) reportRejection(state, message, rejection, true);
}

/**
 * Grants at most one vote per term, durable before it is sent (rule 1). Learners vote too: the candidate may know a
 * newer configuration (rule 12).
 */
export function onVoteRequest(state: RaftState, message: VoteRequest): void {
  if (!message.transfer && leaderIsKnown(state) && message.term > state.hardState.term) {
    // Do not even adopt the term: a healthy leader must not be disrupted (rules 4, 10).
    reportRejection(state, message, 'leader-known', false);
    return;
  }
  if (message.term > state.hardState.term) adoptTerm(state, message.term);
  const rejection = voteRejection(state, message);
  if (rejection !== undefined) {
    reportRejection(state, message, rejection, false);
    sendMessage(state, message.from, { kind: 'vote-response', granted: false });
    return;
  }
  if (state.hardState.vote !== message.from) {
    state.hardState = { ...state.hardState, vote: message.from };
    state.outbox.hardStateChanged = true;
  }
  if (state.role.kind === 'pre-candidate') becomeFollower(state, undefined, 'higher-term');
  resetElectionTimer(state);
  sendWhenDurable(state, message.from, { kind: 'vote-response', granted: true });
}

function voteRejection(state: RaftState, message: VoteRequest): Rejection | undefined {
  const { hardState } = state;
  if (message.term < hardState.term) return 'old-term';
  if (hardState.vote !== undefined && hardState.vote !== message.from) return 'voted-otherwise';
  if (hardState.vote === undefined && state.role.kind === 'follower' && state.role.leader !== undefined) {
    return 'leader-known';
  }
  return voteObstacle(state, message.lastIndex, message.lastTerm);
}

function voteObstacle(state: RaftState, lastIndex: LogIndex, lastTerm: Term): Rejection | undefined {
  if (state.hardState.quarantinedUpTo !== undefined) return 'quarantined';
  if (state.diskHung) return 'hung-disk';
  return isUpToDate(state, lastIndex, lastTerm) ? undefined : 'log-behind';
}

/** The last term decides, then the length (rule 5). */
function isUpToDate(state: RaftState, lastIndex: LogIndex, lastTerm: Term): boolean {
  const own = state.log.lastTerm;
  return lastTerm > own || (lastTerm === own && lastIndex >= state.log.lastIndex);
}

/** Whether this member is the leader, or has heard from one within the minimum election timeout (rule 10). */
function leaderIsKnown(state: RaftState): boolean {
  const { role, options } = state;
  if (role.kind === 'leader') return true;
  if (state.leaderContactTicks >= options.electionTicks) return false;
  return role.kind === 'follower' && role.leader !== undefined;
}

function reportRejection(
  state: RaftState,
  message: PreVoteRequest | VoteRequest,
  reason: Rejection,
  preVote: boolean,
): void {
  notice(state, { kind: 'vote-refused', candidate: message.from, reason, preVote });
  notifyRemoved(state, message);
}

/** Notifies a candidate that it is no longer a member (rule 43). */
function notifyRemoved(state: RaftState, message: PreVoteRequest | VoteRequest): void {
  const { configuration, index } = state.log.committedConfiguration;
  if (configuration.members.length === 0 || findMember(configuration, message.from) !== undefined) return;
  sendMessage(state, message.from, { kind: 'removed', configurationIndex: index });
}
