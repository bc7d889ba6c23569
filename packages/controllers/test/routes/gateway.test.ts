import type { Condition, Stored } from '@berth/api';
import { type Gateway, type GatewayRoute, gatewayResources } from '@berth/api/ingress';
import { expect, test } from 'vitest';
import { certificateRequests, routeTable } from '../../src/routes/table/route-compiler.ts';
import { RouteCluster } from './route-cluster.ts';

const group = 'gateway.networking.k8s.io';
const gateway = 'a/edge';
const http = { name: 'http', port: 80, protocol: 'HTTP' };
const https = { name: 'https', port: 443, protocol: 'HTTPS', hostname: 'shop.test' };
const parentRefs = [{ namespace: 'a', name: 'edge' }];
const to = (name: string, more: object = {}): object => ({ backendRefs: [{ name, port: 80, ...more }] });

function clusterWith(listeners: readonly object[], spec: object = {}, metadata: object = {}): RouteCluster {
  const cluster = new RouteCluster();
  cluster.addServices('a/one', 'a/two', 'a/three', 'b/one');
  cluster.add('Gateway', gateway, { metadata, spec: { gatewayClassName: 'berth', listeners, ...spec } });
  return cluster;
}

const reasons = (conditions: readonly Condition[] = []): readonly string[] => conditions.map(({ reason }) => reason);
const statusOf = (cluster: RouteCluster): Gateway['status'] =>
  cluster.get<Stored<Gateway>>(gatewayResources.gateways, gateway)?.status;
const parentsOf = (cluster: RouteCluster, key: string): readonly (readonly string[])[] | undefined =>
  cluster
    .get<Stored<GatewayRoute>>(gatewayResources.httpRoutes, key)
    ?.status?.parents?.map((each) => reasons(each.conditions));

test('matches take precedence by hostname, path, method, headers and age', () => {
  const cluster = clusterWith([http]);
  const add = (name: string, hostnames: readonly string[], match: object, service: string): void =>
    cluster.add('HTTPRoute', `a/${name}`, {
      spec: { parentRefs, hostnames, rules: [{ matches: [match], ...to(service) }] },
    });
  add('wild', ['*.test'], { path: { value: '/' } }, 'three');
  add('wild-long', ['*.test'], { path: { value: '/api/v1/long' } }, 'three');
  add('old', ['shop.test'], { path: { value: '/api' } }, 'one');
  add('new', ['shop.test'], { path: { value: '/api' } }, 'three');
  add('header', ['shop.test'], { path: { value: '/api' }, headers: [{ name: 'v', value: '2' }] }, 'two');
  add('method', ['shop.test'], { path: { value: '/api' }, method: 'POST' }, 'three');
  const request = (path: string, details = {}): unknown =>
    cluster.request(`http://shop.test${path}`, { gateway, ...details });
  expect([request('/api'), request('/api/v1/long'), request('/other')]).toEqual(['a/one', 'a/one', 'a/three']);
  expect(request('/api', { headers: { v: '2' } })).toBe('a/two');
  expect(request('/api', { headers: { v: '2' }, method: 'POST' })).toBe('a/three');
  expect(statusOf(cluster)).toMatchObject({ addresses: [{ value: '192.0.2.1' }], listeners: [{ attachedRoutes: 6 }] });
});

test('a route cannot serve the host of a listener that does not allow it', () => {
  const open = { ...http, allowedRoutes: { namespaces: { from: 'All' } } };
  const cluster = clusterWith([open, { ...http, name: 'shop', hostname: 'shop.test' }]);
  cluster.add('HTTPRoute', 'b/web', { spec: { parentRefs, hostnames: ['shop.test', 'b.test'], rules: [to('one')] } });
  expect(['shop', 'b'].map((name) => cluster.request(`http://${name}.test/`, { gateway }))).toEqual([404, 'b/one']);
});

