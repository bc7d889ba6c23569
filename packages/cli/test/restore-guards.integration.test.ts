import { randomUUID } from 'node:crypto';
import { existsSync, globSync } from 'node:fs';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { ApiObject, AssignedTask, Pod, Stored } from '@berth/api';
import {
  isRestoreFinished,
  type Restore,
  type RestoreSource,
  restoreFromAnnotation,
  restoreTaskSource,
} from '@berth/api/backup';
import { patchForRestore, requestRestore, restoresPath } from '@berth/client';
import { OpenedTarget } from '@berth/control-plane';
import { eventually, until } from '@berth/testing';
import { realWorld } from '@berth/world';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { withResticTasks } from '../../node-agent/src/node-restic-tasks.ts';
import { PodDirectories } from '../../node-agent/src/volume/pod-directories.ts';
import { ApiClient } from '../src/client/api-client.ts';
import { loadKubeconfig } from '../src/client/kubeconfig.ts';
import { adoptDirectory } from '../src/volume/volume-adoption.ts';
import { BackupNodes } from './backup-fixture.ts';
import { recordingTerminal } from './cluster-fixture.ts';
import { EmbeddedServers } from './embedded-servers.ts';

// A real server and the agent's commit. In place of restic, staging writes the snapshot's name into the file `rows`.

const { signal } = new AbortController();
const access = { url: '/backups', password: 'right', credentials: {} };
const target = new OpenedTarget('default', access, { world: realWorld, temporaryDirectory: '' }, signal);
/** Runs while the snapshot with this name is staged. */
const duringStaging = new Map<string, () => Promise<unknown>>();
let servers: EmbeddedServers;
let nodes: BackupNodes;
let admin: ApiClient;
let serverUrl: string;

const post = (path: string, body: object) => admin.json<Stored<ApiObject>>({ method: 'POST', path, body });
const metadataOf = async (path: string) => (await admin.json<Stored<ApiObject>>({ path })).metadata;

function stagingOf(directory: string): string {
  const dataDir = join(servers.directory, 'nodes', 'old-node');
  return new PodDirectories({ root: '', dataDir, runtimeDir: dataDir }).restoreStaging(directory);
}

async function stage(directory: string, id: string, rows: string): Promise<void> {
  await mkdir(join(stagingOf(directory), 'new'), { recursive: true });
  await writeFile(join(stagingOf(directory), 'new', 'rows'), rows);
  await writeFile(join(stagingOf(directory), `complete-${id}`), '');
}

beforeAll(async () => {
  servers = await EmbeddedServers.open();
  nodes = new BackupNodes(join(servers.directory, 'nodes'));
  const runOnNode: typeof nodes.runOnNode = async (node, task, stop) => {
    if (task.kind !== 'stage') return await nodes.runOnNode(node, task, stop);
    await duringStaging.get(task.snapshot)?.();
    return await stage(task.directory, task.id, task.snapshot);
  };
  serverUrl = (await nodes.startServer(servers, 's1', runOnNode)).url;
  admin = servers.client('s1');
  await eventually(() => admin.json({ path: '/apis/storage.k8s.io/v1/storageclasses/standard' }));
  const secret = { metadata: { name: 'target' }, stringData: { password: access.password } };
  await eventually(() => post('/api/v1/namespaces/kube-system/secrets', secret));
  const spec = { url: access.url, secretName: 'target' };
  await post('/apis/berth.dev/v1/backuptargets', { metadata: { name: 'default' }, spec });
});

afterAll(async () => {
  admin?.[Symbol.dispose]();
  await nodes[Symbol.asyncDispose]();
  await servers[Symbol.asyncDispose]();
});

/** A claim whose file `rows` contains `present`. */
async function claimIn(namespace: string, name = 'data') {
  const root = `/api/v1/namespaces/${namespace}`;
  if (name === 'data') await post('/api/v1/namespaces', { metadata: { name: namespace } });
  const path = `${root}/persistentvolumeclaims/${name}`;
  const directory = await nodes.claimWithData(admin, namespace, name, 'present');
  const [{ uid: namespaceUid }, { uid: replaces }] = [await metadataOf(root), await metadataOf(path)];
  const annotation = async (key: string) => (await metadataOf(path)).annotations?.[`berth.dev/restore-${key}`];
  const rows = async () => readFile(join(await nodes.directoryOf(admin, namespace, name), 'rows'), 'utf8');
  return {
    directory,
    rows,
    pod: {
      containers: [{ name: 'c', image: 'i' }],
      volumes: [{ name: 'v', persistentVolumeClaim: { claimName: name } }],
    },
    source(fields: Partial<RestoreSource> = {}): string {
      const backup = { target: 'default', backup: 'b', backupUid: 'b', snapshot: 'saved', directory: 'd', bytes: 1 };
      const source = { ...backup, id: randomUUID(), namespace, replaces, ...fields };
      return JSON.stringify({ signature: target.signature(source, namespaceUid, name), ...source });
    },
    request: (source: string | null) =>
      patchForRestore(admin, path, { metadata: { annotations: { 'berth.dev/restore-from': source } } }),
    /** The data and the error after the request has ended. */
    async outcome() {
      await until(async () => (await annotation('from')) === undefined);
      return [await rows(), await annotation('error')];
    },
  };
}

