import type { Entry } from '../types/entry.ts';
import { indexAfter, type LogIndex } from '../types/log-index.ts';
import type { Term } from '../types/term.ts';
import { emit, sendDelayable, sendMessage } from './outbox.ts';
import type { Progress } from './progress.ts';
import type { Leader } from './role.ts';
import { beginSnapshot } from './snapshot-flow.ts';
import type { RaftState } from './state.ts';

/** Replicates to all peers, as far as flow control allows. */
export function replicateToAll(state: RaftState, leader: Leader): void {
  for (const progress of leader.progress.values()) replicate(state, leader, progress);
}

/** Sends one peer the entries it lacks, as many appends as flow control allows. */
export function replicate(state: RaftState, leader: Leader, progress: Progress): void {
  const { log } = state;
  while (progress.next <= log.lastIndex && mayAppend(state, progress)) {
    const previousIndex = indexAfter(progress.next, -1);
    const previousTerm = log.termAt(previousIndex);
    if (previousTerm === undefined) {
      beginSnapshot(state, leader, progress);
      return;
    }
    const entries = entriesFor(state, progress);
    if (entries === undefined) return;
    sendAppend(state, progress, previousIndex, previousTerm, entries);
  }
}

/** Entries read back from the disk for a peer that lags. */
export function onEntriesForPeer(
  state: RaftState,
  leader: Leader,
  progress: Progress,
  entries: readonly Entry[],
): void {
  progress.reading = false;
  const first = entries[0] as Entry;
  const previousIndex = indexAfter(first.index, -1);
  const previousTerm = state.log.termAt(previousIndex);
  // While the disk was read the peer may have moved on, or the log may have been compacted, or even replaced under another leader.
  const areOurs = entries.every((entry) => state.log.termAt(entry.index) === entry.term);
  if (first.index === progress.next && previousTerm !== undefined && areOurs && mayAppend(state, progress)) {
    sendAppend(state, progress, previousIndex, previousTerm, entries);
  }
  replicate(state, leader, progress);
}

/** Sends an empty append to find the peer's position. It does not count towards the in-flight window. */
export function sendEmptyAppend(state: RaftState, leader: Leader, progress: Progress): void {
  const previousIndex = indexAfter(progress.next, -1);
  const previousTerm = state.log.termAt(previousIndex);
  if (previousTerm === undefined) {
    if (progress.flow.kind === 'probe') beginSnapshot(state, leader, progress);
    return;
  }
  if (progress.flow.kind === 'snapshot') return;
  if (progress.flow.kind === 'probe') progress.flow.paused = true;
  post(state, progress, previousIndex, previousTerm, []);
}

/** Sends the commit index to peers that would otherwise learn it only from the next heartbeat. */
export function broadcastCommit(state: RaftState, leader: Leader): void {
  for (const progress of leader.progress.values()) sendCommitTo(state, progress);
}

/**
 * Sends a commit notice to an idle peer; a busy peer gets the commit index with later appends. The notice is sent
 * immediately if a client of the peer waits for it. Otherwise it may be delayed, because the next append usually
 * carries the index.
 */
export function sendCommitTo(state: RaftState, progress: Progress): void {
  const { flow, sentCommit } = progress;
  const commit = state.log.commitIndex;
  if (flow.kind !== 'replicate' || flow.window.appends > 0 || sentCommit >= commit) return;
  progress.sentCommit = commit;
  const send = progress.awaited > sentCommit ? sendMessage : sendDelayable;
  send(state, progress.id, { kind: 'commit-notice', commit });
}

function mayAppend(state: RaftState, progress: Progress): boolean {
  const { flow } = progress;
  switch (flow.kind) {
    case 'probe':
      return !flow.paused;
    case 'replicate':
      return !flow.window.full && (!waitsToFill(state, progress) || fillsAppend(state, progress));
    case 'snapshot':
      return false;
  }
}

/**
 * Whether a partial append should wait for a response, because enough is in flight to a near peer. Under load this
 * forms larger batches, and a message costs as much as many entries. For a far peer the wait would be too long.
 */
export function waitsToFill({ options }: RaftState, { flow, near }: Progress): boolean {
  return near && flow.kind === 'replicate' && flow.window.appends >= options.maxPartialAppends;
}

function fillsAppend({ log, options }: RaftState, { next }: Progress): boolean {
  if (log.lastIndex - next + 1 >= options.maxAppendEntries) return true;
  let bytes = 0;
  for (let index = next; index <= log.lastIndex; index++) {
    const entry = log.cache.get(index);
    // An entry that is not cached means a large backlog.
    if (entry === undefined) return true;
    bytes += entry.frame.length;
    if (bytes >= options.maxAppendBytes) return true;
  }
  return false;
}

/** Returns entries from the cache, or requests a disk read and returns undefined. */
function entriesFor(state: RaftState, progress: Progress): Entry[] | undefined {
  const { log, options } = state;
  const held = log.cache.firstIndex;
  if (held !== undefined && progress.next >= held) {
    return log.cache.slice(progress.next, log.lastIndex, options.maxAppendEntries, options.maxAppendBytes);
  }
  if (!progress.reading) {
    progress.reading = true;
    const to = held === undefined ? log.lastIndex : indexAfter(held, -1);
    emit(state, {
      kind: 'read-entries',
      reader: progress.id,
      from: progress.next,
      to,
      maxBytes: options.maxAppendBytes,
    });
  }
  return undefined;
}

function sendAppend(
  state: RaftState,
  progress: Progress,
  previousIndex: LogIndex,
  previousTerm: Term,
  entries: readonly Entry[],
): void {
  const { flow } = progress;
  if (flow.kind === 'probe') flow.paused = true;
  else if (flow.kind === 'replicate') {
    const last = (entries.at(-1) as Entry).index;
    let bytes = 0;
    for (const entry of entries) bytes += entry.frame.length;
    flow.window.add(last, bytes);
    progress.next = indexAfter(last);
  }
  post(state, progress, previousIndex, previousTerm, entries);
}

function post(
  state: RaftState,
  progress: Progress,
  previousIndex: LogIndex,
  previousTerm: Term,
  entries: readonly Entry[],
): void {
  const commit = state.log.commitIndex;
  progress.sentCommit = commit;
  sendMessage(state, progress.id, { kind: 'append', previousIndex, previousTerm, commit, entries });
}