test('Services and Secrets of another namespace need a ReferenceGrant', () => {
  const cluster = clusterWith([http, { ...https, tls: { certificateRefs: [{ namespace: 'b', name: 'tls' }] } }]);
  cluster.addCertificate('b/tls');
  cluster.add('HTTPRoute', 'a/web', { spec: { parentRefs, rules: [to('one', { namespace: 'b' })] } });
  const served = (): unknown => [
    cluster.request('http://shop.test/', { gateway }),
    cluster.handshake('shop.test', gateway),
  ];
  expect(served()).toEqual(['500', undefined]);
  expect(JSON.stringify(routeTable(cluster))).not.toContain('PRIVATE KEY');
  expect(parentsOf(cluster, 'a/web')).toEqual([['Accepted', 'RefNotPermitted', 'ListenerNotServed']]);
  const from = ['Gateway', 'HTTPRoute'].map((kind) => ({ group, kind, namespace: 'a' }));
  cluster.add('ReferenceGrant', 'b/grant', {
    spec: { from, to: ['Secret', 'Service'].map((kind) => ({ group: '', kind })) },
  });
  expect(served()).toEqual(['b/one', 'b/tls']);
});

test('an unsupported rule fails, and the other rules work', () => {
  const cluster = clusterWith([http]);
  const guarded = { matches: [{ path: { value: '/admin' } }], filters: [{ type: 'ExtensionRef' }], ...to('one') };
  const broken = {
    matches: [{ path: { type: 'RegularExpression', value: '/wp-admin(?!/ajax|/feed)' } }],
    ...to('two'),
  };
  cluster.add('HTTPRoute', 'a/web', { spec: { parentRefs, rules: [to('one'), guarded, broken] } });
  expect(
    ['/', '/admin', '/wp-admin/users'].map((path) => cluster.request(`http://shop.test${path}`, { gateway })),
  ).toEqual(['a/one', 500, 500]);
  expect(parentsOf(cluster, 'a/web')).toEqual([['Accepted', 'ResolvedRefs', 'UnsupportedValue']]);
});

test('ExtensionRef applies a middleware, and fails until it exists', () => {
  const cluster = clusterWith([http]);
  const filters = [
    { type: 'ExtensionRef', extensionRef: { group: 'berth.dev', kind: 'RouteMiddleware', name: 'office' } },
  ];
  cluster.add('HTTPRoute', 'a/web', { spec: { parentRefs, rules: [{ filters, ...to('one') }] } });
  expect([cluster.request('http://shop.test/', { gateway }), parentsOf(cluster, 'a/web')?.[0]?.[1]]).toEqual([
    500,
    'BackendNotFound',
  ]);
  cluster.add('RouteMiddleware', 'a/office', { spec: { ipAllowList: { sourceRange: ['10.0.0.0/8'] } } });
  expect(cluster.routeFor('http://shop.test/', { gateway })).toMatchObject({
    filters: [{ allow: ['10.0.0.0/8'] }],
    action: { type: 'forward' },
  });
});

test.each([
  ['a', { oidc: {}, targetRefs: [{ kind: 'HTTPRoute', name: 'web' }] }, 503],
  ['a', { extAuth: {}, targetRef: { kind: 'Gateway', name: 'edge', sectionName: 'http' } }, 503],
  ['a', { jwt: {}, targetSelectors: [{ kind: 'HTTPRoute', matchLabels: { tier: 'staff' } }] }, 503],
  ['a', { jwt: {}, targetSelectors: [{ kind: 'HTTPRoute', matchLabels: { tier: 'other' } }] }, 'a/one'],
  ['a', { extAuth: {}, targetRef: { kind: 'Gateway', name: 'edge', sectionName: 'other' } }, 'a/one'],
  ['a', { cors: {}, targetRefs: [{ kind: 'HTTPRoute', name: 'web' }] }, 'a/one'],
  ['b', { oidc: {}, targetRef: { kind: 'HTTPRoute', namespace: 'a', name: 'web' } }, 'a/one'],
])('with a SecurityPolicy in %s that has %j, a request gets %s', (namespace, spec, outcome) => {
  const cluster = clusterWith([http]);
  cluster.add('HTTPRoute', 'a/web', {
    metadata: { labels: { tier: 'staff' } },
    spec: { parentRefs, rules: [to('one')] },
  });
  const policy = {
    apiVersion: 'gateway.envoyproxy.io/v1alpha1',
    kind: 'SecurityPolicy',
    metadata: { namespace, name: 'login' },
    spec,
  };
  cluster.create('securitypolicies.gateway.envoyproxy.io', policy);
  cluster.settle();
  expect(cluster.request('http://shop.test/', { gateway })).toBe(outcome);
  expect(parentsOf(cluster, 'a/web')?.[0]?.[0]).toBe(outcome === 503 ? 'UnsupportedValue' : 'Accepted');
});

