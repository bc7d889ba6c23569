import type { Job, PersistentVolumeClaim, Secret, Service, Stored } from '@berth/api';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ApiClient } from '../src/client/api-client.ts';
import { loadKubeconfig } from '../src/client/kubeconfig.ts';
import { type RestoreOptions, restore } from '../src/restore/restore.ts';
import { type ClusterFixture, openCluster, recordingTerminal } from './cluster-fixture.ts';

let cluster: ClusterFixture;
beforeAll(async () => {
  cluster = await openCluster();
});
afterAll(() => cluster[Symbol.asyncDispose]());

const read = <T>(path: string) => cluster.client.json<T>({ path });
const create = <T = Stored<Secret>>(path: string, body: object) =>
  cluster.client.json<T>({ method: 'POST', path, body });
const patch = (path: string, body: object) =>
  cluster.client.json({ method: 'PATCH', path, contentType: 'application/merge-patch+json', body });
const revision = async () => String((await read<{ readonly revision: number }>('/berth/v1/servers')).revision);

async function remove(path: string): Promise<void> {
  await cluster.client.json({ method: 'DELETE', path, body: { propagationPolicy: 'Background' } });
  await expect.poll(() => read(path).catch(({ code }) => code)).toBe(404);
}

async function newNamespace(name: string): Promise<string> {
  const path = `/api/v1/namespaces/${name}`;
  await create('/api/v1/namespaces', { metadata: { name } });
  await expect.poll(() => read(`${path}/serviceaccounts/default`)).toBeDefined();
  return path;
}

async function restored(words: readonly string[], options: RestoreOptions) {
  const terminal = recordingTerminal();
  const code = await restore(cluster.client, terminal, words, { yes: true, ...options });
  const { err, out } = terminal.take();
  return { code, text: [...out, ...err].join('\n') };
}

test('a claim gets its retained volume back, and one whose volume is gone is announced as empty', async () => {
  const namespace = await newNamespace('claims');
  const claim = (name: string) => read<PersistentVolumeClaim>(`${namespace}/persistentvolumeclaims/${name}`);
  for (const name of ['kept', 'lost']) {
    const common = { accessModes: ['ReadWriteOnce'], storageClassName: name };
    await create('/api/v1/persistentvolumes', {
      metadata: { name },
      spec: { ...common, capacity: { storage: '1Mi' }, hostPath: { path: `/srv/${name}` } },
    });
    const spec = { ...common, resources: { requests: { storage: '1Mi' } } };
    await create(`${namespace}/persistentvolumeclaims`, { metadata: { name }, spec });
    await expect.poll(() => claim(name)).toMatchObject({ status: { phase: 'Bound' } });
  }
  const at = await revision();
  await remove(namespace);
  await remove('/api/v1/persistentvolumes/lost');
  const { code, text } = await restored(['ns/claims'], { at, content: true });
  expect(text).toMatch(/the claim gets a new, empty volume: its data is gone[\s\S]*will be restored as shown/);
  expect(text).toMatch(/Not restored:\n {2}persistentvolumeclaim\/lost: its data is gone/);
  expect(code).toBe(1);
  await expect.poll(() => claim('kept')).toMatchObject({ spec: { volumeName: 'kept' }, status: { phase: 'Bound' } });
  const lost = await claim('lost');
  expect([lost.spec?.volumeName, lost.status?.phase]).toEqual([undefined, 'Pending']);
});

