import type { Ingress, Stored } from '@berth/api';
import { describe, expect, test } from 'vitest';
import { certificateRequests, routeTable } from '../../src/routes/table/route-compiler.ts';
import { RouteCluster } from './route-cluster.ts';

const ingresses = 'ingresses.networking.k8s.io';
const backend = (name: string): object => ({ service: { name, port: { name: 'web' } } });

/** Each path is `TYPE PATH SERVICE`. */
function rule(host: string | undefined, ...paths: readonly string[]): object {
  const parsed = paths.map((text) => text.split(' '));
  return {
    host,
    http: { paths: parsed.map(([pathType, path, name = '']) => ({ pathType, path, backend: backend(name) })) },
  };
}

function nginx(annotations: Readonly<Record<string, string>>): object {
  const entries = Object.entries(annotations).map(([name, value]) => [`nginx.ingress.kubernetes.io/${name}`, value]);
  return { annotations: Object.fromEntries(entries) };
}

function clusterWith(spec: object, metadata: object = {}, mode = 'on'): RouteCluster {
  const cluster = new RouteCluster(mode);
  cluster.addServices('a/one', 'a/two', 'a/three', 'b/one');
  cluster.add('Ingress', 'a/web', { metadata, spec });
  return cluster;
}

const stateOf = (cluster: RouteCluster, key = 'a/web'): string | undefined =>
  cluster.at(ingresses, key).metadata.annotations?.['berth.dev/ingress-status'];
const addressesOf = (cluster: RouteCluster): unknown =>
  cluster.get<Stored<Ingress>>(ingresses, 'a/web')?.status?.loadBalancer?.ingress;
const shop = { rules: [rule('shop.test', 'Prefix / one')] };
const secureShop = { ...shop, tls: [{ hosts: ['shop.test'], secretName: 'tls' }] };

describe('the rules of the Ingress specification', () => {
  test.each([
    [['Prefix / one'], '/any/path', 'a/one'],
    [['Exact /foo one'], '/foo', 'a/one'],
    [['Exact /foo one'], '/bar', 404],
    [['Exact /foo one'], '/foo/', 404],
    [['Exact /foo one'], '/FOO', 404],
    [['Exact /foo/ one'], '/foo', 404],
    [['Prefix /foo one'], '/foo/', 'a/one'],
    [['Prefix /foo/ one'], '/foo', 'a/one'],
    [['Prefix /aaa/bb one'], '/aaa/bbb', 404],
    [['Prefix /aaa/bbb one'], '/aaa/bbb/ccc', 'a/one'],
    [['Prefix /aaa/bbb one'], '/aaa/bbbxyz', 404],
    [['Prefix / one', 'Prefix /aaa two'], '/aaa/ccc', 'a/two'],
    [['Prefix / one', 'Prefix /aaa two', 'Prefix /aaa/bbb three'], '/aaa/bbb', 'a/three'],
    [['Prefix / one', 'Prefix /aaa two', 'Prefix /aaa/bbb three'], '/ccc', 'a/one'],
    [['Prefix /foo one', 'Exact /foo two'], '/foo', 'a/two'],
    [['Prefix /foo/ one', 'Exact /foo two'], '/foo', 'a/two'],
    [['ImplementationSpecific /foo one'], '/foo/bar', 'a/one'],
  ])('%j sends %s to %s', (paths, path, expected) => {
    expect(clusterWith({ rules: [rule('shop.test', ...paths)] }).request(`http://shop.test${path}`)).toBe(expected);
  });

  test.each([
    ['foo.bar.test', 'a/one'],
    ['baz.bar.test', 'a/two'],
    ['baz.foo.bar.test', 'a/three'],
    ['bar.test', 'a/three'],
  ])('host %s goes to %s', (host, expected) => {
    const rules = [
      rule(undefined, 'Prefix / three'),
      rule('*.bar.test', 'Prefix / two'),
      rule('foo.bar.test', 'Prefix / one'),
    ];
    expect(clusterWith({ rules }).request(`http://${host}/`)).toBe(expected);
  });

  test('the default backend gets what no path matches', () => {
    const cluster = clusterWith({ defaultBackend: backend('two'), rules: [rule('shop.test', 'Prefix /api one')] });
    expect(['/api', '/other'].map((path) => cluster.request(`http://shop.test${path}`))).toEqual(['a/one', 'a/two']);
    expect(clusterWith({ defaultBackend: backend('two') }).request('http://any.test/')).toBe('a/two');
  });

  test('a missing Service fails only its own path, and is reported once', () => {
    const cluster = clusterWith({ rules: [rule('shop.test', 'Prefix / one', 'Prefix /api gone')] });
    cluster.addServices('a/unrelated');
    expect(['/', '/api'].map((path) => cluster.request(`http://shop.test${path}`))).toEqual(['a/one', 503]);
    expect(cluster.events.map(({ message, reason }) => [reason, message])).toEqual([
      ['PartlyServed', 'Service a/gone does not exist'],
    ]);
  });

  test('HTTP is redirected once the certificate exists', () => {
    const cluster = clusterWith(secureShop);
    expect([cluster.request('http://shop.test/'), cluster.handshake('shop.test')]).toEqual(['a/one', undefined]);
    cluster.addCertificate('a/tls');
    expect([cluster.request('http://shop.test/'), cluster.handshake('shop.test')]).toEqual([308, 'a/tls']);
    expect(cluster.request('https://shop.test/')).toBe('a/one');
    expect([stateOf(cluster), addressesOf(cluster)]).toEqual(['Served', [{ ip: '192.0.2.1' }]]);
  });
});

