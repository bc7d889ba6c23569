import { MergedMap, PersistentMap } from '@berth/api';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { PartReceiver } from '../../../node-agent/src/session/part-receiver.ts';
import { ReceivedState } from '../../../node-agent/src/session/received-state.ts';
import { framed, SectionEncoder } from '../../src/sections/section-encoder.ts';

const name = 'test';

/** Delivers the messages in pieces of 7 bytes, and returns the agent's entries as JSON. */
function deliver(state: ReceivedState, frames: Iterable<Buffer>): ReadonlyMap<string, string> {
  const [receiver, bytes] = [new PartReceiver(), Buffer.concat([...frames])];
  for (let at = 0; at < bytes.length; at += 7)
    for (const { $case, value } of receiver.take(bytes.subarray(at, at + 7)))
      if ($case === 'sectionChange') state.change(value);
  state.complete({ sections: [{ name, version: 1, directsTraffic: false }] });
  return new Map(
    [...(state.takeComplete().get(name)?.entries ?? [])].map(([key, entry]) => [key, JSON.stringify(entry)]),
  );
}

test('each version of a bucket, and each difference, is encoded once', () => {
  const encoder = new SectionEncoder(name);
  const first = new PersistentMap<string>().with(Array.from({ length: 2_000 }, (_, at) => [`k${at}`, '1']));
  const second = first.with([['k7', '2']]);
  const [before, again, after] = [first, first, second].map((entries) => [...encoder.resume(entries)]);
  expect(new Set([before, again, after].flat()).size).toBe((before?.length ?? 0) + 1);
  expect(encoder.difference(first, second)[0]).toBe(encoder.difference(first, second)[0]);
});

test('differences and interrupted transfers give the entries of the server, and the hashes of any other server', async () => {
  const item = fc.record({
    text: fc.constantFrom('{', '"},{', '\u{1F600}', '\ud800', 'x'.repeat(400)),
    count: fc.nat(2),
  });
  const layer = fc.dictionary(fc.constantFrom(...'abcd'), fc.array(item));
  const step = fc.record({
    layers: fc.dictionary(fc.constantFrom(...'xyz'), layer),
    cutAfter: fc.option(fc.nat(5), { freq: 2 }),
  });
  await fc.assert(
    fc.property(fc.array(step), (steps) => {
      const [encoder, state] = [new SectionEncoder(name), new ReceivedState()];
      const offered = () => state.offer().hashes[name];
      let sent: ReadonlyMap<string, string> = new Map();
      for (const { cutAfter, layers } of steps) {
        const texts = (prefix: string) =>
          Object.entries(layers[prefix] ?? {}).map(([key, entry]) => [prefix + key, JSON.stringify(entry)] as const);
        const current = new MergedMap(new Map(Object.keys(layers).map((prefix) => [prefix, new Map(texts(prefix))])));
        if (cutAfter !== null) deliver(state, encoder.resume(current, offered()).take(cutAfter));
        const frames = cutAfter === null ? encoder.difference(sent, current) : encoder.resume(current, offered());
        expect(deliver(state, frames)).toEqual(new Map(current));
        expect([...new SectionEncoder(name).resume(new Map(current), offered())]).toEqual([]);
        sent = current;
      }
    }),
    { seed: 1, numRuns: 50 },
  );
});

const long = (text: string) => new Map([['a', JSON.stringify([{ text: text.repeat(500) }, { last: text }])]]);

test('a new session builds on its hello, although the previous one has sent more since', () => {
  const [encoder, state] = [new SectionEncoder(name), new ReceivedState()];
  deliver(state, encoder.resume(long('x')));
  const { hashes } = state.offer();
  deliver(state, encoder.difference(long('x'), long('y')));
  state.begin();
  expect(deliver(state, encoder.resume(long('x'), hashes[name]))).toEqual(long('x'));
});

test('an agent forgets a section whose change does not fit its entries', () => {
  const [encoder, state] = [new SectionEncoder(name), new ReceivedState()];
  deliver(state, encoder.resume(long('y')));
  const edited = new Map([['a', JSON.stringify([{ text: 'x'.repeat(500) }, {}])]]);
  expect(() => deliver(state, encoder.difference(long('x'), edited))).toThrow('the entry a has the checksum');
  expect(state.offer()).toEqual({ hashes: {} });
});

test('a message that cannot be encoded leaves nothing in the next one', () => {
  const barrier = (revision: number) => framed({ $case: 'barrier', value: { revision } });
  const before = barrier(7);
  expect(() => barrier(0.5)).toThrow();
  expect(barrier(7)).toEqual(before);
});
