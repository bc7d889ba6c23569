// Requires: root, restic, rsync

import { appendFile, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isSealed, type Namespace } from '@berth/api';
import type { ComparedObject, StoredBackup } from '@berth/api/backup';
import { eventually } from '@berth/testing';
import { realWorld } from '@berth/world';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { create, storedPath } from '../src/backup/backups.ts';
import { type NamespaceRestoreFlags, restoreNamespace } from '../src/backup/namespace-restore.ts';
import { setTarget } from '../src/backup/targets.ts';
import type { ApiClient } from '../src/client/api-client.ts';
import { BackupNodes } from './backup-fixture.ts';
import { useCheapKeys } from './cheap-restic-keys.ts';
import { recordingTerminal } from './cluster-fixture.ts';
import { EmbeddedServers } from './embedded-servers.ts';
import { defineDatabases, OperatorNamespace } from './operator-fixture.ts';

// One ordered scenario with a real server and real restic.

const terminal = recordingTerminal();
const common = { target: 'default', namespace: 'shop', wait: true };
let servers: EmbeddedServers;
let nodes: BackupNodes;
let admin: ApiClient;
let team: ApiClient;
let shop: OperatorNamespace;
let duringStaging: () => Promise<unknown>;

const pathIn = (name: string): string => join(servers.directory, name);
const statusIn = async (namespace: OperatorNamespace) => (await namespace.read(namespace.database)).status;

async function restored(client: ApiClient, flags: Partial<NamespaceRestoreFlags>, backup = 'first'): Promise<string> {
  terminal.take();
  const code = await restoreNamespace(client, terminal, realWorld, backup, { ...common, yes: true, ...flags });
  return [...Object.values(terminal.take()).flat(), `exit ${code}`].join('\n');
}

beforeAll(async () => {
  servers = await EmbeddedServers.open();
  nodes = new BackupNodes(pathIn('nodes'));
  await nodes.startServer(servers, 's1', async (node, task, ...rest) => {
    if (task.kind === 'stage') await duringStaging();
    return await nodes.runOnNode(node, task, ...rest);
  });
  admin = servers.client('s1');
  await eventually(() => admin.json({ path: '/apis/storage.k8s.io/v1/storageclasses/standard' }));
  await defineDatabases(admin);
  shop = new OperatorNamespace(admin, 'shop');
  await shop.create();
  await shop.apply('sync', { targetNamespace: 'shop' });
  team = await shop.user(pathIn('s1/admin.kubeconfig'), 'team', ['*']);
  await mkdir(pathIn('target'));
  await writeFile(pathIn('password'), 'right\n');
});

afterAll(async () => {
  for (const client of [admin, team]) client?.[Symbol.dispose]();
  await nodes[Symbol.asyncDispose]();
  await servers[Symbol.asyncDispose]();
});

test('a team gets the status and the managers of its backup back', async () => {
  await setTarget(admin, terminal, pathIn('target'), { name: 'default', passwordFile: pathIn('password') });
  await useCheapKeys(pathIn('target/cluster'), ['right']);
  await create(admin, terminal, realWorld, 'first', common);
  const { managedFields } = (await shop.read(shop.database)).metadata;
  await shop.apply('db', { size: 1 });
  await shop.setPrimary('db-1');
  expect(await restored(team, { replace: true })).toContain('exit 0');
  expect(await shop.read(shop.database)).toMatchObject({ metadata: { managedFields }, status: { primary: 'db-2' } });
});

test('a copy has status and owners, but what refers to the source only on request', async () => {
  const copy = new OperatorNamespace(admin, 'copy');
  expect(await restored(admin, { into: 'copy', isolate: false })).toMatch(
    /Left out: database.example.com\/sync .*spec.targetNamespace.*exit 0/s,
  );
  expect(await statusIn(copy)).toEqual({ primary: 'db-2' });
  expect((await copy.read(copy.secret)).metadata.ownerReferences).toEqual(await copy.owners());
  await expect(copy.read(`${copy.databases}/sync`)).rejects.toThrow('not found');
  expect(await restored(admin, { into: 'copy', isolate: false, includeSourceReferences: true })).toContain(
    'sync created again',
  );
});