describe('classes', () => {
  test.each([
    ['on', {}, {}, true],
    ['on', { ingressClassName: 'traefik' }, {}, false],
    ['on', {}, { 'kubernetes.io/ingress.class': 'nginx' }, false],
    ['explicit', {}, {}, false],
    ['explicit', { ingressClassName: 'berth' }, {}, true],
    ['off', { ingressClassName: 'berth' }, {}, false],
  ])('in the mode %s, an Ingress with %j and %j is served: %s', (mode, spec, annotations, isServed) => {
    const cluster = clusterWith({ ...shop, ...spec }, { annotations }, mode);
    expect([Object.keys(routeTable(cluster)).length > 0, stateOf(cluster) !== undefined]).toEqual([isServed, isServed]);
  });

  test('the default class of another controller stays the default', () => {
    const cluster = clusterWith(shop, {}, 'explicit');
    const annotations = { 'ingressclass.kubernetes.io/is-default-class': 'true' };
    cluster.add('IngressClass', 'other', { metadata: { annotations }, spec: { controller: 'example.com/other' } });
    cluster.edit('configmaps', 'kube-system/berth-network', () => ({ data: { ingress: 'on' } }));
    cluster.settle();
    expect(routeTable(cluster)).toEqual({});
  });

  test('an Ingress that moves to another class loses its address and its hosts', () => {
    const cluster = clusterWith(shop);
    cluster.edit(ingresses, 'a/web', () => ({ spec: { ...shop, ingressClassName: 'other' } }));
    cluster.add('Ingress', 'b/web', { spec: shop });
    expect([stateOf(cluster), addressesOf(cluster), cluster.request('http://shop.test/')]).toEqual([
      undefined,
      undefined,
      'b/one',
    ]);
  });
});

