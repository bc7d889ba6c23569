import { type Append, logIndex, type Message, memberId, term } from '@berth/raft';
import { realWorld, type World } from '@berth/world';
import { beforeEach, expect, test } from 'vitest';
import { DelayedMessages } from '../../src/transport/delayed-messages.ts';

let due: (() => void)[] = [];
let sent: string[] = [];
let delayed: DelayedMessages;

beforeEach(() => {
  due = [];
  sent = [];
  const after = (_ms: number, run: () => void): Disposable => {
    due.push(run);
    return { [Symbol.dispose]: () => void due.splice(due.indexOf(run), 1) };
  };
  const world: World = { ...realWorld, timers: { ...realWorld.timers, after } };
  delayed = new DelayedMessages(world, (message) =>
    sent.push(`${message.to}: ${message.kind === 'commit-notice' ? message.commit : message.kind}`),
  );
});

test('a message that is not superseded is sent after one to two delays', () => {
  delayed.keep(notice(2, 5));
  advanceOneDelay();
  expect(sent).toEqual([]);
  advanceOneDelay();
  expect(sent).toEqual(['2: 5']);
  expect(due).toEqual([]);
});

test('only the latest message for each peer is sent', () => {
  delayed.keep(notice(2, 5));
  delayed.keep(notice(3, 5));
  advanceOneDelay();
  delayed.keep(notice(2, 6));
  advanceOneDelay();
  expect(sent).toEqual(['3: 5']);
  advanceOneDelay();
  expect(sent).toEqual(['3: 5', '2: 6']);
});

test('an append with the same information supersedes a delayed message', () => {
  delayed.keep(notice(2, 5));
  delayed.keep(notice(3, 5));
  advanceOneDelay();
  delayed.dropIfSupersededBy(append(2, 5));
  advanceOneDelay();
  expect(sent).toEqual(['3: 5']);
});

test.each([
  ['has a lower commit index', append(2, 4)],
  ['is of another term', { ...append(2, 9), term: term(8) }],
])('an append that %s does not supersede it', (_what, other) => {
  delayed.keep(notice(2, 5));
  delayed.dropIfSupersededBy(other);
  advanceOneDelay();
  advanceOneDelay();
  expect(sent).toEqual(['2: 5']);
});

test('nothing is sent after closing', () => {
  delayed.keep(notice(2, 5));
  delayed.close();
  expect(due).toEqual([]);
});

function advanceOneDelay(): void {
  for (const run of due.splice(0)) run();
}

function notice(to: number, commit: number): Message {
  return { kind: 'commit-notice', ...envelope(to), commit: logIndex(commit) };
}

function append(to: number, commit: number): Append {
  const previous = { previousIndex: logIndex(commit), previousTerm: term(7) };
  return { kind: 'append', ...envelope(to), ...previous, commit: logIndex(commit), entries: [] };
}

function envelope(to: number): Pick<Message, 'from' | 'to' | 'incarnation' | 'term'> {
  return { from: memberId(1), to: memberId(to), incarnation: 1, term: term(7) };
}
