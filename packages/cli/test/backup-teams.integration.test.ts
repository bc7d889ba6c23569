// Requires: root, restic, rsync

import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import {
  isNodeReady,
  localVolumeLocation,
  type Node,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type ReplicaSet,
} from '@berth/api';
import type { Backup, BackupContents, Restore } from '@berth/api/backup';
import type { HealthResponse } from '@berth/api/health';
import { patchForRestore, restoresPath } from '@berth/client';
import { eventually, until } from '@berth/testing';
import { realWorld } from '@berth/world';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { create, list, storedPath } from '../src/backup/backups.ts';
import { restoreCluster } from '../src/backup/cluster-restore.ts';
import { restoreNamespace } from '../src/backup/namespace-restore.ts';
import { setTarget } from '../src/backup/targets.ts';
import { ApiClient } from '../src/client/api-client.ts';
import { loadKubeconfig } from '../src/client/kubeconfig.ts';
import { BackupNodes, run } from './backup-fixture.ts';
import { useCheapTarget } from './cheap-restic-keys.ts';
import { recordingTerminal } from './cluster-fixture.ts';
import { EmbeddedServers } from './embedded-servers.ts';

// One ordered scenario with a real server and real restic.

const terminal = recordingTerminal();
const slowHook = Promise.withResolvers<void>();
const backupPath = '/apis/berth.dev/v1/namespaces/kube-system/backups/slow';
const shop = '/api/v1/namespaces/shop';
const probed: string[] = [];
let servers: EmbeddedServers;
let nodes: BackupNodes;
let admin: ApiClient;
let shopData: string;

const pathIn = (name: string): string => join(servers.directory, name);
const post = <T>(path: string, body: object) => admin.json<T>({ method: 'POST', path, body });
const statusOf = async (path = backupPath) => (await admin.json<Backup>({ path })).status ?? {};
const output = (): string => Object.values(terminal.take()).flat().join('\n');

beforeAll(async () => {
  servers = await EmbeddedServers.open();
  nodes = new BackupNodes(pathIn('nodes'));
  const runOnNode: BackupNodes['runOnNode'] = async (node, task, ...rest) => {
    if (task.kind === 'probe') probed.push(node);
    if (task.kind === 'backup') await slowHook.promise;
    const result = await nodes.runOnNode(node, task, ...rest);
    if (task.kind !== 'backup' || task.namespace !== 'busy') return result;
    return (result as object[]).map((copy) => ({ ...copy, isConsistent: false, inconsistency: 'files changed' }));
  };
  await nodes.startServer(servers, 's1', runOnNode);
  admin = servers.client('s1');
  await eventually(() => admin.json({ path: '/apis/storage.k8s.io/v1/storageclasses/standard' }));
  await post('/api/v1/namespaces', { metadata: { name: 'shop' } });
  for (const name of ['deleted', 'rotated', 'same'])
    await post(`${shop}/secrets`, { metadata: { name }, stringData: { key: 'old' } });
  await mkdir(pathIn('target'));
  await writeFile(pathIn('password'), 'right\n');
});

afterAll(async () => {
  slowHook.resolve();
  admin?.[Symbol.dispose]();
  await nodes[Symbol.asyncDispose]();
  await servers[Symbol.asyncDispose]();
});

test('a node without volumes does not get the credentials of a new target', async () => {
  await post('/api/v1/nodes', {
    metadata: { name: 'edge' },
    status: { conditions: [{ type: 'Ready', status: 'True' }] },
  });
  await setTarget(admin, terminal, pathIn('target'), { name: 'default', passwordFile: pathIn('password') });
  expect(probed).toEqual([]);
  await useCheapTarget(pathIn('target'), ['shop', 'default', 'busy', 'db']);
});

test('the state can be restored while a hook hangs, and "latest" names what is missing', async () => {
  shopData = await nodes.claimWithData(admin, 'shop', 'data', 'rows');
  await create(admin, terminal, realWorld, 'slow', { target: 'default', wait: false, verify: true });
  await until(async () => (await statusOf()).volumes?.[0]?.state === 'Copying', 100);
  await patchForRestore(admin, `${backupPath}/status`, { status: { startedAt: '2020-01-01T00:00:00Z' } });
  await until(async () => (await statusOf()).interimAt !== undefined, 100);
  const source = { from: pathIn('target'), passwordFile: pathIn('password') };
  await restoreCluster(terminal, realWorld, 'latest', { ...source, dataDir: pathIn('s2'), name: 's2' });
  expect(output()).toContain('slow lacks the data of claim shop/data: its copy was not finished');
});

