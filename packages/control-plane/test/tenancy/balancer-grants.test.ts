import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { portGrantAnnotation } from '@berth/api';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ApiClient } from '../../../../test/support/control-plane/running-server.ts';
import { mergePatch, openTeamCluster, type TeamCluster } from '../../../../test/support/control-plane/team-cluster.ts';
import { joinScriptedNode } from '../server/server-with-node.ts';

const open = new AsyncDisposableStack();
let cluster: TeamCluster;
let ed: ApiClient;
const apiVersion = 'gateway.networking.k8s.io/v1';
const services = (namespace: string): string => `/api/v1/namespaces/${namespace}/services`;
const gateways = (namespace: string): string => `/apis/${apiVersion}/namespaces/${namespace}/gateways`;
const untilShows = (path: string, text: string) =>
  cluster.admin.until(path, ({ body }) => JSON.stringify(body).includes(text));
const balancer = (name: string, port: number, annotations = {}) => ({
  metadata: { name, annotations },
  spec: { type: 'LoadBalancer', ports: [{ port }] },
});
const gateway = (name: string, port: number, annotations = {}) => ({
  apiVersion,
  kind: 'Gateway',
  metadata: { name },
  spec: {
    gatewayClassName: 'berth',
    infrastructure: { annotations },
    listeners: [{ name: 'web', port, protocol: 'HTTP' }],
  },
});
const served = '"ip":"127.0.0.1"';

beforeAll(async () => {
  cluster = open.use(await openTeamCluster());
  open.use(await joinScriptedNode(cluster, 'n1'));
  ed = await cluster.user('ed');
  for (const namespace of ['team', 'limited']) {
    await cluster.createNamespace(namespace);
    await cluster.grant(namespace, 'ed', 'edit');
    await ed.until(gateways(namespace), ({ status }) => status === 200);
  }
  await untilShows(`/apis/${apiVersion}/gatewayclasses`, 'berth.dev/ingress');
});
afterAll(() => open.disposeAsync());

/** Creates an object as the team, and returns the warnings of the response. */
async function create(path: string, body: object): Promise<string | undefined> {
  const { caCertificate: ca, certificate: cert, privateKey: key } = await cluster.identity('ed');
  const options = { method: 'POST', headers: { 'content-type': 'application/json' }, agent: false, ca, cert, key };
  const [response] = (await once(
    request(cluster.server.url + path, options).end(JSON.stringify(body)),
    'response',
  )) as [IncomingMessage];
  expect(response.resume().statusCode).toBe(201);
  return response.headers.warning;
}

const patchAsTeam = async (path: string, body: object) =>
  (await ed.send(path, { method: 'PATCH', headers: mergePatch, body })).body.metadata;
const withoutMark = { metadata: { annotations: { [portGrantAnnotation]: null } } };
const mark = ['annotations', portGrantAnnotation];

test("a team's Service gets port 80 of the nodes only when an administrator grants it", async () => {
  const path = `${services('team')}/web`;
  expect(await create(services('team'), balancer('web', 80))).toContain('need a grant');
  await untilShows(path, 'PortNotGranted');
  expect(await patchAsTeam(path, withoutMark)).toHaveProperty(mark);
  await patchAsTeam(path, { ...withoutMark, spec: { type: 'NodePort' } });
  expect(await patchAsTeam(path, { spec: { type: 'LoadBalancer' } })).toHaveProperty(mark);
  await cluster.patch(path, withoutMark);
  await untilShows(path, served);
  expect(await patchAsTeam(path, { spec: { selector: { app: 'new' } } })).not.toHaveProperty(mark);
});

test("an administrator's Service in any namespace needs no grant, and neither does a user with the permission", async () => {
  await cluster.create(services('team'), balancer('own-ingress', 443));
  await untilShows(`${services('team')}/own-ingress`, served);
  await create(gateways('team'), gateway('edge', 443));
  const path = `${gateways('team')}/edge`;
  const rules = [{ apiGroups: ['berth.dev'], resources: ['ingressports'], verbs: ['use'] }];
  await cluster.grant('team', 'ed', rules);
  expect(await patchAsTeam(path, withoutMark)).toHaveProperty(mark);
  const [rbac, metadata] = ['/apis/rbac.authorization.k8s.io/v1', { name: 'ports' }];
  await cluster.create(`${rbac}/clusterroles`, { metadata, rules });
  await cluster.create(`${rbac}/clusterrolebindings`, {
    metadata,
    roleRef: { kind: 'ClusterRole', ...metadata },
    subjects: [{ kind: 'User', name: 'ed' }],
  });
  expect(await patchAsTeam(path, withoutMark)).not.toHaveProperty(mark);
});

test('Gateways and Services share the quota for load balancers', async () => {
  const quotas = '/api/v1/namespaces/limited/resourcequotas';
  const limit = (count: string) => ({ spec: { hard: { 'services.loadbalancers': count } } });
  await cluster.create(quotas, { metadata: { name: 'q' }, ...limit('0') });
  await untilShows(quotas, '"used"');
  for (const port of [8001, 8002])
    expect(await create(gateways('limited'), gateway(`g${port}`, port))).toContain(
      'the quota q limits services.loadbalancers to 0',
    );
  const opened = async () =>
    JSON.stringify((await cluster.admin.get(services('kube-system'))).body).match(/"limited\/g/g) ?? [];
  await untilShows(`${gateways('limited')}/g8002`, 'NoResources');
  expect(await opened()).toHaveLength(0);
  await cluster.patch(`${quotas}/q`, limit('1'));
  await untilShows(gateways('limited'), 'to 1, and 1 are in use');
  expect(await opened()).toHaveLength(1);
  await untilShows(quotas, '"used":{"services.loadbalancers":"1"}');
  const direct = () => ed.send(services('limited'), { method: 'POST', body: balancer('direct', 8003) });
  expect((await direct()).body.message).toContain('exceeded quota');
  await ed.send(gateways('limited'), { method: 'DELETE' });
  await expect.poll(direct).toMatchObject({ status: 201 });
});

test('the author of an address annotation that has no effect gets a warning', async () => {
  const annotations = { 'metallb.io/loadBalancerIPs': '192.0.2.9' };
  expect(await create(services('team'), balancer('lan', 8004, annotations))).toContain('no pool has that address');
  expect(await create(gateways('team'), gateway('lan', 8005, annotations))).toContain('no pool has that address');
});

test.each([
  ['namespace: [a]', 'unknown field "namespace"'],
  ['namespaces: ["a, b"]', 'namespaces: "a, b"'],
  ['nodeSelector: {"zone=a": b}', 'nodeSelector: "zone=a"'],
])('a pool with %s is rejected', async (line, message) => {
  const body = { metadata: { name: 'berth-address-pools' }, data: { lan: `addresses: [192.0.2.9]\n${line}` } };
  await expect(cluster.create('/api/v1/namespaces/kube-system/configmaps', body)).rejects.toThrow(message);
});
