import type { Effect } from '../contract/effect.ts';
import type { Event, EventKind } from '../contract/event.ts';
import type { MemberId } from '../types/member-id.ts';
import { deliverCommitted, onApplied, onEntriesToApply } from './applying.ts';
import { mayCampaign, onOwnVoteDurable, startPreVote } from './campaign.ts';
import { advanceCommit } from './commit.ts';
import { maybeCheckpoint, onCheckpointed } from './compacting.ts';
import { noteDiskProgress, onDiskSpace, tickDisk } from './disk-health.ts';
import { shortenElectionTimeout } from './election-timeout.ts';
import { tickLeader } from './leader-tick.ts';
import { maybeSendTimeoutNow, onTransfer } from './leadership-transfer.ts';
import { onMessage } from './message-dispatch.ts';
import { collectEffects, emit, notice } from './outbox.ts';
import { becomeProbe } from './progress.ts';
import { onPropose } from './proposing.ts';
import { maybeLeaveQuarantine } from './quarantine.ts';
import { onRead, tickForwardedReads } from './read-index.ts';
import { onChangeMembership } from './reconfiguration.ts';
import { onEntriesForPeer } from './replication.ts';
import { becomeFollower, knownLeader } from './role-transitions.ts';
import { onChunkStored, onSnapshotDamaged, onSnapshotStaged } from './snapshot-receiving.ts';
import { onChunkLoaded, onSnapshotOpened, onSnapshotUnavailable } from './snapshot-sending.ts';
import type { RaftState } from './state.ts';

export interface Step {
  readonly state: RaftState;
  /** In the order documented at `Effect`. */
  readonly effects: readonly Effect[];
}

/**
 * Processes one event. Deterministic: no clock, no randomness, no I/O. The state is modified in place and returned for
 * the next step. Throws a BrokenInvariant if safety is in doubt; the process must then exit without executing any
 * effect of this step.
 */
export function step(state: RaftState, event: Event): Step {
  const handle = handlers[event.kind] as (state: RaftState, event: Event) => void;
  handle(state, event);
  announceRole(state);
  return { state, effects: collectEffects(state) };
}

type Handlers = { readonly [K in EventKind]: (state: RaftState, event: Extract<Event, { kind: K }>) => void };

const handlers: Handlers = {
  tick: (state, event) => onTick(state, event.elapsedTicks),
  message: (state, event) => onMessage(state, event.message),
  persisted: (state, event) => onPersisted(state, event.seq),
  applied: (state, event) => {
    onApplied(state, event.index);
    maybeCheckpoint(state);
  },
  checkpointed: (state, event) => onCheckpointed(state, event.index),
  'entries-read': onEntriesRead,
  'snapshot-opened': onSnapshotOpened,
  'snapshot-unavailable': (state, event) => onSnapshotUnavailable(state, event.to),
  'chunk-loaded': onChunkLoaded,
  'chunk-stored': (state, event) => onChunkStored(state, event.snapshotId, event.nextOffset),
  'snapshot-staged': (state, event) => onSnapshotStaged(state, event.snapshotId),
  'snapshot-damaged': (state, event) => onSnapshotDamaged(state, event.snapshotId),
  propose: (state, event) => onPropose(state, event.proposals),
  read: (state, event) => onRead(state, event.id),
  'change-membership': (state, event) => onChangeMembership(state, event.id, event.changes),
  transfer: (state, event) => onTransfer(state, event.to),
  'peer-down': (state, event) => onPeerDown(state, event.peer),
  'peer-near': (state, event) => onPeerNear(state, event.peer, event.near),
  'disk-space': (state, event) => onDiskSpace(state, event.low),
};

/**
 * After a stall the election timer advances by only one tick, because the leader's messages may be queued. Everything
 * that expires counts the full time.
 */
function onTick(state: RaftState, elapsed: number): void {
  const ticks = elapsed > state.options.stallTicks ? 1 : elapsed;
  state.leaderContactTicks += elapsed;
  state.electionElapsed += ticks;
  tickDisk(state, ticks);
  const { role } = state;
  if (role.kind === 'leader') {
    tickLeader(state, role, ticks, elapsed);
    return;
  }
  tickForwardedReads(state, ticks);
  if (state.electionElapsed >= state.electionTimeout && mayCampaign(state)) startPreVote(state);
}

function onPersisted(state: RaftState, seq: number): void {
  state.disk.complete(seq);
  noteDiskProgress(state);
  onOwnVoteDurable(state, seq);
  if (state.role.kind === 'leader') {
    advanceCommit(state, state.role);
    if (state.role.kind === 'leader') maybeSendTimeoutNow(state, state.role);
  }
  deliverCommitted(state);
  maybeLeaveQuarantine(state);
}

function onEntriesRead(state: RaftState, event: Extract<Event, { kind: 'entries-read' }>): void {
  if (event.reader === 'apply') {
    onEntriesToApply(state, event.entries);
    return;
  }
  const { role } = state;
  const progress = role.kind === 'leader' ? role.progress.get(event.reader) : undefined;
  if (role.kind === 'leader' && progress !== undefined) onEntriesForPeer(state, role, progress, event.entries);
}

/**
 * Handles a hint from the transport. A follower soon starts a pre-vote, which the others reject if the hint was wrong.
 */
function onPeerDown(state: RaftState, peer: MemberId): void {
  const { role } = state;
  if (role.kind === 'leader') {
    const progress = role.progress.get(peer);
    if (progress === undefined) return;
    progress.lost = true;
    if (progress.flow.kind !== 'replicate') return;
    becomeProbe(progress);
    notice(state, { kind: 'peer-state', peer, state: 'probe' });
    return;
  }
  if (role.kind !== 'follower' || role.leader !== peer) return;
  becomeFollower(state, undefined, 'higher-term');
  shortenElectionTimeout(state, peer);
}

function onPeerNear({ role }: RaftState, peer: MemberId, near: boolean): void {
  const progress = role.kind === 'leader' ? role.progress.get(peer) : undefined;
  if (progress !== undefined) progress.near = near;
}

function announceRole(state: RaftState): void {
  const { announced, hardState, role } = state;
  const leader = knownLeader(state);
  if (announced.role === role.kind && announced.term === hardState.term && announced.leader === leader) return;
  state.announced = { role: role.kind, term: hardState.term, leader };
  emit(state, { kind: 'role-changed', ...state.announced });
}
