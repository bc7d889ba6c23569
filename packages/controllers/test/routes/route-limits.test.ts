import { gatewayResources } from '@berth/api/ingress';
import { proxyPlan } from '@berth/proxy';
import { expect, test } from 'vitest';
import { literalStart } from '../../src/routes/inputs/path-patterns.ts';
import { routeTable } from '../../src/routes/table/route-compiler.ts';
import { RouteCluster } from './route-cluster.ts';

const ingresses = 'ingresses.networking.k8s.io';
const gateway = 'a/edge';
const times = <T>(length: number, make: (at: number) => T): T[] => Array.from({ length }, (_, at) => make(at));
const regexes = { 'nginx.ingress.kubernetes.io/use-regex': 'true' };
const allowing = (count: number): object => ({
  'nginx.ingress.kubernetes.io/allowlist-source-range': times(count, (at) => `10.${at >> 8}.${at % 256}.0/24`).join(),
});

function openCluster(): RouteCluster {
  const cluster = new RouteCluster();
  cluster.addServices('a/web', 'b/web');
  const listeners = times(8, (at) => ({
    name: `l${at}`,
    port: 80 + at,
    protocol: 'HTTP',
    allowedRoutes: { namespaces: { from: 'All' } },
  }));
  cluster.add('Gateway', gateway, { spec: { gatewayClassName: 'berth', listeners } });
  return cluster;
}

function addIngress(cluster: RouteCluster, key: string, values: readonly string[], annotations: object = {}): void {
  const paths = values.map((path) => ({
    path,
    pathType: 'Prefix',
    backend: { service: { name: 'web', port: { number: 80 } } },
  }));
  cluster.add('Ingress', key, {
    metadata: { annotations },
    spec: { rules: [{ host: `${key[0]}.test`, http: { paths } }] },
  });
}

function addRoute(cluster: RouteCluster, key: string, hostnames: readonly string[], matches: readonly object[]): void {
  const rules = [{ matches, backendRefs: [{ name: 'web', port: 80 }] }];
  cluster.add('HTTPRoute', key, { spec: { parentRefs: [{ namespace: 'a', name: 'edge' }], hostnames, rules } });
}

const stateOf = (cluster: RouteCluster, key: string): string | undefined =>
  cluster.at(ingresses, key).metadata.annotations?.['berth.dev/ingress-status'];
const statusOf = (cluster: RouteCluster, key: string): string =>
  JSON.stringify(cluster.at(gatewayResources.httpRoutes, key).status);

function configLines(cluster: RouteCluster): number {
  const binding = { kind: 'binding', frontend: 'frontend ingress 80', port: 10_000 } as const;
  const machine = { version: { major: 2, minor: 6 }, hasLua: true, threads: 1, connectionsMax: 100 };
  const addresses = { listenAddress: '127.0.0.1', socketPath: 'socket', nameServer: '', clusterDomain: '' };
  return proxyPlan({ ...routeTable(cluster), binding }, { ...machine, ...addresses }).lines.length;
}

test('an allowlist of 10,000 blocks is written once for 200 paths', () => {
  const cluster = openCluster();
  addIngress(
    cluster,
    'a/web',
    times(200, (at) => `/p${at}`),
    allowing(10_000),
  );
  expect(cluster.routeFor('http://a.test/p199')?.filters?.find((each) => each.type === 'sources')?.allow).toHaveLength(
    10_000,
  );
  expect(configLines(cluster)).toBeLessThan(11_000);
});

test('regular expressions and prefixes on one host do not multiply', () => {
  const cluster = openCluster();
  addIngress(
    cluster,
    'a/patterns',
    times(300, (at) => `/long/r${at}/[0-9]+`),
    regexes,
  );
  addIngress(
    cluster,
    'a/prefixes',
    times(300, (at) => `/p${at}`),
  );
  expect([stateOf(cluster, 'a/patterns'), stateOf(cluster, 'a/prefixes')]).toEqual(['Served', 'Served']);
  expect(configLines(cluster)).toBeLessThan(4_000);
});

