import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  decodeBase,
  decodeMessage,
  type Entry,
  encodeBase,
  encodeInPieces,
  encodeMessage,
  entryOrigin,
  entryPayload,
  foundingBase,
  foundingConfiguration,
  frameEntry,
  logIndex,
  type Message,
  memberId,
  noOrigin,
  parseEntryFrame,
  term,
} from '../src/index.ts';
import { testChecksum } from './harness/scenario-member.ts';

const integer = fc.oneof(fc.nat({ max: 300 }), fc.maxSafeNat());
const index = integer.map(logIndex);
const terms = integer.map(term);
const bytes = fc.uint8Array({ maxLength: 60 });
const envelope = {
  from: fc.integer({ min: 1, max: 1e12 }).map(memberId),
  to: fc.integer({ min: 1, max: 1e12 }).map(memberId),
  incarnation: integer,
};
const configuration = foundingConfiguration([
  { id: memberId(1), directory: 'a', address: 'first:6445', preferred: true },
  { id: memberId(7), directory: 'b', address: 'zweite:6445', preferred: false },
]);
const base = fc.record({ index, term: terms, featureLevel: fc.nat(1000) }).map((place) => ({
  ...foundingBase(configuration),
  ...place,
}));

/** Entries that follow each other, as one append carries them. */
const append: fc.Arbitrary<Message> = fc
  .record({
    ...envelope,
    start: fc.nat({ max: 1000 }),
    steps: fc.array(fc.record({ rise: fc.nat({ max: 2 }), kind: fc.integer({ min: 1, max: 255 }), payload: bytes }), {
      maxLength: 5,
    }),
    commit: index,
  })
  .map(({ start, steps, ...rest }) => {
    const entries: Entry[] = [];
    let current = 3;
    steps.forEach(({ rise, kind, payload }, i) => {
      current += rise;
      const place = { index: logIndex(start + 1 + i), term: term(current), kind };
      entries.push(frameEntry(place, { session: 7, sequence: i, ackedBelow: 1 }, payload, testChecksum));
    });
    return {
      kind: 'append',
      ...rest,
      term: term(current + 1),
      previousIndex: logIndex(start),
      previousTerm: term(3),
      entries,
    };
  });

const followerStatus = { quarantined: fc.boolean() };
const id = fc.record({ session: integer, sequence: integer });
const reason = fc.constantFrom('no-leader', 'not-leader', 'busy', 'too-large', 'disk-full', 'transferring' as const);

/** Every kind of message with any content. */
const message: fc.Arbitrary<Message> = fc.oneof(
  append,
  record('pre-vote-request', { lastIndex: index, lastTerm: terms }),
  record('pre-vote-response', { candidateTerm: terms, granted: fc.boolean() }),
  record('vote-request', { lastIndex: index, lastTerm: terms, transfer: fc.boolean() }),
  record('vote-response', { granted: fc.boolean() }),
  record('append-accepted', { matchIndex: index, lastIndex: index, ...followerStatus }),
  record('append-rejected', {
    rejectedIndex: index,
    hintIndex: index,
    hintTerm: terms,
    lastIndex: index,
    ...followerStatus,
  }),
  record('commit-notice', { commit: index }),
  record('heartbeat', { commit: index, round: integer, lostPromise: fc.boolean() }),
  record('heartbeat-response', {
    round: integer,
    supportedFeatureLevel: fc.nat(1000),
    diskLow: fc.boolean(),
    ...followerStatus,
  }),
  record('snapshot-offer', { snapshot: fc.record({ snapshotId: integer, base }) }),
  record('snapshot-chunk', {
    snapshotId: integer,
    offset: integer,
    data: bytes,
    checksum: fc.nat(2 ** 32 - 1),
    last: fc.boolean(),
  }),
  record('snapshot-progress', {
    snapshotId: integer,
    status: fc.constantFrom('continue', 'installed', 'unneeded'),
    nextOffset: integer,
    matchIndex: index,
    ...followerStatus,
  }),
  record('read-request', { token: integer }),
  record('read-response', { token: integer, requester: integer, index: fc.option(index, { nil: undefined }) }),
  record('forward', {
    proposals: fc.array(fc.record({ session: integer, sequence: integer, ackedBelow: integer, payload: bytes }), {
      maxLength: 4,
    }),
  }),
  record('forward-rejected', { ids: fc.array(id, { maxLength: 4 }), reason }),
  record('timeout-now', {}),
  record('newer-term', {}),
  record('removed', { configurationIndex: index }),
);