test('the backup then replaces its interim snapshot, and verifies itself', async () => {
  slowHook.resolve();
  await until(async () => (await statusOf()).finishedAt !== undefined, 100);
  expect(await statusOf()).toMatchObject({
    phase: 'Completed',
    verifiedAt: expect.any(String),
    volumes: [{ state: 'Verified', bytes: 4 }],
  });
  expect(await admin.json({ path: storedPath(undefined) })).toMatchObject({ items: [{ isComplete: true }] });
  const access = ['--no-cache', '-r', pathIn('target/cluster'), '-p', pathIn('password')];
  const snapshots: readonly { tags: string[] }[] = JSON.parse(
    (await run('restic', [...access, 'snapshots', '--json'])).stdout,
  );
  const subjects = snapshots.map(({ tags }) => tags.find((tag) => /^(?:backup|owner)=/.test(tag)));
  expect(subjects.toSorted()).toEqual(['backup=slow', 'owner=1']);
  await until(async () => (await readdir(pathIn('s1/backup-temporary'))).length === 0);
});

test('old values of Secrets need the permission secrets/history', async () => {
  await admin.json({ method: 'DELETE', path: `${shop}/secrets/deleted` });
  await patchForRestore(admin, `${shop}/secrets/rotated`, { stringData: { key: 'new' } });
  await post('/apis/rbac.authorization.k8s.io/v1/clusterrolebindings', {
    metadata: { name: 'editor' },
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'edit' },
    subjects: [{ kind: 'ServiceAccount', name: 'default', namespace: 'shop' }],
  });
  const { status } = await post<{ status: { token: string } }>(`${shop}/serviceaccounts/default/token`, { spec: {} });
  const access = loadKubeconfig(pathIn('s1/admin.kubeconfig'));
  using editor = new ApiClient({ ...access, clientCertificate: undefined, clientKey: undefined, token: status.token });
  const read = (client: ApiClient) =>
    client.json<BackupContents>({
      method: 'POST',
      path: `${storedPath('shop', 'slow')}/restore`,
      query: { claim: 'none' },
    });
  const secrets = ({ objects }: BackupContents) =>
    objects.filter(({ kind }) => kind === 'Secret').map(({ metadata }) => metadata.name);
  const limited = await read(editor);
  expect([secrets(limited), secrets(await read(admin))]).toEqual([['same'], ['deleted', 'rotated', 'same']]);
  expect(limited.withheld).toContainEqual(expect.stringMatching(/^Secret rotated: .*"secrets\/history"/));
});

test('a status cannot make a node copy the directory of another namespace', async () => {
  await create(admin, terminal, realWorld, 'own', { target: 'default', namespace: 'default', wait: true });
  await nodes.claimWithData(admin, 'default', 'data', 'own rows');
  const { metadata } = await admin.json<PersistentVolumeClaim>({
    path: '/api/v1/namespaces/default/persistentvolumeclaims/data',
  });
  const path = '/apis/berth.dev/v1/namespaces/default/backups/own';
  const place = { node: 'old-node', directory: basename(shopData) };
  const volumes = [
    { namespace: 'default', claim: 'data', claimUid: metadata.uid, state: 'Copying', repeats: 3, ...place },
  ];
  await patchForRestore(admin, `${path}/status`, { status: { phase: 'Running', step: 'Copying', volumes } });
  await until(async () => (await statusOf(path)).phase !== 'Running', 100);
  expect((await statusOf(path)).message).toContain('was moved, restored or deleted before the copy');
});

test('a backup that is not consistent fails, and its restore works with a warning', async () => {
  await post('/api/v1/namespaces', { metadata: { name: 'busy' } });
  await nodes.claimWithData(admin, 'busy', 'data', 'rows');
  const flags = { target: 'default', namespace: 'busy' };
  expect(await create(admin, terminal, realWorld, 'live', { ...flags, wait: true })).toBe(1);
  expect(output()).toMatch(/backup live is not consistent: stored .* It can be restored.*files changed/s);
  await list(admin, terminal, flags);
  expect(output()).toMatch(/^live .* PartiallyFailed .*not consistent/m);
  const { problems } = await admin.json<HealthResponse>({ path: '/berth/v1/health', query: { namespace: 'busy' } });
  expect(problems.map(({ code }) => code).filter((code) => code.startsWith('Backup'))).toEqual([
    'BackupInconsistent',
    'BackupMissing',
  ]);
  await restoreNamespace(admin, terminal, realWorld, 'live', {
    ...flags,
    claim: 'data',
    as: 'old',
    yes: true,
    wait: false,
  });
  expect(output()).toContain('Warning: the copy of claim data is not consistent: files changed');
});

