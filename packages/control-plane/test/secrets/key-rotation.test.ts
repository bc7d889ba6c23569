import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type MemoryStore, memoryStore, type Revision } from '@berth/store';
import { realWorld } from '@berth/world';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { encryptedStore } from '../../src/secrets/encrypted-store.ts';
import { encryptionKeyId } from '../../src/secrets/encrypted-value.ts';
import { KeyRing } from '../../src/secrets/key-ring.ts';
import { KeyRotation, type KeyStatus } from '../../src/secrets/key-rotation.ts';
import { SecretEncryption, secretRange } from '../../src/secrets/secret-encryption.ts';

const silent = { info: () => undefined, warn: () => undefined, debug: () => undefined };

let store: MemoryStore;
let directory: string;
const rings = new Map<string, KeyRing>();
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'berth-keys-'));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  store = memoryStore(realWorld);
  rings.clear();
});

/** One server of a two-server cluster. They share one store, like the members of a Raft group. */
async function serve(serverName: string): Promise<KeyRotation> {
  const ring = await KeyRing.open(join(directory, serverName));
  rings.set(serverName, ring);
  const rotation = new KeyRotation({
    store,
    world: realWorld,
    ring,
    encryption: new SecretEncryption(ring, realWorld.random),
    log: silent,
    formerKeyMs: 0,
    serverName,
    servers: () => ['s1', 's2'],
    fetchKey: async (id) => [...rings.values()].map((other) => other.key(id)).find((key) => key !== undefined),
  });
  onTestFinished(() => rotation[Symbol.asyncDispose]());
  return rotation;
}

async function put(name: string): Promise<void> {
  const ring = rings.get('s1') as KeyRing;
  const sealed = encryptedStore(store, new SecretEncryption(ring, realWorld.random));
  const value = Buffer.from(`{"kind":"Secret","metadata":{"name":"${name}"}}`);
  await sealed.txn({ compare: [], success: [{ kind: 'put', key: `${secretRange.from}shop/${name}`, value }] });
}

async function keysInUse(): Promise<readonly (string | undefined)[]> {
  const { kvs } = await store.range({ ...secretRange, consistency: { kind: 'local' } });
  return [...new Set(kvs.map(({ value }) => encryptionKeyId(value)))];
}

const statusOf = (rotation: KeyRotation) => (): Promise<KeyStatus | undefined> => rotation.status();

test('Secrets stay readable for old servers during an upgrade, and are encrypted after the last one is upgraded', async () => {
  const first = await serve('s1');
  await expect.poll(statusOf(first)).toMatchObject({ phase: 'spreading', waitingFor: ['s2'] });
  await put('a');
  expect(await keysInUse()).toEqual([undefined]);
  await serve('s2');
  await expect
    .poll(statusOf(first))
    .toMatchObject({ phase: 'resting', waitingFor: [], secrets: { all: 1, encrypted: 1 } });
  expect(await keysInUse()).toEqual([rings.get('s2')?.writing?.id]);
});

test('a new key takes over on all servers, and the old one is removed when the history no longer needs it', async () => {
  const first = await serve('s1');
  const second = await serve('s2');
  await expect.poll(statusOf(first)).toMatchObject({ phase: 'resting', waitingFor: [] });
  for (const name of ['a', 'b', 'c']) await put(name);
  const [former = ''] = await keysInUse();
  await second.begin();
  await expect.poll(statusOf(first)).toMatchObject({
    phase: 'resting',
    waitingFor: [],
    former: [former],
    secrets: { all: 3, encrypted: 3 },
  });
  expect(await keysInUse()).not.toContain(former);
  expect(rings.get('s1')?.key(former)).toBeDefined();
  await put('d');
  await store.compact(store.status().revision as Revision);
  // Checked periodically and on a leadership change.
  store.elect('lead');
  await expect.poll(() => [...rings.values()].map((ring) => ring.key(former))).toEqual([undefined, undefined]);
  expect(await keysInUse()).toEqual([rings.get('s1')?.writing?.id]);
});

test('a key that was lost with its server during distribution is replaced', async () => {
  const lost = await serve('s1');
  await expect.poll(statusOf(lost)).toMatchObject({ phase: 'spreading' });
  await lost[Symbol.asyncDispose]();
  await rm(join(directory, 's1'), { recursive: true });
  rings.clear();
  await store.txn({ compare: [], success: [{ kind: 'delete', from: '/berth/secret-keys/reached/s1' }] });
  const [first] = [await serve('s1'), await serve('s2')];
  await expect.poll(statusOf(first)).toMatchObject({ phase: 'resting', waitingFor: [] });
});
