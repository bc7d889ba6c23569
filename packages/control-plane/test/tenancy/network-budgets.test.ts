import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { canReachPath, policyStatusPath } from '@berth/api/network-policy';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Answer } from '../../../../test/support/control-plane/running-server.ts';
import { openTeamCluster, type TeamCluster } from '../../../../test/support/control-plane/team-cluster.ts';

let cluster: TeamCluster;
const nginx = 'nginx.ingress.kubernetes.io';
const networking = '/apis/networking.k8s.io/v1';
const gatewayApi = 'gateway.networking.k8s.io/v1';
const ingresses = (namespace: string): string => `${networking}/namespaces/${namespace}/ingresses`;
const times = <T>(length: number, make: (at: number) => T): T[] => Array.from({ length }, (_, at) => make(at));
const blocks = (count: number): string[] => times(count, (at) => `10.${at >> 8}.${at % 256}.0/25`);
const post = (path: string, body: object): Promise<Answer> => cluster.admin.send(path, { method: 'POST', body });
const untilShows = (path: string, text: string): Promise<unknown> =>
  cluster.admin.until(path, ({ body }) => JSON.stringify(body).includes(text));

beforeAll(async () => {
  cluster = await openTeamCluster();
  for (const namespace of ['a', 'b', 'full']) await cluster.createNamespace(namespace);
  for (const path of [`${networking}/ingressclasses`, `/apis/${gatewayApi}/gatewayclasses`])
    await untilShows(path, 'berth.dev/ingress');
});
afterAll(() => cluster[Symbol.asyncDispose]());

/** Creates an object, and returns the warnings of the response. */
async function warningsOf(path: string, body: object): Promise<string | undefined> {
  const { caCertificate: ca, certificate: cert, privateKey: key } = await cluster.identity('ada');
  const options = { method: 'POST', headers: { 'content-type': 'application/json' }, agent: false, ca, cert, key };
  const call = request(cluster.server.url + path, options).end(JSON.stringify(body));
  const [response] = (await once(call, 'response')) as [IncomingMessage];
  expect(response.resume().statusCode).toBe(201);
  return response.headers.warning;
}

/** Each backend has a copy of 5,000 source ranges. */
function largeIngress(name: string, backends: number, ingressClassName = 'berth'): object {
  const paths = times(backends, (at) => ({
    path: `/${at}`,
    pathType: 'Prefix',
    backend: { service: { name: `s${at}`, port: { number: 80 } } },
  }));
  return {
    metadata: { name, annotations: { [`${nginx}/allowlist-source-range`]: blocks(5_000).join() } },
    spec: { ingressClassName, rules: [{ host: `${name}.test`, http: { paths } }] },
  };
}

test('an Ingress over the limit of an object or of its namespace is rejected', async () => {
  expect(await post(ingresses('a'), largeIngress('large', 11))).toMatchObject({
    status: 422,
    body: { message: expect.stringMatching(/spec: .*lines of proxy configuration, but the limit is 50000; split it/) },
  });
  for (const name of ['i1', 'i2', 'i3', 'i4']) await cluster.create(ingresses('full'), largeIngress(name, 9));
  await untilShows(`${ingresses('full')}/i4`, 'Pending');
  expect((await post(ingresses('full'), largeIngress('i5', 9))).body.message).toContain('the limit is 200000');
  expect((await post(ingresses('b'), largeIngress('i5', 9))).status).toBe(201);
});

test('a stored Ingress over the limit says so, and can be deleted although it has a finalizer', async () => {
  const path = `${ingresses('a')}/stored`;
  await cluster.create(ingresses('a'), largeIngress('stored', 11, 'nginx'));
  await cluster.create(`${networking}/ingressclasses`, {
    metadata: { name: 'nginx' },
    spec: { controller: 'berth.dev/ingress' },
  });
  await untilShows(path, 'NotServed\\nthe object needs');
  await cluster.create(ingresses('a'), largeIngress('small', 1));
  await cluster.patch(path, { metadata: { finalizers: ['example.com/keep'] } });
  await cluster.admin.send(path, { method: 'DELETE' });
  await cluster.patch(path, { metadata: { finalizers: null } });
  expect((await cluster.admin.send(path, {})).status).toBe(404);
});

test('a Gateway is rejected if a waiting route would exceed the limit with its listeners', async () => {
  const place = `/apis/${gatewayApi}/namespaces/b`;
  const common = { apiVersion: gatewayApi, metadata: { name: 'edge' } };
  const rules = [{ matches: times(64, (at) => ({ path: { value: `/${at}` } })) }];
  const spec = { parentRefs: [{ name: 'edge' }], hostnames: times(16, (at) => `h${at}.test`), rules };
  await cluster.create(`${place}/httproutes`, { ...common, kind: 'HTTPRoute', spec });
  const listeners = times(64, (at) => ({ name: `l${at}`, port: 8000 + at, protocol: 'HTTP' }));
  const { body } = await post(`${place}/gateways`, {
    ...common,
    kind: 'Gateway',
    spec: { gatewayClassName: 'berth', listeners },
  });
  expect(body.message).toContain('b/edge would not be served');
});