test('a team sees that its copy in a backup of the cluster is not consistent, and no other team does', async () => {
  await create(admin, terminal, realWorld, 'all', { target: 'default', wait: true });
  const seenBy = async (namespace: string) => {
    await post(`/apis/rbac.authorization.k8s.io/v1/namespaces/${namespace}/rolebindings`, {
      metadata: { name: 'viewer' },
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'view' },
      subjects: [{ kind: 'ServiceAccount', name: 'default', namespace }],
    });
    const path = `/api/v1/namespaces/${namespace}/serviceaccounts/default/token`;
    const { token } = (await post<{ status: { token: string } }>(path, { spec: {} })).status;
    const access = loadKubeconfig(pathIn('s1/admin.kubeconfig'));
    using team = new ApiClient({ ...access, clientCertificate: undefined, clientKey: undefined, token });
    terminal.take();
    await list(team, terminal, { target: 'default', namespace });
    const { problems } = await team.json<HealthResponse>({ path: '/berth/v1/health', query: { namespace } });
    const row = terminal.take().out.find((line) => line.startsWith('all '));
    return [/not consistent.*/.exec(row ?? '')?.[0], problems.some(({ code }) => code === 'BackupInconsistent')];
  };
  expect(await seenBy('busy')).toEqual(["not consistent: 1 of the namespace's volumes", true]);
  expect(await seenBy('default')).toEqual([undefined, false]);
});

/** Creates the namespace `blog` for a service account of the namespace `home`, and returns its client. */
async function blogFor(home: string): Promise<ApiClient> {
  await post('/api/v1/namespaces', { metadata: { name: 'blog' } });
  await post(`/api/v1/namespaces/${home}/serviceaccounts`, { metadata: { name: 'author' } });
  await post('/apis/rbac.authorization.k8s.io/v1/namespaces/blog/rolebindings', {
    metadata: { name: home },
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'edit' },
    subjects: [{ kind: 'ServiceAccount', name: 'author', namespace: home }],
  });
  const path = `/api/v1/namespaces/${home}/serviceaccounts/author/token`;
  const { token } = (await post<{ status: { token: string } }>(path, { spec: {} })).status;
  const access = loadKubeconfig(pathIn('s1/admin.kubeconfig'));
  return new ApiClient({ ...access, clientCertificate: undefined, clientKey: undefined, token });
}

const blog = '/api/v1/namespaces/blog';
const blogFlags = { target: 'default', namespace: 'blog', wait: true, yes: true };

test('a team with a quota chooses between its backup and one of the cluster with the same name', async () => {
  using team = await blogFor('shop');
  await post(`${blog}/resourcequotas`, { metadata: { name: 'blog' }, spec: { hard: { pods: '1' } } });
  await post(`${blog}/configmaps`, { metadata: { name: 'page' }, data: { from: 'namespace' } });
  await create(admin, terminal, realWorld, 'first', blogFlags);
  await patchForRestore(admin, `${blog}/configmaps/page`, { data: { from: 'cluster' } });
  await create(admin, terminal, realWorld, 'first', { target: 'default', wait: true });
  const restore = (name: string) => restoreNamespace(team, terminal, realWorld, name, { ...blogFlags, replace: true });
  await expect(restore('first')).rejects.toThrow(/specify first@namespace .* or first@cluster/);
  for (const from of ['namespace', 'cluster']) {
    expect(await restore(`first@${from}`)).toBe(0);
    expect(output()).toContain('Not restored: resourcequota/blog: only an administrator');
    expect(await admin.json({ path: `${blog}/configmaps/page` })).toMatchObject({ data: { from } });
  }
});

test("a backup is restored into another team's namespace of the same name only with --into", async () => {
  await admin.json({ method: 'DELETE', path: blog });
  await expect.poll(() => admin.json({ path: blog }).catch(({ code }) => code)).toBe(404);
  using _team = await blogFor('busy');
  const restore = (more: object) =>
    restoreNamespace(admin, terminal, realWorld, 'first@namespace', { ...blogFlags, ...more });
  await expect(restore({})).rejects.toThrow('ServiceAccount busy/author has a role only in the present one');
  await expect(admin.json({ path: `${blog}/configmaps/page` })).rejects.toThrow('not found');
  expect(await restore({ into: 'blog' })).toBe(0);
});