test.each([
  ['lines', times(200, (at) => `/admin/${at}`), { ...regexes, ...allowing(1_000) }],
  ['steps', [`/admin/7${'x{0,1000}'.repeat(50)}`], regexes],
])('a stored Ingress with too many %s responds with 503, and the others are served', (unit, paths, annotations) => {
  const cluster = openCluster();
  addIngress(cluster, 'a/large', paths, annotations);
  addIngress(cluster, 'a/public', ['/']);
  expect(stateOf(cluster, 'a/large')).toMatch(new RegExp(`^NotServed\nthe object needs at least \\d+ ${unit}`));
  expect(['/admin/7', '/ADMIN/7', '/shop'].map((path) => cluster.request(`http://a.test${path}`))).toEqual([
    503,
    503,
    'a/web',
  ]);
});

test('a namespace over its budget serves its oldest objects, and recovers when one is deleted', () => {
  const cluster = openCluster();
  const keys = [...times(5, (at) => `a/i${at}`), 'b/i0'];
  for (const key of keys)
    addIngress(
      cluster,
      key,
      times(9, (at) => `/${key}/${at}`),
      { ...regexes, ...allowing(5_000) },
    );
  const responses = () => ['a/i3', 'a/i4', 'b/i0'].map((key) => cluster.request(`http://${key[0]}.test/${key}/0`));
  expect(responses()).toEqual(['a/web', 503, 'b/web']);
  expect(stateOf(cluster, 'a/i4')).toContain('routes of the namespace need');
  cluster.delete(ingresses, 'a/i0');
  expect(responses()).toEqual(['a/web', 'a/web', 'b/web']);
});

test('a stored route whose matches, hosts and listeners multiply responds with 503 under their common prefix', () => {
  const cluster = openCluster();
  const headers = times(8, (at) => ({ name: `h${at}`, value: 'v' }));
  addRoute(cluster, 'a/public', ['h0.test'], [{}]);
  addRoute(
    cluster,
    'b/large',
    times(16, (at) => `h${at}.test`),
    times(64, (at) => ({ path: { value: `/admin/${at}` }, headers })),
  );
  expect(['/admin/7', '/shop'].map((path) => cluster.request(`http://h0.test${path}`, { gateway }))).toEqual([
    503,
    'a/web',
  ]);
  expect(statusOf(cluster, 'b/large')).toContain('the limit is 50000');
});

test("one namespace's hosts do not multiply another's wildcard rules without limit", () => {
  const cluster = openCluster();
  addRoute(
    cluster,
    'a/all',
    [],
    times(64, (at) => ({ path: { value: `/all/${at}` }, method: 'GET' })),
  );
  for (let route = 0; route < 8; route += 1)
    addRoute(
      cluster,
      `b/r${route}`,
      times(16, (at) => `h${route}-${at}.test`),
      [{}],
    );
  addRoute(cluster, 'a/own', ['a.test'], [{ path: { value: '/own' } }]);
  expect(statusOf(cluster, 'b/r7')).toContain('exceed the limit of the namespace');
  expect(statusOf(cluster, 'a/own') + statusOf(cluster, 'a/all')).not.toContain('limit');
  expect(['a.test/all/1', 'h7-15.test/'].map((url) => cluster.request(`http://${url}`, { gateway }))).toEqual([
    'a/web',
    'b/web',
  ]);
});

test.each([
  ['/admin(/|$)(.*)', '/admin'],
  ['^/admins?', '/admin'],
  ['/admin|/root', ''],
  ['/a\\(|b\\)', ''],
  ['/a[(]|[)]', ''],
  ['(?i)/admin', ''],
])('every match of %s begins with "%s"', (pattern, start) => {
  expect(literalStart(pattern)).toBe(start);
});