function record(kind: Message['kind'], fields: Record<string, fc.Arbitrary<unknown>>): fc.Arbitrary<Message> {
  return fc
    .record({ ...envelope, term: terms, ...fields })
    .map((content) => ({ kind, ...content }) as unknown as Message);
}

test('every message survives encoding, and its pieces equal its bytes', async () => {
  await fc.assert(
    fc.property(message, (sent) => {
      const encoded = encodeMessage(sent);
      expect(decodeMessage(encoded, testChecksum)).toEqual({ ok: true, message: sent });
      expect(encodeInPieces(sent).flatMap((piece) => [...piece])).toEqual([...encoded]);
    }),
    { numRuns: 2000 },
  );
});

test('a truncated message or one with trailing bytes is rejected', async () => {
  await fc.assert(
    fc.property(message, fc.nat(), (sent, at) => {
      const encoded = encodeMessage(sent);
      expect(decodeMessage(encoded.subarray(0, at % encoded.length), testChecksum).ok).toBe(false);
      expect(decodeMessage(Uint8Array.from([...encoded, 0]), testChecksum).ok).toBe(false);
    }),
  );
});

test('arbitrary bytes are decoded or rejected, and never throw', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 200 }), (noise) => {
      const decoded = decodeMessage(noise, testChecksum);
      if (decoded.ok) expect(encodeMessage(decoded.message)).toEqual(noise);
      else expect(decoded.fault).not.toBe('');
    }),
    { numRuns: 5000 },
  );
});

test('a flipped bit in a valid message gives another valid message or an error, and never a changed entry', async () => {
  await fc.assert(
    fc.property(message, fc.nat(), fc.nat({ max: 7 }), (sent, at, bit) => {
      const encoded = encodeMessage(sent).slice();
      const place = at % encoded.length;
      encoded[place] = (encoded[place] as number) ^ (1 << bit);
      const decoded = decodeMessage(encoded, testChecksum);
      if (!decoded.ok || decoded.message.kind !== 'append' || sent.kind !== 'append') return;
      expect(decoded.message.entries).toEqual(sent.entries);
    }),
    { numRuns: 3000 },
  );
});

test('entries of an append must be consecutive, with terms that never decrease', () => {
  const entry = (at: number, inTerm: number) =>
    frameEntry({ index: logIndex(at), term: term(inTerm), kind: 2 }, noOrigin, new Uint8Array(3), testChecksum);
  const send = (...entries: Entry[]) =>
    decodeMessage(
      encodeMessage({
        kind: 'append',
        from: memberId(1),
        to: memberId(2),
        incarnation: 1,
        term: term(5),
        previousIndex: logIndex(4),
        previousTerm: term(2),
        commit: logIndex(0),
        entries,
      }),
      testChecksum,
    );
  expect(send(entry(5, 2), entry(6, 5)).ok).toBe(true);
  expect(send(entry(6, 2))).toEqual({ ok: false, fault: 'expected entry 5, got entry 6' });
  expect(send(entry(5, 3), entry(6, 2)).ok).toBe(false);
  expect(send(entry(5, 6)).ok).toBe(false);
});

test('a frame returns its position, origin and payload, and detects any flipped bit', async () => {
  await fc.assert(
    fc.property(bytes, integer, integer, fc.nat(), fc.nat({ max: 7 }), (payload, session, sequence, at, bit) => {
      const place = { index: logIndex(9), term: term(4), kind: 2 };
      const { frame } = frameEntry(place, { session, sequence, ackedBelow: 3 }, payload, testChecksum);
      const parsed = parseEntryFrame(frame, 0, testChecksum);
      if (!parsed.ok) throw new Error(parsed.fault);
      expect(parsed.entry).toMatchObject(place);
      expect(entryPayload(parsed.entry)).toEqual(payload);
      expect(entryOrigin(parsed.entry)).toEqual({ session, sequence, ackedBelow: 3 });
      const damaged = frame.slice();
      damaged[at % frame.length] = (damaged[at % frame.length] as number) ^ (1 << bit);
      expect(parseEntryFrame(damaged, 0, testChecksum).ok).toBe(false);
    }),
  );
});

test('a log base survives encoding', async () => {
  await fc.assert(
    fc.property(base, (sent) => {
      expect(decodeBase(encodeBase(sent))).toEqual(sent);
    }),
  );
  expect(decodeBase(new Uint8Array(3))).toBeUndefined();
});
