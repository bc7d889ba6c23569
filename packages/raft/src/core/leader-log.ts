import { noOrigin, type Origin } from '../types/entry.ts';
import { frameEntry } from '../types/entry-frame.ts';
import { indexAfter, type LogIndex } from '../types/log-index.ts';
import { replicateToAll } from './replication.ts';
import type { Leader } from './role.ts';
import type { RaftState } from './state.ts';

/** Appends an entry of the current term to the leader's log. The caller replicates it. */
export function addEntry(
  state: RaftState,
  leader: Leader,
  kind: number,
  payload: Uint8Array,
  origin: Origin,
): LogIndex {
  const index = indexAfter(state.log.lastIndex);
  const place = { index, term: state.hardState.term, kind };
  const entry = frameEntry(place, origin, payload, state.options.checksum);
  state.log.append(entry);
  state.outbox.entries.push(entry);
  leader.uncommittedBytes += entry.frame.length;
  return index;
}

/** Appends an entry that the leader itself created, and replicates it. */
export function appendOwn(state: RaftState, leader: Leader, kind: number, payload: Uint8Array): LogIndex {
  const index = addEntry(state, leader, kind, payload, noOrigin);
  replicateToAll(state, leader);
  return index;
}
