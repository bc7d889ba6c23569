// Requires: root, restic, rsync

import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile, rename, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Deployment, PersistentVolumeClaim, Pod } from '@berth/api';
import { awaitsRestore, hostDirectoriesAnnotation, lastHostBackupOf } from '@berth/api/backup';
import { patchForRestore } from '@berth/client';
import { eventually, until } from '@berth/testing';
import { realWorld } from '@berth/world';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { create, verify } from '../src/backup/backups.ts';
import { restoreCluster } from '../src/backup/cluster-restore.ts';
import { type NamespaceRestoreFlags, restoreNamespace } from '../src/backup/namespace-restore.ts';
import { setTarget } from '../src/backup/targets.ts';
import type { ApiClient } from '../src/client/api-client.ts';
import { listVolumes } from '../src/volume/volume-list.ts';
import { BackupNodes } from './backup-fixture.ts';
import { useCheapTarget } from './cheap-restic-keys.ts';
import { recordingTerminal } from './cluster-fixture.ts';
import { EmbeddedServers } from './embedded-servers.ts';

// One ordered scenario with a real server and real restic. Two claims that pin services share a directory.

const terminal = recordingTerminal();
const shop = { target: 'default', wait: true, namespace: 'shop' };
const [web, worker] = ['web-node-5', 'worker-node-6'];
let servers: EmbeddedServers;
let nodes: BackupNodes;
let admin: ApiClient;
let data: string;
let isAgentOld = false;

const pathIn = (...names: readonly string[]): string => join(servers.directory, ...names);
const post = (path: string, body: object) => admin.json({ method: 'POST', path, body });
const claimPath = (name: string, namespace = 'shop') =>
  `/api/v1/namespaces/${namespace}/persistentvolumeclaims/${name}`;
const orders = (directory = data): Promise<string> => readFile(join(directory, 'orders'), 'utf8');
const output = (): string => Object.values(terminal.take()).flat().join('\n');
const backUp = (name: string) => create(admin, terminal, realWorld, name, shop);
const restore = (flags: Partial<NamespaceRestoreFlags>) =>
  restoreNamespace(admin, terminal, realWorld, 'all', { ...shop, yes: true, ...flags });
const podSpec = (...paths: readonly string[]) => ({
  containers: [
    { name: 'c', image: 'i', volumeMounts: paths.map((_, at) => ({ name: `v${at}`, mountPath: `/v${at}` })) },
  ],
  volumes: paths.map((path, at) => ({ name: `v${at}`, hostPath: { path } })),
});

async function startServer(name: string): Promise<void> {
  const known = (key: string, value: unknown) => (isAgentOld && /^host(?:Paths)?$/.test(key) ? undefined : value);
  await nodes.startServer(servers, name, (node, task, ...rest) =>
    nodes.runOnNode(node, JSON.parse(JSON.stringify(task, known)), ...rest),
  );
  admin?.[Symbol.dispose]();
  admin = servers.client(name);
}

async function fill(node: string, namespace: string, claim: string): Promise<void> {
  await nodes.bind(admin, node, namespace, claim);
  await eventually(async () =>
    expect(awaitsRestore(await admin.json({ path: claimPath(claim, namespace) }))).toBe(false),
  );
}

async function expectRefusals(name: string, message: string): Promise<void> {
  output();
  expect([await backUp(name), output()]).toEqual([1, expect.stringContaining(message)]);
  expect([await restore({ replace: true }), output()]).toEqual([1, expect.stringContaining(message)]);
  expect(await orders()).toBe('later');
}

