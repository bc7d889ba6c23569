import type { ObjectMeta, OwnerReference } from '@berth/api';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { garbageCollector } from '../../../controllers/src/garbage-collector/garbage-collector.ts';
import { objectsMax } from '../../src/aggregation/metadata-informer.ts';
import { admin, LoopCluster } from '../loops/loop-cluster.ts';
import { FakeExtension, type Propagation } from './fake-extension.ts';

type KindName = 'ConfigMap' | 'Flunder';

let cluster: LoopCluster;
let server: FakeExtension;

beforeEach(async () => {
  server = new FakeExtension();
  server.serve('True');
  cluster = new LoopCluster({ controllers: [garbageCollector], apis: server });
  await cluster.create('namespaces', undefined, { metadata: { name: 'default' } });
  cluster.start();
  await aWhile();
});
afterEach(async () => {
  cluster.store.deliver();
  await cluster[Symbol.asyncDispose]();
});

const aWhile = () => cluster.settle(20_000);
const mapRef = (name: string) => ({ resource: 'configmaps', namespace: 'default', name });

async function make(kind: KindName, name: string, more: ObjectMeta = {}): Promise<OwnerReference> {
  const metadata = { name, ...more };
  const { uid = '' } =
    kind === 'Flunder' ? server.put(metadata) : (await cluster.create('configmaps', 'default', { metadata })).metadata;
  return { apiVersion: kind === 'Flunder' ? 'example.com/v1' : 'v1', kind, name, uid, blockOwnerDeletion: true };
}

async function family(above: KindName, below: KindName, more: ObjectMeta = {}): Promise<void> {
  await make(below, 'child', { ownerReferences: [await make(above, 'owner')], ...more });
  await aWhile();
}

async function remove(kind: KindName, name: string, propagation: Propagation = 'Background'): Promise<void> {
  if (kind === 'Flunder') server.delete(name, propagation);
  else await cluster.registry.delete(mapRef(name), { propagation }, admin);
  await aWhile();
}

async function change(kind: KindName, name: string, to: ObjectMeta): Promise<void> {
  if (kind === 'Flunder') server.put({ ...server.objects.get(name), ...to });
  else
    await cluster.registry.modify(
      mapRef(name),
      'object',
      (map) => ({ ...map, metadata: { ...map.metadata, ...to } }),
      admin,
    );
}

/** Reads the current object, bypassing caches. */
async function find(name: string): Promise<ObjectMeta | undefined> {
  const map = await cluster.registry.get(mapRef(name), { kind: 'linearizable' }).catch(() => undefined);
  return map?.metadata ?? server.objects.get(name);
}

async function expectOrphaned(): Promise<void> {
  expect(await find('owner')).toBeUndefined();
  expect(await find('child')).toBeDefined();
  expect((await find('child'))?.ownerReferences).toBeUndefined();
}

async function newLeader(meanwhile: () => unknown): Promise<void> {
  await cluster.stop();
  await meanwhile();
  cluster.start();
  await aWhile();
}

const watchOf = (kind: KindName) => (kind === 'Flunder' ? server : cluster.store);

describe.each([
  ['Flunder', 'ConfigMap'],
  ['ConfigMap', 'Flunder'],
  ['Flunder', 'Flunder'],
] as const)('a %s that owns a %s', (above, below) => {
  test('keeps its dependent alive, and deletes it in cascade', async () => {
    await family(above, below);
    expect(await find('child')).toBeDefined();
    await remove(above, 'owner');
    expect(await find('child')).toBeUndefined();
  });

  test('does not delete a dependent that has another owner', async () => {
    const other = await make(above, 'other');
    await make(below, 'child', { ownerReferences: [await make(above, 'owner'), other] });
    await remove(above, 'owner');
    expect((await find('child'))?.ownerReferences).toEqual([other]);
  });

  test('can orphan its dependent', async () => {
    await family(above, below);
    await remove(above, 'owner', 'Orphan');
    await expectOrphaned();
  });

  test('waits for its dependent in foreground deletion', async () => {
    await family(above, below, { finalizers: ['example.com/hold'] });
    await remove(above, 'owner', 'Foreground');
    expect((await find('child'))?.deletionTimestamp).toBeDefined();
    expect(await find('owner')).toBeDefined();
    await change(below, 'child', { finalizers: [] });
    await aWhile();
    expect(await find('owner')).toBeUndefined();
  });

  test('has its dependent collected by a new leader, even if its name has been reused', async () => {
    await family(above, below);
    await newLeader(async () => {
      await remove(above, 'owner');
      await make(above, 'owner');
    });
    expect(await find('child')).toBeUndefined();
  });
});

