// Requires: root, restic, rsync

import { existsSync } from 'node:fs';
import { chmod, mkdir, readFile, rename, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { PersistentVolumeClaim, Pod, Secret } from '@berth/api';
import { type Backup, lastBackupOf, type StoredBackup } from '@berth/api/backup';
import type { HealthResponse } from '@berth/api/health';
import { findObject, patchForRestore } from '@berth/client';
import { OpenedTarget } from '@berth/control-plane';
import { eventually, until } from '@berth/testing';
import { realWorld } from '@berth/world';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { create, schedule, storedPath, verify } from '../src/backup/backups.ts';
import { restoreCluster } from '../src/backup/cluster-restore.ts';
import { type NamespaceRestoreFlags, restoreNamespace } from '../src/backup/namespace-restore.ts';
import { enableTarget, setTarget } from '../src/backup/targets.ts';
import { ApiClient } from '../src/client/api-client.ts';
import { loadKubeconfig } from '../src/client/kubeconfig.ts';
import { BackupNodes, filesIn, run } from './backup-fixture.ts';
import { useCheapKeys } from './cheap-restic-keys.ts';
import { recordingTerminal } from './cluster-fixture.ts';
import { EmbeddedServers } from './embedded-servers.ts';

// One ordered scenario with a real server and real restic.

const terminal = recordingTerminal();
const cluster = { target: 'default', wait: true };
const shop = { ...cluster, namespace: 'shop' };
let servers: EmbeddedServers;
let nodes: BackupNodes;
let admin: ApiClient;
/** May edit the namespace shop. */
let team: ApiClient;
let shopData: string;

const pathIn = (...names: readonly string[]): string => join(servers.directory, ...names);
const post = (path: string, body: object) => admin.json({ method: 'POST', path, body });
const claimPath = (name: string, namespace = 'shop'): string =>
  `/api/v1/namespaces/${namespace}/persistentvolumeclaims/${name}`;
const annotationsOf = async (path: string) =>
  (await admin.json<PersistentVolumeClaim>({ path })).metadata.annotations ?? {};
const rowsIn = (directory: string): Promise<string> => readFile(join(directory, 'rows'), 'utf8');
const restore = (client: ApiClient, name: string, flags: Partial<NamespaceRestoreFlags>) =>
  restoreNamespace(client, terminal, realWorld, name, { ...shop, yes: true, ...flags });
const output = (): string => Object.values(terminal.take()).flat().join('\n');

async function backupProblems(): Promise<readonly string[]> {
  const { problems } = await admin.json<HealthResponse>({ path: '/berth/v1/health' });
  // The target is on the disk of the volumes.
  return problems
    .filter(({ code }) => code.startsWith('Backup') && code !== 'BackupMissing')
    .map(({ code, message }) => `${code}: ${message}`);
}

async function startServer(name: string): Promise<void> {
  await nodes.startServer(servers, name);
  admin?.[Symbol.dispose]();
  admin = servers.client(name);
}

beforeAll(async () => {
  servers = await EmbeddedServers.open();
  nodes = new BackupNodes(pathIn('nodes'));
  await startServer('s1');
  await eventually(() => admin.json({ path: '/apis/storage.k8s.io/v1/storageclasses/standard' }));
  for (const name of ['shop', 'bank']) await post('/api/v1/namespaces', { metadata: { name } });
  shopData = await nodes.claimWithData(admin, 'shop', 'data', 'shop 1');
  await nodes.claimWithData(admin, 'bank', 'data', 'bank 1');
  await post('/api/v1/namespaces/shop/secrets', { metadata: { name: 'login' }, stringData: { user: 'jane' } });
  await post('/api/v1/namespaces/shop/serviceaccounts', { metadata: { name: 'team' } });
  await post('/apis/rbac.authorization.k8s.io/v1/namespaces/shop/rolebindings', {
    metadata: { name: 'team' },
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'edit' },
    subjects: [{ kind: 'ServiceAccount', name: 'team', namespace: 'shop' }],
  });
  const { status } = (await post('/api/v1/namespaces/shop/serviceaccounts/team/token', { spec: {} })) as {
    status: { token: string };
  };
  const access = loadKubeconfig(pathIn('s1', 'admin.kubeconfig'));
  team = new ApiClient({ ...access, clientCertificate: undefined, clientKey: undefined, token: status.token });
  await mkdir(pathIn('target'));
  await writeFile(pathIn('password'), 'right\n');
  await writeFile(pathIn('wrong'), 'wrong\n');
  await setTarget(admin, terminal, pathIn('target'), { name: 'default', passwordFile: pathIn('password') });
  await useCheapKeys(pathIn('target/cluster'), ['right']);
});

