import { memoryStore, prefixRange } from '@berth/store';
import { FakeWorld } from '@berth/testing';
import { expect, test } from 'vitest';
import { browserSessionStore, sessionLifetimeMs } from '../../src/browser/session-store.ts';

const minuteMs = 60_000;
const certificate = { kind: 'certificate', der: Buffer.from('ann') } as const;

test('a link is valid for five minutes, and a session for a working day', async () => {
  const world = new FakeWorld();
  await using store = memoryStore(world);
  const sessionStore = browserSessionStore(store, world);
  const links = [await sessionStore.createLink(certificate, 'ann'), await sessionStore.createLink(certificate, 'ann')];
  await world.advance(5 * minuteMs - 1);
  const entrance = await sessionStore.redeemLink(links[0]?.code ?? '');
  if (entrance === undefined) throw new Error('the login link did not create a session');
  await world.advance(1);
  expect(await sessionStore.redeemLink(links[1]?.code ?? '')).toBeUndefined();
  await world.advance(sessionLifetimeMs - 2);
  expect(await sessionStore.find(entrance.text, 'local')).toMatchObject({ credential: certificate });
  await world.advance(1);
  expect(await sessionStore.find(entrance.text, 'local')).toBeUndefined();
});

test('a listener is notified of each ended session, also after an interrupted watch, and leaves no timer', async () => {
  const world = new FakeWorld();
  await using store = memoryStore(world);
  const broken: (() => void)[] = [];
  const watch: typeof store.watch = (request, sink) => {
    broken.push(() => sink.end({ kind: 'failed', error: new Error('cut off') }));
    return store.watch(request, sink);
  };
  const sessionStore = browserSessionStore(
    { range: (request) => store.range(request), txn: (request) => store.txn(request), watch },
    world,
  );
  const ended: string[] = [];
  const idle = world.waiting;
  const following = sessionStore.onEnd((id) => ended.push(id));
  broken[0]?.();
  await world.advance(1_000);
  const { code } = await sessionStore.createLink(certificate, 'ann');
  const entrance = await sessionStore.redeemLink(code);
  if (entrance === undefined) throw new Error('the login link did not create a session');
  await sessionStore.end(entrance.session.id);
  await world.settle();
  expect(new Set(ended)).toEqual(new Set([entrance.session.id]));
  broken[1]?.();
  following[Symbol.dispose]();
  expect(world.waiting).toBe(idle);
});

test('a further link or session replaces the oldest of the same user', async () => {
  const world = new FakeWorld();
  await using store = memoryStore(world);
  const sessionStore = browserSessionStore(store, world);
  const enter = async (holder: string): Promise<string> =>
    (await sessionStore.redeemLink((await sessionStore.createLink(certificate, holder)).code))?.text ?? '';
  const isOpen = async (session: string): Promise<boolean> => (await sessionStore.find(session, 'local')) !== undefined;
  const [ofAnn, first, second] = [await enter('ann'), await enter('mallory'), await enter('mallory')];
  const { code: oldestLink } = await sessionStore.createLink(certificate, 'mallory');
  for (let count = 0; count < 50; count += 1) await sessionStore.createLink(certificate, 'mallory');
  expect([await sessionStore.redeemLink(oldestLink), await isOpen(first)]).toEqual([undefined, true]);
  for (let count = 0; count < 49; count += 1) await enter('mallory');
  expect([await isOpen(ofAnn), await isOpen(first), await isOpen(second)]).toEqual([true, false, true]);
});

test('when all users together have too many, the user with the most loses one', async () => {
  const world = new FakeWorld();
  await using store = memoryStore(world);
  const sessionStore = browserSessionStore(store, world);
  const { code } = await sessionStore.createLink(certificate, 'ann');
  for (let count = 0; count < 1_050; count += 1) await sessionStore.createLink(certificate, `user-${count % 25}`);
  const stored = await store.range({
    ...prefixRange('/berth/browsers/'),
    countOnly: true,
    consistency: { kind: 'local' },
  });
  expect([stored.count, (await sessionStore.redeemLink(code))?.session.credential]).toEqual([1_000, certificate]);
});
