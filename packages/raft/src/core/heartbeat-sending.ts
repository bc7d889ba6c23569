import { lowerIndex } from '../types/log-index.ts';
import { sendMessage } from './outbox.ts';
import type { Progress } from './progress.ts';
import type { Leader } from './role.ts';
import type { RaftState } from './state.ts';

/** Starts a new heartbeat round. Heartbeats go to all peers and never wait for replication. */
export function broadcastHeartbeat(state: RaftState, leader: Leader): void {
  leader.round++;
  leader.heartbeatElapsed = 0;
  for (const progress of leader.progress.values()) sendHeartbeat(state, leader, progress);
}

/** Sends a heartbeat of the current round. */
export function sendHeartbeat(state: RaftState, leader: Leader, progress: Progress): void {
  sendMessage(state, progress.id, {
    kind: 'heartbeat',
    commit: lowerIndex(state.log.commitIndex, progress.match),
    round: leader.round,
    lostPromise: progress.lostPromise,
  });
}
