import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { parseArgs } from 'node:util';
import type { PersistentVolume, PersistentVolumeClaim } from '@berth/api';
import type { HealthProblem } from '@berth/api/health';
import type { NodeMaintenance } from '@berth/api/maintenance';
import { keptDeletion, presentRevision } from '@berth/client';
import { realWorld as world } from '@berth/world';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ApiClient } from '../src/client/api-client.ts';
import { loadKubeconfig } from '../src/client/kubeconfig.ts';
import { restore } from '../src/restore/restore.ts';
import { removeStack } from '../src/stack/stack-removal.ts';
import { eraseDirectory } from '../src/volume/volume-erasure.ts';
import { listVolumes } from '../src/volume/volume-list.ts';
import { type ClusterFixture, openCluster, recordingTerminal } from './cluster-fixture.ts';
import { type KeepingNode, openKeepingNode } from './keeping-node.ts';

let cluster: ClusterFixture;
let node: KeepingNode;
beforeAll(async () => {
  cluster = await openCluster();
  node = await openKeepingNode(cluster);
});
afterAll(async () => {
  node[Symbol.dispose]();
  await cluster[Symbol.asyncDispose]();
});

const rbac = '/apis/rbac.authorization.k8s.io/v1';
const terminal = recordingTerminal();
const printed = () => Object.values(terminal.take()).flat().join('\n');
const context = () => ({ client: cluster.client, terminal, world });
const read = <T>(path: string) => cluster.client.json<T>({ path });
const create = <T>(path: string, body: object) => cluster.client.json<T>({ method: 'POST', path, body });
const home = (namespace: string) => `/api/v1/namespaces/${namespace}`;
const claimPath = (namespace: string) => `${home(namespace)}/persistentvolumeclaims/db`;
const untilGone = (path: string) => expect.poll(() => read(path).catch(({ code }) => code)).toBe(404);
const volumePath = async (namespace: string) =>
  `/api/v1/persistentvolumes/${(await read<PersistentVolumeClaim>(claimPath(namespace))).spec?.volumeName}`;
const files = async (namespace: string) => readdirSync(await mount(namespace));

async function remove(...paths: readonly string[]): Promise<void> {
  for (const path of paths) await cluster.client.json({ method: 'DELETE', path });
  for (const path of paths) await untilGone(path);
}

const removeClaim = (namespace: string) => remove(claimPath(namespace), `${home(namespace)}/pods/db`);

async function mount(namespace: string): Promise<string> {
  await expect.poll(() => read(claimPath(namespace))).toHaveProperty('status.phase', 'Bound');
  return (await node.volumes.open(await read<PersistentVolume>(await volumePath(namespace)))).path;
}

/** Creates the claim `db` with a pod, and writes a file. Returns its directory. */
async function deploy(namespace: string, file: string, storageClassName = 'standard'): Promise<string> {
  const labels = { 'berth.dev/stack': namespace };
  await read(home(namespace)).catch(() => create('/api/v1/namespaces', { metadata: { name: namespace, labels } }));
  await expect.poll(() => read(`${home(namespace)}/serviceaccounts/default`)).toBeDefined();
  const spec = { accessModes: ['ReadWriteOnce'], storageClassName, resources: { requests: { storage: '1Gi' } } };
  await create(`${home(namespace)}/persistentvolumeclaims`, { metadata: { name: 'db', labels }, spec });
  const volumes = [{ name: 'v', persistentVolumeClaim: { claimName: 'db' } }];
  await create(`${home(namespace)}/pods`, {
    metadata: { name: 'db' },
    spec: { volumes, containers: [{ name: 'c', image: 'i' }] },
  });
  const directory = await mount(namespace);
  writeFileSync(join(directory, file), '');
  await expect.poll(async () => JSON.stringify(await read(await volumePath(namespace)))).toContain('berth.dev/made');
  return directory;
}

function binding(role: string, namespace: string): object {
  const subjects = [{ kind: 'ServiceAccount', name: 'default', namespace }];
  return { metadata: { name: namespace }, roleRef: { kind: 'ClusterRole', name: role }, subjects };
}

