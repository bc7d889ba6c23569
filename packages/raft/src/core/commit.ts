import { quorumValue } from '../membership/quorum.ts';
import type { LogIndex } from '../types/log-index.ts';
import { logIndex } from '../types/log-index.ts';
import type { MemberId } from '../types/member-id.ts';
import { deliverCommitted } from './applying.ts';
import { emit } from './outbox.ts';
import { dropOvertaken } from './overtaken-snapshot.ts';
import { maybeLeaveQuarantine } from './quarantine.ts';
import { flushReads } from './read-index.ts';
import { finishChange } from './reconfiguration.ts';
import { broadcastCommit } from './replication.ts';
import type { Leader } from './role.ts';
import type { RaftState } from './state.ts';

/**
 * The highest index that is durable on a quorum of the active configuration. The leader counts only what is on its own
 * disk (rule 21), and does not count itself if it is no longer a voter (rule 42).
 */
function quorumIndex(state: RaftState, leader: Leader): LogIndex {
  const self = state.options.id;
  const reached = (id: MemberId): number => {
    if (id === self) return state.disk.durableIndex;
    const progress = leader.progress.get(id);
    return progress === undefined || progress.quarantined ? 0 : progress.match;
  };
  return logIndex(quorumValue(state.log.configuration, reached));
}

/**
 * Only entries of the current term commit by counting replicas; older ones commit with them (Raft paper, 5.4.2; rule
 * 15).
 */
export function advanceCommit(state: RaftState, leader: Leader): void {
  const { log } = state;
  const index = quorumIndex(state, leader);
  if (index <= log.commitIndex || log.termAt(index) !== state.hardState.term) return;
  releaseUncommitted(state, leader, index);
  commitTo(state, index);
  finishChange(state, leader);
  if (state.role.kind !== 'leader') return;
  broadcastCommit(state, leader);
  flushReads(state, leader);
}

/** Advances the commit index to `index`. */
export function commitTo(state: RaftState, index: LogIndex): void {
  const { log } = state;
  if (index <= log.commitIndex) return;
  log.commitIndex = index;
  dropOvertaken(state);
  reportConfiguration(state);
  deliverCommitted(state);
  maybeLeaveQuarantine(state);
}

/** Notifies the driver when the active configuration has been committed. */
function reportConfiguration(state: RaftState): void {
  const { log } = state;
  const { index, configuration } = log.committedConfiguration;
  if (index <= state.reportedCommitted) return;
  state.reportedCommitted = index;
  if (index === log.configurationIndex) {
    emit(state, { kind: 'configuration-changed', configuration, index, committed: true });
  }
}

function releaseUncommitted(state: RaftState, leader: Leader, to: LogIndex): void {
  const { log } = state;
  for (let index = Math.max(log.commitIndex + 1, leader.firstIndex); index <= to; index++) {
    leader.uncommittedBytes -= log.cache.get(logIndex(index))?.frame.length ?? 0;
  }
}
