import { eventually } from '@berth/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ApiClient } from '../src/client/api-client.ts';
import { loadKubeconfig } from '../src/client/kubeconfig.ts';
import { explain } from '../src/commands/explain.ts';
import { type CiCluster, openCiCluster, workload } from './ci-cluster.ts';
import { recordingTerminal } from './cluster-fixture.ts';

const key = 'berth.dev/share-weight';
const weighted = (name: string, weight: string | null) => ({ metadata: { name, annotations: { [key]: weight } } });
const patch = { method: 'PATCH', contentType: 'application/merge-patch+json' } as const;
let cluster: CiCluster;
/** May do everything in the namespace `shop`, and with all Namespace objects. */
let team: ApiClient;

const deploy = (namespace: string, name: string, replicas: number, cpu: string) =>
  cluster.apply(namespace, [
    workload('Deployment', name, 'web:1', { spec: { replicas }, container: { resources: { requests: { cpu } } } }),
  ]);
const podsOf = (namespace: string, selector: string) =>
  cluster.names(`/api/v1/namespaces/${namespace}/pods?${selector}`);

beforeAll(async () => {
  cluster = await openCiCluster();
  await cluster.apply('shop', [{ apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: 'team' } }]);
  await cluster.client.json({ ...patch, path: '/api/v1/namespaces/shop', body: weighted('shop', '2') });
  const rbac = '/apis/rbac.authorization.k8s.io/v1';
  const metadata = { name: 'team' };
  const subjects = [{ kind: 'ServiceAccount', name: 'team', namespace: 'shop' }];
  const binding = (name: string) => ({ metadata, subjects, roleRef: { kind: 'ClusterRole', name } });
  const rules = [
    { apiGroups: [''], resources: ['namespaces', 'namespaces/status', 'namespaces/finalize'], verbs: ['*'] },
  ];
  await cluster.create(`${rbac}/clusterroles`, { metadata, rules });
  await cluster.create(`${rbac}/clusterrolebindings`, binding('team'));
  await cluster.create(`${rbac}/namespaces/shop/rolebindings`, binding('cluster-admin'));
  const issued = await cluster.create('/api/v1/namespaces/shop/serviceaccounts/team/token', { spec: {} });
  const access = { ...loadKubeconfig(cluster.kubeconfig), clientCertificate: undefined, clientKey: undefined };
  team = new ApiClient({ ...access, token: (issued as { status: { token: string } }).status.token });
});
afterAll(async () => {
  team[Symbol.dispose]();
  await cluster[Symbol.asyncDispose]();
});

test('only an administrator of the cluster sets, changes or removes a weight', async () => {
  const path = '/api/v1/namespaces/shop';
  const whole = { apiVersion: 'v1', kind: 'Namespace', ...weighted('shop', '9') };
  for (const request of [
    { method: 'POST', path: '/api/v1/namespaces', body: weighted('new', '9') } as const,
    { ...patch, path, body: weighted('shop', '9') },
    { ...patch, path, body: weighted('shop', null) },
    { ...patch, path: `${path}/status`, body: weighted('shop', '9') },
    {
      ...patch,
      path,
      contentType: 'application/apply-patch+yaml',
      query: { fieldManager: 'team', force: true },
      body: whole,
    },
  ])
    await expect(team.json(request), JSON.stringify(request)).rejects.toThrow('lacks the permission "override"');
  await team.json({ method: 'PUT', path: `${path}/finalize`, body: whole });
  const labelled = await team.json({ ...patch, path, body: { metadata: { labels: { team: 'shop' } } } });
  expect(labelled).toMatchObject(weighted('shop', '2'));
});

test.each(['0', '1.5', '10001', 'heavy', ''])('the weight %j is rejected', async (weight) => {
  await expect(cluster.create('/api/v1/namespaces', weighted('new', weight))).rejects.toThrow(
    /annotations\[berth.dev\/share-weight\].*must be an integer from 1 to 10000/,
  );
});

test('explain shows the shares, and names only the namespaces whose pods the user may list', async () => {
  const waiting = (namespace: string, count: number) =>
    eventually(async () => {
      const names = await podsOf(namespace, 'fieldSelector=spec.nodeName=');
      expect([names.length, (await podsOf(namespace, '')).length]).toEqual([1, count]);
      return names[0] ?? '';
    });
  await deploy('shop', 'web', 3, '3');
  const pod = await waiting('shop', 3);
  await deploy('batch', 'work', 3, '1');
  await waiting('batch', 3);
  const linesFor = async (client: ApiClient) => {
    const terminal = recordingTerminal();
    await explain(client, terminal, 'pod', pod, { namespace: 'shop' });
    return terminal.take().out.join('\n');
  };
  const own = `namespace shop has the weight 2 and holds 75% of cpu
served first, if they fit: the pods of 1 namespace(s) with a lower share for their weight
`;
  expect(await linesFor(cluster.client)).toContain(`${own}NAMESPACE   WEIGHT   SHARE        PER WEIGHT   WAITING
batch       1        25% of cpu   25%          1
shop        2        75% of cpu   37.5%        1`);
  expect(await linesFor(team)).toContain(own);
  expect(await linesFor(team)).not.toContain('batch');
});

test('explain names the node that a workload avoids', async () => {
  await deploy('failing', 'web', 2, '0');
  const on = (node: string) =>
    eventually(async () => {
      const names = await podsOf('failing', `fieldSelector=spec.nodeName=${node},status.phase=Running`);
      expect(names).toHaveLength(1);
      return names[0] ?? '';
    });
  const state = { waiting: { reason: 'ImagePullBackOff' } };
  const containerStatuses = [{ name: 'web', image: 'web:1', imageID: '', ready: false, restartCount: 0, state }];
  const body = { status: { conditions: [], containerStatuses } };
  await cluster.client.json({ ...patch, path: `/api/v1/namespaces/failing/pods/${await on('a')}/status`, body });
  await eventually(async () => {
    const terminal = recordingTerminal();
    await explain(cluster.client, terminal, 'pod', await on('b'), { namespace: 'failing' });
    expect(terminal.take().out.join('\n')).toMatch(
      /^a .*RecentFailures -10000.*\na is avoided: this workload keeps failing there \(1 x failed start\)/m,
    );
  });
});
