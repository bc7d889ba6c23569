import { memoryStore, prefixRange } from '@berth/store';
import { expect, test } from 'vitest';
import { sessionLedger, sessionLifetimeMs } from '../../src/browser/session-ledger.ts';
import { ManualWorld } from '../loops/manual-world.ts';

const minuteMs = 60_000;
const certificate = { kind: 'certificate', der: Buffer.from('ann') } as const;

test('a link is valid for five minutes, and a session for a working day', async () => {
  const world = new ManualWorld();
  await using store = memoryStore(world);
  const ledger = sessionLedger(store, world);
  const links = [await ledger.createLink(certificate, 'ann'), await ledger.createLink(certificate, 'ann')];
  await world.pass(5 * minuteMs - 1);
  const entrance = await ledger.redeemLink(links[0]?.code ?? '');
  if (entrance?.kind !== 'session') throw new Error('the link lets nobody in');
  await world.pass(1);
  expect(await ledger.redeemLink(links[1]?.code ?? '')).toBeUndefined();
  await world.pass(sessionLifetimeMs - 2);
  expect(await ledger.find(entrance.text, 'local')).toMatchObject({ certificate: certificate.der });
  await world.pass(1);
  expect(await ledger.find(entrance.text, 'local')).toBeUndefined();
});

test('a listener is notified of each ended session, also after an interrupted watch, and leaves no timer', async () => {
  const world = new ManualWorld();
  await using store = memoryStore(world);
  const broken: (() => void)[] = [];
  const watch: typeof store.watch = (request, sink) => {
    broken.push(() => sink.end({ kind: 'failed', error: new Error('cut off') }));
    return store.watch(request, sink);
  };
  const ledger = sessionLedger(
    { range: (request) => store.range(request), txn: (request) => store.txn(request), watch },
    world,
  );
  const ended: string[] = [];
  const idle = world.waiting;
  const following = ledger.onEnd((id) => ended.push(id));
  broken[0]?.();
  await world.pass(1_000);
  const { code } = await ledger.createLink(certificate, 'ann');
  const entrance = await ledger.redeemLink(code);
  if (entrance?.kind !== 'session') throw new Error('the link lets nobody in');
  await ledger.end(entrance.session.id);
  await world.quiet();
  expect(new Set(ended)).toEqual(new Set([entrance.session.id]));
  broken[1]?.();
  following[Symbol.dispose]();
  expect(world.waiting).toBe(idle);
});

test('a further link or session replaces the oldest of the same user', async () => {
  const world = new ManualWorld();
  await using store = memoryStore(world);
  const ledger = sessionLedger(store, world);
  const enter = async (holder: string): Promise<string> =>
    (await ledger.redeemLink((await ledger.createLink(certificate, holder)).code))?.text ?? '';
  const isOpen = async (session: string): Promise<boolean> => (await ledger.find(session, 'local')) !== undefined;
  const [ofAnn, first, second] = [await enter('ann'), await enter('mallory'), await enter('mallory')];
  const { code: oldestLink } = await ledger.createLink(certificate, 'mallory');
  for (let count = 0; count < 50; count += 1) await ledger.createLink(certificate, 'mallory');
  expect([await ledger.redeemLink(oldestLink), await isOpen(first)]).toEqual([undefined, true]);
  for (let count = 0; count < 49; count += 1) await enter('mallory');
  expect([await isOpen(ofAnn), await isOpen(first), await isOpen(second)]).toEqual([true, false, true]);
});

test('when all users together have too many, the user with the most loses one', async () => {
  const world = new ManualWorld();
  await using store = memoryStore(world);
  const ledger = sessionLedger(store, world);
  const { code } = await ledger.createLink(certificate, 'ann');
  for (let count = 0; count < 1_050; count += 1) await ledger.createLink(certificate, `user-${count % 25}`);
  const stored = await store.range({
    ...prefixRange('/berth/browsers/'),
    countOnly: true,
    consistency: { kind: 'local' },
  });
  expect([stored.count, (await ledger.redeemLink(code))?.kind]).toEqual([1_000, 'session']);
});
