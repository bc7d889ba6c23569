import { once } from 'node:events';
import { get } from 'node:https';
import { type AddressInfo, createServer } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { kindOfResource } from '@berth/api';
import { type ClusterExport, decodeExport } from '@berth/control-plane';
import { parseStorageKey } from '@berth/registry';
import { SeededRandom } from '@berth/world';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { openTeamCluster, type TeamCluster } from '../../control-plane/test/tenancy/team-cluster.ts';
import { forkStateOf } from '../src/forks.ts';
import { deployment, plan, writesAtRest } from './forked-state.ts';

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
