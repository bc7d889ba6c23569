import type { Effect } from '../contract/effect.ts';
import type { Message } from '../contract/message.ts';
import type { Notice } from '../contract/notice.ts';
import type { Entry } from '../types/entry.ts';
import type { LogIndex } from '../types/log-index.ts';
import type { MemberId } from '../types/member-id.ts';
import type { LogBase, SnapshotMeta } from '../types/snapshot.ts';
import type { RaftState } from './state.ts';

/** Collects the effects of one step. */
export interface Outbox {
  hardStateChanged: boolean;
  truncateFrom: LogIndex | undefined;
  entries: Entry[];
  base: LogBase | undefined;
  install: SnapshotMeta | undefined;
  messages: Message[];
  afterPersist: Message[];
  /** Messages that the driver may delay. */
  delayable: Message[];
  rest: Effect[];
}

export function newOutbox(): Outbox {
  return {
    hardStateChanged: false,
    truncateFrom: undefined,
    entries: [],
    base: undefined,
    install: undefined,
    messages: [],
    afterPersist: [],
    delayable: [],
    rest: [],
  };
}

type Unaddressed<M> = M extends unknown ? Omit<M, 'from' | 'to' | 'incarnation' | 'term'> : never;
export type MessageBody = Unaddressed<Message>;

/** Sends a message that requires only the term to be durable. */
export function sendMessage(state: RaftState, to: MemberId, body: MessageBody): void {
  state.outbox.messages.push(address(state, to, body));
}

/** Like `sendMessage`, but the driver may delay the message by a few milliseconds. */
export function sendDelayable(state: RaftState, to: MemberId, body: MessageBody): void {
  state.outbox.delayable.push(address(state, to, body));
}

/** Sends a message only after all writes so far are durable. */
export function sendWhenDurable(state: RaftState, to: MemberId, body: MessageBody): void {
  state.outbox.afterPersist.push(address(state, to, body));
}

function address(state: RaftState, to: MemberId, body: MessageBody): Message {
  const { id: from, incarnation } = state.options;
  return { ...body, from, to, incarnation, term: state.hardState.term };
}

export function emit(state: RaftState, effect: Effect): void {
  state.outbox.rest.push(effect);
}

export function notice(state: RaftState, fact: Notice): void {
  state.outbox.rest.push({ kind: 'notice', notice: fact });
}

/** Ends the step: submits the write, makes dependent messages wait for it, and empties the outbox. */
export function collectEffects(state: RaftState): Effect[] {
  const { outbox, disk } = state;
  const effects: Effect[] = [];
  if (wantsPersist(outbox)) {
    const seq = disk.submit(state.log.lastIndex);
    if (outbox.hardStateChanged) state.hardStateSeq = seq;
    effects.push({
      kind: 'persist',
      seq,
      hardState: outbox.hardStateChanged ? state.hardState : undefined,
      truncateFrom: outbox.truncateFrom,
      entries: outbox.entries,
      base: outbox.base,
      install: outbox.install,
    });
    outbox.hardStateChanged = false;
    outbox.truncateFrom = undefined;
    outbox.entries = [];
    outbox.base = undefined;
    outbox.install = undefined;
  }
  if (outbox.messages.length > 0 || outbox.delayable.length > 0) {
    const afterSeq = disk.firstPending !== 0 && state.hardStateSeq >= disk.firstPending ? state.hardStateSeq : 0;
    for (const message of outbox.messages) effects.push({ kind: 'send', message, mayWait: false, afterSeq });
    for (const message of outbox.delayable) effects.push({ kind: 'send', message, mayWait: true, afterSeq });
    outbox.messages = [];
    outbox.delayable = [];
  }
  if (outbox.afterPersist.length > 0) {
    for (const message of outbox.afterPersist)
      effects.push({ kind: 'send', message, mayWait: false, afterSeq: disk.lastPending });
    outbox.afterPersist = [];
  }
  if (outbox.rest.length > 0) {
    for (const effect of outbox.rest) effects.push(effect);
    outbox.rest = [];
  }
  return effects;
}

function wantsPersist(outbox: Outbox): boolean {
  return (
    outbox.hardStateChanged ||
    outbox.entries.length > 0 ||
    outbox.truncateFrom !== undefined ||
    outbox.base !== undefined ||
    outbox.install !== undefined
  );
}