describe('a claim with the annotation berth.dev/restore-from', () => {
  test.each([
    ['unsigned', { signature: '0'.repeat(64) }, 'was not issued for this claim'],
    ['for-new-claim', { replaces: '' }, 'it already has a volume'],
    ['for-earlier-claim', { replaces: 'earlier' }, 'it already has a volume'],
  ])('keeps its data if the source is %s', async (namespace, fields, message) => {
    const claim = await claimIn(namespace);
    await claim.request(claim.source(fields));
    expect(await claim.outcome()).toEqual(['present', expect.stringContaining(message)]);
  });

  test('keeps its data while a pod without a controller uses it', async () => {
    const claim = await claimIn('bare');
    await post('/api/v1/namespaces/bare/pods', { metadata: { name: 'db' }, spec: claim.pod });
    await claim.request(claim.source());
    expect(await claim.outcome()).toEqual(['present', expect.stringContaining('pod db uses it and has no controller')]);
  });

  test('keeps its data if a claim that is annotated during the staging cannot be restored', async () => {
    const [data, log] = [await claimIn('both'), await claimIn('both', 'log')];
    let requested: Promise<unknown> | undefined;
    duringStaging.set('slow', () => (requested ??= log.request(log.source({ snapshot: 'damaged' }))));
    duringStaging.set('damaged', () => Promise.reject(new Error('the repository is damaged')));
    await data.request(data.source({ snapshot: 'slow' }));
    const unchanged = ['present', expect.stringMatching(/^no data was changed, because claim log .* is damaged/)];
    expect([await data.outcome(), await log.outcome()]).toEqual([unchanged, unchanged]);
    await until(() => globSync(`${stagingOf(basename(data.directory))}*`).length === 0);
  });

  test('is restored once, so the same annotation does not undo later writes', async () => {
    const claim = await claimIn('once');
    const source = claim.source();
    await claim.request(source);
    expect(await claim.outcome()).toEqual(['saved', undefined]);
    await writeFile(join(await nodes.directoryOf(admin, 'once', 'data'), 'rows'), 'later');
    await claim.request(source);
    expect(await claim.outcome()).toEqual(['later', undefined]);
  });
});

/** Joins a node. The function runs a task of its section, and returns what the agent would pass to restic. */
async function agentOf(nodeName: string): Promise<(assigned: AssignedTask) => Promise<unknown>> {
  const { identity } = await nodes.agent(admin, nodeName);
  const known = [{ name: 's1', apiAddress: new URL(serverUrl).host, gatewayAddress: '' }];
  const { run } = withResticTasks(
    {
      identity: () => identity,
      servers: () => known,
      volumeTasks: { run: async (task) => task, snapshotSources: async () => [] },
    },
    { run: async () => undefined, resourceOf: () => '', report: () => undefined, timers: realWorld.timers },
  );
  return ({ id, task }) => run(task as Parameters<typeof run>[0], { id, signal, progress: () => undefined });
}