test('a rule that the proxy rejects is reported', () => {
  const cluster = clusterWith([http]);
  const requestHeaderModifier = { set: [{ name: 'Content-Length', value: '0' }] };
  const rule = { filters: [{ type: 'RequestHeaderModifier', requestHeaderModifier }], ...to('one') };
  cluster.add('HTTPRoute', 'a/web', { spec: { parentRefs, rules: [rule] } });
  expect(parentsOf(cluster, 'a/web')).toEqual([['Accepted', 'ResolvedRefs', 'UnsupportedValue']]);
});

test('gRPC methods become paths, and TLSRoutes pass connections through', () => {
  const cluster = clusterWith([http, { name: 'tls', port: 443, protocol: 'TLS', tls: { mode: 'Passthrough' } }]);
  const rule = (method: object, service: string): object => ({ matches: [{ method }], ...to(service) });
  const rules = [
    rule({ method: 'Get' }, 'three'),
    rule({ service: 'shop.Cart' }, 'one'),
    rule({ service: 'shop.Cart', method: 'Add' }, 'two'),
  ];
  cluster.add('GRPCRoute', 'a/rpc', { spec: { parentRefs, rules } });
  cluster.add('TLSRoute', 'a/db', { spec: { parentRefs, hostnames: ['db.test'], rules: [to('two')] } });
  const paths = ['/shop.Cart/Add', '/shop.Cart/Get', '/shop.User/Get', '/shop.User/Add'];
  expect(paths.map((path) => cluster.request(`http://shop.test${path}`, { gateway }))).toEqual([
    'a/two',
    'a/one',
    'a/three',
    404,
  ]);
  expect(['db.test', 'shop.test'].map((name) => cluster.handshake(name, gateway))).toEqual([
    'passthrough to a/two',
    undefined,
  ]);
});

test("the status keeps other controllers' parents, and drops a parent that is gone", () => {
  const cluster = clusterWith([http]);
  const other = {
    parentRef: { name: 'other' },
    controllerName: 'example.com/other',
    conditions: [{ reason: 'Theirs' }],
  };
  cluster.add('HTTPRoute', 'b/web', { spec: { parentRefs, rules: [to('one')] }, status: { parents: [other] } });
  expect(parentsOf(cluster, 'b/web')).toEqual([['Theirs'], ['NotAllowedByListeners', 'ResolvedRefs']]);
  cluster.delete(gatewayResources.gateways, gateway);
  cluster.settle();
  expect(parentsOf(cluster, 'b/web')).toEqual([['Theirs']]);
});

test('a Gateway that validates client certificates is not served without the validation', () => {
  const cluster = clusterWith([http], { tls: { frontend: { default: {} } } });
  expect([routeTable(cluster), reasons(statusOf(cluster)?.conditions)]).toEqual([{}, ['Invalid', 'Invalid']]);
});

test('a Gateway says why its proxy does not run', () => {
  const cluster = clusterWith([http]);
  cluster.reach = { addresses: [], problem: 'haproxy is not installed' };
  cluster.addServices('a/four');
  expect(statusOf(cluster)?.conditions?.[1]).toMatchObject({
    type: 'Programmed',
    status: 'False',
    message: 'haproxy is not installed',
  });
});

test('a ListenerSet adds listeners, but not for a host that the Gateway has', () => {
  const cluster = clusterWith([{ ...http, hostname: 'shop.test' }], {
    allowedListeners: { namespaces: { from: 'All' } },
  });
  const listeners = ['shop', 'b'].map((name) => ({ ...http, name, hostname: `${name}.test` }));
  cluster.add('ListenerSet', 'b/more', { spec: { parentRef: parentRefs[0], listeners } });
  cluster.add('HTTPRoute', 'b/web', {
    spec: { parentRefs: [{ kind: 'ListenerSet', name: 'more' }], rules: [to('one')] },
  });
  expect(['shop', 'b'].map((name) => cluster.request(`http://${name}.test/`, { gateway }))).toEqual([404, 'b/one']);
});