describe.each([
  ['Flunder', 'ConfigMap'],
  ['ConfigMap', 'Flunder'],
] as const)('a %s that owns a %s, while a watch lags', (above, below) => {
  test('is not considered deleted before it is in the cache', async () => {
    const other = await make(below, 'other');
    await aWhile();
    watchOf(above).hold();
    const owner = await make(above, 'owner');
    await make(below, 'child', { ownerReferences: [owner] });
    await make(below, 'shared', { ownerReferences: [owner, other] });
    await aWhile();
    watchOf(above).deliver();
    await aWhile();
    expect(await find('child')).toBeDefined();
    expect((await find('shared'))?.ownerReferences).toEqual([owner, other]);
  });

  test.each(['Orphan', 'Foreground'] as const)(
    'waits for a dependent that is not in the cache yet (%s)',
    async (propagation) => {
      const owner = await make(above, 'owner');
      await aWhile();
      watchOf(below).hold();
      await make(below, 'child', { ownerReferences: [owner] });
      await remove(above, 'owner', propagation);
      expect(await find('owner')).toBeDefined();
      watchOf(below).deliver();
      await aWhile();
      expect(await find('owner')).toBeUndefined();
      expect((await find('child')) !== undefined).toBe(propagation === 'Orphan');
    },
  );

  test('does not delete an object that has dropped its owner reference in the meantime', async () => {
    await family(above, below);
    watchOf(below).hold();
    await change(below, 'child', { ownerReferences: [] });
    await remove(above, 'owner');
    expect(await find('child')).toBeDefined();
  });
});

test('flunders that own each other are deleted in the foreground', async () => {
  const owner = await make('Flunder', 'owner');
  await change('Flunder', 'owner', { ownerReferences: [await make('Flunder', 'child', { ownerReferences: [owner] })] });
  await remove('Flunder', 'owner', 'Foreground');
  expect([...server.objects.keys()]).toEqual([]);
});

test.each([
  [404, { message: 'the server could not find the requested resource', details: {} }],
  [500, { details: { name: 'owner' } }],
  [200, { kind: 'Status' }],
])('an owner is assumed to exist while its server responds with %i %j', async (code, body) => {
  await family('Flunder', 'ConfigMap');
  server.instead = () => [code, body];
  await remove('Flunder', 'owner');
  expect(await find('child')).toBeDefined();
  server.instead = () => undefined;
  await aWhile();
  expect(await find('child')).toBeUndefined();
});

test('owners of a removed kind are assumed to exist, and its objects block no owner', async () => {
  await make('ConfigMap', 'kept', { ownerReferences: [await make('Flunder', 'vanishing')] });
  await family('ConfigMap', 'Flunder', { finalizers: ['example.com/hold'] });
  await remove('ConfigMap', 'owner', 'Foreground');
  server.leave();
  await aWhile();
  expect(await find('kept')).toBeDefined();
  expect(await find('owner')).toBeUndefined();
});