test('a copy is sealed before its first workload, and has no active schedule, and nothing that reaches out', async () => {
  const at = (group: string, namespace: string, plural: string) => `${group}/v1/namespaces/${namespace}/${plural}`;
  const post = (path: string, body: object) => admin.json({ method: 'POST', path, body });
  const items = async (group: string, plural: string, namespace = 'trial') =>
    (await admin.json<{ items: ComparedObject[] }>({ path: at(group, namespace, plural) })).items;
  const [apps, batch, networking] = ['/apis/apps', '/apis/batch', '/apis/networking.k8s.io'];
  await post('/api/v1/namespaces', { metadata: { name: 'mail' } });
  const containers = [{ name: 'app', image: 'app:1' }];
  const pods = {
    web: { containers: [{ ...containers[0], ports: [{ containerPort: 80, hostPort: 8080 }] }] },
    host: { containers, hostNetwork: true },
    engine: { containers, volumes: [{ name: 'socket', hostPath: { path: '/var/run/docker.sock' } }] },
  };
  for (const [name, spec] of Object.entries(pods)) {
    const template = { metadata: { labels: { name } }, spec };
    await post(at(apps, 'mail', 'deployments'), {
      metadata: { name },
      spec: { selector: { matchLabels: { name } }, template },
    });
  }
  const jobTemplate = { spec: { template: { spec: { containers, restartPolicy: 'Never' } } } };
  await post(at(batch, 'mail', 'cronjobs'), {
    metadata: { name: 'bills' },
    spec: { schedule: '0 3 1 1 *', jobTemplate },
  });
  const metadata = { name: 'web' };
  await post(at('/api', 'mail', 'services'), { metadata, spec: { type: 'NodePort', ports: [{ port: 80 }] } });
  await post(at(networking, 'mail', 'networkpolicies'), { metadata, spec: { podSelector: {}, egress: [{}] } });
  const defaultBackend = { service: { name: 'web', port: { number: 80 } } };
  await post(at(networking, 'mail', 'ingresses'), { metadata, spec: { defaultBackend } });
  await create(admin, terminal, realWorld, 'mail', { ...common, namespace: 'mail' });
  const copy = (flags: Partial<NamespaceRestoreFlags>) =>
    restored(admin, { namespace: 'mail', into: 'trial', ...flags }, 'mail');

  await expect(copy({ yes: false, isolate: false })).rejects.toThrow('nothing was changed');
  expect(terminal.take().out.join('\n')).toMatch(/web will run 1 pod.*bills will run on the schedule.*--no-isolate/s);
  await expect(copy({ isolate: true, into: 'mail' })).rejects.toThrow('--isolate is for a copy');
  await expect(copy({ isolate: true, into: 'default' })).rejects.toThrow('a system namespace cannot be sealed');

  const namespaceOf = (name: string) => admin.json<Namespace>({ path: `/api/v1/namespaces/${name}` });
  const seal = (client: ApiClient, name: string) => client.json({ method: 'POST', path: `/berth/v1/seals/${name}` });
  await post(at('/api', 'mail', 'pods'), { metadata, spec: { containers } });
  await expect(seal(admin, 'mail')).rejects.toThrow('it has pods');
  await expect(seal(team, 'mail')).rejects.toThrow('cannot create resource "networkpolicies"');

  expect(await copy({})).toMatch(/Left out: deployment.apps\/host: .*hostNetwork.*bills will be suspended.*exit 0/s);
  const [sealed, [service]] = [await namespaceOf('trial'), await items('/api', 'services')];
  expect(isSealed(sealed)).toBe(true);
  expect(Number(sealed.metadata.resourceVersion)).toBeLessThan(Number(service?.metadata['resourceVersion']));
  // A repeated restore cannot end the isolation.
  expect(await copy({ replace: true, isolate: false })).toContain('exit 0');
  expect(await items(networking, 'networkpolicies')).toEqual([]);
  expect(await items(batch, 'cronjobs')).toMatchObject([{ spec: { suspend: true } }]);
  expect(await items('/api', 'services')).toMatchObject([{ spec: { type: 'ClusterIP' } }]);
  expect(await items(networking, 'ingresses')).toEqual([]);
  const deployments = await items(apps, 'deployments');
  expect(deployments).toMatchObject([{ metadata }]);
  expect(JSON.stringify(deployments[0]?.['spec'])).not.toContain('hostPort');
});

test('a team cannot move a status into another namespace, or read that of another team', async () => {
  const other = new OperatorNamespace(admin, 'other');
  await other.post('/api/v1/namespaces', { metadata: { name: 'other' } });
  using both = await other.user(pathIn('s1/admin.kubeconfig'), 'team', ['*']);
  using stranger = await other.user(pathIn('s1/admin.kubeconfig'), 'stranger', ['*']);
  const { items } = await admin.json<{ items: StoredBackup[] }>({ path: storedPath('shop') });
  const query = {
    restore: true,
    restoreBackup: 'first',
    restoreSnapshot: items[0]?.snapshot,
    restoreNamespace: 'shop',
  };
  const body = { apiVersion: 'example.com/v1', kind: 'Database', metadata: { name: 'db' } };
  const request = { method: 'POST', path: other.databases, query, body } as const;
  await expect(both.json(request)).rejects.toThrow('"databases/status" in other');
  await expect(stranger.json(request)).rejects.toThrow('storedbackups/restore');
  expect(await restored(both, { into: 'other', isolate: false })).toMatch(
    /Warning: database.example.com\/db does not get its status.*exit 0/s,
  );
  expect([await statusIn(other), (await other.read(other.secret)).metadata.ownerReferences]).toEqual([
    undefined,
    undefined,
  ]);
});

test('a team gets no status from a backup that was signed with another key', async () => {
  await appendFile(pathIn('s1/pki/ca.key'), '\n');
  await shop.setPrimary('db-1');
  expect(await restored(team, { replace: true })).toContain('a backup that this cluster has not signed');
  expect(await statusIn(shop)).toEqual({ primary: 'db-1' });
});

test('the status stays if the data cannot be replaced', async () => {
  await nodes.claimWithData(admin, 'shop', 'data', 'rows');
  await create(admin, terminal, realWorld, 'second', common);
  await shop.setPrimary('db-3');
  duringStaging = () => Promise.reject(new Error('the repository is damaged'));
  expect(await restored(admin, { replace: true }, 'second')).toMatch(/is damaged.*exit 1/s);
  expect(await statusIn(shop)).toEqual({ primary: 'db-3' });
});

test('a status that the operator writes during the staging is replaced with the data', async () => {
  duringStaging = () => shop.setPrimary('db-4');
  expect(await restored(admin, { replace: true }, 'second')).toContain('exit 0');
  expect(await statusIn(shop)).toEqual({ primary: 'db-1' });
});
