import { canReachPath, policyStatusPath } from '@berth/api/network-policy';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ApiClient } from '../../../../test/support/control-plane/running-server.ts';
import { openTeamCluster, type TeamCluster } from '../../../../test/support/control-plane/team-cluster.ts';

let cluster: TeamCluster;
let viewer: ApiClient;

async function createPod(namespace: string, name: string, podIP: string): Promise<void> {
  const path = `/api/v1/namespaces/${namespace}/pods`;
  const containers = [{ name: 'a', image: 'a', ports: [{ name: 'sql', containerPort: 5432 }] }];
  await cluster.create(path, { metadata: { name, labels: { app: name } }, spec: { nodeName: 'n1', containers } });
  await cluster.patch(`${path}/${name}/status`, { status: { phase: 'Running', podIP, podIPs: [{ ip: podIP }] } });
}

beforeAll(async () => {
  cluster = await openTeamCluster();
  await cluster.create('/api/v1/nodes', { metadata: { name: 'n1' }, spec: { podCIDR: '10.244.9.0/24' } });
  for (const namespace of ['team', 'others']) await cluster.createNamespace(namespace);
  await createPod('team', 'web', '10.244.9.2');
  await createPod('team', 'db', '10.244.9.3');
  await createPod('others', 'secret-pod', '10.244.9.4');
  const ingress = [{ from: [{ podSelector: { matchLabels: { app: 'web' } } }], ports: [{ port: 'sql' }] }];
  for (const [namespace, name] of [
    ['team', 'closed'],
    ['others', 'secret-policy'],
  ])
    await cluster.create(`/apis/networking.k8s.io/v1/namespaces/${namespace}/networkpolicies`, {
      metadata: { name },
      spec: { ingress },
    });
  await cluster.create('/api/v1/namespaces/team/services', {
    metadata: { name: 'db' },
    spec: { ports: [{ port: 80 }] },
  });
  await cluster.create('/apis/discovery.k8s.io/v1/namespaces/team/endpointslices', {
    metadata: { name: 'db', labels: { 'kubernetes.io/service-name': 'db' } },
    addressType: 'IPv4',
    ports: [{ port: 5432 }],
    endpoints: [{ addresses: ['10.244.9.3'] }],
  });
  await cluster.grant('team', 'viewer', 'view');
  viewer = await cluster.user('viewer');
});
afterAll(() => cluster[Symbol.asyncDispose]());

const question = (from: string, to: string, port: number | string) =>
  `${canReachPath}?from=${from}&to=${to}&port=${port}`;

// The server waits 5 s for the absent agent in each of these requests, so they run at the same time.
test.concurrent("a Service's port is judged as the port of its endpoint", async () => {
  const { body } = await viewer.get(question('pod/team/web', 'service/team/db', 80));
  expect(body).toMatchObject({
    service: { name: 'team/db', port: 80 },
    targets: [
      {
        destination: { name: 'pod team/db' },
        port: 5432,
        egress: { kind: 'not-isolated' },
        ingress: { kind: 'allowed', policy: 'closed', rule: 0 },
      },
    ],
    nodes: [{ name: 'n1', state: 'unreachable' }],
  });
});

test.concurrent('a seal denies what crosses it, and nothing inside', async () => {
  await cluster.createNamespace('sealed');
  await cluster.grant('sealed', 'editor', 'edit');
  const editor = await cluster.user('editor');
  expect((await editor.send('/berth/v1/seals/sealed', { method: 'POST' })).status).toBe(204);
  expect((await editor.send('/berth/v1/seals/others', { method: 'POST' })).status).toBe(403);
  await createPod('sealed', 'a', '10.244.9.5');
  await createPod('sealed', 'b', '10.244.9.6');
  const answers = await Promise.all(
    ['192.0.2.1', 'pod/sealed/b'].map((to) => editor.get(question('pod/sealed/a', to, 25))),
  );
  expect(answers.map(({ body }) => body['targets'])).toMatchObject([
    [{ egress: { kind: 'denied', policies: ['the seal of its namespace'] } }],
    [{ egress: { kind: 'not-isolated' }, ingress: { kind: 'not-isolated' } }],
  ]);
});

test.concurrent.each([
  ['pod/team/web', 81, { ports: ['sql/TCP'] }],
  ['192.0.2.1', 'sql', { peers: ['pods with app=web in namespace team'] }],
])('a denial of %s to port %s names what the nearest rule allows', async (from, port, allowed) => {
  const { body } = await viewer.get(question(from, 'pod/team/db', port));
  const ingress = { kind: 'denied', policies: ['closed'], nearest: { policy: 'closed', rule: 0, ...allowed } };
  expect(body['targets']).toEqual([expect.objectContaining({ ingress })]);
});

test('the pods and policies of other namespaces stay hidden', async () => {
  const path = question('pod/team/web', '10.244.9.4', 80);
  const [full, { body }, policyStatus] = await Promise.all([
    cluster.admin.get(path),
    viewer.get(path),
    viewer.get(policyStatusPath),
  ]);
  expect(JSON.stringify(full.body)).toMatch(/secret-pod.*secret-policy/);
  expect(body).toMatchObject({ targets: [{ ingress: { kind: 'hidden' } }] });
  expect(JSON.stringify(body)).not.toMatch(/secret|others/);
  for (const name of ['secret-pod', 'missing'])
    expect((await viewer.get(question('pod/team/web', `pod/others/${name}`, 80))).status).toBe(403);
  expect(policyStatus.body).toMatchObject({ mode: 'enforce', policyCount: 1 });
  expect((await viewer.get(`${policyStatusPath}?namespace=others`)).status).toBe(403);
});

test('trying a connection needs the permission to exec', async () => {
  const { body, status } = await viewer.send(question('pod/team/web', 'pod/team/db', 80), { method: 'POST' });
  expect([status, body.message]).toEqual([403, 'User "viewer" cannot create pods/exec in the namespace "team"']);
});

test.each([
  [question('web', 'pod/team/db', 80), 'from: expected pod/NAMESPACE/NAME, proxy or an IPv4 address, got "web"'],
  [question('pod/team/web', 'pod/team/db', 70_000), 'port: expected a name or a number from 1 to 65535, got "70000"'],
  [question('pod/team/web', 'service/team/db', 81), 'service team/db has no port 81/TCP; its ports: 80/TCP'],
])('%s is rejected', async (path, message) => {
  expect(await viewer.get(path)).toMatchObject({ status: 400, body: { message } });
});