test('the author of an object that will not be served gets a warning', async () => {
  for (const namespace of ['a', 'b']) await cluster.grant(namespace, 'ada', 'edit');
  const spec = { ingressClassName: 'berth', rules: [{ host: 'shop.test' }] };
  expect(await warningsOf(ingresses('a'), { metadata: { name: 'shop' }, spec })).toBeUndefined();
  await untilShows('/api/v1/namespaces/kube-system/configmaps/berth-ingress-hosts', 'shop.test');
  expect(await warningsOf(ingresses('b'), { metadata: { name: 'shop' }, spec })).toContain(
    'shop.test belongs to another namespace',
  );
  const metadata = { name: 'basic', annotations: { [`${nginx}/auth-type`]: 'basic' } };
  expect(await warningsOf(ingresses('a'), { metadata, spec })).toContain('the Ingress will not be served: annotation');
  const listeners = [{ name: 'db', port: 5432, protocol: 'TCP' }];
  const gateway = {
    apiVersion: gatewayApi,
    kind: 'Gateway',
    metadata: { name: 'db' },
    spec: { gatewayClassName: 'berth', listeners },
  };
  expect(await warningsOf(`/apis/${gatewayApi}/namespaces/a/gateways`, gateway)).toContain(
    'listener db will not be served',
  );
});

const policies = (namespace: string): string => `${networking}/namespaces/${namespace}/networkpolicies`;
const withPorts = (count: number): object => ({
  podSelector: {},
  policyTypes: ['Ingress'],
  ingress: [{ ports: times(count, (at) => ({ protocol: 'TCP', port: at + 1 })) }],
});

test('a namespace has a budget for its network policies, in which 10,000 blocks fit', async () => {
  const from = blocks(10_000).map((cidr) => ({ ipBlock: { cidr } }));
  await cluster.create(policies('full'), { metadata: { name: 'country' }, spec: { ingress: [{ from }] } });
  await cluster.create(policies('full'), { metadata: { name: 'first' }, spec: withPorts(2_000) });
  const second = { metadata: { name: 'second' }, spec: withPorts(2_000) };
  expect(await post(policies('full'), second)).toMatchObject({
    status: 422,
    body: {
      message: expect.stringContaining('need 4003 rules, ports and peers with selectors, but the limit is 4000'),
    },
  });
  await expect(cluster.patch(`${policies('full')}/country`, { spec: second.spec })).rejects.toThrow('422');
  expect((await post(policies('b'), second)).status).toBe(201);
});

test('a stored policy over the limit is reported, allows nothing, and can be deleted', async () => {
  const metadata = {
    namespace: 'a',
    name: 'old',
    uid: 'old',
    creationTimestamp: '2026-01-01T00:00:00Z',
    finalizers: ['example.com/keep'],
  };
  const old = { kind: 'NetworkPolicy', apiVersion: 'networking.k8s.io/v1', metadata, spec: withPorts(4_000) };
  const key = '/registry/networkpolicies.networking.k8s.io/a/old';
  await cluster.store.txn({ compare: [], success: [{ kind: 'put', key, value: Buffer.from(JSON.stringify(old)) }] });
  const read = async (path: string) => (await cluster.admin.send(path, {})).body;
  expect(await read(policyStatusPath)).toMatchObject({ overLimit: [{ policy: 'a/old' }] });
  await cluster.create('/api/v1/nodes', { metadata: { name: 'n1' }, spec: { podCIDR: '10.244.9.0/24' } });
  const pods = '/api/v1/namespaces/a/pods';
  await cluster.create(pods, {
    metadata: { name: 'web' },
    spec: { nodeName: 'n1', containers: [{ name: 'a', image: 'a' }] },
  });
  await cluster.patch(`${pods}/web/status`, {
    status: { phase: 'Running', podIP: '10.244.9.2', podIPs: [{ ip: '10.244.9.2' }] },
  });
  expect(await read(`${canReachPath}?from=192.0.2.1&to=pod/a/web&port=80`)).toMatchObject({
    targets: [{ ingress: { kind: 'denied' } }],
  });
  await cluster.admin.send(`${policies('a')}/old`, { method: 'DELETE' });
  await cluster.patch(`${policies('a')}/old`, { metadata: { finalizers: null } });
  expect(await read(`${policies('a')}/old`)).toMatchObject({ code: 404 });
});
