import { emit } from './outbox.ts';
import type { RaftState } from './state.ts';

/**
 * Discards an incoming snapshot that the log has overtaken, and returns whether it did. Does nothing while a chunk is
 * being stored, because the driver would keep that chunk.
 */
export function dropOvertaken(state: RaftState): boolean {
  const { receiving, log } = state;
  if (receiving?.phase !== 'receiving' || receiving.snapshot.base.index > log.commitIndex) return false;
  emit(state, { kind: 'discard-snapshot', snapshotId: receiving.snapshot.snapshotId });
  state.receiving = undefined;
  return true;
}