afterAll(async () => {
  for (const client of [admin, team]) client?.[Symbol.dispose]();
  await nodes[Symbol.asyncDispose]();
  await servers[Symbol.asyncDispose]();
});

test('a backup of the cluster copies the volumes between their hooks, and plain restic reads it', async () => {
  const write = (text: string): string => JSON.stringify(['sh', '-c', `printf '${text}' > ${shopData}/rows`]);
  const annotations = { 'pre-backup.berth.dev/db': write('shop flushed'), 'post-backup.berth.dev/db': write('shop 2') };
  const volumes = [{ name: 'v', persistentVolumeClaim: { claimName: 'data' } }];
  const pod = { metadata: { name: 'db', namespace: 'shop', annotations }, spec: { containers: [], volumes } };
  nodes.running.push({ pod: pod as unknown as Pod, containers: new Map([['db', 'c1']]) });
  const exitCode = await create(admin, terminal, realWorld, 'all', cluster);
  nodes.running.pop();
  expect(output()).toContain('backup all completed: stored the state, the keys and 2 volumes');
  expect([exitCode, await rowsIn(shopData)]).toEqual([0, 'shop 2']);
  expect(lastBackupOf(await admin.json({ path: claimPath('data') }))?.name).toBe('all');
  expect(Number((await annotationsOf(claimPath('data')))['berth.dev/last-backup-bytes'])).toBeGreaterThan(0);
  const access = { url: pathIn('target'), password: 'right', credentials: {} };
  const target = new OpenedTarget(
    '',
    access,
    { world: realWorld, temporaryDirectory: pathIn('temporary') },
    new AbortController().signal,
  );
  for (const { password, url } of ['shop', 'bank'].map((namespace) => target.nodeAccess(namespace)))
    await useCheapKeys(url, ['right', password]);
  const repository = ['-r', pathIn('target/volumes/shop'), '-p', pathIn('password'), '--no-cache'];
  const { stdout } = await run('restic', [...repository, 'dump', 'latest', `/${shopData.split('/').at(-1)}/rows`]);
  expect(stdout).toBe('shop flushed');
  const env = { PATH: process.env['PATH'], RESTIC_PASSWORD: target.nodeAccess('shop').password };
  for (const other of ['cluster', 'volumes/bank'])
    await expect(run('restic', ['-r', pathIn('target', other), '--no-cache', 'snapshots'], { env })).rejects.toThrow(
      'wrong password',
    );
});

test('a wrong password is named, and changes neither the target nor its Secret nor a data directory', async () => {
  const before = await filesIn(pathIn('target'));
  const wrong = { passwordFile: pathIn('wrong') };
  const message = `the password is wrong for the repository ${pathIn('target/cluster')}`;
  await expect(setTarget(admin, terminal, pathIn('target'), { name: 'default', ...wrong })).rejects.toThrow(message);
  await expect(
    restoreCluster(terminal, realWorld, 'all', { from: pathIn('target'), dataDir: pathIn('s2'), ...wrong }),
  ).rejects.toThrow(message);
  const secret = await admin.json<Secret>({ path: '/api/v1/namespaces/kube-system/secrets/backup-target-default' });
  expect([atob(secret.data?.['password'] ?? ''), existsSync(pathIn('s2'))]).toEqual(['right', false]);
  expect(await filesIn(pathIn('target'))).toEqual(before);
});

test('a directory that has lost its repository gets no second one, and the failure is a problem', async () => {
  await rename(pathIn('target'), pathIn('unmounted'));
  await mkdir(pathIn('target'));
  expect(await create(team, terminal, realWorld, 'lost', shop)).toBe(1);
  expect(await filesIn(pathIn('target'))).toEqual({});
  await rename(pathIn('unmounted'), pathIn('target'));
  expect(await backupProblems()).toEqual([
    expect.stringMatching(/^BackupFailed: .* has no repository. A directory target must be the same file system/),
  ]);
});

