import type { ReadRequest, ReadResponse } from '../contract/message.ts';
import { quorumValue } from '../membership/quorum.ts';
import { higherIndex, type LogIndex } from '../types/log-index.ts';
import type { MemberId } from '../types/member-id.ts';
import { broadcastHeartbeat } from './heartbeat-sending.ts';
import type { ReadBatch } from './leader-reads.ts';
import { emit, notice, sendMessage } from './outbox.ts';
import type { Leader } from './role.ts';
import { failForwardedReads, knownLeader } from './role-transitions.ts';
import type { RaftState } from './state.ts';

/** A linearizable read of one of this member's own clients. */
export function onRead(state: RaftState, id: number): void {
  const { role, forwardedReads } = state;
  if (role.kind === 'leader') {
    if (role.reads.count >= state.options.maxPendingReads) {
      failRead(state, id, 'busy');
      return;
    }
    role.reads.waiting.ids.push(id);
    role.reads.count++;
    flushReads(state, role);
    return;
  }
  const leader = knownLeader(state);
  if (leader === undefined) {
    failRead(state, id, 'no-leader');
    return;
  }
  const pending = forwardedReads.waiting.length + (forwardedReads.inFlight?.ids.length ?? 0);
  if (pending >= state.options.maxPendingReads) {
    failRead(state, id, 'busy');
    return;
  }
  forwardedReads.waiting.push(id);
  requestReadIndex(state, leader);
}

function failRead(state: RaftState, id: number, reason: 'busy' | 'no-leader'): void {
  emit(state, { kind: 'read-failed', ids: [id], reason });
}

/** Sends what is waiting as one request; one request at a time, so that reads batch by themselves under load. */
function requestReadIndex(state: RaftState, leader: MemberId): void {
  const { forwardedReads } = state;
  if (forwardedReads.inFlight !== undefined || forwardedReads.waiting.length === 0) return;
  forwardedReads.inFlight = { token: forwardedReads.nextToken++, ids: forwardedReads.waiting, ticks: 0 };
  forwardedReads.waiting = [];
  sendMessage(state, leader, { kind: 'read-request', token: forwardedReads.inFlight.token });
}

/** Resends lost requests, and fails the reads if the leader does not respond within an election timeout. */
export function tickForwardedReads(state: RaftState, ticks: number): void {
  const { inFlight } = state.forwardedReads;
  if (inFlight === undefined) return;
  const leader = knownLeader(state);
  const before = inFlight.ticks;
  inFlight.ticks += ticks;
  if (leader === undefined || inFlight.ticks >= state.options.electionTicks) {
    failForwardedReads(state, 'no-leader');
    return;
  }
  const period = 2 * state.options.heartbeatTicks;
  if (Math.floor(before / period) !== Math.floor(inFlight.ticks / period)) {
    sendMessage(state, leader, { kind: 'read-request', token: inFlight.token });
  }
}

export function onReadResponse(state: RaftState, message: ReadResponse): void {
  const { forwardedReads, options } = state;
  if (message.requester !== options.incarnation || message.token !== forwardedReads.inFlight?.token) return;
  const { ids } = forwardedReads.inFlight;
  forwardedReads.inFlight = undefined;
  if (message.index === undefined) emit(state, { kind: 'read-failed', ids, reason: 'leader-changed' });
  else emit(state, { kind: 'read-ready', ids, index: message.index });
  const leader = knownLeader(state);
  if (leader === undefined) failForwardedReads(state, 'leader-changed');
  else requestReadIndex(state, leader);
}

/**
 * Handles a follower's ReadIndex request. A member that is not the leader rejects it, so that the follower does not
 * wait.
 */
export function onReadRequest(state: RaftState, message: ReadRequest): void {
  const { role } = state;
  const remote = { from: message.from, token: message.token, requester: message.incarnation };
  if (role.kind !== 'leader' || role.reads.count >= state.options.maxPendingReads) {
    const { from, ...answer } = remote;
    sendMessage(state, from, { kind: 'read-response', ...answer, index: undefined });
    return;
  }
  role.reads.waiting.remote.push(remote);
  role.reads.count++;
  flushReads(state, role);
}

/**
 * Reads wait until an entry of the current term is committed, because the leader may not know older commits yet (rule
 * 31).
 */
export function hasCommittedInTerm(state: RaftState, leader: Leader): boolean {
  return state.log.commitIndex >= leader.firstIndex;
}

/** Starts a heartbeat round for the waiting reads, unless one is in flight. */
export function flushReads(state: RaftState, leader: Leader): void {
  const { reads } = leader;
  if (reads.rounds.length > 0 || batchSize(reads.waiting) === 0 || !hasCommittedInTerm(state, leader)) return;
  broadcastHeartbeat(state, leader);
  assignReads(state, leader);
}

/** The round that has just started, after the waiting reads arrived, confirms them (rule 32). */
export function assignReads(state: RaftState, leader: Leader): void {
  const { reads } = leader;
  if (batchSize(reads.waiting) > 0 && hasCommittedInTerm(state, leader)) {
    reads.rounds.push({ round: leader.round, index: state.log.commitIndex, batch: reads.waiting });
    reads.waiting = { ids: [], remote: [] };
  }
  confirmReads(state, leader);
}

/** Call after heartbeat responses, or when this member alone is the quorum. */
export function confirmReads(state: RaftState, leader: Leader): void {
  const { reads } = leader;
  const confirmed = confirmedRound(state, leader);
  let count = 0;
  while (reads.rounds.length > 0 && (reads.rounds[0] as (typeof reads.rounds)[number]).round <= confirmed) {
    const round = reads.rounds.shift() as (typeof reads.rounds)[number];
    completeBatch(state, leader, round.batch, round.index);
    count += batchSize(round.batch);
  }
  if (count === 0) return;
  reads.count -= count;
  notice(state, { kind: 'reads-confirmed', count, rounds: leader.round });
  flushReads(state, leader);
}

/** The latest heartbeat round that a quorum of voters has acknowledged (rule 33). */
function confirmedRound(state: RaftState, leader: Leader): number {
  const self = state.options.id;
  return quorumValue(state.log.configuration, (id) => {
    if (id === self) return leader.round;
    const progress = leader.progress.get(id);
    return progress === undefined || progress.quarantined ? 0 : progress.ackedRound;
  });
}

function completeBatch(state: RaftState, leader: Leader, batch: ReadBatch, index: LogIndex): void {
  if (batch.ids.length > 0) emit(state, { kind: 'read-ready', ids: batch.ids, index });
  for (const { from, token, requester } of batch.remote) {
    const progress = leader.progress.get(from);
    if (progress !== undefined) progress.awaited = higherIndex(progress.awaited, index);
    sendMessage(state, from, { kind: 'read-response', token, requester, index });
  }
}

function batchSize(batch: ReadBatch): number {
  return batch.ids.length + batch.remote.length;
}
