import type { Message, MessageKind, Removed } from '../contract/message.ts';
import { findMember } from '../types/configuration.ts';
import { beforeLog, higherIndex, indexAfter, type LogIndex } from '../types/log-index.ts';
import { onPreVoteResponse, onVoteResponse } from './campaign.ts';
import { onAppend, onCommitNotice, onHeartbeat } from './follower-append.ts';
import { onAppendAccepted, onAppendRejected, onHeartbeatResponse } from './follower-responses.ts';
import { onTimeoutNow } from './leadership-transfer.ts';
import { notice, sendMessage } from './outbox.ts';
import type { Progress } from './progress.ts';
import { onForward, onForwardRejected } from './proposing.ts';
import { onReadRequest, onReadResponse } from './read-index.ts';
import type { Leader } from './role.ts';
import { adoptTerm } from './role-transitions.ts';
import { onSnapshotChunk, onSnapshotOffer } from './snapshot-receiving.ts';
import { onSnapshotProgress, reoffer } from './snapshot-sending.ts';
import type { RaftState } from './state.ts';
import { onPreVoteRequest, onVoteRequest } from './voting.ts';

/** Handles a message from a peer, and drops stale or misaddressed ones. */
export function onMessage(state: RaftState, message: Message): void {
  if (message.to !== state.options.id || message.from === state.options.id) {
    notice(state, { kind: 'bad-message', peer: message.from, reason: `from ${message.from} to ${message.to}` });
    return;
  }
  if (!isFromCurrentIncarnation(state, message)) return;
  const { role } = state;
  if (role.kind === 'leader') {
    const progress = role.progress.get(message.from);
    if (progress !== undefined) noteProcess(state, progress, message.incarnation);
  }
  dispatch(state, message);
}

/** Messages of an earlier incarnation are dropped: the peer may since have lost what it acknowledged (rule 23). */
function isFromCurrentIncarnation(state: RaftState, message: Message): boolean {
  const known = state.incarnations.get(message.from);
  if (known === message.incarnation) return true;
  if (known !== undefined && message.incarnation < known) {
    notice(state, { kind: 'stale-incarnation', peer: message.from, incarnation: message.incarnation });
    return false;
  }
  state.incarnations.set(message.from, message.incarnation);
  if (known !== undefined)
    notice(state, { kind: 'peer-restarted', peer: message.from, incarnation: message.incarnation });
  return true;
}

function noteProcess(state: RaftState, progress: Progress, incarnation: number): void {
  progress.lost = false;
  if (progress.incarnation === incarnation) return;
  if (progress.incarnation !== 0) {
    // The new process must acknowledge everything again.
    progress.promised = higherIndex(progress.promised, progress.match);
    progress.match = beforeLog;
    progress.ackedRound = 0;
    progress.caughtUpRounds = 0;
    progress.supportedFeatureLevel = undefined;
    reoffer(state, progress);
    progress.next = probeIndexAfterRestart(state, progress);
  }
  progress.incarnation = incarnation;
}

/**
 * The index at which to probe a restarted peer: after what it acknowledged or, if that is unknown or compacted, at the
 * end of the log. Probing from the start of the log would always trigger a snapshot (rule 50).
 */
function probeIndexAfterRestart({ log }: RaftState, { promised }: Progress): LogIndex {
  const isAnchor = promised > beforeLog && log.termAt(promised) !== undefined;
  return indexAfter(isAnchor ? promised : log.lastIndex);
}

/** Message kinds that are valid in any term, or whose handlers check the term themselves. */
type AnyTerm = Extract<
  Message,
  {
    kind:
      | 'pre-vote-request'
      | 'pre-vote-response'
      | 'vote-request'
      | 'read-request'
      | 'read-response'
      | 'forward'
      | 'forward-rejected'
      | 'removed';
  }
>;
type ToLeader = Extract<
  Message,
  { kind: 'append-accepted' | 'append-rejected' | 'heartbeat-response' | 'snapshot-progress' }
>;
type WithinTerm = Exclude<Message, AnyTerm>;
type ToMember = Exclude<WithinTerm, ToLeader>;

type Handler<M> = (state: RaftState, message: M) => void;

const inAnyTerm: { readonly [K in AnyTerm['kind']]: Handler<Extract<AnyTerm, { kind: K }>> } = {
  'pre-vote-request': onPreVoteRequest,
  'pre-vote-response': onPreVoteResponse,
  'vote-request': onVoteRequest,
  'read-request': onReadRequest,
  'read-response': onReadResponse,
  forward: onForward,
  'forward-rejected': onForwardRejected,
  removed: onRemoved,
};

const withinTerm: { readonly [K in ToMember['kind']]: Handler<Extract<ToMember, { kind: K }>> } = {
  append: onAppend,
  'commit-notice': onCommitNotice,
  heartbeat: onHeartbeat,
  'snapshot-offer': onSnapshotOffer,
  'snapshot-chunk': onSnapshotChunk,
  'timeout-now': onTimeoutNow,
  'vote-response': onVoteResponse,
  'newer-term': () => undefined,
};

type LeaderHandler<M> = (state: RaftState, leader: Leader, progress: Progress, message: M) => void;

const atLeader: { readonly [K in ToLeader['kind']]: LeaderHandler<Extract<ToLeader, { kind: K }>> } = {
  'append-accepted': onAppendAccepted,
  'append-rejected': onAppendRejected,
  'heartbeat-response': onHeartbeatResponse,
  'snapshot-progress': onSnapshotProgress,
};

function dispatch(state: RaftState, message: Message): void {
  if (isKeyOf(inAnyTerm, message.kind)) {
    (inAnyTerm[message.kind] as Handler<Message>)(state, message);
    return;
  }
  if (message.term > state.hardState.term) adoptTerm(state, message.term);
  if (message.term < state.hardState.term) {
    respondToOldTerm(state, message);
  } else if (isKeyOf(atLeader, message.kind)) {
    const { role } = state;
    const progress = role.kind === 'leader' ? role.progress.get(message.from) : undefined;
    if (role.kind !== 'leader' || progress === undefined) return;
    // Only a response in this term counts as contact: a candidate also sends messages but may receive none (rules 10,
    // 11).
    progress.contactTicks = 0;
    progress.recentActive = true;
    (atLeader[message.kind] as LeaderHandler<Message>)(state, role, progress, message);
  } else {
    (withinTerm[message.kind as ToMember['kind']] as Handler<Message>)(state, message);
  }
}

function isKeyOf<T extends object>(table: T, kind: string): kind is Extract<keyof T, string> {
  return kind in table;
}

const leaderKinds: ReadonlySet<MessageKind> = new Set([
  'append',
  'commit-notice',
  'heartbeat',
  'snapshot-offer',
  'snapshot-chunk',
]);

/** Notifies a stale leader of the current term (rule 9). Stale responses are ignored. */
function respondToOldTerm(state: RaftState, message: Message): void {
  if (leaderKinds.has(message.kind)) sendMessage(state, message.from, { kind: 'newer-term' });
}

/** Accepted only if it refers to a newer configuration than this member's own (rule 43). */
function onRemoved(state: RaftState, message: Removed): void {
  if (state.removed || message.configurationIndex <= state.log.configurationIndex) return;
  if (findMember(state.log.configuration, state.options.id) === undefined) return;
  state.removed = true;
  notice(state, { kind: 'removed', configurationIndex: message.configurationIndex });
}
