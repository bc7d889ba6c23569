import type { TransferOutcome } from '../contract/effect.ts';
import type { StepDownCause } from '../contract/notice.ts';
import { assertInvariant } from '../types/invariant.ts';
import type { MemberId } from '../types/member-id.ts';
import type { Term } from '../types/term.ts';
import { resetElectionTimer } from './election-timeout.ts';
import type { ReadBatch } from './leader-reads.ts';
import { emit, notice, sendMessage } from './outbox.ts';
import { type Leader, type Role, roleTransitions } from './role.ts';
import type { RaftState } from './state.ts';

/** The only place where a role changes. */
export function changeRole(state: RaftState, role: Role): void {
  const before = state.role.kind;
  assertInvariant(
    roleTransitions[before].includes(role.kind),
    () => `member ${state.options.id} went from ${before} to ${role.kind} in term ${state.hardState.term}`,
  );
  state.role = role;
}

/** The leader that this member knows, which may be itself. */
export function knownLeader(state: RaftState): MemberId | undefined {
  const { role } = state;
  if (role.kind === 'leader') return state.options.id;
  return role.kind === 'follower' ? role.leader : undefined;
}

/** Moves to a higher term, with no vote and no leader. Messages of that term wait until it is durable. */
export function adoptTerm(state: RaftState, term: Term): void {
  state.hardState = { ...state.hardState, term, vote: undefined };
  state.outbox.hardStateChanged = true;
  if (state.role.kind === 'candidate') notice(state, { kind: 'election-lost', term });
  becomeFollower(state, undefined, 'higher-term');
}

/**
 * Becomes a follower in the current term, after losing, stepping down or discovering the leader. Keeps the vote (rule
 * 3).
 */
export function becomeFollower(state: RaftState, leader: MemberId | undefined, cause: StepDownCause): void {
  const { role } = state;
  if (role.kind === 'follower' && role.leader === leader) return;
  if (role.kind === 'leader') stepDown(state, role, cause);
  failForwardedReads(state, 'leader-changed');
  changeRole(state, { kind: 'follower', leader });
  if (role.kind !== 'follower') resetElectionTimer(state);
}

/** Handles contact from the current leader. Only this and a granted vote keep a member from campaigning (rule 6). */
export function onLeaderContact(state: RaftState, leader: MemberId): void {
  if (state.role.kind !== 'follower' || state.role.leader !== leader) {
    assertInvariant(
      state.role.kind !== 'leader',
      () => `two leaders in term ${state.hardState.term}: ${leader} and this`,
    );
    if (state.role.kind === 'candidate') notice(state, { kind: 'election-lost', term: state.hardState.term });
    becomeFollower(state, leader, 'higher-term');
  }
  resetElectionTimer(state);
  state.leaderContactTicks = 0;
}

function stepDown(state: RaftState, leader: Leader, cause: StepDownCause): void {
  const { reads } = leader;
  for (const round of reads.rounds) failBatch(state, round.batch);
  failBatch(state, reads.waiting);
  for (const progress of leader.progress.values()) {
    const { flow } = progress;
    if (flow.kind === 'snapshot' && flow.snapshotId !== 0) {
      emit(state, { kind: 'close-snapshot', to: progress.id, snapshotId: flow.snapshotId });
    }
  }
  if (leader.transfer !== undefined) {
    const over = cause === 'higher-term' && leader.transfer.sent;
    endTransfer(
      state,
      leader,
      over ? 'handed-over' : 'aborted',
      over ? 'a newer term began' : `stepped down: ${cause}`,
    );
  }
  state.leaderContactTicks = 0;
  notice(state, { kind: 'stepped-down', term: state.hardState.term, cause });
}

export function endTransfer(state: RaftState, leader: Leader, outcome: TransferOutcome, message: string): void {
  if (leader.transfer === undefined) return;
  emit(state, { kind: 'transfer-ended', to: leader.transfer.to, outcome, message });
  leader.transfer = undefined;
}

/** Every read gets a response, even if it is a failure (rule 35). */
function failBatch(state: RaftState, batch: ReadBatch): void {
  if (batch.ids.length > 0) emit(state, { kind: 'read-failed', ids: batch.ids, reason: 'leader-changed' });
  for (const remote of batch.remote) {
    sendMessage(state, remote.from, {
      kind: 'read-response',
      token: remote.token,
      requester: remote.requester,
      index: undefined,
    });
  }
}

export function failForwardedReads(state: RaftState, reason: 'leader-changed' | 'no-leader'): void {
  const { forwardedReads } = state;
  const ids = [...(forwardedReads.inFlight?.ids ?? []), ...forwardedReads.waiting];
  forwardedReads.inFlight = undefined;
  forwardedReads.waiting = [];
  if (ids.length > 0) emit(state, { kind: 'read-failed', ids, reason });
}