describe('tenants', () => {
  const intruder = {
    rules: [rule('shop.test', 'Prefix /login one')],
    tls: [{ hosts: ['shop.test'], secretName: 'tls' }],
  };

  test('an older Ingress that is changed takes neither a path nor the certificate of a host', () => {
    const cluster = new RouteCluster();
    cluster.addServices('a/one', 'b/one');
    cluster.addCertificate('b/tls');
    cluster.add('Ingress', 'b/old', { spec: { rules: [rule('other.test', 'Prefix / one')] } });
    cluster.add('Ingress', 'a/web', { spec: shop });
    cluster.edit(ingresses, 'b/old', () => ({ spec: intruder }));
    cluster.settle();
    expect([cluster.request('http://shop.test/login'), cluster.handshake('shop.test')]).toEqual(['a/one', undefined]);
    expect(stateOf(cluster, 'b/old')).toMatch(/^NotServed\n.*\nhost shop.test belongs to another namespace/);
  });

  test("an exact name does not take traffic from another namespace's wildcard", () => {
    const cluster = clusterWith({ rules: [rule('*.shop.test', 'Prefix / one')] });
    cluster.add('Ingress', 'b/web', { spec: { rules: [rule('www.shop.test', 'Prefix / one')] } });
    expect(cluster.request('http://www.shop.test/')).toBe('a/one');
  });

  test("a wildcard with passthrough does not receive another namespace's connections", () => {
    const cluster = clusterWith(shop);
    cluster.add('Ingress', 'b/web', {
      metadata: nginx({ 'ssl-passthrough': 'true' }),
      spec: { rules: [rule('*.test', 'Prefix / one')] },
    });
    expect(cluster.handshake('shop.test')).toBeUndefined();
  });

  test("a host without paths does not fall to another namespace's rule for all hosts", () => {
    const cluster = clusterWith({ rules: [{ host: 'shop.test' }] });
    cluster.add('Ingress', 'b/web', { spec: { defaultBackend: backend('one') } });
    expect(['shop', 'other'].map((name) => cluster.request(`http://${name}.test/`))).toEqual([404, 'b/one']);
  });

  test('the owner can share a host, and keeps its own paths', () => {
    const cluster = clusterWith(shop, { annotations: { 'berth.dev/share-hosts': 'c, b' } });
    cluster.add('Ingress', 'b/web', { spec: { rules: [rule('shop.test', 'Prefix /login one', 'Prefix / one')] } });
    expect(['/login', '/'].map((path) => cluster.request(`http://shop.test${path}`))).toEqual(['b/one', 'a/one']);
  });

  test("certificates are requested only for the namespace's own hosts, and only with a directory", () => {
    const metadata = { annotations: { 'kubernetes.io/tls-acme': 'true' } };
    const cluster = clusterWith(secureShop, metadata);
    cluster.add('Ingress', 'b/web', { metadata, spec: { ...intruder, rules: [rule('b.test', 'Prefix / one')] } });
    expect([certificateRequests(cluster), stateOf(cluster)]).toEqual([
      [],
      expect.stringContaining('berth network acme'),
    ]);
    cluster.add('ConfigMap', 'kube-system/berth-acme', { data: { directory: 'https://ca.test', acceptTerms: 'true' } });
    expect(certificateRequests(cluster)).toMatchObject([
      { about: { metadata: { namespace: 'a' } }, hosts: ['shop.test'] },
    ]);
  });

  test("cert-manager's annotation counts only without cert-manager", () => {
    const cluster = clusterWith(secureShop, { annotations: { 'cert-manager.io/cluster-issuer': 'prod' } });
    cluster.add('ConfigMap', 'kube-system/berth-acme', { data: { directory: 'https://ca.test', acceptTerms: 'true' } });
    expect(certificateRequests(cluster)).toHaveLength(1);
    cluster.add('CustomResourceDefinition', 'certificates.cert-manager.io', {});
    expect(certificateRequests(cluster)).toEqual([]);
  });
});

