import { createHash } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Node } from '@berth/api';
import { downloadPackage, ownBuild, packagesPath, type UpgradeStatus } from '@berth/upgrade';
import { afterAll, expect, test } from 'vitest';
import {
  ApiClient,
  freePorts,
  startTestServer,
  temporaryDirectory,
} from '../../../../test/support/control-plane/running-server.ts';
import { ScriptedAgent } from '../../../../test/support/control-plane/scripted-agent.ts';
import { openConfiguredStore } from '../../src/composition/configured-store.ts';
import { setAsideDifferingHome, writeDirectoryVersion } from '../../src/composition/server-data-directory.ts';
import { joinCluster } from '../../src/join/join-client.ts';
import { UpgradeRecord } from '../../src/upgrade/upgrade-record.ts';

// The tests form one scenario and depend on their order.

const directory = await temporaryDirectory();
const own = { name: 's1', dataDir: directory.path, ports: await freePorts(3) };
const running = new AsyncDisposableStack();
afterAll(async () => {
  await running.disposeAsync();
  await directory[Symbol.asyncDispose]();
});
const record = Promise.withResolvers<UpgradeRecord>();
const openStore: typeof openConfiguredStore = async (context) => {
  const opened = await openConfiguredStore(context);
  record.resolve(new UpgradeRecord(opened.store, context.world));
  return opened;
};
const server = running.use(await startTestServer({ ...own, openStore }));
await server.ready();
const admin = await ApiClient.admin(server);
const post = (path: string, body: object = {}) => admin.send(path, { method: 'POST', body });
const status = async () => (await admin.get('/berth/v1/upgrade')).body as unknown as UpgradeStatus;
const token = async (role: string) => (await post('/berth/v1/tokens', { role })).body.token;
const serverFile = join(directory.path, 'server.json');
const readServerFile = () => JSON.parse(readFileSync(serverFile, 'utf8'));

const identity = await joinCluster({ url: server.url, token: await token('agent'), name: 'n1' });
const agent = running.use(new ScriptedAgent(`127.0.0.1:${own.ports[1]}`, 'n1', identity));
agent.hello({ features: { sections: ['upgrade'] } });
agent.keepAlive();
const build = ownBuild();
const report = (value: object) =>
  agent.send({ $case: 'sectionReport', value: { name: 'upgrade', json: JSON.stringify({ build, ...value }) } });

async function nextTask(kind: string): Promise<{ readonly id: string }> {
  const { entries } = await agent.next('section', (update) =>
    update.entries.some(({ json }) => json.includes(`"${kind}"`)),
  );
  return JSON.parse(entries[0]?.json ?? '');
}

const content = Buffer.alloc(5_000_000, 'package');
const digest = createHash('sha256').update(content).digest('hex');
const upload = { method: 'PUT', body: content, headers: { 'content-type': 'application/octet-stream' } };

test('a new cluster has the highest cluster version, and can return to 0.6.0', async () => {
  await expect.poll(() => readServerFile().version).toBe(3);
  const previous = { ...build, version: '0.6.0+c62af8f', clusterVersionMax: 3 };
  const { body } = await post('/berth/v1/upgrade/plan', { build: previous });
  expect(JSON.stringify(body)).toContain('is older than');
  expect(JSON.stringify(body)).not.toMatch(/cluster version|lacks|apart/);
  // The other tests need a cluster that was never finalized.
  await (await record.promise).change('test', (state) => ({ ...state, clusterVersion: 1 }));
  await writeDirectoryVersion(directory.path, 1);
});

test('an administrator uploads a package with the right digest, and a node can only download it', async () => {
  const node = new ApiClient(server.url, identity);
  const small = { ...upload, body: Buffer.from('x') };
  expect((await node.send(packagesPath + digest, small)).status).toBe(403);
  expect((await node.send('/berth/v1/upgrade/apply', { method: 'POST', body: {} })).status).toBe(403);
  expect((await admin.send(packagesPath + digest, small)).body.message).toContain(`expected ${digest}`);
  expect((await admin.send(`${packagesPath}name`, small)).status).toBe(400);
  expect((await admin.send(packagesPath + digest, upload)).status).toBe(200);
  expect((await new ApiClient(server.url, {}).get(packagesPath + digest)).status).toBe(401);
  const tls = { ca: identity.caCertificate, cert: identity.certificate, key: identity.privateKey };
  const path = join(directory.path, 'downloaded');
  await downloadPackage({ addresses: [new URL(server.url).host], tls }, digest, path, new AbortController().signal);
  expect(readFileSync(path).equals(content)).toBe(true);
});

test('apply saves a snapshot and sends the node its task, and finalize waits for the node', async () => {
  report({ build: { ...build, version: `${build.version}.older` } });
  await expect.poll(async () => (await status()).machines[1]).toMatchObject({ isReady: true, report: {} });
  expect((await post('/berth/v1/upgrade/finalize')).body.message).toContain('the machines run');
  expect((await post('/berth/v1/upgrade/apply', { build, digest, slots: 0 })).body.message).toContain('slots: must be');
  expect((await post('/berth/v1/upgrade/apply', { build, digest, force: true })).status).toBe(200);
  const task = await nextTask('upgrade');
  expect(task).toMatchObject({ digest, version: build.version });
  expect(existsSync((await status()).upgrade?.snapshot?.replace('s1:', '') ?? '')).toBe(true);
  report({ task: { id: task.id, state: 'done' } });
  await expect.poll(async () => (await status()).upgrade).toMatchObject({ phase: 'completed', done: ['node/n1'] });
});

