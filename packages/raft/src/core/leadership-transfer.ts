import type { TimeoutNow } from '../contract/message.ts';
import { isVoter } from '../types/configuration.ts';
import type { MemberId } from '../types/member-id.ts';
import { mayCampaign, startCampaign } from './campaign.ts';
import { emit, notice, sendMessage } from './outbox.ts';
import { replicate } from './replication.ts';
import type { Leader } from './role.ts';
import { endTransfer } from './role-transitions.ts';
import type { RaftState } from './state.ts';

/** Handles a request to transfer leadership. */
export function onTransfer(state: RaftState, to: MemberId): void {
  const { role } = state;
  const fault = role.kind === 'leader' ? validateTransferTarget(state, role, to) : 'this member is not the leader';
  if (role.kind !== 'leader' || fault !== undefined) {
    emit(state, { kind: 'transfer-ended', to, outcome: 'refused', message: fault ?? '' });
    return;
  }
  beginTransfer(state, role, to);
}

function validateTransferTarget(state: RaftState, leader: Leader, to: MemberId): string | undefined {
  if (to === state.options.id) return 'this member is already the leader';
  if (!isVoter(state.log.configuration, to)) return `member ${to} is not a voter`;
  if (leader.transfer !== undefined) return `a transfer to member ${leader.transfer.to} is in progress`;
  const progress = leader.progress.get(to);
  if (progress === undefined || progress.contactTicks >= state.options.electionTicks) {
    return `member ${to} has not responded within an election timeout`;
  }
  if (progress.quarantined) return `member ${to} is quarantined`;
  // A snapshot takes longer than proposals may be blocked.
  return progress.flow.kind === 'snapshot' ? `member ${to} is being sent a snapshot` : undefined;
}

/** Blocks proposals so that the target can catch up. The transfer ends after at most one election timeout (rule 14). */
export function beginTransfer(state: RaftState, leader: Leader, to: MemberId): void {
  leader.transfer = { to, elapsed: 0, sent: false };
  notice(state, { kind: 'transfer-started', to });
  const progress = leader.progress.get(to);
  if (progress === undefined) return;
  replicate(state, leader, progress);
  maybeSendTimeoutNow(state, leader);
}

/**
 * Sends TimeoutNow once the target has the whole log. Voters then grant it their votes although they know this leader.
 */
export function maybeSendTimeoutNow(state: RaftState, leader: Leader): void {
  const { transfer } = leader;
  if (transfer === undefined || transfer.sent) return;
  if (leader.progress.get(transfer.to)?.match !== state.log.lastIndex) return;
  transfer.sent = true;
  sendMessage(state, transfer.to, { kind: 'timeout-now' });
}

export function tickTransfer(state: RaftState, leader: Leader, ticks: number): void {
  const { transfer } = leader;
  if (transfer === undefined) return;
  transfer.elapsed += ticks;
  if (transfer.elapsed >= state.options.electionTicks) {
    endTransfer(state, leader, 'timed-out', `member ${transfer.to} did not take over within an election timeout`);
  }
}

/** The leader asks this member to take over. */
export function onTimeoutNow(state: RaftState, message: TimeoutNow): void {
  if (state.role.kind !== 'follower' && state.role.kind !== 'pre-candidate') return;
  if (message.term !== state.hardState.term || !mayCampaign(state)) return;
  startCampaign(state, 'transfer');
}