test('a team cannot back up or read anything outside its namespace, or choose a location', async () => {
  const denied = /forbidden|may not/i;
  await expect(create(team, terminal, realWorld, 'x', cluster)).rejects.toThrow(denied);
  await expect(restore(team, 'all', { namespace: 'bank', into: 'shop' })).rejects.toThrow(denied);
  await expect(restore(team, 'all', { into: 'bank' })).rejects.toThrow(denied);
  await expect(verify(team, terminal, 'all', cluster)).rejects.toThrow(denied);
  await expect(setTarget(team, terminal, '/etc', { name: 'own', passwordFile: pathIn('password') })).rejects.toThrow(
    denied,
  );
  const body = { metadata: { name: 'x' }, spec: { scope: 'Cluster' } };
  await expect(team.json({ method: 'POST', path: '/apis/berth.dev/v1/namespaces/shop/backups', body })).rejects.toThrow(
    'is allowed only in the namespace kube-system',
  );
});

test('a team restores its deleted objects and replaces the data of its claim, from the backup of the cluster', async () => {
  await admin.json({ method: 'DELETE', path: '/api/v1/namespaces/shop/secrets/login' });
  await writeFile(join(shopData, 'later'), '');
  await expect(restore(team, 'all', { claim: 'data' })).rejects.toThrow('exists: pass --replace');
  const exitCode = await restore(team, 'all', { replace: true });
  expect(output()).toMatch(
    /RoleBinding .*: you may not list rolebindings in shop[\s\S]*the data of claim data is restored/,
  );
  expect(existsSync(join(shopData, 'later'))).toBe(true);
  shopData = await nodes.directoryOf(admin, 'shop', 'data');
  expect([exitCode, await rowsIn(shopData), existsSync(join(shopData, 'later'))]).toEqual([0, 'shop flushed', false]);
  expect((await admin.json<Secret>({ path: '/api/v1/namespaces/shop/secrets/login' })).data).toEqual({
    user: btoa('jane'),
  });
});

test('a source that was issued for another namespace does not fill a claim', async () => {
  await restore(admin, 'all', { namespace: 'bank', claim: 'data', as: 'copy', wait: false });
  const source = JSON.parse((await annotationsOf(claimPath('copy', 'bank')))['berth.dev/restore-from'] ?? '') as object;
  const { metadata } = await admin.json<PersistentVolumeClaim>({ path: claimPath('data') });
  const annotations = { 'berth.dev/restore-from': JSON.stringify({ ...source, replaces: metadata.uid }) };
  await patchForRestore(team, claimPath('data'), { metadata: { annotations } });
  await until(async () => 'berth.dev/restore-error' in (await annotationsOf(claimPath('data'))));
  expect((await annotationsOf(claimPath('data')))['berth.dev/restore-error']).toContain(
    'was not issued for this claim',
  );
  expect(await rowsIn(await nodes.directoryOf(admin, 'shop', 'data'))).toBe('shop flushed');
});

test('a backup that loses its leader continues, and runs its hooks once; retention removes only older ones of its schedule', async () => {
  await schedule(team, terminal, 'nightly', { ...shop, cron: '0 3 29 2 *', keepLast: 1 });
  const root = '/apis/berth.dev/v1/namespaces/shop';
  const finished = async (name: string): Promise<Backup['status']> => {
    await until(
      async () => (await admin.json<Backup>({ path: `${root}/backups/${name}` })).status?.finishedAt !== undefined,
      100,
    );
    return (await admin.json<Backup>({ path: `${root}/backups/${name}` })).status;
  };
  const log = pathIn('hooks');
  const annotations = {
    'pre-backup.berth.dev/db': JSON.stringify([
      'sh',
      '-c',
      `echo pre >> ${log}; until [ -e ${log}.go ]; do sleep 0.05; done`,
    ]),
    'post-backup.berth.dev/db': JSON.stringify(['sh', '-c', `echo post >> ${log}`]),
  };
  const pod = {
    metadata: { name: 'db', namespace: 'shop', annotations },
    spec: { volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'data' } }] },
  };
  nodes.running.push({ pod: pod as unknown as Pod, containers: new Map([['db', 'c1']]) });
  await post(`${root}/backups`, { metadata: { name: 'first' }, spec: { schedule: 'nightly' } });
  await until(() => existsSync(log));
  await servers.stop('s1');
  await startServer('s1');
  await writeFile(`${log}.go`, '');
  expect(await finished('first')).toMatchObject({ phase: 'Completed', attempts: 1 });
  expect(await readFile(log, 'utf8')).toBe('pre\npost\n');
  nodes.running.pop();

  await admin.json({
    method: 'PATCH',
    path: `${root}/backupschedules/nightly/status`,
    contentType: 'application/merge-patch+json',
    body: { status: { lastScheduleTime: '2020-01-01T00:00:00Z' } },
  });
  const names = async () =>
    (await admin.json<{ items: Backup[] }>({ path: `${root}/backups` })).items.map(
      ({ metadata }) => metadata.name ?? '',
    );
  await until(async () => (await names()).some((name) => name.startsWith('nightly-')));
  const scheduled = (await names()).find((name) => name.startsWith('nightly-')) ?? '';
  expect(await finished(scheduled)).toEqual(expect.not.objectContaining({ warning: expect.anything() }));
  const { items } = await team.json<{ items: StoredBackup[] }>({ path: storedPath('shop') });
  expect(items.map(({ name }) => name)).toEqual(['all', scheduled]);
  expect(Object.keys(await filesIn(pathIn('target/volumes/shop/snapshots')))).toHaveLength(2);
  expect([await names(), await backupProblems()]).toEqual([['lost', scheduled], []]);
});

