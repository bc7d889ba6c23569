import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { kindOfResource, resources } from '@berth/api';
import { type ClusterExport, decodeExport } from '@berth/control-plane';
import { parseStorageKey } from '@berth/registry';
import { temporaryDirectory } from '@berth/testing';
import { SeededRandom } from '@berth/world';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { LocalNode } from '../../../test/support/control-plane/local-node.ts';
import { ApiClient, adminIdentity } from '../../../test/support/control-plane/running-server.ts';
import { openTeamCluster, type TeamCluster } from '../../../test/support/control-plane/team-cluster.ts';
import { applyAll, deployment, plan, stateOf, writesAtRest } from '../../../test/support/fork/forked-state.ts';
import { extensionTarget } from '../../control-plane/src/aggregation/extension-server.ts';
import { networkOutbound } from '../../control-plane/src/webhooks/network-outbound.ts';
import { forkStateOf, openFork, openSimulatedCluster, serveFork } from '../src/forks.ts';
import { serverPlanner } from '../src/index.ts';

const rbac = '/apis/rbac.authorization.k8s.io/v1';
const namespaces = ['shop', 'bank'];
const password = Buffer.from('hunter2').toString('base64');
let cluster: TeamCluster;

beforeAll(async () => {
  cluster = await openTeamCluster();
  for (const name of namespaces) {
    await cluster.createNamespace(name);
    const annotations = { 'kubectl.kubernetes.io/last-applied-configuration': password };
    await cluster.create(`/api/v1/namespaces/${name}/secrets`, {
      metadata: { name: 'db', annotations },
      data: { password },
    });
    const follows = { annotations: { 'berth.dev/follow-config': 'true' } };
    const path = `/apis/apps/v1/namespaces/${name}/deployments`;
    await cluster.create(path, deployment('web', 0, { envFrom: [{ secretRef: { name: 'db' } }] }, follows));
    await cluster.admin.until(`${path}/web`, ({ body }) =>
      /config-seen.*NewReplicaSetAvailable/.test(JSON.stringify(body)),
    );
  }
  await bindEverywhere('root', 'cluster-admin');
  await cluster.admin.until(`${rbac}/clusterrolebindings/berth:export-viewer`, ({ status }) => status === 200);
  // The server has settled when a fork with the values of all Secrets has nothing left to do.
  await vi.waitFor(
    async () => expect(await writesAtRest(forkStateOf(await exportOf('root', '?withSecrets=shop,bank')))).toEqual([]),
    { timeout: 120_000, interval: 500 },
  );
});
afterAll(() => cluster[Symbol.asyncDispose]());

async function bindEverywhere(user: string, role: string): Promise<void> {
  const binding = {
    metadata: { name: `${user}-${role}` },
    roleRef: { kind: 'ClusterRole', name: role },
    subjects: [{ kind: 'User', name: user }],
  };
  await cluster.create(`${rbac}/clusterrolebindings`, binding);
}

async function exportOf(user: string, query = ''): Promise<ClusterExport> {
  const { caCertificate: ca, certificate: cert, privateKey: key } = await cluster.identity(user);
  const [response] = await once(
    get(`${cluster.server.url}/berth/v1/export${query}`, { ca, cert, key, agent: false }),
    'response',
  );
  return decodeExport(await buffer(response));
}

const textOf = ({ objects }: ClusterExport): string => Buffer.concat(objects.map(({ value }) => value)).toString();

test('under random roles, an export holds exactly the objects that its user can list', async () => {
  const everything = (await exportOf('root')).objects.map(({ key }) => key);
  const choices = ['secrets', 'configmaps', 'serviceaccounts', 'deployments.apps', 'replicasets.apps'];
  for (let seed = 1; seed <= 6; seed++) {
    const [random, user] = [new SeededRandom(seed, 'roles'), `user-${seed}`];
    const rules = () =>
      random
        .shuffled(choices)
        .slice(0, 3)
        .map((resource) => ({
          apiGroups: [kindOfResource(resource)?.group],
          resources: [kindOfResource(resource)?.plural],
          verbs: [random.pick(['list', 'list', 'get', 'watch'])],
          ...(random.chance(0.2) ? { resourceNames: ['db'] } : {}),
        }));
    await cluster.grant(random.pick(namespaces), user, rules());
    await cluster.create(`${rbac}/clusterroles`, { metadata: { name: user }, rules: rules().slice(0, 1) });
    await bindEverywhere(user, user);
    const client = await cluster.user(user);
    const listable: string[] = [];
    for (const key of everything) {
      const { namespace, resource = '' } = parseStorageKey(key) ?? {};
      const kind = kindOfResource(resource);
      if (!choices.includes(resource) || kind === undefined) continue;
      const path = `/${kind.group === '' ? 'api' : 'apis'}/${kind.apiVersion}/namespaces/${namespace}/${kind.plural}`;
      if ((await client.get(path)).status === 200) listable.push(key);
    }
    const exported = await exportOf(user, '?withSecrets=shop,bank');
    expect(exported.objects.map(({ key }) => key).sort(), `seed ${seed}`).toEqual(listable.sort());
    expect(exported.header).toMatchObject({ servers: [], withheld: { nodes: [] } });
  }
});

test('Secrets have no values unless their namespace is named, and that starts no rollout', async () => {
  const blank = await exportOf('root');
  expect(textOf(blank)).not.toContain(password);
  expect(textOf(await exportOf('root', '?withSecrets=shop')).split(`"password":"${password}"`)).toHaveLength(2);
  expect(await writesAtRest(forkStateOf(blank))).toEqual([]);
});