describe('a Restore', () => {
  const pathOf = (restore?: Restore) => `${restoresPath(restore?.metadata.namespace ?? '')}/${restore?.metadata.name}`;
  const read = (restore?: Restore) => admin.json<Restore>({ path: pathOf(restore) });
  async function resultOf(restore?: Restore) {
    await until(async () => isRestoreFinished(await read(restore)));
    return (await read(restore)).status;
  }

  test('replaces two claims, and a repeated request joins it', async () => {
    const claims = { data: await claimIn('pair'), log: await claimIn('pair', 'log') };
    const staged = Promise.withResolvers<void>();
    duringStaging.set('pair', () => staged.promise);
    const request = () =>
      requestRestore(
        admin,
        'pair',
        Object.entries(claims).map(([name, claim]) => ({ name, source: claim.source({ snapshot: 'pair' }) })),
      );
    const restore = await request();
    expect(pathOf(await request())).toBe(pathOf(restore));
    staged.resolve();
    expect((await resultOf(restore))?.conditions?.[0]).toMatchObject({ type: 'Complete', status: 'True' });
    expect([await claims.data.rows(), await claims.log.rows()]).toEqual(['pair', 'pair']);
  });

  test('gives the credentials only to the node of a task, and only while the task is assigned', async () => {
    const [own, other] = [await agentOf('old-node'), await agentOf('other-node')];
    const source = (await claimIn('fetch')).source({ snapshot: 'fetch' });
    const staged = Promise.withResolvers<void>();
    duringStaging.set('fetch', () => staged.promise);
    const restore = await requestRestore(admin, 'fetch', [{ name: 'data', source }]);
    await until(async () => (await read(restore)).status?.phase === 'Staging');
    const assigned = restoreTaskSource.tasks(await read(restore))[0] as AssignedTask;
    expect(await own(assigned)).toMatchObject({ kind: 'stage', repository: target.nodeAccess('fetch') });
    await expect(other(assigned)).rejects.toThrow('node other-node has no current task');
    staged.resolve();
    await resultOf(restore);
    await expect(own(assigned)).rejects.toThrow('node old-node has no current task');
  });

  test('is refused to a user whose role does not allow it, and an annotation still restores one claim', async () => {
    const claim = await claimIn('role');
    const rbac = '/apis/rbac.authorization.k8s.io/v1/namespaces/role';
    const metadata = { name: 'claims' };
    await post(`${rbac}/roles`, {
      metadata,
      rules: [{ apiGroups: [''], resources: ['persistentvolumeclaims'], verbs: ['patch'] }],
    });
    await post(`${rbac}/rolebindings`, {
      metadata,
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: 'claims' },
      subjects: [{ kind: 'ServiceAccount', name: 'default', namespace: 'role' }],
    });
    const { status } = await admin.json<{ status: { token: string } }>({
      method: 'POST',
      path: '/api/v1/namespaces/role/serviceaccounts/default/token',
      body: { spec: {} },
    });
    const config = loadKubeconfig(join(servers.dataDir('s1'), 'admin.kubeconfig'));
    using user = new ApiClient({ ...config, clientCertificate: undefined, clientKey: undefined, token: status.token });
    const source = claim.source();
    await expect(requestRestore(user, 'role', [{ name: 'data', source }])).rejects.toThrow('kubectl create role');
    await patchForRestore(user, '/api/v1/namespaces/role/persistentvolumeclaims/data', {
      metadata: { annotations: { [restoreFromAnnotation]: source } },
    });
    expect(await claim.outcome()).toEqual(['saved', undefined]);
  });

  test('needs claims with sources', async () => {
    const create = (claims: object) => post(restoresPath('default'), { metadata: { name: 'r' }, spec: { claims } });
    await expect(create([])).rejects.toThrow('spec.claims');
    await expect(create([{ name: 'data', source: 'nightly' }])).rejects.toThrow('spec.claims[0].source');
  });

  test('gives no node a task for the directory of another claim', async () => {
    const [own, other] = [await claimIn('own'), await claimIn('other')];
    const directory = basename(other.directory);
    await stage(directory, 'other', 'saved');
    const restore = await requestRestore(admin, 'own', [{ name: 'data', source: own.source() }]);
    await resultOf(restore);
    const claims = [{ name: 'data', nodeName: 'old-node', directory, step: 'Discarding', attempt: 2 }];
    await patchForRestore(admin, `${pathOf(restore)}/status`, { status: { phase: 'Aborting', claims } });
    await resultOf(restore);
    expect(existsSync(stagingOf(directory))).toBe(true);
  });
});

test('an agent commits only the complete files of the same restore, and only while no pod runs', async () => {
  const claim = await claimIn('agent');
  const directory = basename(claim.directory);
  const commit = (id: string, isNew = false) =>
    nodes.runOnNode('old-node', { kind: 'commit', directory, id, isNew, namespace: 'agent', claim: 'data' }, signal);
  await stage(directory, 'first', 'saved');
  await expect(commit('second')).rejects.toThrow('the restored files are not complete');
  const pod = { metadata: { name: 'db', namespace: 'agent' }, spec: claim.pod } as unknown as Pod;
  nodes.running.push({ pod, containers: new Map([['c', 'c1']]) });
  await expect(commit('first')).rejects.toThrow('pod db still uses the volume');
  expect(await claim.rows()).toBe('present');
  nodes.running.pop();
  await commit('first');
  expect(await claim.rows()).toBe('saved');
  expect(await readFile(`${claim.directory}-displaced-1/rows`, 'utf8')).toBe('present');
  await stage(directory, 'first', 'repeated');
  await commit('first', true);
  expect(await claim.rows()).toBe('saved');
});

test('"berth volume adopt --replace" undoes a restore, and keeps the restored data', async () => {
  const claim = await claimIn('undo');
  await claim.request(claim.source());
  expect(await claim.outcome()).toEqual(['saved', undefined]);
  const restored = await nodes.directoryOf(admin, 'undo', 'data');
  // These agents have no tunnel through which the command could list their directories.
  const listed = [claim.directory, restored].map((path) => ({ directory: basename(path), claim: 'undo/data' }));
  const json = async (request: { path: string }) =>
    request.path.endsWith('/proxy/volumes') ? listed : admin.json(request);
  const context = { client: { json } as ApiClient, terminal: recordingTerminal(), world: realWorld };
  const adopt = (path: string, replace: boolean) =>
    adoptDirectory(context, basename(path), { node: 'old-node', allowIncomplete: false, replace });
  await expect(adopt(claim.directory, false)).rejects.toThrow('already has a volume');
  await expect(adopt(restored, true)).rejects.toThrow('is not orphaned');
  await adopt(claim.directory, true);
  expect([await claim.rows(), await readFile(join(restored, 'rows'), 'utf8')]).toEqual(['present', 'saved']);
});
