import { expect, test } from 'vitest';
import { TokenBook } from '../src/volume/token-book.ts';
import { FakeWorld } from './support/fake-world.ts';

/** Each token encodes its request. */
function openBook() {
  const world = new FakeWorld();
  const due: string[] = [];
  const book = new TokenBook({
    ask: async ({ audience, expirationSeconds, podUid }) => `${podUid} ${audience} ${expirationSeconds}`,
    world,
    onDue: (uid) => due.push(uid),
  });
  const tokenOf = async (podUid: string, audience: string, expirationSeconds: number) =>
    (await book.forDriver(podUid, [{ audience, expirationSeconds }]))[audience]?.token;
  return { book, due, tokenOf, world };
}

test('each pod has a separate token for each audience and lifetime', async () => {
  const { tokenOf } = openBook();
  expect([
    await tokenOf('a', 'vault', 600),
    await tokenOf('b', 'vault', 600),
    await tokenOf('a', 'cloud', 600),
    await tokenOf('a', 'vault', 900),
  ]).toEqual(['a vault 600', 'b vault 600', 'a cloud 600', 'a vault 900']);
});

test('a token is renewed within a day regardless of its lifetime, unless its pod is gone', async () => {
  const { book, due, tokenOf, world } = openBook();
  for (const podUid of ['gone', 'there']) await tokenOf(podUid, 'vault', 7 * 24 * 3_600);
  book.forget('gone');
  await world.advance(24 * 3_600_000);
  expect(due).toEqual(['there']);
});
