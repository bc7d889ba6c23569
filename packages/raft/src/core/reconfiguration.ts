import { encodeConfiguration } from '../membership/configuration-codec.ts';
import {
  type ChangeRejection,
  changeConfiguration,
  leaveJoint,
  type MembershipChange,
} from '../membership/membership-change.ts';
import { isQuorum } from '../membership/quorum.ts';
import { type Configuration, findMember, isJoint, isVoter } from '../types/configuration.ts';
import { entryKinds, noOrigin } from '../types/entry.ts';
import { indexAfter, type LogIndex } from '../types/log-index.ts';
import type { MemberId } from '../types/member-id.ts';
import { sendHeartbeat } from './heartbeat-sending.ts';
import { addEntry } from './leader-log.ts';
import { emit, sendMessage } from './outbox.ts';
import { newProgress, type Progress } from './progress.ts';
import { hasCommittedInTerm } from './read-index.ts';
import { replicateToAll } from './replication.ts';
import type { Leader } from './role.ts';
import { becomeFollower, endTransfer } from './role-transitions.ts';
import { isTooOld } from './snapshot-flow.ts';
import type { RaftState } from './state.ts';

/**
 * Handles a membership change. It is either rejected with a reason, or appended and in effect immediately (rule 37).
 */
export function onChangeMembership(state: RaftState, id: number, changes: readonly MembershipChange[]): void {
  const { role } = state;
  if (role.kind !== 'leader') {
    reject(state, id, { reason: 'not-leader', message: 'this member is not the leader' });
    return;
  }
  const obstacle = obstacleToChange(state, role);
  if (obstacle !== undefined) {
    reject(state, id, obstacle);
    return;
  }
  const changed = changeConfiguration(state.log.configuration, changes);
  if (!changed.ok) {
    reject(state, id, { reason: 'invalid', message: changed.message });
    return;
  }
  const risk = riskOfChange(state, role, changes, changed.configuration);
  if (risk !== undefined) {
    reject(state, id, risk);
    return;
  }
  const index = appendConfiguration(state, role, changed.configuration);
  emit(state, { kind: 'membership-appended', id, index });
}

function reject(state: RaftState, id: number, rejection: ChangeRejection): void {
  emit(state, { kind: 'membership-rejected', id, rejection });
}

/** One change at a time, and none before this leader has committed in its own term (rule 38). */
function obstacleToChange(state: RaftState, leader: Leader): ChangeRejection | undefined {
  const { log } = state;
  if (!hasCommittedInTerm(state, leader)) {
    return {
      reason: 'not-ready',
      message: `the leader has not committed anything in term ${state.hardState.term} yet: try again`,
    };
  }
  if (log.configurationIndex > log.commitIndex || isJoint(log.configuration)) {
    return {
      reason: 'pending',
      message: `the change at index ${log.configurationIndex} is not complete yet: try again`,
    };
  }
  if (leader.transfer !== undefined) {
    return {
      reason: 'busy',
      message: `leadership is being transferred to member ${leader.transfer.to}: try again`,
    };
  }
  if (state.diskLow) return { reason: 'busy', message: "the leader's disk is almost full: free space first" };
  return undefined;
}

/** Rejects changes that could cost the cluster its quorum, before they are appended (rules 41, 46). */
function riskOfChange(
  state: RaftState,
  leader: Leader,
  changes: readonly MembershipChange[],
  next: Configuration,
): ChangeRejection | undefined {
  for (const change of changes) {
    if (change.kind !== 'promote') continue;
    const progress = leader.progress.get(change.id);
    if (progress !== undefined && isTooOld(state, progress)) {
      return {
        reason: 'not-caught-up',
        message: `member ${change.id} supports feature level ${progress.supportedFeatureLevel}, the cluster is at ${state.log.featureLevel}: upgrade it first`,
      };
    }
    if (progress === undefined || !isCaughtUp(state, progress)) {
      const lag = state.log.lastIndex - (progress?.match ?? 0);
      return {
        reason: 'not-caught-up',
        message: `member ${change.id} lags ${lag} entries or is out of contact: promote it when it has caught up`,
      };
    }
  }
  const healthy = (id: MemberId): boolean => id === state.options.id || isHealthy(state, leader.progress.get(id));
  if (isQuorum(next, healthy)) return undefined;
  const missing = [...new Set([...next.voters, ...next.outgoing])].filter((id) => !healthy(id));
  return {
    reason: 'would-lose-quorum',
    message: `of the resulting voters ${next.voters.join(', ')}, ${missing.join(', ')} cannot be reached or may not count, so the cluster would lose its quorum; bring them back or remove them first`,
  };
}

