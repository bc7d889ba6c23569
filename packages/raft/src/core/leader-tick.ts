import { encodeFeatureLevel } from '../log/feature-level.ts';
import { isQuorum } from '../membership/quorum.ts';
import { entryKinds } from '../types/entry.ts';
import { broadcastHeartbeat } from './heartbeat-sending.ts';
import { appendOwn } from './leader-log.ts';
import { beginTransfer, tickTransfer } from './leadership-transfer.ts';
import { assignReads, hasCommittedInTerm } from './read-index.ts';
import { bestSuccessor } from './reconfiguration.ts';
import type { Leader } from './role.ts';
import { becomeFollower } from './role-transitions.ts';
import { tickSnapshots } from './snapshot-sending.ts';
import type { RaftState } from './state.ts';

/** Election timeouts between two attempts to raise the term for a quarantined voter. */
const renewalPause = 10;

/** Handles a tick on the leader. `ticks` counts a stall as one tick; `elapsed` counts all of it. */
export function tickLeader(state: RaftState, leader: Leader, ticks: number, elapsed: number): void {
  const { options } = state;
  leader.leaderTicks += elapsed;
  leader.heartbeatElapsed += ticks;
  leader.quorumElapsed += ticks;
  for (const progress of leader.progress.values()) progress.contactTicks += ticks;
  if (elapsed > options.stallTicks) {
    // After a stall, the peers get one heartbeat round to respond before the quorum check.
    leader.quorumElapsed = Math.min(leader.quorumElapsed, options.electionTicks - 2 * options.heartbeatTicks);
  }
  if (leader.quorumElapsed >= options.electionTicks && !keepsQuorum(state, leader)) {
    becomeFollower(state, undefined, 'no-quorum');
    return;
  }
  if (leader.heartbeatElapsed >= options.heartbeatTicks) {
    broadcastHeartbeat(state, leader);
    assignReads(state, leader);
    raiseFeatureLevel(state, leader);
  }
  tickTransfer(state, leader, ticks);
  tickSnapshots(state, leader, ticks);
  if (leader.transfer === undefined) considerTransfer(state, leader);
}

/** CheckQuorum: a leader steps down if a majority has not responded (rule 10). */
function keepsQuorum(state: RaftState, leader: Leader): boolean {
  leader.quorumElapsed = 0;
  const kept = isQuorum(state.log.configuration, (id) => {
    if (id === state.options.id) return true;
    const progress = leader.progress.get(id);
    return progress?.recentActive === true && !progress.quarantined;
  });
  for (const progress of leader.progress.values()) progress.recentActive = false;
  return kept;
}

/** As soon as every voter supports a higher level, one logged entry raises it for all (rule 70). */
function raiseFeatureLevel(state: RaftState, leader: Leader): void {
  const { log, options } = state;
  if (log.featureLevel >= options.supportedFeatureLevel || !hasCommittedInTerm(state, leader)) return;
  let common = options.supportedFeatureLevel;
  for (const id of [...log.configuration.voters, ...log.configuration.outgoing]) {
    if (id === options.id) continue;
    common = Math.min(common, leader.progress.get(id)?.supportedFeatureLevel ?? 0);
  }
  if (common > log.featureLevel) {
    appendOwn(state, leader, entryKinds.featureLevel, encodeFeatureLevel(common));
  }
}

/** Starts a leadership transfer if this version cannot apply the log, or a quarantined voter needs a new term. */
function considerTransfer(state: RaftState, leader: Leader): void {
  if (state.halted !== undefined) {
    const successor = bestSuccessor(state, leader);
    if (successor !== undefined) beginTransfer(state, leader, successor);
    return;
  }
  if (!hasCommittedInTerm(state, leader)) return;
  if (
    leader.leaderTicks - leader.renewedAt >= renewalPause * state.options.electionTicks &&
    wantsNewTerm(state, leader)
  ) {
    leader.renewedAt = leader.leaderTicks;
    const successor = bestSuccessor(state, leader);
    if (successor !== undefined) beginTransfer(state, leader, successor);
  }
}

/**
 * A quarantined voter that has caught up still needs a later term. Until then the cluster tolerates one failure fewer
 * (rule 57).
 */
function wantsNewTerm(state: RaftState, leader: Leader): boolean {
  return state.log.configuration.voters.some((id) => {
    const progress = leader.progress.get(id);
    if (progress?.quarantined !== true || progress.lostPromise) return false;
    return progress.match >= state.log.commitIndex;
  });
}
