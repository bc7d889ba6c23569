import { memoryStore, StoreError } from '@berth/store';
import { expect, test, vi } from 'vitest';
import { parseJoinToken } from '../../src/join/join-token.ts';
import { type JoinTokenStore, joinTokenStore } from '../../src/join/join-token-store.ts';
import { shiftedWorld } from './shifted-world.ts';

const caHash = 'ab'.repeat(32);
const hourMs = 3_600_000;

function openTokenStore() {
  const world = shiftedWorld();
  const store = memoryStore(world);
  return { world, store, tokenStore: joinTokenStore(store, world, () => caHash) };
}

async function created(tokenStore: JoinTokenStore, role: 'agent' | 'server' = 'agent', ttlSeconds = 3600) {
  const token = await tokenStore.create({ role, ttlSeconds, description: 'rack 7' });
  const parsed = token === undefined ? undefined : parseJoinToken(token.text);
  if (token === undefined || parsed === undefined) throw new Error('no token was created');
  return { ...token, parsed };
}

test('a token names role, id, secret and the hash of the CA', async () => {
  const { tokenStore } = openTokenStore();
  const { text, record, parsed } = await created(tokenStore, 'server');
  expect(text).toMatch(/^berth1\.server\.[a-z0-9]{10}\.[0-9a-f]{32}\.[0-9a-f]{64}$/);
  expect(parsed).toMatchObject({ role: 'server', id: record.id, caHash });
});

test.each([
  '',
  'hello',
  `berth1.admin.abcdefghij.0123456789abcdef0123456789abcdef.${'ab'.repeat(32)}`,
  `berth2.agent.abcdefghij.0123456789abcdef0123456789abcdef.${'ab'.repeat(32)}`,
  `berth1.agent.abcdefghij.0123456789abcdef0123456789abcdef.${'ab'.repeat(31)}`,
  `berth1.agent.abcdefghij.0123456789abcdef0123456789abcde.${'ab'.repeat(32)}`,
])('%j is not a token', (text) => {
  expect(parseJoinToken(text)).toBeUndefined();
});

test('a new token is accepted any number of times', async () => {
  const { tokenStore } = openTokenStore();
  const { parsed, record } = await created(tokenStore);
  expect(await tokenStore.verify(parsed)).toEqual({ kind: 'accepted', token: record });
  expect(await tokenStore.verify(parsed)).toEqual({ kind: 'accepted', token: record });
});

test('the store holds the hash of the secret and never the secret', async () => {
  const { tokenStore, store } = openTokenStore();
  const { parsed } = await created(tokenStore);
  const { kvs } = await store.range({ from: '/', to: '0', consistency: { kind: 'local' } });
  const stored = kvs.map((kv) => Buffer.from(kv.value).toString()).join('\n');
  expect(stored).toContain(parsed.id);
  expect(stored).not.toContain(parsed.secret);
});

test('an expired token is rejected with its expiry time', async () => {
  const { tokenStore, world } = openTokenStore();
  const { parsed, record } = await created(tokenStore, 'agent', 3600);
  world.advance(hourMs - 60_000);
  expect(await tokenStore.verify(parsed)).toMatchObject({ kind: 'accepted' });
  world.advance(60_000);
  expect(await tokenStore.verify(parsed)).toEqual({
    kind: 'rejected',
    message: `join token ${parsed.id} expired at ${new Date(record.expiresMs).toISOString()}: create a new one with "berth token create --role agent"`,
  });
});

test('a revoked token is rejected', async () => {
  const { tokenStore } = openTokenStore();
  const { parsed } = await created(tokenStore);
  expect(await tokenStore.revoke(parsed.id)).toBe(true);
  expect(await tokenStore.verify(parsed)).toMatchObject({
    kind: 'rejected',
    message: expect.stringContaining('revoked'),
  });
  expect(await tokenStore.revoke(parsed.id)).toBe(false);
});

test('neither the secret nor the role of a token can be altered', async () => {
  const { tokenStore } = openTokenStore();
  const { parsed } = await created(tokenStore, 'agent');
  const message = expect.stringContaining('is invalid: its role or its secret was altered');
  expect(await tokenStore.verify({ ...parsed, secret: '0'.repeat(32) })).toMatchObject({ kind: 'rejected', message });
  expect(await tokenStore.verify({ ...parsed, role: 'server' })).toMatchObject({ kind: 'rejected', message });
});

test('the list shows tokens in creation order, without secrets', async () => {
  const { tokenStore, world } = openTokenStore();
  const first = await created(tokenStore, 'agent');
  world.advance(1000);
  const second = await created(tokenStore, 'server');
  expect(await tokenStore.list()).toEqual([first.record, second.record]);
  expect(Object.keys(first.record).sort()).toEqual(['createdMs', 'description', 'expiresMs', 'id', 'role']);
});

test('a token that expired more than a day ago is deleted when the next one is created', async () => {
  const { tokenStore, world } = openTokenStore();
  const old = await created(tokenStore, 'agent', 60);
  world.advance(25 * hourMs);
  const next = await created(tokenStore);
  expect((await tokenStore.list()).map(({ id }) => id)).toEqual([next.record.id]);
  expect(await tokenStore.verify(old.parsed)).toMatchObject({
    message: expect.stringContaining('revoked or was not created'),
  });
});

test('a token can be created even if old tokens cannot be deleted', async () => {
  const { tokenStore, store, world } = openTokenStore();
  await created(tokenStore, 'agent', 60);
  world.advance(25 * hourMs);
  vi.spyOn(store, 'txn').mockRejectedValueOnce(new StoreError('too-large', 'too many operations'));
  const next = await created(tokenStore);
  expect(await tokenStore.verify(next.parsed)).toMatchObject({ kind: 'accepted' });
});
