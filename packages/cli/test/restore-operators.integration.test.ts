import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ApiClient } from '../src/client/api-client.ts';
import { restore } from '../src/restore/restore.ts';
import { type ClusterFixture, openCluster, recordingTerminal } from './cluster-fixture.ts';
import { defineDatabases, OperatorNamespace } from './operator-fixture.ts';

let cluster: ClusterFixture;
beforeAll(async () => {
  cluster = await openCluster();
  await defineDatabases(cluster.client);
});
afterAll(() => cluster[Symbol.asyncDispose]());

async function scene(namespace: string) {
  const shop = new OperatorNamespace(cluster.client, namespace);
  const at = await shop.create();
  const terminal = recordingTerminal();
  const run = ({ client = cluster.client, what = `ns/${namespace}`, stopAfter = '-', revision = at } = {}) => {
    const line = (text = ''): void => {
      if (text === stopAfter) throw new Error('interrupted');
      terminal.line(text);
    };
    return restore(client, { ...terminal, line }, [what], {
      at: revision,
      namespace,
      content: what.startsWith('ns/'),
      yes: true,
    });
  };
  const secretOwners = async () => (await shop.read(shop.secret)).metadata.ownerReferences;
  return { at, run, secretOwners, shop, output: () => Object.values(terminal.take()).flat().join('\n') };
}

test('an owner first appears with its status and managers, when its dependents already refer to it', async () => {
  const { run, shop } = await scene('whole');
  const part = await shop.apply('part', {}, { ownerReferences: await shop.owners() });
  const { managedFields } = (await shop.read(shop.database)).metadata;
  await shop.remove(shop.path);
  expect(await run({ revision: part.metadata.resourceVersion })).toBe(0);
  const database = await shop.read(shop.database);
  expect(database).toMatchObject({ metadata: { generation: 2, managedFields }, status: { primary: 'db-2' } });
  const before = cluster.client.asOf(String(Number(database.metadata.resourceVersion) - 1));
  await expect(before.json({ path: shop.database })).rejects.toThrow('not found');
  for (const path of [shop.secret, `${shop.databases}/part`])
    expect(await before.json({ path })).toMatchObject({ metadata: { ownerReferences: await shop.owners() } });
  expect(await shop.apply('db', { instances: 3 })).toMatchObject({ spec: { instances: 3 } });
  await shop.remove(shop.database);
  await shop.untilGone(shop.secret);
});

test('an interrupted restore loses nothing to the garbage collector, and can be repeated', async () => {
  const { run, secretOwners, shop } = await scene('interrupted');
  await shop.remove(shop.path);
  await expect(run({ stopAfter: 'secret/password created again' })).rejects.toThrow('interrupted');
  const { ownerReferences, uid } = (await shop.read(shop.secret)).metadata;
  await shop.post(`${shop.path}/secrets`, { metadata: { name: 'later', ownerReferences } });
  await shop.untilGone(`${shop.path}/secrets/later`);
  expect(await run()).toBe(0);
  const { metadata } = await shop.read(shop.secret);
  expect([metadata.uid, metadata.annotations, await secretOwners()]).toEqual([uid, undefined, await shop.owners()]);
});

test('an owner is not restored without its Secret', async () => {
  const { output, run, shop } = await scene('refused');
  await shop.remove(shop.database);
  await shop.untilGone(shop.secret);
  await shop.post(`${shop.path}/secrets`, { metadata: { name: 'password' }, immutable: true });
  expect(await run()).toBe(1);
  expect(output()).toContain('database.example.com/db: it needs secret/password');
  await expect(shop.read(shop.database)).rejects.toThrow('not found');
});

test('an object that cannot be overwritten does not hold back the owner that still has it', async () => {
  const { output, run, shop } = await scene('immutable');
  const body = { immutable: true, stringData: { added: 'later' } };
  await cluster.client.json({ method: 'PATCH', path: shop.secret, contentType: 'application/merge-patch+json', body });
  await shop.setPrimary('db-1');
  expect(await run()).toBe(1);
  expect(output()).toMatch(/secret\/password: .*immutable/);
  expect((await shop.read(shop.database)).status).toEqual({ primary: 'db-2' });
});

test('objects that have outlived their owner belong to it again', async () => {
  const { run, secretOwners, shop } = await scene('orphans');
  await shop.remove(shop.database, 'Orphan');
  expect(await run()).toBe(0);
  expect(await secretOwners()).toEqual(await shop.owners());
});

test('a single object keeps an owner that exists, and loses one that is gone', async () => {
  const { run, shop } = await scene('single');
  const ownerReferences = (await shop.owners()).map((owner) => ({ ...owner, controller: false }));
  const { metadata } = await shop.post(`${shop.path}/configmaps`, { metadata: { name: 'notes', ownerReferences } });
  const path = `${shop.path}/configmaps/notes`;
  for (const [removed, owners] of [
    [path, ownerReferences],
    [shop.database, undefined],
  ] as const) {
    await shop.remove(removed);
    await shop.untilGone(path);
    expect(await run({ what: 'configmap/notes', revision: metadata.resourceVersion })).toBe(0);
    expect((await shop.read(path)).metadata.ownerReferences).toEqual(owners);
  }
});

test('a team restores a status only as it was stored, and only if it may read it', async () => {
  const { at, run, shop } = await scene('team');
  using team = await shop.user(cluster.kubeconfig, 'team', ['*']);
  using blind = await shop.user(cluster.kubeconfig, 'blind', ['create']);
  await shop.setPrimary('db-1');
  expect(await run({ client: team, what: 'database/db' })).toBe(0);
  expect((await shop.read(shop.database)).status).toEqual({ primary: 'db-2' });
  await shop.remove(shop.database);
  const own = { apiVersion: 'example.com/v1', kind: 'Database', spec: { instances: 9 }, status: { primary: 'own' } };
  const create = (client: ApiClient, name: string, restoreAt?: string) =>
    client.json({
      method: 'POST',
      path: shop.databases,
      query: { restore: true, restoreAt },
      body: { ...own, metadata: { name } },
    });
  await expect(create(blind, 'db', at)).rejects.toThrow('cannot get');
  await expect(create(team, 'other', at)).rejects.toThrow('not found');
  expect(await create(team, 'other')).not.toHaveProperty('status');
  expect(await create(team, 'db', at)).toMatchObject({ spec: { instances: 2 }, status: { primary: 'db-2' } });
  await shop.remove(shop.path);
  await shop.post('/api/v1/namespaces', { metadata: { name: 'team' } });
  using next = await shop.user(cluster.kubeconfig, 'next', ['*']);
  await expect(create(next, 'db', at)).rejects.toThrow('before the creation of the namespace');
});