test('a fork of one namespace keeps objects whose owners are withheld, and does not judge placement', async () => {
  await cluster.grant('shop', 'viewer', 'view');
  await cluster.grant('shop', 'narrow', [{ apiGroups: ['apps'], resources: ['replicasets'], verbs: ['list'] }]);
  expect(await writesAtRest(forkStateOf(await exportOf('narrow')))).toEqual([]);
  const state = forkStateOf(await exportOf('viewer'));
  const { runs, verdict } = await plan(state, { steps: [{ scale: { object: 'deployment/web', replicas: 2 } }] });
  expect(runs[0]?.workloads).toMatchObject([{ id: 'deployment/shop/web', readyAtEnd: 2 }]);
  expect([verdict, runs[0]?.notSimulated[0]]).toEqual(['passed', expect.stringContaining('placement is not judged')]);
  await expect(plan(state, { steps: [{ lose: { zone: 'a' } }] })).rejects.toThrow('you may not list nodes');
  expect((await (await cluster.user('viewer')).send('/berth/v1/plan', { method: 'POST', body: {} })).status).toBe(403);
});

test('a fork connects to no webhook, names it, and leaves its source unchanged', async () => {
  let connections = 0;
  await using mock = createServer((socket) => {
    connections++;
    socket.destroy();
  }).listen(0, '127.0.0.1');
  await once(mock, 'listening');
  const webhook = {
    name: 'policy.example.com',
    clientConfig: { url: `https://127.0.0.1:${(mock.address() as AddressInfo).port}` },
    rules: [{ apiGroups: ['apps'], apiVersions: ['v1'], operations: ['CREATE'], resources: ['deployments'] }],
    ...{ sideEffects: 'None', admissionReviewVersions: ['v1'] },
  };
  await cluster.create('/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations', {
    metadata: { name: 'policy' },
    webhooks: [webhook],
  });
  const exported = await exportOf('root');
  const { runs, verdict } = await plan(forkStateOf(exported), {
    steps: [{ apply: { objects: [deployment('new', 0)] } }],
    strict: true,
  });
  expect(runs[0]).toMatchObject({
    effects: [{ kind: 'created' }],
    notSimulated: ['webhook policy.example.com on deployments (1 call)'],
  });
  expect([verdict, connections, cluster.store.status().revision]).toEqual(['failed', 0, exported.header.revision]);
  // The real server does call the mock.
  await cluster.admin.send('/apis/apps/v1/namespaces/shop/deployments', { method: 'POST', body: deployment('new', 0) });
  expect(connections).toBe(1);
});

test('a fork neither probes nor calls an extension API server, and names it', async () => {
  let connections = 0;
  await using mock = createServer((socket) => {
    connections++;
    socket.destroy();
  }).listen(0, '127.0.0.1');
  await once(mock, 'listening');
  // Endpoints may not have loopback addresses, so the mock stands for a pod, which needs a node.
  const topology = { dataCenters: 1, nodesPerDataCenter: 1, servers: 1, demo: false };
  await using source = await openSimulatedCluster(topology, Date.now());
  const ports = [{ port: 443, targetPort: (mock.address() as AddressInfo).port }];
  const service = { namespace: 'default', name: 'extension' };
  const priorities = { groupPriorityMinimum: 1000, versionPriority: 15 };
  await applyAll(source, 'default', [
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'shop' } },
    deployment('extension', 1),
    { apiVersion: 'v1', kind: 'Service', metadata: service, spec: { selector: { app: 'extension' }, ports } },
    {
      apiVersion: 'apiregistration.k8s.io/v1',
      kind: 'APIService',
      metadata: { name: 'v1.example.com' },
      spec: { group: 'example.com', version: 'v1', service, insecureSkipTLSVerify: true, ...priorities },
    },
  ]);
  await source.world.runFor(60_000);
  const state = await stateOf(source);
  const flunder = { apiVersion: 'example.com/v1', kind: 'Flunder', metadata: { name: 'one' } };
  const { runs } = await plan(state, { steps: [{ apply: { objects: [flunder] } }, { delete: 'namespace/shop' }] });
  expect(runs[0]?.notSimulated).toEqual([
    'flunder/one, whose kind the fork does not serve',
    'extension API server v1.example.com',
  ]);

  const fork = await openFork(state, { seed: 1 });
  await fork.world.runFor(60_000);
  const options = { kind: 'fork', name: 'test', port: 0, planner: serverPlanner, onStop: () => undefined } as const;
  await using served = await serveFork(fork, options);
  await using directory = await temporaryDirectory('fork');
  const kubeconfig = join(directory.path, 'kubeconfig');
  writeFileSync(kubeconfig, served.kubeconfig);
  const client = new ApiClient(served.url, await adminIdentity(kubeconfig));
  expect((await client.get('/apis/example.com/v1/flunders')).status).toBe(404);
  const apiService = fork.core.cache.of(resources.apiServices).get('v1.example.com');
  if (apiService === undefined) throw new Error('the fork has no APIService');
  // Even a failed probe would have set a condition.
  expect([connections, apiService.status?.conditions ?? []]).toEqual([0, []]);

  // With the outbound port of a real server, the same objects do lead to the mock.
  const outbound = networkOutbound(new LocalNode().openStream);
  const frontProxy = { certificate: () => Promise.reject(new Error('no request is sent')) };
  const target = extensionTarget({ ...fork.core, outbound, frontProxy }, apiService);
  const connected = once(mock, 'connection');
  const connection = await outbound.connectToTarget(target, new AbortController().signal);
  connection.on('error', () => undefined);
  await connected;
  connection.destroy();
  expect(connections).toBe(1);
});