test('verify reads the data: it passes, and then finds one changed byte', async () => {
  terminal.take();
  expect(await verify(team, terminal, 'all', shop)).toBe(0);
  expect(output()).not.toContain('bank');
  const originals = new Map<string, Buffer>();
  for (const path of Object.keys(await filesIn(pathIn('target/volumes/bank/data')))) {
    const bytes = await readFile(path);
    originals.set(path, bytes);
    await chmod(path, 0o600);
    await writeFile(
      path,
      bytes.map((byte, index) => (index === 20 ? byte ^ 1 : byte)),
    );
  }
  expect(await verify(admin, terminal, 'all', cluster)).toBe(1);
  expect(output()).toMatch(/✓ the state[\s\S]*✓ claim shop\/data[\s\S]*✗ claim bank\/data .* is damaged/);
  expect(await backupProblems()).toEqual([expect.stringContaining('the verification failed for claim bank/data')]);

  const before = await filesIn(pathIn('target'));
  expect(await create(admin, terminal, realWorld, 'damaged', { ...cluster, namespace: 'bank' })).toBe(1);
  expect(output()).toContain(`the repository ${pathIn('target/volumes/bank')} is damaged`);
  await expect(restore(admin, 'all', { namespace: 'bank', into: 'other' })).rejects.toThrow('is damaged');
  expect([await filesIn(pathIn('target')), await findObject(admin, '/api/v1/namespaces/other')]).toEqual([
    before,
    undefined,
  ]);
  for (const [path, bytes] of originals) await writeFile(path, bytes);
});

test('a new namespace with an old name sees no backup of its predecessor', async () => {
  const { uid } = (await admin.json<Pod>({ path: '/api/v1/namespaces/shop' })).metadata;
  const { stdout } = await run('restic', [
    '-r',
    pathIn('target/cluster'),
    '-p',
    pathIn('password'),
    '--no-cache',
    'tag',
    '--tag',
    `namespace-uid=${uid}`,
    '--remove',
    `namespace-uid=${uid}`,
    '--add',
    'namespace-uid=earlier',
  ]);
  expect(stdout).toMatch(/modified (?:tags on )?1 snapshots/);
  expect(
    (await team.json<{ items: StoredBackup[] }>({ path: storedPath('shop') })).items.map(({ name }) => name),
  ).toEqual(['all']);
});

test('a deleted claim that a pod still uses is backed up, and can be restored', async () => {
  const namespace = 'rescue';
  await post('/api/v1/namespaces', { metadata: { name: namespace } });
  await nodes.claimWithData(admin, namespace, 'data', 'only copy');
  const volumes = [{ name: 'v', persistentVolumeClaim: { claimName: 'data' } }];
  const spec = { nodeName: 'old-node', containers: [{ name: 'db', image: 'db' }], volumes };
  await post(`/api/v1/namespaces/${namespace}/pods`, { metadata: { name: 'db' }, spec });
  await admin.json({ method: 'DELETE', path: claimPath('data', namespace) });
  expect(await create(admin, terminal, realWorld, 'rescue', { ...cluster, namespace })).toBe(0);
  await restore(admin, 'rescue', { namespace, claim: 'data', as: 'copy', wait: false });
  await nodes.bind(admin, 'old-node', namespace, 'copy');
  await until(async () => !('berth.dev/restore-from' in (await annotationsOf(claimPath('copy', namespace)))), 100);
  expect(await rowsIn(await nodes.directoryOf(admin, namespace, 'copy'))).toBe('only copy');
  expect(lastBackupOf(await admin.json({ path: claimPath('copy', namespace) }))).toBeUndefined();
});

