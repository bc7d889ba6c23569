import type { Forward, ForwardRejected, ProposalRejection } from '../contract/message.ts';
import { isQuorum } from '../membership/quorum.ts';
import { entryKinds, type Proposal, type ProposalId } from '../types/entry.ts';
import { entryFrameOverheadBytes } from '../types/entry-frame.ts';
import { addEntry } from './leader-log.ts';
import { emit, sendMessage } from './outbox.ts';
import { replicateToAll } from './replication.ts';
import type { Leader } from './role.ts';
import { knownLeader } from './role-transitions.ts';
import type { RaftState } from './state.ts';

/** Handles proposals from this member's own clients. */
export function onPropose(state: RaftState, proposals: readonly Proposal[]): void {
  const { role } = state;
  if (role.kind === 'leader') {
    for (const [reason, ids] of take(state, role, proposals)) rejectLocally(state, ids, reason);
    return;
  }
  const leader = knownLeader(state);
  if (leader === undefined) {
    rejectLocally(state, proposals.map(idOf), 'no-leader');
    return;
  }
  const small = proposals.filter(({ payload }) => payload.length <= state.options.maxProposalBytes);
  if (small.length < proposals.length) {
    const large = proposals.filter((proposal) => !small.includes(proposal));
    rejectLocally(state, large.map(idOf), 'too-large');
  }
  for (const part of parts(small, state.options.maxAppendBytes)) {
    sendMessage(state, leader, { kind: 'forward', proposals: part });
  }
}

/** Handles proposals that a follower forwarded with their IDs (rule 63). */
export function onForward(state: RaftState, message: Forward): void {
  const { role } = state;
  if (role.kind !== 'leader') {
    const ids = message.proposals.map(idOf);
    sendMessage(state, message.from, { kind: 'forward-rejected', ids, reason: 'not-leader' });
    return;
  }
  const rejected = take(state, role, message.proposals);
  const progress = role.progress.get(message.from);
  if (progress !== undefined) progress.awaited = state.log.lastIndex;
  for (const [reason, ids] of rejected) {
    sendMessage(state, message.from, { kind: 'forward-rejected', ids, reason });
  }
}

export function onForwardRejected(state: RaftState, message: ForwardRejected): void {
  reject(state, message.ids, message.reason, false);
}

/** Appends the acceptable proposals, and returns the rejected ones by reason. */
function take(
  state: RaftState,
  leader: Leader,
  proposals: readonly Proposal[],
): ReadonlyMap<ProposalRejection, ProposalId[]> {
  const rejected = new Map<ProposalRejection, ProposalId[]>();
  const closed = blanketRejection(state, leader);
  for (const proposal of proposals) {
    const isExempt = closed === 'disk-full' && state.options.acceptsOnLowDisk?.(proposal.payload) === true;
    const reason = (isExempt ? undefined : closed) ?? rejectionOf(state, leader, proposal);
    if (reason === undefined) addEntry(state, leader, entryKinds.command, proposal.payload, proposal);
    else {
      const ids = rejected.get(reason);
      if (ids === undefined) rejected.set(reason, [idOf(proposal)]);
      else ids.push(idOf(proposal));
    }
  }
  replicateToAll(state, leader);
  return rejected;
}

/** The reason, if any, for which the leader currently rejects all proposals. */
function blanketRejection(state: RaftState, leader: Leader): ProposalRejection | undefined {
  if (leader.transfer !== undefined) return 'transferring';
  if (state.diskLow || !quorumHasSpace(state, leader)) return 'disk-full';
  return undefined;
}

/** Rejects overload before appending (rule 68). An idle leader accepts any proposal within the size limit. */
function rejectionOf(state: RaftState, leader: Leader, proposal: Proposal): ProposalRejection | undefined {
  const { maxProposalBytes, maxUncommittedBytes } = state.options;
  if (proposal.payload.length > maxProposalBytes) return 'too-large';
  const bytes = leader.uncommittedBytes + proposal.payload.length + entryFrameOverheadBytes;
  return leader.uncommittedBytes > 0 && bytes > maxUncommittedBytes ? 'busy' : undefined;
}

function quorumHasSpace(state: RaftState, leader: Leader): boolean {
  let allHaveSpace = true;
  for (const progress of leader.progress.values()) if (progress.diskLow) allHaveSpace = false;
  return allHaveSpace || isQuorum(state.log.configuration, (id) => leader.progress.get(id)?.diskLow !== true);
}

function rejectLocally(state: RaftState, ids: readonly ProposalId[], reason: ProposalRejection): void {
  reject(state, ids, reason, true);
}

function reject(state: RaftState, ids: readonly ProposalId[], reason: ProposalRejection, certain: boolean): void {
  emit(state, { kind: 'proposals-rejected', ids, reason, certain, leader: knownLeader(state) });
}

function idOf({ session, sequence }: Proposal): ProposalId {
  return { session, sequence };
}

/** Consecutive parts of at most `maxBytes` of payload, of at least one proposal each. */
function parts(proposals: readonly Proposal[], maxBytes: number): Proposal[][] {
  const result: Proposal[][] = [];
  let part: Proposal[] = [];
  let bytes = 0;
  for (const proposal of proposals) {
    bytes += proposal.payload.length;
    if (part.length > 0 && bytes > maxBytes) {
      result.push(part);
      part = [];
      bytes = proposal.payload.length;
    }
    part.push(proposal);
  }
  if (part.length > 0) result.push(part);
  return result;
}