/**
 * Recently in contact and not quarantined. Stricter than CheckQuorum, so that a change never relies on a failing
 * member.
 */
function isHealthy(state: RaftState, progress: Progress | undefined): boolean {
  if (progress === undefined || progress.quarantined || progress.lost) return false;
  return progress.contactTicks * 2 < state.options.electionTicks;
}

/** Nearly up to date for several consecutive rounds, and in contact (rule 41). */
export function isCaughtUp(state: RaftState, progress: Progress): boolean {
  return isHealthy(state, progress) && progress.caughtUpRounds >= state.options.promotionRounds;
}

function appendConfiguration(state: RaftState, leader: Leader, configuration: Configuration): LogIndex {
  const index = addEntry(state, leader, entryKinds.configuration, encodeConfiguration(configuration), noOrigin);
  emit(state, { kind: 'configuration-changed', configuration, index, committed: false });
  followConfiguration(state, leader);
  replicateToAll(state, leader);
  return index;
}

/** Makes the leader track exactly the members of the active configuration. */
function followConfiguration(state: RaftState, leader: Leader): void {
  const { configuration, lastIndex } = state.log;
  for (const { id } of configuration.members) {
    if (id === state.options.id || leader.progress.has(id)) continue;
    leader.progress.set(id, newProgress(id, state.incarnations.get(id) ?? 0, indexAfter(lastIndex)));
  }
  for (const progress of [...leader.progress.values()]) {
    if (findMember(configuration, progress.id) !== undefined) continue;
    leader.progress.delete(progress.id);
    if (progress.flow.kind === 'snapshot' && progress.flow.snapshotId !== 0) {
      emit(state, { kind: 'close-snapshot', to: progress.id, snapshotId: progress.flow.snapshotId });
    }
    leader.departed.add(progress.id);
  }
  if (leader.transfer !== undefined && !isVoter(configuration, leader.transfer.to)) {
    endTransfer(state, leader, 'aborted', `member ${leader.transfer.to} is no longer a voter`);
  }
}

/**
 * Call after a commit. Any leader leaves a committed joint configuration (rule 40). A leader that is not a voter of the
 * final configuration steps down and sends TimeoutNow to the best follower (rule 42).
 */
export function finishChange(state: RaftState, leader: Leader): void {
  const { log } = state;
  if (log.configurationIndex > log.commitIndex || !hasCommittedInTerm(state, leader)) return;
  if (isJoint(log.configuration)) {
    appendConfiguration(state, leader, leaveJoint(log.configuration));
    return;
  }
  // Notify removed members only after the commit, because an uncommitted removal can be reverted.
  for (const id of leader.departed)
    sendMessage(state, id, { kind: 'removed', configurationIndex: log.configurationIndex });
  leader.departed.clear();
  if (isVoter(log.configuration, state.options.id)) return;
  const successor = bestSuccessor(state, leader);
  // Send the commit index first, so that the successor already knows it.
  for (const progress of leader.progress.values()) sendHeartbeat(state, leader, progress);
  if (successor !== undefined) sendMessage(state, successor, { kind: 'timeout-now' });
  becomeFollower(state, undefined, 'removed');
}

/** The most up-to-date voter that is in contact, has disk space, and runs a version that can lead. */
export function bestSuccessor(state: RaftState, leader: Leader): MemberId | undefined {
  let best: Progress | undefined;
  for (const id of state.log.configuration.voters) {
    const progress = leader.progress.get(id);
    if (progress === undefined || !isHealthy(state, progress) || progress.diskLow || isTooOld(state, progress))
      continue;
    if (progress.flow.kind === 'snapshot') continue;
    if (best === undefined || progress.match > best.match) best = progress;
  }
  return best?.id;
}