test.each([
  ['before', {}, 0],
  ['after', {}, 0],
  ['before', { rerunJobs: true }, 1],
])('a Job that finished %s the chosen time, restored with %j, starts %i pods', async (when, flags, podCount) => {
  const name = `jobs-${when}-${podCount}`;
  const namespace = await newNamespace(name);
  const jobs = `/apis/batch/v1/namespaces/${name}/jobs`;
  const pods = async () => (await read<{ readonly items: readonly Stored<Job>[] }>(`${namespace}/pods`)).items;
  const template = { spec: { restartPolicy: 'Never', containers: [{ name: 'c', image: 'c:1' }] } };
  await create(jobs, { metadata: { name: 'reset' }, spec: { template } });
  await expect.poll(pods).toHaveLength(1);
  const running = await revision();
  await patch(`${namespace}/pods/${(await pods())[0]?.metadata.name}/status`, { status: { phase: 'Succeeded' } });
  const isComplete = async () =>
    (await read<Job>(`${jobs}/reset`)).status?.conditions?.some(({ type }) => type === 'Complete');
  await expect.poll(isComplete).toBe(true);
  const at = when === 'before' ? await revision() : running;
  await remove(namespace);
  expect(await restored([`ns/${name}`], { at, content: true, ...flags })).toMatchObject({ code: 0 });
  if (podCount === 0) expect(await isComplete()).toBe(true);
  // The Job controller has handled the restored Job by the time it has started this later one.
  await create(jobs, { metadata: { name: 'later' }, spec: { template } });
  const started = async (job: string) => (await pods()).filter(({ metadata }) => metadata.name.startsWith(job)).length;
  await expect.poll(() => started('later')).toBe(1);
  await expect.poll(() => started('reset')).toBe(podCount);
});

test('a user with edit restores a finished Job in place of a later run, but sets no other status', async () => {
  const namespace = await newNamespace('rerun');
  await create('/apis/rbac.authorization.k8s.io/v1/namespaces/rerun/rolebindings', {
    metadata: { name: 'edit' },
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'edit' },
    subjects: [{ kind: 'ServiceAccount', name: 'default', namespace: 'rerun' }],
  });
  const issued = await create<{ status: { token: string } }>(`${namespace}/serviceaccounts/default/token`, {
    spec: {},
  });
  const connection = { ...loadKubeconfig(cluster.kubeconfig), clientCertificate: undefined, clientKey: undefined };
  using team = new ApiClient({ ...connection, token: issued.status.token });
  const jobs = '/apis/batch/v1/namespaces/rerun/jobs';
  const template = (image: string) => ({ spec: { restartPolicy: 'Never', containers: [{ name: 'c', image }] } });
  await create(jobs, { metadata: { name: 'migrate' }, spec: { completions: 0, template: template('c:1') } });
  await expect.poll(() => read(`${jobs}/migrate`)).toHaveProperty('status.completionTime');
  const [{ status }, at] = [await read<Job>(`${jobs}/migrate`), await revision()];
  await remove(`${jobs}/migrate`);
  await create(jobs, { metadata: { name: 'migrate' }, spec: { template: template('c:2') } });

  const terminal = recordingTerminal();
  expect(await restore(team, terminal, ['job/migrate'], { yes: true, at, namespace: 'rerun' })).toBe(0);
  expect(Object.values(terminal.take()).join()).toContain('its present run is deleted');
  expect(await read(`${jobs}/migrate`)).toMatchObject({ spec: { suspend: false, template: template('c:1') }, status });

  for (const other of [{ succeeded: 1 }, { ...status, active: 1 }]) {
    const body = { metadata: { name: 'other' }, spec: { template: template('c:1') }, status: other };
    const query = { restore: true, dryRun: 'All' };
    expect((await team.json<Job>({ method: 'POST', path: jobs, query, body })).status).toEqual({});
  }
});

