import { beginTransfer } from './leadership-transfer.ts';
import { notice, sendMessage } from './outbox.ts';
import { bestSuccessor } from './reconfiguration.ts';
import { becomeFollower } from './role-transitions.ts';
import type { RaftState } from './state.ts';

/**
 * Detects a hung disk: a leader that cannot write must not stay leader by heartbeats alone (rule 58). A stall of this
 * process counts as one tick, because the disk's response may be queued behind it.
 */
export function tickDisk(state: RaftState, ticks: number): void {
  const { disk, options } = state;
  disk.tick(ticks);
  if (state.diskHung || disk.oldestAge < options.hungDiskTicks) return;
  state.diskHung = true;
  notice(state, { kind: 'disk-hung', seq: disk.firstPending, ticks: disk.oldestAge });
  const { role } = state;
  if (role.kind !== 'leader') return;
  const successor = bestSuccessor(state, role);
  if (successor !== undefined) sendMessage(state, successor, { kind: 'timeout-now' });
  becomeFollower(state, undefined, 'hung-disk');
}

/** Call when a write has completed. */
export function noteDiskProgress(state: RaftState): void {
  if (!state.diskHung || state.disk.oldestAge >= state.options.hungDiskTicks) return;
  state.diskHung = false;
  notice(state, { kind: 'disk-recovered' });
}

/** A leader that is low on disk space transfers leadership to a voter that is not (rule 55). */
export function onDiskSpace(state: RaftState, low: boolean): void {
  state.diskLow = low;
  const { role } = state;
  if (!low || role.kind !== 'leader' || role.transfer !== undefined) return;
  const successor = bestSuccessor(state, role);
  if (successor !== undefined) beginTransfer(state, role, successor);
}