describe('while a server is down', () => {
  test('its objects are assumed to exist', async () => {
    await family('Flunder', 'ConfigMap');
    server.hold();
    await make('ConfigMap', 'late', { ownerReferences: [await make('Flunder', 'unseen')] });
    server.serve('False');
    await aWhile();
    expect([await find('child'), await find('late')]).not.toContain(undefined);
  });

  test.each(['False', undefined] as const)(
    'an orphaning owner waits until the server is back (Available: %s)',
    async (status) => {
      await family('ConfigMap', 'Flunder');
      await newLeader(() => {
        server.leave();
        server.serve(status);
      });
      await remove('ConfigMap', 'owner', 'Orphan');
      expect(await find('owner')).toBeDefined();
      server.serve('True');
      await aWhile();
      await expectOrphaned();
    },
  );

  test.each(['ConfigMap', 'Flunder'] as const)(
    'the owner of a %s reports why it waits, and is deleted when the APIService is',
    async (below) => {
      await family('ConfigMap', below);
      server.serve('False');
      await remove('ConfigMap', 'owner', 'Orphan');
      const message = expect.stringContaining('example.com/v1 is not available: no endpoints');
      expect(cluster.cache.of('events').list()[0]).toMatchObject({ reason: 'OrphaningWaits', message });
      server.leave();
      await aWhile();
      expect(await find('owner')).toBeUndefined();
      expect(await find('child')).toBeDefined();
    },
  );

  test.each(['Background', 'Foreground'] as const)('other deletions go on (%s)', async (propagation) => {
    await family('ConfigMap', 'ConfigMap');
    server.serve('False');
    await remove('ConfigMap', 'owner', propagation);
    expect([await find('owner'), await find('child')]).toEqual([undefined, undefined]);
  });
});

test('the successor of a server is watched, although the old one keeps its watch open', async () => {
  await family('Flunder', 'ConfigMap');
  server.serve('False');
  server.serve('True');
  await remove('Flunder', 'owner');
  expect(await find('child')).toBeUndefined();
});

test('an orphaning owner waits while a list fails', async () => {
  await make('ConfigMap', 'owner');
  server.instead = () => [403, { message: 'not you' }];
  await remove('ConfigMap', 'owner', 'Orphan');
  expect(await find('owner')).toBeDefined();
});

test('an orphaning owner stays while one of its dependents cannot be orphaned', async () => {
  const ownerReferences = [await make('Flunder', 'owner')];
  for (const name of ['a', 'child']) await make('Flunder', name, { ownerReferences });
  server.instead = (method, { pathname }) => (method === 'PATCH' && pathname.endsWith('child') ? [409, {}] : undefined);
  await remove('Flunder', 'owner', 'Orphan');
  expect(await find('owner')).toBeDefined();
});

test('a metrics adapter is not watched, and blocks no owner when it is down', async () => {
  server.serve('True', 'custom.metrics.k8s.io');
  server.asked.length = 0;
  await family('ConfigMap', 'ConfigMap');
  server.serve('False', 'custom.metrics.k8s.io');
  await remove('ConfigMap', 'owner', 'Orphan');
  await expectOrphaned();
  expect(server.asked).toEqual([]);
});

test('a closed watch resumes, and an expired watch relists', async () => {
  await family('Flunder', 'ConfigMap');
  server.asked.length = 0;
  server.endWatches();
  await aWhile();
  expect(server.asked).toEqual(['WATCH flunders']);
  server.hold();
  await remove('Flunder', 'owner');
  server.endWatches({ type: 'ERROR', object: { code: 410 } });
  await aWhile();
  expect(await find('child')).toBeUndefined();
});

test('a failing server is retried with backoff', async () => {
  server.instead = () => [500, {}];
  server.asked.length = 0;
  server.endWatches({ type: 'ERROR' });
  await aWhile();
  expect(server.asked.length).toBeLessThan(6);
});

test('all pages of a list are read, and invalid items are skipped', async () => {
  const gone = await make('ConfigMap', 'owner');
  await newLeader(async () => {
    server.put({ name: 'odd', ownerReferences: [null as never] });
    for (let count = 0; count < 600; count += 1) server.put({ name: `f${count}` });
    await make('Flunder', 'child', { ownerReferences: [gone] });
    await remove('ConfigMap', 'owner');
  });
  expect(await find('child')).toBeUndefined();
});

test('a kind with too many objects is ignored', async () => {
  await family('ConfigMap', 'Flunder');
  const items = Array.from({ length: objectsMax + 1 }, (_, at) => ({
    metadata: { name: `f${1e6 + at}`, namespace: 'default', uid: `u${at}`, resourceVersion: '1' },
  }));
  await newLeader(() => {
    server.instead = () => [200, { items: [{ metadata: server.objects.get('child') }, ...items] }];
  });
  server.instead = () => undefined;
  await remove('ConfigMap', 'owner');
  expect(await find('child')).toBeDefined();
  await cluster.settle(300_000);
  expect(await find('child')).toBeUndefined();
});