test('objects that no controller would recreate are restored, and the others are listed', async () => {
  const namespace = await newNamespace('content');
  await patch(`${namespace}/serviceaccounts/default`, { imagePullSecrets: [{ name: 'registry' }] });
  const owner = await create(`${namespace}/services`, { metadata: { name: 'db' }, spec: { ports: [{ port: 5432 }] } });
  const subsets = [{ addresses: [{ ip: '192.0.2.7' }], ports: [{ port: 5432 }] }];
  await create(`${namespace}/endpoints`, { metadata: { name: 'db' }, subsets });
  const ownerReferences = [
    { apiVersion: 'v1', kind: 'Service', name: 'db', uid: owner.metadata.uid, controller: true },
  ];
  await create(`${namespace}/secrets`, { metadata: { name: 'generated', ownerReferences }, data: { key: 'a2V5' } });
  await create('/apis/coordination.k8s.io/v1/namespaces/content/leases', { metadata: { name: 'lock' } });
  const at = await revision();
  await remove(namespace);
  const { code, text } = await restored(['ns/content'], { at, content: true });
  expect(text).toContain('Skipped lease.coordination.k8s.io/lock: its holder acquires it again');
  expect(code).toBe(0);
  expect(await read(`${namespace}/serviceaccounts/default`)).toMatchObject({
    imagePullSecrets: [{ name: 'registry' }],
  });
  expect(await read(`${namespace}/endpoints/db`)).toMatchObject({ subsets });
  const { uid } = (await read<Stored<Service>>(`${namespace}/services/db`)).metadata;
  expect(await read(`${namespace}/secrets/generated`)).toMatchObject({
    metadata: { ownerReferences: [{ uid }] },
    data: { key: 'a2V5' },
  });
});

test('a restore that was interrupted sets the missing owner references when it is repeated, only on its own objects', async () => {
  const namespace = await newNamespace('interrupted');
  const owner = await create(`${namespace}/services`, { metadata: { name: 'db' }, spec: { ports: [{ port: 1 }] } });
  const ownerReferences = [{ apiVersion: 'v1', kind: 'Service', name: 'db', uid: owner.metadata.uid }];
  for (const name of ['first', 'second']) await create(`${namespace}/secrets`, { metadata: { name, ownerReferences } });
  const options = { at: await revision(), content: true, yes: true };
  await remove(namespace);
  const line = (text = ''): void => {
    if (text === 'secret/first created again') throw new Error('interrupted');
  };
  await expect(restore(cluster.client, { ...recordingTerminal(), line }, ['ns/interrupted'], options)).rejects.toThrow(
    'interrupted',
  );
  await create(`${namespace}/secrets`, { metadata: { name: 'second' } });
  expect(await restored(['ns/interrupted'], options)).toMatchObject({ code: 0 });
  const { uid } = (await read<Stored<Service>>(`${namespace}/services/db`)).metadata;
  const { items } = await read<{ readonly items: readonly Secret[] }>(`${namespace}/secrets`);
  expect(items.map(({ metadata }) => [metadata.ownerReferences?.[0]?.uid, metadata.annotations])).toEqual([
    [uid, undefined],
    [undefined, undefined],
  ]);
});

test('a Service that exists again under its name keeps its new address', async () => {
  const services = `${await newNamespace('again')}/services`;
  await create(services, { metadata: { name: 'web' }, spec: { clusterIP: '10.96.7.1', ports: [{ port: 80 }] } });
  const at = await revision();
  await remove(`${services}/web`);
  await create(services, { metadata: { name: 'web' }, spec: { clusterIP: '10.96.7.2', ports: [{ port: 81 }] } });
  expect(await restored(['service/web'], { at, namespace: 'again' })).toMatchObject({ code: 0 });
  expect(await read(`${services}/web`)).toMatchObject({ spec: { clusterIP: '10.96.7.2', ports: [{ port: 80 }] } });
});

test('what could not be restored is listed, and the exit code is 1', async () => {
  const namespace = await newNamespace('frozen');
  await create(`${namespace}/configmaps`, { metadata: { name: 'settings' }, data: { size: '1' } });
  const at = await revision();
  await patch(`${namespace}/configmaps/settings`, { data: { size: '2' }, immutable: true });
  const { code, text } = await restored(['ns/frozen'], { at, content: true });
  expect(text).toMatch(/Not restored:\n {2}configmap\/settings: .*immutable/);
  expect(code).toBe(1);
});