test('a Service with an invalid BackendTLSPolicy gets no plain text', () => {
  const cluster = clusterWith([http]);
  cluster.add('HTTPRoute', 'a/web', { spec: { parentRefs, rules: [to('one')] } });
  const validation = { hostname: 'one.test', caCertificateRefs: [{ group: '', kind: 'ConfigMap', name: 'ca' }] };
  cluster.add('BackendTLSPolicy', 'a/tls', {
    spec: { targetRefs: [{ group: '', kind: 'Service', name: 'one' }], validation },
  });
  expect(cluster.request('http://shop.test/', { gateway })).toBe('500');
  cluster.add('ConfigMap', 'a/ca', {
    data: { 'ca.crt': '-----BEGIN CERTIFICATE-----\nAA\n-----END CERTIFICATE-----' },
  });
  expect(cluster.routeFor('http://shop.test/', { gateway })?.action).toMatchObject({
    targets: [{ tls: { serverName: 'one.test' } }],
  });
});

test('listeners request certificates for Secrets of their own namespace, and only their Gateway serves the token', () => {
  const foreign = {
    ...https,
    name: 'other',
    hostname: 'b.test',
    tls: { certificateRefs: [{ namespace: 'b', name: 'tls' }] },
  };
  const listeners = [http, { ...https, tls: { certificateRefs: [{ name: 'tls' }] } }, foreign];
  const cluster = clusterWith(listeners, {}, { annotations: { 'kubernetes.io/tls-acme': 'true' } });
  cluster.add('ConfigMap', 'kube-system/berth-acme', { data: { directory: 'https://ca.test', acceptTerms: 'true' } });
  expect(certificateRequests(cluster)).toMatchObject([{ secretName: 'tls', hosts: ['shop.test'], gateway }]);
  const data = { token: JSON.stringify({ keyAuthorization: 'token.key', gateway }), broken: 'null' };
  cluster.add('ConfigMap', 'kube-system/berth-acme-challenges', { data });
  const table = routeTable(cluster);
  const challenges = Object.values(table).filter(({ kind }) => kind === 'challenge') as {
    readonly frontend?: string;
  }[];
  expect(challenges.map(({ frontend = '' }) => table[frontend])).toMatchObject([{ gateway, port: 80 }]);
});

test('every served listener of a Gateway answers its token', () => {
  const cluster = clusterWith([http, { ...http, name: 'other', port: 8080 }]);
  const data = { token: JSON.stringify({ keyAuthorization: 'token.key', gateway }) };
  cluster.add('ConfigMap', 'kube-system/berth-acme-challenges', { data });
  const table = routeTable(cluster);
  const frontends = Object.values(table).flatMap((entry) => (entry.kind === 'challenge' ? (entry.frontend ?? '') : []));
  expect(frontends.map((key) => table[key])).toMatchObject([{ port: 80 }, { port: 8080 }]);
});

test("a listener on a node port is unavailable, unless the Gateway's Service already has the port", () => {
  const cluster = clusterWith([http, { ...http, name: 'high', port: 30_080 }]);
  const accepted = () => statusOf(cluster)?.listeners?.map(({ conditions }) => reasons(conditions)[0]);
  cluster.add('Service', 'b/open', { spec: { ports: [{ port: 80, nodePort: 30_080 }] } });
  expect(accepted()).toEqual(['Accepted', 'PortUnavailable']);
  expect(Object.values(routeTable(cluster)).filter(({ kind }) => kind === 'frontend')).toMatchObject([{ port: 80 }]);
  const metadata = { annotations: { 'berth.dev/gateway': gateway } };
  cluster.add('Service', 'kube-system/edge', { metadata, spec: { ports: [{ port: 30_080 }] } });
  expect(accepted()).toEqual(['Accepted', 'Accepted']);
});