async function editor(namespace: string): Promise<ApiClient> {
  await create(`${rbac}/namespaces/${namespace}/rolebindings`, binding('edit', namespace));
  const { status } = await create<{ status: { token: string } }>(`${home(namespace)}/serviceaccounts/default/token`, {
    spec: {},
  });
  return new ApiClient({
    ...loadKubeconfig(cluster.kubeconfig),
    clientCertificate: undefined,
    clientKey: undefined,
    token: status.token,
  });
}

/** Runs the `berth restore` command that a text names. */
function follow(text = '', client = cluster.client): Promise<number> {
  const { positionals, values } = parseArgs({
    args: /berth restore ([^"`]*)/.exec(text)?.[1]?.split(' ') ?? [],
    options: { at: { type: 'string' }, content: { type: 'boolean' }, namespace: { type: 'string', short: 'n' } },
    allowPositionals: true,
  });
  printed();
  return restore(client, terminal, positionals, { ...values, yes: true });
}

test('a user with edit brings a deleted claim back, each time that it is deleted', async () => {
  await deploy('own', 'rows');
  using team = await editor('own');
  await removeClaim('own');
  expect(await follow((await keptDeletion(team, { namespace: 'own', name: 'db' }))?.command, team)).toBe(0);
  expect(await files('own')).toEqual(['rows']);
  await remove(await volumePath('own'), claimPath('own'));
  expect(await follow('berth restore pvc/db -n own', team)).toBe(0);
  expect(await files('own')).toEqual(['rows']);
  expect(await read(await volumePath('own'))).toMatchObject({
    spec: { persistentVolumeReclaimPolicy: 'Delete', storageClassName: 'standard' },
  });
});

test('a namespace is restored with its data, which no empty volume replaces while the node does not respond', async () => {
  await deploy('whole', 'rows');
  const command = `berth restore ns/whole --content --at ${await presentRevision(cluster.client, 'whole')}`;
  await remove(home('whole'));
  node.isResponding = false;
  expect([await follow(command), printed()]).toEqual([1, expect.stringContaining('repeat this command')]);
  node.isResponding = true;
  expect([await follow(command), await files('whole')]).toEqual([0, ['rows']]);
});

test('the command in the volume list brings a deleted namespace back with its other objects', async () => {
  await deploy('listed', 'rows');
  await create(`${home('listed')}/configmaps`, { metadata: { name: 'settings' } });
  const volume = await volumePath('listed');
  await remove(home('listed'));
  await untilGone(volume);
  printed();
  await listVolumes(context(), { namespace: 'listed' });
  expect([await follow(printed()), await files('listed')]).toEqual([0, ['rows']]);
  expect(await read(`${home('listed')}/configmaps/settings`)).toBeDefined();
});

test('the command that stack rm prints brings its volumes back', async () => {
  await deploy('shop', 'rows');
  await remove(`${home('shop')}/pods/db`);
  await removeStack({ ...context(), namespace: 'shop', stack: 'shop' }, { volumes: true });
  await untilGone(home('shop'));
  expect([await follow(printed()), await files('shop')]).toEqual([0, ['rows']]);
});

test('the command in the volume list switches a new claim to the deleted data, and keeps its present data', async () => {
  await deploy('again', 'old');
  const volume = await volumePath('again');
  await removeClaim('again');
  await untilGone(volume);
  const present = await deploy('again', 'new');
  await listVolumes(context(), { namespace: 'again' });
  const list = printed();
  expect(list).toMatch(/again\/db +deleted; kept until/);
  using team = await editor('again');
  expect([await follow(list, team), await files('again'), readdirSync(present)]).toEqual([0, ['old'], ['new']]);
  expect([await follow(list, team), printed()]).toEqual([0, 'persistentvolumeclaim/db is unchanged']);
});

test('a later owner of the name and another team get nothing, even if they may view the cluster', async () => {
  await deploy('reused', 'secret');
  const at = await presentRevision(cluster.client, 'reused');
  await remove(home('reused'));
  await deploy('reused', 'new');
  using later = await editor('reused');
  using other = await editor('default');
  await create(`${rbac}/clusterrolebindings`, binding('view', 'reused'));
  const request = {
    method: 'POST',
    path: '/berth/v1/deleted-volumes/reused/db',
    query: { at, action: 'attach' },
  } as const;
  await expect(later.json(request)).rejects.toThrow('before the creation of the namespace');
  await expect(other.json(request)).rejects.toMatchObject({ code: 403 });
  expect(await files('reused')).toEqual(['new']);
  expect(await follow('berth restore pvc/db -n reused')).toBe(0);
  expect(printed()).toContain('Its present users get the deleted data');
});

test('a retained volume is bound again, and gives its data to a new claim once its object is deleted', async () => {
  const fields = {
    provisioner: 'folder.berth.dev',
    volumeBindingMode: 'WaitForFirstConsumer',
    reclaimPolicy: 'Retain',
  };
  await create('/apis/storage.k8s.io/v1/storageclasses', { metadata: { name: 'keep' }, ...fields });
  await deploy('kept', 'rows', 'keep');
  using team = await editor('kept');
  const command = 'berth restore pvc/db -n kept';
  await removeClaim('kept');
  expect([await follow(command, team), await files('kept')]).toEqual([0, ['rows']]);
  await remove(claimPath('kept'));
  await deploy('kept', 'new', 'keep');
  expect(await follow(command, team)).toBe(1);
  await remove(`/api/v1/persistentvolumes/${/berth delete pv\/([^"]+)/.exec(printed())?.[1]}`);
  expect([await follow(command, team), await files('kept')]).toEqual([0, ['rows']]);
});

test('only an orphan is erased, after a confirmation, and its restore then fails', async () => {
  const directory = await deploy('erased', 'rows');
  const erase = (yes: boolean) => eraseDirectory(context(), basename(directory), { node: 'n1', yes });
  await expect(erase(true)).rejects.toThrow('it belongs to a volume');
  await remove(await volumePath('erased'), claimPath('erased'), `${home('erased')}/pods/db`);
  await expect(erase(false)).rejects.toThrow('pass --yes');
  expect([existsSync(directory), await erase(true), existsSync(directory)]).toEqual([true, 0, false]);
  expect(await follow('berth restore pvc/db -n erased')).toBe(1);
  expect(printed()).toMatch(/Not restored:\n.*its data is gone/);
});

test('a claim that is deleted in use is a problem and stops a drain, and both remedies keep it', async () => {
  await deploy('used', 'rows');
  using team = await editor('used');
  const problem = async () =>
    (await read<{ problems: HealthProblem[] }>('/berth/v1/health')).problems.find(
      ({ code }) => code === 'ClaimDeletedInUse',
    );
  await cluster.client.json({ method: 'DELETE', path: claimPath('used') });
  await expect.poll(problem).toMatchObject({ subject: { namespace: 'used', name: 'db' } });
  expect(await follow((await problem())?.action, team)).toBe(0);
  await expect.poll(problem).toBeUndefined();

  await cluster.client.json({ method: 'DELETE', path: claimPath('used') });
  const maintenances = '/apis/berth.dev/v1/nodemaintenances';
  const spec = { nodeName: 'n1', action: 'Drain', drain: { moveVolumes: true, unmanagedPods: 'Evict' } };
  await create(maintenances, { metadata: { name: 'drain' }, spec });
  const status = async () => (await read<NodeMaintenance>(`${maintenances}/drain`)).status;
  await expect.poll(status).toMatchObject({ phase: 'Failed' });
  expect(await follow((await status())?.message)).toBe(0);
  await remove(`${home('used')}/pods/db`);
  expect(await read(claimPath('used'))).not.toHaveProperty('metadata.deletionTimestamp');
  expect(await files('used')).toEqual(['rows']);
});