test('a node is cordoned and drained before it gets its reboot task, and is uncordoned afterwards', async () => {
  await admin.until('/api/v1/namespaces/default/serviceaccounts/default', (answer) => answer.status === 200);
  const owner = (await post('/api/v1/namespaces/default/configmaps', { metadata: { name: 'owner' } })).body.metadata;
  const ownerReferences = [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'owner', uid: owner.uid, controller: true }];
  const spec = { nodeName: 'n1', containers: [{ name: 'c', image: 'x' }] };
  const pods = '/api/v1/namespaces/default/pods';
  expect((await post(pods, { metadata: { name: 'web', ownerReferences }, spec })).status).toBe(201);
  expect((await post('/berth/v1/upgrade/reboot', { nodes: ['n2'] })).status).toBe(404);
  await post('/berth/v1/upgrade/reboot', { nodes: ['n1'] });
  await admin.until(`${pods}/web`, ({ body }) => 'deletionTimestamp' in body.metadata);
  expect(await status()).toMatchObject({ reboots: [{ phase: 'draining' }], machines: [{}, { isCordoned: true }] });
  await admin.send(`${pods}/web?gracePeriodSeconds=0`, { method: 'DELETE' });
  report({ task: { id: (await nextTask('reboot')).id, state: 'done' } });
  await expect.poll(status).toMatchObject({ reboots: [{ phase: 'done' }], machines: [{}, { isCordoned: false }] });
});

test('a release before the previous one cannot be applied', async () => {
  const earlier = { build: { ...build, version: '0.5.0+a124d61' }, digest, force: true };
  expect((await post('/berth/v1/upgrade/apply', earlier)).body.message).toContain('more than one minor version apart');
});

test('finalize raises the version of the data directory, and keeps earlier servers from joining', async () => {
  const addresses = { apiAddress: '127.0.0.1:1', gatewayAddress: '127.0.0.1:1', peerAddress: '127.0.0.1:1' };
  const joining = {
    ...{ token: await token('server'), name: 's2', certificateRequest: 'invalid', version: '0.6.0' },
    server: { ...addresses, directoryId: '00000000-0000-0000-0000-000000000000' },
  };
  const joinError = async (more = {}) => (await post('/berth/v1/join', { ...joining, ...more })).body.message;
  expect([readServerFile().version, await joinError()]).toEqual([1, expect.stringContaining('certificateRequest')]);
  expect((await post('/berth/v1/upgrade/finalize')).body).toMatchObject({ clusterVersion: 3 });
  await expect.poll(() => readServerFile().version).toBe(3);
  expect(await joinError({ clusterVersionMax: 2 })).toContain('created or finalized at cluster version 3');
  expect(await joinError({ clusterVersionMax: 3, version: '0.5.0' })).toContain('server s2 has the version 0.5.0');
  expect(await joinError({ clusterVersionMax: 3 })).toContain('certificateRequest');
  const earlier = { build: { ...build, clusterVersionMax: 1 }, digest, force: true };
  expect((await post('/berth/v1/upgrade/apply', earlier)).body.message).toContain('supports at most 1');
});

test('an agent that disconnects during its upgrade is not lost with one that disconnects later', async () => {
  const readiness = async (name: string) =>
    ((await admin.get(`/api/v1/nodes/${name}`)).body as unknown as Node).status?.conditions?.find(
      ({ type }) => type === 'Ready',
    )?.status;
  const other = await joinCluster({ url: server.url, token: await token('agent'), name: 'n2' });
  const second = running.use(new ScriptedAgent(`127.0.0.1:${own.ports[1]}`, 'n2', other));
  second.hello();
  second.keepAlive();
  report({ task: { id: 'next', state: 'running', message: 'restarting' } });
  await expect.poll(async () => JSON.stringify(await status())).toContain('restarting');
  await expect.poll(() => readiness('n2')).toBe('True');
  agent[Symbol.dispose]();
  second[Symbol.dispose]();
  await expect.poll(() => readiness('n2'), { timeout: 20_000 }).toBe('Unknown');
  expect(await readiness('n1')).toBe('True');
});

test('a restore lowers the version of the directory, the store raises it again, and a higher one stops the server', async () => {
  await running.disposeAsync();
  await setAsideDifferingHome(directory.path, { settings: readServerFile().settings, nodeCidrs: [] });
  expect(readServerFile().version).toBe(1);
  {
    await using _restarted = await startTestServer(own);
    await expect.poll(() => readServerFile().version).toBe(3);
  }
  writeFileSync(serverFile, JSON.stringify({ ...readServerFile(), version: 4 }));
  await expect(startTestServer(own)).rejects.toThrow('has version 4: it was written by a newer Berth');
});
