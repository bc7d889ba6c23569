import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type MemoryStore, memoryStore, prefixRange, type Revision, type Store, type StoreEvent } from '@berth/store';
import { realWorld } from '@berth/world';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { encryptedStore } from '../../src/secrets/encrypted-store.ts';
import { newSecretKey } from '../../src/secrets/encrypted-value.ts';
import { KeyRing } from '../../src/secrets/key-ring.ts';
import { SecretEncryption } from '../../src/secrets/secret-encryption.ts';

const key = '/registry/secrets/shop/db';
const plain = '{"kind":"Secret","data":{"password":"aHVudGVyMg=="}}';
const local = { kind: 'local' } as const;

let inner: MemoryStore;
let ring: KeyRing;
let store: Store;
beforeEach(async () => {
  const directory = await mkdtemp(join(tmpdir(), 'berth-secrets-'));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  inner = memoryStore(realWorld);
  ring = await KeyRing.open(directory);
  store = encryptedStore(inner, new SecretEncryption(ring, realWorld.random));
});

async function encrypt(): Promise<string> {
  const made = newSecretKey(realWorld.random);
  await ring.addKey(made);
  await ring.writeWith(made.id);
  return made.id;
}

async function put(at: string, text: string): Promise<Revision> {
  return (await store.txn({ compare: [], success: [{ kind: 'put', key: at, value: Buffer.from(text) }] })).revision;
}

async function textIn(from: Store, at = key, revision?: Revision): Promise<string> {
  const { kvs } = await from.range({ from: at, consistency: local, ...(revision === undefined ? {} : { revision }) });
  return Buffer.from(kvs[0]?.value ?? []).toString();
}

test('a Secret is encrypted at rest and decrypted in reads, historical reads, watches and the history', async () => {
  await encrypt();
  const seen: StoreEvent[] = [];
  using _watch = store.watch(prefixRange('/'), { events: (events) => seen.push(...events) > 0, end: () => undefined });
  const first = await put(key, plain);
  await put(key, 'other');
  expect(await textIn(inner)).not.toContain('other');
  expect(await textIn(inner, key, first)).not.toContain('password');
  expect([await textIn(store), await textIn(store, key, first)]).toEqual(['other', plain]);
  await expect
    .poll(() => seen.map((event) => event.kind === 'put' && Buffer.from(event.kv.value).toString()))
    .toEqual([plain, 'other']);
  expect(Buffer.from(seen[1]?.previous?.value ?? []).toString()).toBe(plain);
  const { transactions } = await store.history({ from: first });
  expect(transactions[0]?.events[0]).toMatchObject({ kv: { value: Buffer.from(plain) } });
  const { responses } = await store.txn({ compare: [], success: [{ kind: 'delete', from: key }] });
  expect(responses).toMatchObject([{ previous: [{ value: Buffer.from('other') }] }]);
});

test('other values pass through with the same bytes and events', async () => {
  await encrypt();
  const events: { readonly inner: StoreEvent[]; readonly outer: StoreEvent[] } = { inner: [], outer: [] };
  const all = prefixRange('/');
  using _inner = inner.watch(all, { events: (found) => events.inner.push(...found) > 0, end: () => undefined });
  using _outer = store.watch(all, { events: (found) => events.outer.push(...found) > 0, end: () => undefined });
  await put('/registry/configmaps/shop/settings', 'open');
  const range = { from: '/registry/configmaps/shop/settings', consistency: local };
  expect((await store.range(range)).kvs[0]?.value).toBe((await inner.range(range)).kvs[0]?.value);
  await expect.poll(() => events.outer.length).toBe(1);
  expect(events.outer[0]).toBe(events.inner[0]);
});

test('existing plaintext Secrets are readable, and new ones are plaintext while there is no key', async () => {
  await put(key, plain);
  expect(await textIn(inner)).toBe(plain);
  await encrypt();
  expect(await textIn(store)).toBe(plain);
});

test('a Secret that was moved to another storage key cannot be decrypted', async () => {
  await encrypt();
  await put(key, plain);
  const [kv] = (await inner.range({ from: key, consistency: local })).kvs;
  const elsewhere = '/registry/secrets/shop/web';
  await inner.txn({ compare: [], success: [{ kind: 'put', key: elsewhere, value: kv?.value ?? Buffer.of() }] });
  await expect(textIn(store, elsewhere)).rejects.toThrow();
});

test('without its key, reading a Secret fails with its name, and a watch ends instead of skipping it', async () => {
  const id = await encrypt();
  const revision = await put(key, plain);
  await ring.keepOnly([]);
  await expect(textIn(store)).rejects.toThrow(
    `Secret shop/db is encrypted with key ${id}, which this server does not have`,
  );
  const { promise, resolve } = Promise.withResolvers<unknown>();
  using _watch = store.watch({ from: key, startRevision: revision }, { events: () => true, end: resolve });
  expect(await promise).toMatchObject({ kind: 'failed', error: { message: expect.stringContaining(id) } });
});