beforeAll(async () => {
  servers = await EmbeddedServers.open();
  nodes = new BackupNodes(pathIn('nodes'));
  data = pathIn('project', 'my data');
  await startServer('s1');
  await eventually(() => admin.json({ path: '/apis/storage.k8s.io/v1/storageclasses/standard' }));
  await post('/api/v1/namespaces', { metadata: { name: 'shop' } });
  await mkdir(join(data, 'uploads'), { recursive: true, mode: 0o750 });
  await writeFile(join(data, 'orders'), 'saved');
  await writeFile(join(data, 'uploads/large'), Buffer.alloc(3 * 2 ** 20, 1));
  await symlink('orders', join(data, 'link'));
  for (const [name, path] of [
    [web, data],
    [worker, join(data, 'uploads')],
  ] as const) {
    await nodes.claimWithData(admin, 'shop', name, '', '1Mi');
    const annotations = { [hostDirectoriesAnnotation]: JSON.stringify([path]) };
    await patchForRestore(admin, claimPath(name), { metadata: { annotations, labels: { 'berth.dev/stack': 'shop' } } });
  }
  const { containers, volumes } = podSpec(data, pathIn('media'));
  const spec = { containers, volumes: [...volumes, { name: 'node', persistentVolumeClaim: { claimName: web } }] };
  const labels = { app: 'web' };
  await post('/apis/apps/v1/namespaces/shop/deployments', {
    metadata: { name: 'web' },
    spec: { replicas: 0, selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  });
  await mkdir(pathIn('target'));
  await writeFile(pathIn('password'), 'right\n');
  await setTarget(admin, terminal, pathIn('target'), { name: 'default', passwordFile: pathIn('password') });
  await useCheapTarget(pathIn('target'), ['shop']);
});

afterAll(async () => {
  admin[Symbol.dispose]();
  await nodes[Symbol.asyncDispose]();
  await servers[Symbol.asyncDispose]();
});

test('a backup stores a shared directory once, between the hooks of all its pods, and names what it leaves out', async () => {
  const annotations = { 'pre-backup.berth.dev/c': JSON.stringify(['touch', join(data, 'dump')]) };
  const pod: Pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { namespace: 'shop', name: 'other', annotations },
    spec: podSpec(data),
  };
  nodes.running.push({ pod, containers: new Map([['c', 'id']]) });
  const exitCode = await create(admin, terminal, realWorld, 'all', { target: 'default', wait: true, verify: true });
  nodes.running.pop();
  const omitted = `${pathIn('media')} (deployment/web in shop) is not backed up: no claim lists it`;
  const said = output();
  expect(said).toContain(`the keys and ${data} (3`);
  expect([exitCode, said]).toEqual([1, expect.stringContaining(omitted)]);
  const { metadata } = await admin.json<PersistentVolumeClaim>({ path: claimPath(web) });
  expect(Number(metadata.annotations?.['berth.dev/last-backup-bytes'])).toBeLessThan(2 ** 20);
  await rm(join(data, 'dump'));
  expect(await verify(admin, terminal, 'all', shop)).toBe(1);
  expect(output().match(/✓ (?:claim|directory) .*/g)).toEqual([expect.stringContaining(`directory ${data} of shop`)]);
  await listVolumes({ client: admin, terminal, world: realWorld }, { namespace: 'shop' });
  const listed = output();
  expect(listed).toMatch(/web-node-5 .* no data \(pins a service\)[\s\S]*my data +old-node +\w+ ago/);
  expect(listed).toContain(omitted);
  const [, key = '', value] = /the annotation (\S+): '(.*)'/.exec(said) ?? [];
  await patchForRestore(admin, '/apis/apps/v1/namespaces/shop/deployments/web', {
    metadata: { annotations: { [key]: value } },
  });
  expect(await backUp('whole'), output()).toBe(0);
  await writeFile(join(data, 'orders'), 'later');
});

test('the backup records the files of each volume and host directory, without links', async () => {
  const path = '/apis/berth.dev/v1/namespaces/shop/storedbackups/all/restore';
  expect(await admin.json({ method: 'POST', path, query: { target: 'default' } })).toMatchObject({
    contents: { [web]: { files: 1, bytes: 0, servers: [] }, [data]: { files: 3, bytes: 3 * 2 ** 20 + 5, servers: [] } },
  });
});

test('a namespace whose pods may not mount the directory can neither back it up nor restore it', async () => {
  const enforce = (level: string) =>
    patchForRestore(admin, '/api/v1/namespaces/shop', {
      metadata: { labels: { 'pod-security.kubernetes.io/enforce': level } },
    });
  await enforce('baseline');
  await expectRefusals('denied', `the pods of namespace shop may not mount ${data}`);
  await enforce('privileged');
});

test('an agent that ignores host directories never has them reported as stored or restored', async () => {
  isAgentOld = true;
  await expectRefusals('old', 'its result does not include all host directories').finally(() => {
    isAgentOld = false;
  });
});

test('no link is followed that a pod can have made', async () => {
  const spec = podSpec(servers.directory);
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { namespace: 'other', name: 'files' }, spec };
  nodes.running.push({ pod, containers: new Map() });
  await rename(pathIn('project'), pathIn('elsewhere'));
  await symlink('elsewhere', pathIn('project'));
  await expectRefusals('linked', `${pathIn('project')} is a symbolic link`);
  nodes.running.pop();
  await rm(pathIn('project'));
  await rename(pathIn('elsewhere'), pathIn('project'));
  expect(await readdir(pathIn('project'))).toEqual(['my data']);
});

