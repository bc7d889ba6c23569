import type { PreVoteResponse, VoteResponse } from '../contract/message.ts';
import type { CampaignCause } from '../contract/notice.ts';
import { tally } from '../membership/quorum.ts';
import { isVoter } from '../types/configuration.ts';
import { entryKinds } from '../types/entry.ts';
import { indexAfter } from '../types/log-index.ts';
import type { MemberId } from '../types/member-id.ts';
import { term } from '../types/term.ts';
import { resetElectionTimer } from './election-timeout.ts';
import { broadcastHeartbeat } from './heartbeat-sending.ts';
import { appendOwn } from './leader-log.ts';
import { newLeaderReads } from './leader-reads.ts';
import { notice, sendMessage, sendWhenDurable } from './outbox.ts';
import { newProgress, type Progress } from './progress.ts';
import type { Candidate, PreCandidate } from './role.ts';
import { adoptTerm, becomeFollower, changeRole, failForwardedReads } from './role-transitions.ts';
import type { RaftState } from './state.ts';

/**
 * Only a voter campaigns (rule 13), and only if it could lead: it is not quarantined, its disk works, and its version
 * can apply the log.
 */
export function mayCampaign(state: RaftState): boolean {
  return (
    isEligibleVoter(state) &&
    !state.removed &&
    state.hardState.quarantinedUpTo === undefined &&
    state.halted === undefined &&
    state.log.featureLevel <= state.options.supportedFeatureLevel &&
    !state.diskHung &&
    state.receiving?.phase !== 'staging'
  );
}

/**
 * Whether this member is a voter of the active configuration or, while that is uncommitted, of the previous one. A
 * member that holds the entry that removes it may be the only one that can win, and must complete the change (Raft
 * thesis, 4.2.2).
 */
function isEligibleVoter(state: RaftState): boolean {
  const { log, options } = state;
  if (isVoter(log.configuration, options.id)) return true;
  return log.configurationIndex > log.commitIndex && isVoter(log.committedConfiguration.configuration, options.id);
}

/** The election timer ran out. */
export function startPreVote(state: RaftState): void {
  const { hardState, log } = state;
  notice(state, { kind: 'campaign-started', term: term(hardState.term + 1), cause: 'timeout', preVote: true });
  failForwardedReads(state, 'no-leader');
  const votes = new Map<MemberId, boolean>([[state.options.id, true]]);
  changeRole(state, { kind: 'pre-candidate', votes });
  resetElectionTimer(state);
  for (const id of otherVoters(state)) {
    sendMessage(state, id, { kind: 'pre-vote-request', lastIndex: log.lastIndex, lastTerm: log.lastTerm });
  }
  countPreVotes(state, state.role as PreCandidate);
}

/** Responses from voters in lower terms count too, because they refer to the requested term. */
export function onPreVoteResponse(state: RaftState, message: PreVoteResponse): void {
  if (message.term > state.hardState.term) adoptTerm(state, message.term);
  const { role } = state;
  if (role.kind !== 'pre-candidate' || message.candidateTerm !== state.hardState.term + 1) return;
  if (!role.votes.has(message.from)) role.votes.set(message.from, message.granted);
  countPreVotes(state, role);
}

function countPreVotes(state: RaftState, role: PreCandidate): void {
  const outcome = tally(state.log.configuration, (id) => role.votes.get(id));
  if (outcome === 'won') startCampaign(state, 'timeout');
  else if (outcome === 'lost') becomeFollower(state, undefined, 'no-quorum');
}

/** Becomes a candidate: increments the term and votes for itself. That vote counts once it is durable (rule 2). */
export function startCampaign(state: RaftState, cause: CampaignCause): void {
  const { log } = state;
  const self = state.options.id;
  state.hardState = { ...state.hardState, term: term(state.hardState.term + 1), vote: self };
  state.outbox.hardStateChanged = true;
  notice(state, { kind: 'campaign-started', term: state.hardState.term, cause, preVote: false });
  failForwardedReads(state, 'no-leader');
  changeRole(state, { kind: 'candidate', votes: new Map(), ownVoteSeq: state.disk.nextSeq });
  resetElectionTimer(state);
  for (const id of otherVoters(state)) {
    sendWhenDurable(state, id, {
      kind: 'vote-request',
      lastIndex: log.lastIndex,
      lastTerm: log.lastTerm,
      transfer: cause === 'transfer',
    });
  }
}

export function onVoteResponse(state: RaftState, message: VoteResponse): void {
  const { role } = state;
  if (role.kind !== 'candidate') return;
  if (!role.votes.has(message.from)) role.votes.set(message.from, message.granted);
  countVotes(state, role);
}

/** Counts this member's own vote if the write `seq` made it durable. */
export function onOwnVoteDurable(state: RaftState, seq: number): void {
  const { role } = state;
  if (role.kind !== 'candidate' || role.ownVoteSeq > seq || role.votes.has(state.options.id)) return;
  role.votes.set(state.options.id, true);
  countVotes(state, role);
}

function countVotes(state: RaftState, role: Candidate): void {
  const outcome = tally(state.log.configuration, (id) => role.votes.get(id));
  if (outcome === 'won') becomeLeader(state);
  else if (outcome === 'lost') {
    notice(state, { kind: 'election-lost', term: state.hardState.term });
    becomeFollower(state, undefined, 'no-quorum');
  }
}

function becomeLeader(state: RaftState): void {
  const { log, options } = state;
  notice(state, { kind: 'election-won', term: state.hardState.term });
  const next = indexAfter(log.lastIndex);
  const progress = new Map<MemberId, Progress>();
  for (const { id } of log.configuration.members) {
    if (id !== options.id) progress.set(id, newProgress(id, state.incarnations.get(id) ?? 0, next));
  }
  changeRole(state, {
    kind: 'leader',
    firstIndex: next,
    progress,
    departed: new Set(),
    reads: newLeaderReads(),
    uncommittedBytes: 0,
    round: 0,
    heartbeatElapsed: 0,
    quorumElapsed: 0,
    transfer: undefined,
    snapshotBudget: options.snapshotBytesPerTick,
    leaderTicks: 0,
    renewedAt: 0,
  });
  const { role } = state;
  if (role.kind !== 'leader') return;
  // Entries of earlier terms commit only together with an entry of this term (rules 15, 16).
  appendOwn(state, role, entryKinds.empty, new Uint8Array(0));
  broadcastHeartbeat(state, role);
}

function otherVoters(state: RaftState): MemberId[] {
  const { voters, outgoing } = state.log.configuration;
  return [...new Set([...voters, ...outgoing])].filter((id) => id !== state.options.id);
}