describe('annotations of ingress-nginx', () => {
  test.each([
    [{ 'configuration-snippet': 'deny all;' }, 'configuration-snippet is not supported'],
    [{ 'auth-type': 'digest' }, 'auth-type is "digest", but must be "basic"'],
    [{ 'proxy-ssl-secret': 'a/ca' }, 'proxy-ssl-secret is not supported'],
    [{ 'whitelist-source-range': '10.0.0.0/33' }, 'is "10.0.0.0/33", but must be IP addresses or CIDRs'],
    [{ 'auth-url': 'http://$http_x_server/' }, 'no other variable than $host'],
    [{ 'ssl-passthrough': 'true', 'whitelist-source-range': '10.0.0.1' }, 'cannot be combined with access control'],
  ])('with %j the Ingress is not served, and its path reaches no other Ingress', (annotations, message) => {
    const cluster = clusterWith({ rules: [rule('shop.test', 'Prefix /admin one')] }, nginx(annotations));
    cluster.add('Ingress', 'a/public', { spec: shop });
    expect(['/admin/users', '/'].map((path) => cluster.request(`http://shop.test${path}`))).toEqual([503, 'a/one']);
    expect(cluster.events[0]).toMatchObject({ reason: 'NotServed', message: expect.stringContaining(message) });
    expect(addressesOf(cluster)).toBeUndefined();
  });

  test.each([
    [
      { 'proxy-body-size': '8m', 'proxy-read-timeout': '300' },
      { filters: [{ bytesMax: 8_388_608 }], timeoutMs: 300_000 },
    ],
    [{ 'whitelist-source-range': '10.0.0.1, 10.1.0.0/16' }, { filters: [{ allow: ['10.0.0.1/32', '10.1.0.0/16'] }] }],
    [{ 'backend-protocol': 'GRPCS' }, { action: { targets: [{ protocol: 'http2', tls: {} }] } }],
    [{ 'force-ssl-redirect': 'true' }, { action: { status: 308, scheme: 'https' } }],
    [{ 'app-root': '/app' }, { action: { status: 302, path: { value: '/app' } } }],
    [
      { 'permanent-redirect': 'https://new.test/x' },
      { action: { status: 301, host: 'new.test', path: { value: '/x' } } },
    ],
    [{ 'enable-cors': 'true' }, { filters: [{ allowOrigins: ['*'], allowCredentials: false }] }],
    [
      { 'auth-url': 'https://$host/auth', 'auth-signin': 'https://$host/start?rd=$escaped_request_uri' },
      { filters: [{ url: 'https://shop.test/auth', signInUrl: 'https://$host/start?rd=$escaped_request_uri' }] },
    ],
  ])('%j', (annotations, route) => {
    expect(clusterWith(shop, nginx(annotations)).routeFor('http://shop.test/')).toMatchObject(route);
  });

  test('rewrite-target makes paths regular expressions', () => {
    const rules = [rule('shop.test', 'ImplementationSpecific /api(/|$)(.*) one')];
    const cluster = clusterWith({ rules }, nginx({ 'rewrite-target': '/$2' }));
    expect(cluster.routeFor('http://shop.test/API/users')?.filters).toMatchObject([
      { path: { type: 'regex', value: '/$2' } },
    ]);
    expect(cluster.request('http://shop.test/apiary')).toBe(404);
  });

  test('from-to-www-redirect and ssl-passthrough', () => {
    const cluster = clusterWith(shop, nginx({ 'from-to-www-redirect': 'true', 'ssl-passthrough': 'true' }));
    expect(cluster.routeFor('http://www.shop.test/')?.action).toEqual({
      type: 'redirect',
      status: 308,
      host: 'shop.test',
    });
    expect(cluster.handshake('shop.test')).toBe('passthrough to a/one');
  });

  test('an unknown annotation causes a warning', () => {
    const cluster = clusterWith(shop, nginx({ afinity: 'cookie' }));
    expect(stateOf(cluster)).toBe(
      'Served\nannotation nginx.ingress.kubernetes.io/afinity is not supported, and is ignored; did you mean nginx.ingress.kubernetes.io/affinity?',
    );
  });
});
