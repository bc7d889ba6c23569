// Requires: root, rsync
import { appendFileSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { PersistentVolume, PersistentVolumeClaim, Pod } from '@berth/api';
import { snapshotDefinitions, snapshotGroup } from '@berth/api/volume-copy';
import { afterAll, beforeAll, expect, test } from 'vitest';
import {
  ApiClient,
  freePorts,
  inMemory,
  startTestServer,
  temporaryDirectory,
} from '../../../test/support/control-plane/running-server.ts';
import { ScriptedAgent } from '../../../test/support/control-plane/scripted-agent.ts';
import { joinCluster } from '../../control-plane/src/join/join-client.ts';
import { openVolumeNode, type VolumeNode } from './volume-node.ts';

const apiVersion = `${snapshotGroup}/v1`;
const core = '/api/v1/namespaces/team';
const snapshots = `/apis/${apiVersion}/namespaces/team/volumesnapshots`;
const contents = `/apis/${apiVersion}/volumesnapshotcontents`;
const editor = { 'impersonate-user': 'ada' };
const stack = new AsyncDisposableStack();
let admin: ApiClient;
let node: VolumeNode;
let data: string;

const read = async <T>(path: string) => (await admin.get(path)).body as T;
const shown = (path: string) => expect.poll(() => read(path));
const directories = () => readdirSync(join(data, '..')).filter((name) => /pvc-|snapshot-/.test(name));

async function create(path: string, name: string, fields: object = {}, headers = {}): Promise<void> {
  const answer = await admin.send(path, { method: 'POST', headers, body: { metadata: { name }, ...fields } });
  expect(answer.status, answer.body.message).toBe(201);
}

function snapshot(name: string, claim = 'data'): Promise<void> {
  const spec = { source: { persistentVolumeClaimName: claim } };
  return create(snapshots, name, { apiVersion, kind: 'VolumeSnapshot', spec }, editor);
}

async function claimWithPod(name: string, dataSource?: object, nodeName?: string, storage = '1Gi'): Promise<void> {
  const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage } }, dataSource };
  await create(`${core}/persistentvolumeclaims`, name, { spec });
  const volumes = [{ name: 'v', persistentVolumeClaim: { claimName: name } }];
  await create(`${core}/pods`, name, { spec: { nodeName, volumes, containers: [{ name: 'c', image: 'i' }] } });
}

/** The directory that the claim's pod would mount. */
async function mount(name: string): Promise<string> {
  await shown(`${core}/pods/${name}`).toMatchObject({ spec: { nodeName: 'n1' } });
  const { spec } = await read<PersistentVolumeClaim>(`${core}/persistentvolumeclaims/${name}`);
  return (await node.volumes.open(await read<PersistentVolume>(`/api/v1/persistentvolumes/${spec?.volumeName}`))).path;
}

beforeAll(async () => {
  const { path } = stack.use(await temporaryDirectory());
  const ports = await freePorts(3);
  const { openStore } = inMemory();
  const server = stack.use(await startTestServer({ name: 's1', dataDir: join(path, 's1'), ports, openStore }));
  await server.ready();
  admin = await ApiClient.admin(server);
  await create('/api/v1/namespaces', 'team');
  await create('/apis/rbac.authorization.k8s.io/v1/namespaces/team/rolebindings', 'edit', {
    roleRef: { kind: 'ClusterRole', name: 'edit' },
    subjects: [{ kind: 'User', name: 'ada' }],
  });
  const { token } = (await admin.send('/berth/v1/tokens', { method: 'POST', body: { role: 'agent' } })).body;
  const identity = await joinCluster({ url: server.url, token, name: 'n1' });
  const agent = stack.use(new ScriptedAgent(`127.0.0.1:${ports[1]}`, 'n1', identity));
  node = stack.use(await openVolumeNode(agent, join(path, 'n1')));
});
afterAll(() => stack.disposeAsync());

test('a claim from a snapshot has the earlier data, and a clone has the present data', async () => {
  await expect.poll(async () => (await admin.send(snapshots, { headers: editor })).status).toBe(200);
  await shown(`${core}/serviceaccounts/default`).toMatchObject({ kind: 'ServiceAccount' });
  await claimWithPod('data');
  data = await mount('data');
  writeFileSync(join(data, 'rows'), 'old');
  await snapshot('s');
  await shown(`${snapshots}/s`).toMatchObject({ status: { readyToUse: true, restoreSize: '1Gi' } });
  writeFileSync(join(data, 'rows'), 'new');
  await claimWithPod('earlier', { apiGroup: snapshotGroup, kind: 'VolumeSnapshot', name: 's' });
  await claimWithPod('clone', { kind: 'PersistentVolumeClaim', name: 'data' });
  const paths = [await mount('earlier'), await mount('clone')];
  expect(paths.map((path) => readFileSync(join(path, 'rows'), 'utf8'))).toEqual(['old', 'new']);
  for (const path of paths) expect(statSync(path).mode).toBe(statSync(data).mode);
});