test('a restore needs pods without its claims stopped, and then keeps the previous contents', async () => {
  const pods = '/api/v1/namespaces/shop/pods';
  await post(pods, { metadata: { name: 'other' }, spec: { ...podSpec(data), nodeName: 'old-node' } });
  const container = { name: 'c', image: 'i', imageID: 'i', containerID: 'docker://1', ready: true, restartCount: 0 };
  await patchForRestore(admin, `${pods}/other/status`, {
    status: { phase: 'Running', containerStatuses: [container] },
  });
  expect([await restore({ replace: true }), await orders()]).toEqual([1, 'later']);
  expect(output()).toContain(`pod shop/other also mounts ${data}`);
  await admin.json({ method: 'DELETE', path: `${pods}/other`, query: { gracePeriodSeconds: 0 } });
  const exitCode = await restore({ replace: true });
  const said = output();
  expect(exitCode, said).toBe(0);
  expect(said.match(/(?<=the host path ).*(?= is not in the backup, so its data will not)/g)).toEqual([
    pathIn('media'),
  ]);
  expect(said).not.toMatch(/data of claim|data will be replaced|volume adopt/);
  const previous = said.match(/(?<=my data is restored, and its previous contents are in ).*/g) ?? [];
  expect([await orders(), ...(await Promise.all(previous.map((each) => orders(each))))]).toEqual(['saved', 'later']);
  expect([(await readdir(data)).toSorted(), (await stat(data)).mode & 0o777]).toEqual([
    ['dump', 'link', 'orders', 'uploads'],
    0o750,
  ]);
  expect(said).toContain(`  directory ${data}: ${previous[0]} on old-node`);
  expect(await readdir(pathIn('project'))).toHaveLength(2);
});

test('--into and --as restore beside the source, and the pods of a copy mount their own directory', async () => {
  await writeFile(join(data, 'orders'), 'later');
  expect(await restore({ into: 'trial', isolate: false, wait: false })).toBe(0);
  expect(output().match(/(?<=Warning: the host path )\S+/g)).toEqual([pathIn('media')]);
  await fill('old-node', 'trial', web);
  expect(await restore({ claim: web, as: 'old', wait: false }), output()).toBe(0);
  await fill('old-node', 'shop', 'old');
  expect([await orders(), await orders(`${data}.copy-trial`), await orders(`${data}.copy-shop.old`)]).toEqual([
    'later',
    'saved',
    'saved',
  ]);
  const copy = await admin.json<Deployment>({ path: '/apis/apps/v1/namespaces/trial/deployments/web' });
  expect(copy.spec.template.spec?.volumes?.[0]?.hostPath?.path).toBe(`${data}.copy-trial`);
  expect(copy.spec.template.spec?.containers[0]?.volumeMounts?.map(({ readOnly }) => readOnly)).toEqual([
    undefined,
    true,
  ]);
});

test('without --replace, a missing claim does not bring back a directory that an existing one shares', async () => {
  await admin.json({ method: 'DELETE', path: claimPath(worker) });
  await until(() =>
    admin.json({ path: claimPath(worker) }).then(
      () => false,
      () => true,
    ),
  );
  expect(await restore({ wait: false }), output()).toBe(0);
  await fill('old-node', 'shop', worker);
  expect(await orders()).toBe('later');
});

test('a restored cluster creates the lost directory and its parent on another node, with the first of its claims', async () => {
  await rm(pathIn('project'), { recursive: true });
  expect([await backUp('missing'), output()]).toEqual([
    1,
    expect.stringContaining(`${data} (deployment/web in shop) is not backed up: it is missing`),
  ]);
  await servers.stop('s1');
  await nodes.stopAgent('old-node');
  await restoreCluster(terminal, realWorld, 'all', {
    from: pathIn('target'),
    dataDir: pathIn('s2'),
    name: 's2',
    passwordFile: pathIn('password'),
  });
  expect(output().match(/(?<=Warning: the host path )\S+/g)).toEqual([pathIn('media')]);
  await startServer('s2');
  await fill('new-node', 'shop', worker);
  expect(await orders()).toBe('saved');
  expect(lastHostBackupOf(await admin.json({ path: claimPath(worker) }), data)).toBeDefined();
  await writeFile(join(data, 'newer'), '');
  await fill('new-node', 'shop', web);
  expect([existsSync(join(data, 'newer')), await readdir(pathIn('project'))]).toEqual([true, ['my data']]);
});