/** Binds the claim `p` on the node, and expects that `q` cannot go to another one. */
async function expectOneNode(namespace: string, node: string): Promise<void> {
  await nodes.bind(admin, node, namespace, 'p');
  await until(async () => !('berth.dev/restore-from' in (await annotationsOf(claimPath('p', namespace)))), 100);
  await post('/api/v1/nodes', { metadata: { name: 'other-node' }, status: { allocatable: { pods: '10' } } });
  const pods = `/api/v1/namespaces/${namespace}/pods`;
  const volumes = [{ name: 'v', persistentVolumeClaim: { claimName: 'q' } }];
  const spec = { schedulerName: 'manual', containers: [{ name: 'a', image: 'a' }], volumes };
  await post(pods, { metadata: { name: 'q' }, spec });
  await expect(post(`${pods}/q/binding`, { metadata: { name: 'q' }, target: { name: 'other-node' } })).rejects.toThrow(
    `claim q has to be on node ${node}`,
  );
}

test('the claims of a workload without pods are restored on one node', async () => {
  const namespace = 'idle';
  await post('/api/v1/namespaces', { metadata: { name: namespace } });
  const volumes = ['p', 'q'].map((name) => ({ name, persistentVolumeClaim: { claimName: name } }));
  for (const { name } of volumes) await nodes.claimWithData(admin, namespace, name, name);
  const labels = { app: 'both' };
  const template = { metadata: { labels }, spec: { containers: [{ name: 'a', image: 'a' }], volumes } };
  const spec = { replicas: 0, selector: { matchLabels: labels }, template };
  await post(`/apis/apps/v1/namespaces/${namespace}/deployments`, { metadata: { name: 'both' }, spec });
  await create(admin, terminal, realWorld, 'idle', cluster);
  await restore(admin, 'idle', { namespace, into: 'idle-copy', wait: false });
  await expectOneNode('idle-copy', 'old-node');
  expect(lastBackupOf(await admin.json({ path: claimPath('p', 'idle-copy') }))).toBeUndefined();
});

test('the whole cluster is restored under another name, and its claims are filled on a new node', async () => {
  await servers.stop('s1');
  await nodes.stopAgent('old-node');
  await rename(pathIn('target'), pathIn('moved-target'));
  await restoreCluster(terminal, realWorld, 'latest', {
    from: pathIn('moved-target'),
    dataDir: pathIn('s2'),
    name: 's2',
    passwordFile: pathIn('password'),
  });
  expect(output()).toContain(`to ${pathIn('moved-target')}, but keeps the credentials in the backup`);
  await startServer('s2');
  expect(await readFile(pathIn('s2/pki/ca.crt'), 'utf8')).toBe(await readFile(pathIn('s1/pki/ca.crt'), 'utf8'));
  expect((await admin.json<Secret>({ path: '/api/v1/namespaces/shop/secrets/login' })).data).toEqual({
    user: btoa('jane'),
  });
  expect(await findObject(admin, '/api/v1/nodes/old-node')).toBeUndefined();
  await nodes.bind(admin, 'new-node', 'bank', 'data');
  await until(async () => !('berth.dev/restore-from' in (await annotationsOf(claimPath('data', 'bank')))), 100);
  const directory = await nodes.directoryOf(admin, 'bank', 'data');
  expect([await rowsIn(directory), (await stat(directory)).mode & 0o777]).toEqual(['bank 1', 0o750]);
  expect(lastBackupOf(await admin.json({ path: claimPath('data', 'bank') }))?.name).toBe('idle');
  await expectOneNode('idle', 'new-node');
  expect(await create(admin, terminal, realWorld, 'rehearsal', cluster)).toBe(1);
  expect(output()).toContain('the backup target default is read-only');
  await patchForRestore(admin, '/apis/berth.dev/v1/backuptargets/default', { spec: { readOnly: null } });
  expect([await create(admin, terminal, realWorld, 'early', cluster), output()]).toEqual([
    1,
    expect.stringContaining('belongs to another cluster'),
  ]);
  await enableTarget(admin, terminal, 'default');
  // The claim `copy` has not been filled yet, so this backup is incomplete.
  await create(admin, terminal, realWorld, 'own', { ...cluster, namespace: 'bank' });
  expect(output()).toContain('stored the objects and 1 volume');
});
