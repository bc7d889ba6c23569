import type { ProxyFrontend, ProxyRoute, RouteFilter } from '@berth/api';
import { expect, test } from 'vitest';
import { HeldRequests } from '../src/held-requests.ts';
import { parseUsers, proxyPlan, reportedFaults, routeFaults, routeLines, unknownVariables } from '../src/index.ts';

const source = { kind: 'Ingress', namespace: 'shop', name: 'web' };
const action = {
  type: 'forward',
  targets: [{ weight: 1, service: { namespace: 'shop', name: 'web', port: 80 } }],
} as const;
const route = (...filters: RouteFilter[]): ProxyRoute => ({ kind: 'route', source, action, filters });
const frontend: ProxyFrontend = { kind: 'frontend', protocol: 'http', port: 80 };
const hash = `{SHA}${'A'.repeat(27)}=`;
const basic: RouteFilter = { type: 'basicAuth', realm: '', users: [{ name: 'ada', hash }] };
const auth = { type: 'forwardAuth', url: 'http://guard.test/', destination: { type: 'resolved' } } as const;
const sources: RouteFilter = { type: 'sources', allow: ['10.0.0.0/8'] };
const limit: RouteFilter = { type: 'concurrencyLimit', requestsMax: 1 };

test.each<readonly [ProxyRoute, string]>([
  ...['10.0.0.0/33', '256.0.0.1', '1.2.3', '1.2.3.4.', '1::2::3', ':1', '::/129'].map(
    (range) => [route({ type: 'sources', deny: [range] }), 'an IP address or a CIDR'] as const,
  ),
  [route(limit, limit, limit), 'the number of concurrency limits is 3'],
  [route({ type: 'later' } as never), 'the type of a filter is "later"'],
  [route({ ...basic, users: [{ name: 'ada', hash: `$2y$15$${'.'.repeat(53)}` }] }), 'has the bcrypt cost 15'],
])('an invalid filter is a fault (%#)', (faulty, message) => {
  expect(routeFaults({ faulty }).get('faulty')).toContain(message);
});

test('an error in an htpasswd file names the line but not its text', () => {
  expect(parseUsers(`# users\r\nada:${hash}:Ada\r\n`)).toEqual({ users: [{ name: 'ada', hash }] });
  expect(parseUsers('\nada:secret')).toEqual({ error: expect.stringMatching(/^the password in line 2 (?!.*secret)/) });
});

test('unknown variables are listed', () => {
  expect(unknownVariables('$host/$1/$http_x_a/$upstream_addr')).toEqual(['$upstream_addr']);
});

const machine = { version: { major: 2, minor: 4 }, hasLua: true, threads: 1, connectionsMax: 20, socketPath: '/s' };
const settings = { ...machine, listenAddress: '0.0.0.0', nameServer: '127.0.0.1:9', clusterDomain: 'cluster.local' };

test.each([basic, auth, sources, limit])('the cost of a route with $type covers its lines', (filter) => {
  const { lines } = proxyPlan(
    {
      frontend,
      binding: { kind: 'binding', frontend: 'frontend', port: 80 },
      host: {
        kind: 'host',
        frontend: 'frontend',
        host: '*',
        rules: [{ route: 'web', path: { type: 'prefix', value: '/' } }],
      },
      web: route(filter),
      other: { ...route(), source: { ...source, namespace: 'blog' } },
    },
    settings,
  );
  const { length } = lines.filter(({ owner }) => owner === 'web');
  expect(routeLines(route(filter))).toSatisfy((cost: number) => cost >= length && cost < 2 * length);
});

test('the many faults of one namespace hide none of another', () => {
  const many = Object.fromEntries(Array.from({ length: 2000 }, (_, at) => [`a${at}`, route(limit, limit, limit)]));
  const entries = { ...many, z: { ...route(limit, limit, limit), source: { ...source, namespace: 'blog' } } };
  const reported = reportedFaults(routeFaults(entries), entries);
  expect([Object.hasOwn(reported, 'z'), JSON.stringify(reported).length < 50_000]).toEqual([true, true]);
});

test('a request sets the variables for filters only if a route reads them', () => {
  const variablesOf = (web: ProxyRoute) => {
    const rules = [{ path: { type: 'prefix', value: '/' }, route: 'web' }] as const;
    const host = { kind: 'host', frontend: 'http', host: '*', rules } as const;
    const binding = { kind: 'binding', frontend: 'http', port: 8080 } as const;
    const text = proxyPlan({ http: frontend, binding, host, web }, settings).lines.map((line) => line.text);
    return new Set(text.join().match(/(?<=set-var\(txn\.)(?:asker|authority|uri|counted|client|scheme|port)\b/g));
  };
  expect(variablesOf(route())).toEqual(new Set());
  expect(variablesOf(route(sources))).toEqual(new Set(['asker', 'client']));
  // The script reads `counted`.
  expect(variablesOf(route(basic))).toEqual(new Set(['client', 'counted']));
});

test('the held backends of a namespace are limited, without an effect on another namespace', () => {
  const [{ service }] = action.targets;
  const holding = { noticeSocket: '/n', digest: String };
  const held = new HeldRequests([{ kind: 'endpoints', service, endpoints: [], holds: true }], { ...settings, holding });
  const isHeld = (namespace: string, backend: string): boolean => {
    const own = { ...route(), source: { ...source, namespace } };
    return held.around({ backend, mode: 'http', identity: backend, route: own, service }, []).length > 0;
  };
  expect(Array.from({ length: 2_001 }, (_, at) => isHeld('shop', `b${at}`)).indexOf(false)).toBe(2_000);
  expect(isHeld('blog', 'other')).toBe(true);
});
