import { type ConfigMap, resources } from '@berth/api';
import { gatewayResources, ingressStatusOf } from '@berth/api/ingress';
import { beforeEach, expect, test } from 'vitest';
import { certificateRequests, publicHosts } from '../../src/routes/table/route-compiler.ts';
import { RouteCluster } from './route-cluster.ts';

const acme = { 'kubernetes.io/tls-acme': 'true' };
const ingresses = 'ingresses.networking.k8s.io';
const http = { paths: [{ path: '/', backend: { service: { name: 'web', port: { number: 80 } } } }] };
let cluster: RouteCluster;

beforeEach(() => {
  cluster = new RouteCluster();
  cluster.edit('configmaps', 'kube-system/berth-network', () => ({ data: { ingress: 'on', dnsZone: 'apps.test' } }));
  cluster.add('ConfigMap', 'kube-system/berth-acme', { data: { directory: 'https://ca.test', acceptTerms: 'true' } });
  cluster.addServices('a/web', 'b/web');
});

function addIngress(key: string, host: string, certified: readonly string[] = [], more = {}): void {
  const tls = certified.length === 0 ? [] : [{ hosts: certified, secretName: 'tls' }];
  cluster.add('Ingress', key, { metadata: { annotations: acme }, spec: { rules: [{ host, http }], tls, ...more } });
}

function addRoute(key: string, host: string): void {
  cluster.add('Gateway', key, {
    spec: { gatewayClassName: 'berth', listeners: [{ name: 'http', port: 8080, protocol: 'HTTP' }] },
  });
  const rules = [{ backendRefs: [{ name: 'web', port: 80 }] }];
  cluster.add('HTTPRoute', key, { spec: { parentRefs: [{ name: 'web' }], hostnames: [host], rules } });
}

const routesOf = (host: string) => publicHosts(cluster).get(host)?.routes;
const orders = () => certificateRequests(cluster).map(({ about, hosts }) => `${about.metadata.namespace} ${hosts}`);
const statusOf = (key: string): string => Object.values(ingressStatusOf(cluster.at(ingresses, key))).join();

test.each([
  ['Ingress', 'HTTPRoute'],
  ['HTTPRoute', 'Ingress'],
  ['HTTPRoute', 'HTTPRoute'],
] as const)('the name of an %s stays when an older %s of another namespace asks for it', (owner, rival) => {
  const add = { Ingress: addIngress, HTTPRoute: addRoute };
  const host = 'shop.apps.test';
  add[rival]('b/web', 'b.apps.test');
  add[owner]('a/web', host);
  if (rival === 'Ingress') cluster.replaceSpec(ingresses, 'b/web', { rules: [{ host }], tls: [{ secretName: 'tls' }] });
  else cluster.replaceSpec(gatewayResources.httpRoutes, 'b/web', { parentRefs: [{ name: 'web' }], hostnames: [host] });
  expect(routesOf(host)).toEqual([
    { target: owner === 'Ingress' ? 'ingress' : 'a/web', isInternal: false, services: ['a/web'] },
  ]);
  expect([routesOf('b.apps.test'), orders()]).toEqual([undefined, []]);
});

test.each(['n1.ns.apps.test', 'sites.apps.test', '*.sites.apps.test'])('no team gets %s', (host) => {
  addIngress('a/web', host, [host]);
  expect([publicHosts(cluster).size, orders()]).toEqual([0, []]);
  expect(statusOf('a/web')).toContain('is reserved for public DNS');
});

test.each([
  [{ sourceRanges: ['192.168.0.0/16', 'fd00::/8'] }, [{ target: 'ingress', isInternal: true }]],
  [{ sourceRanges: ['10.0.0.0/7'] }, [{ target: 'ingress', isInternal: false }]],
  [{ ports: { http: 81, https: 444 } }, [{ target: 'entrance:lan' }]],
  [{ namespaces: ['b'] }, []],
])('a host of the Entrance %j has the routes %j', (spec, expected) => {
  const parameters = { apiGroup: 'berth.dev', kind: 'Entrance', name: 'lan' };
  cluster.add('Entrance', 'lan', { spec });
  cluster.add('IngressClass', 'lan', { spec: { controller: 'berth.dev/ingress', parameters } });
  addIngress('a/web', 'wiki.apps.test', [], { ingressClassName: 'lan' });
  expect(routesOf('wiki.apps.test')).toMatchObject(expected);
});

test.each([addIngress, addRoute])("a wildcard is ordered only while it covers no other namespace's host", (add) => {
  addIngress('a/web', 'a.apps.test', ['*.apps.test', 'a.apps.test', 'apps.test']);
  expect(orders()).toEqual(['a *.apps.test,apps.test']);
  expect(certificateRequests(cluster)[0]?.coveredHosts).toEqual(['a.apps.test']);
  expect([...publicHosts(cluster).keys()]).toEqual(['a.apps.test']);
  add('b/web', 'b.apps.test');
  expect([orders(), routesOf('b.apps.test')]).toEqual([['a *.apps.test,apps.test'], undefined]);
  cluster.edit('configmaps', 'kube-system/berth-ingress-hosts', (record) => ({
    data: { ...(record as ConfigMap).data, 'b.apps.test': 'b' },
  }));
  cluster.settle();
  expect(orders()).toEqual(['a a.apps.test,apps.test']);
  expect(statusOf('a/web')).toContain('*.apps.test covers a host of another namespace');
});