test('the stable revision in a copy names the images of the copy, or keeps its workload out of it', async () => {
  const apps = (namespace: string, rest: string) => `/apis/apps/v1/namespaces/${namespace}/${rest}`;
  const sets = async (namespace: string) =>
    (await admin.json<{ items: ReplicaSet[] }>({ path: apps(namespace, 'replicasets') })).items;
  await post('/api/v1/namespaces', { metadata: { name: 'site' } });
  for (const [name, address] of Object.entries({ web: 'db', worker: 'db.site.svc' })) {
    const template = (tag: string, args: string[]) => ({
      metadata: { labels: { app: name } },
      spec: { containers: [{ name: 'c', image: `berth.local/site/${name}:${tag}`, args }] },
    });
    await post(apps('site', 'deployments'), {
      metadata: { name, annotations: { 'berth.dev/auto-rollback': '5s' } },
      spec: { replicas: 0, selector: { matchLabels: { app: name } }, template: template('1', [address]) },
    });
    const own = async () => (await sets('site')).filter(({ metadata }) => metadata.labels?.['app'] === name);
    await expect.poll(own).toHaveLength(1);
    const proof = { metadata: { annotations: { 'berth.dev/proven': 'true' } } };
    await patchForRestore(admin, apps('site', `replicasets/${(await own())[0]?.metadata.name}`), proof);
    await patchForRestore(admin, apps('site', `deployments/${name}`), { spec: { template: template('2', []) } });
    await expect.poll(own).toHaveLength(2);
  }
  const flags = { ...blogFlags, namespace: 'site' };
  await create(admin, terminal, realWorld, 'released', flags);
  expect(
    await restoreNamespace(admin, terminal, realWorld, 'released', { ...flags, into: 'stage', isolate: false }),
  ).toBe(0);
  expect(output()).toMatch(/Left out: deployment.apps\/worker .* its stable revision refers/);
  const images = (await sets('stage')).map(({ spec }) => spec.template?.spec?.containers[0]?.image);
  expect(images.sort()).toEqual(['berth.local/stage/web:1', 'berth.local/stage/web:2']);
});

test('a restore of one claim names the other claim of its former pod, and works after the removal of their node', async () => {
  const root = '/api/v1/namespaces/db';
  await post('/api/v1/namespaces', { metadata: { name: 'db' } });
  const first = await nodes.claimWithData(admin, 'db', 'data', 'saved rows');
  await nodes.claimWithData(admin, 'db', 'wal', 'saved log');
  const volumes = ['data', 'wal'].map((name) => ({ name, persistentVolumeClaim: { claimName: name } }));
  const spec = { nodeName: 'old-node', volumes, containers: [{ name: 'c', image: 'i' }] };
  await post(`${root}/pods`, { metadata: { name: 'db' }, spec });
  const flags = { target: 'default', namespace: 'db', wait: true };
  await create(admin, terminal, realWorld, 'both', flags);
  await admin.json({ method: 'DELETE', path: `${root}/pods/db`, query: { gracePeriodSeconds: 0 } });
  const restore = (more: object) =>
    restoreNamespace(admin, terminal, realWorld, 'both', { ...flags, claim: 'data', yes: true, ...more });
  const warning = 'claim data is restored without claim wal';
  terminal.take();
  await restore({ as: 'copy', wait: false });
  expect(output()).not.toContain('Warning');
  await expect(restore({ replace: true, yes: false })).rejects.toThrow('nothing was changed');
  expect(output()).toContain(`Warning: ${warning}`);

  await nodes.agent(admin, 'new-node');
  await nodes.stopAgent('old-node');
  await until(async () => !isNodeReady(await admin.json<Node>({ path: '/api/v1/nodes/old-node' })), 100);
  await post('/berth/v1/nodes/old-node/remove', {});
  expect(await restore({ replace: true }), output()).toBe(0);
  const { items } = await admin.json<{ items: Restore[] }>({ path: restoresPath('db') });
  expect(items[0]?.status?.warnings).toEqual([expect.stringContaining(warning)]);
  const volume = await admin.json<PersistentVolume>({ path: `/api/v1/persistentvolumes/${basename(first)}` });
  const { directory, nodeName } = localVolumeLocation(volume) ?? {};
  expect(await readFile(pathIn(`nodes/${nodeName}/volumes/${directory}/rows`), 'utf8')).toBe('saved rows');
  expect(nodeName).toBe('new-node');
});