test("an editor can change neither a snapshot's source, nor its status, nor a content", async () => {
  const headers = { ...editor, 'content-type': 'application/merge-patch+json' };
  const body = { spec: { source: { persistentVolumeClaimName: 'clone' } } };
  const paths = [`${snapshots}/s`, `${snapshots}/s/status`, `${contents}/any`];
  const answers = await Promise.all(paths.map((path) => admin.send(path, { method: 'PATCH', headers, body })));
  expect(answers.map(({ status }) => status)).toEqual([422, 403, 403]);
});

test('a pod that bypasses the scheduler gets no free volume in place of a missing source', async () => {
  const spec = { storageClassName: 'standard', accessModes: ['ReadWriteOnce'], capacity: { storage: '1Gi' } };
  await create('/api/v1/persistentvolumes', 'free', { spec: { ...spec, hostPath: { path: '/free' } } });
  await claimWithPod('waiting', { kind: 'PersistentVolumeClaim', name: 'missing' }, 'n1');
  await shown(`${core}/persistentvolumeclaims/waiting`).toMatchObject({
    status: { phase: 'Pending', conditions: [{ message: 'claim missing does not exist in namespace team' }] },
  });
});

test("a user's definitions keep the objects", async () => {
  const path = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
  const annotations = { 'api-approved.kubernetes.io': 'unapproved, a test' };
  for (const { metadata, spec } of snapshotDefinitions) {
    const names = { ...spec.names, categories: ['own'] };
    await create(path, '', { metadata: { ...metadata, annotations }, spec: { ...spec, names } });
  }
  await shown(`/apis/${apiVersion}`).toSatisfy((body) => JSON.stringify(body).match(/"own"/g)?.length === 3);
  await shown(snapshots).toMatchObject({ items: [{ status: { readyToUse: true } }] });
});

test('an inconsistent capture is reported and not kept', async () => {
  const annotations = { 'berth.dev/backup-pause-seconds': '0' };
  const headers = { 'content-type': 'application/merge-patch+json' };
  await admin.send(`${core}/pods/data`, {
    method: 'PATCH',
    headers,
    body: { metadata: { annotations } },
  });
  node.pods.push({ pod: await read<Pod>(`${core}/pods/data`), containers: new Map() });
  // A file that shrinks during the copy would fail it for another reason.
  using _writer = setInterval(() => appendFileSync(join(data, 'rows'), 'x'), 1);
  await snapshot('busy');
  const message = expect.stringContaining('there is no consistent copy, because files changed');
  await shown(`${snapshots}/busy`).toMatchObject({ status: { readyToUse: false, error: { message } } });
  expect(directories()).toHaveLength(4);
});

test('a snapshot can have more than the size of its claim', async () => {
  await admin.send('/api/v1/persistentvolumes/free', { method: 'DELETE' });
  await shown('/api/v1/persistentvolumes/free').toMatchObject({ code: 404 });
  await claimWithPod('small', undefined, undefined, '1Mi');
  writeFileSync(join(await mount('small'), 'rows'), Buffer.alloc(3 * 2 ** 20, 1));
  await snapshot('large', 'small');
  await shown(`${snapshots}/large`).toMatchObject({ status: { readyToUse: true } });
  expect(directories()).toHaveLength(6);
});

test('a snapshot whose directory is lost is no longer ready', async () => {
  await admin.send(`${snapshots}/large`, { method: 'DELETE' });
  await expect.poll(directories).toHaveLength(5);
  await shown(`${snapshots}/s`).toMatchObject({ status: { readyToUse: true } });
  const lost = directories().find((name) => name.startsWith('.snapshot-')) ?? expect.unreachable();
  rmSync(join(data, '..', lost), { recursive: true });
  // A new volume makes the node check its disk at once.
  await claimWithPod('later');
  await mount('later');
  const message = expect.stringContaining(`node n1 does not have the directory ${lost}`);
  await shown(`${snapshots}/s`).toMatchObject({ status: { readyToUse: false, error: { message } } });
});

test('the deletion of the namespace leaves no directory', async () => {
  await admin.send(`${core}/pods?gracePeriodSeconds=0`, { method: 'DELETE' });
  await admin.send(core, { method: 'DELETE' });
  await shown(core).toMatchObject({ code: 404 });
  await shown(contents).toMatchObject({ items: [] });
  await expect.poll(directories).toEqual([]);
});