test('a routed wildcard keeps its certificate, and that of an administrator may cover every host', () => {
  addIngress('a/web', '*.a.apps.test', ['*.a.apps.test']);
  addRoute('b/web', 'b.a.apps.test');
  addIngress('b/web', 'b.apps.test');
  addIngress('kube-system/web', 'apps.test', ['*.apps.test']);
  expect([routesOf('b.a.apps.test'), orders()]).toEqual([undefined, ['a *.a.apps.test', 'kube-system *.apps.test']]);
});

test('of two Gateways without port 80, the first gets the wildcard', () => {
  const listener = { name: 'https', port: 443, protocol: 'HTTPS', hostname: '*.example.test' };
  const spec = { gatewayClassName: 'berth', listeners: [{ ...listener, tls: { certificateRefs: [{ name: 'tls' }] } }] };
  for (const key of ['b/web', 'a/web']) cluster.add('Gateway', key, { metadata: { annotations: acme }, spec });
  expect(certificateRequests(cluster)).toMatchObject([{ gateway: 'b/web', lacksHttp: true }]);
});

test.each([
  ['berth-ingress-hosts', addIngress],
  ['berth-listener-hosts', addRoute],
])('a team gets its wildcard back by a change of %s', (record, add) => {
  add('b/web', 'b.a.apps.test');
  addIngress('a/web', 'a.apps.test', ['*.a.apps.test']);
  expect([orders(), statusOf('a/web')]).toEqual([[], expect.stringContaining(record)]);
  const { 'b.a.apps.test': _, ...data } = cluster.of(resources.configMaps).get(`kube-system/${record}`)?.data ?? {};
  cluster.edit('configmaps', `kube-system/${record}`, () => ({ data }));
  expect([orders(), routesOf('b.a.apps.test')]).toEqual([['a *.a.apps.test'], undefined]);
});

test("an administrator's shared wildcard keeps one team from taking all free names of the zone", () => {
  const metadata = { annotations: { 'berth.dev/share-hosts': '*' } };
  cluster.add('Ingress', 'kube-system/zone', { metadata, spec: { rules: [{ host: '*.apps.test' }] } });
  addIngress('b/web', '*.apps.test', ['*.apps.test']);
  expect([orders(), cluster.request('http://a.apps.test/')]).toEqual([[], 404]);
  expect(statusOf('b/web')).toMatch(/^NotServed.*by naming b in berth.dev\/share-hosts/);
  addIngress('a/web', 'a.apps.test', ['a.apps.test']);
  expect([orders(), routesOf('a.apps.test')?.[0]?.services]).toEqual([['a a.apps.test'], ['a/web']]);
});

test("a route's status says so while its name belongs to another namespace", () => {
  const status = () => JSON.stringify(cluster.at(gatewayResources.httpRoutes, 'b/web'));
  addIngress('a/web', 'shop.apps.test');
  addRoute('b/web', 'shop.apps.test');
  expect(status()).toContain('host shop.apps.test belongs to another namespace');
  cluster.replaceSpec(ingresses, 'a/web', { rules: [{ host: 'a.apps.test', http }] });
  expect(status()).not.toContain('another namespace');
});

test('of the two owners that 0.2.0 stored for a host, the first keeps it, and the other is reported', () => {
  const host = 'shop.apps.test';
  addIngress('b/web', host);
  addRoute('a/web', host);
  cluster.add('ConfigMap', 'kube-system/berth-listener-hosts', { data: { [host]: 'a' } });
  expect([cluster.request(`http://${host}/`), routesOf(host)?.[0]?.target]).toEqual([404, 'a/web']);
  expect(statusOf('b/web')).toMatch(/^NotServed.*shop.apps.test belongs to another namespace/);
  cluster.edit('configmaps', 'kube-system/berth-listener-hosts', () => ({ data: {} }));
  expect(cluster.request(`http://${host}/`)).toBe('b/web');
});

test.each(['shop.apps.test', '*.apps.test'])(
  "the owner of %s may serve its host at another namespace's Gateway",
  (owned) => {
    addIngress('a/web', owned);
    const listeners = [{ name: 'http', port: 80, protocol: 'HTTP', allowedRoutes: { namespaces: { from: 'All' } } }];
    cluster.add('Gateway', 'edge/web', { spec: { gatewayClassName: 'berth', listeners } });
    const spec = {
      parentRefs: [{ namespace: 'edge', name: 'web' }],
      rules: [{ backendRefs: [{ name: 'web', port: 80 }] }],
    };
    cluster.add('HTTPRoute', 'b/all', { spec });
    for (const [key, outcome] of [
      ['b/web', 404],
      ['a/web', 'a/web'],
    ] as const) {
      cluster.add('HTTPRoute', key, { spec: { ...spec, hostnames: ['shop.apps.test'] } });
      expect(cluster.request('http://shop.apps.test/', { gateway: 'edge/web' })).toBe(outcome);
    }
  },
);
