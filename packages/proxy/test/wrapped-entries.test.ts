import type { ProxyFrontend, ProxyRoute, RouteFilter } from '@berth/api';
import { expect, test } from 'vitest';
import { proxyPlan } from '../src/index.ts';
import type { EarlierRoute, SentEntry } from '../src/migrations/wrapped-entries.ts';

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

function planOf(web: SentEntry) {
  const rules = [{ path: { type: 'prefix', value: '/' }, route: 'web' }] as const;
  const host = { kind: 'host', frontend: 'frontend', host: '*', rules } as const;
  const machine = { version: { major: 2, minor: 4 }, hasLua: true, threads: 1, connectionsMax: 20, socketPath: '/s' };
  const settings = { ...machine, listenAddress: '0.0.0.0', nameServer: '127.0.0.1:9', clusterDomain: 'cluster.local' };
  const { faults, files, lines } = proxyPlan(
    { frontend, binding: { kind: 'binding', frontend: 'frontend', port: 80 }, host, web },
    settings,
  );
  return { faults: [...faults.keys()], files, lines };
}

const path = { type: 'full', value: '/new' } as const;
const fields = {
  responseHeaders: { remove: ['server'] },
  allowSources: ['10.0.0.0/8'],
  denySources: ['10.0.0.1'],
  bodyBytesMax: 10,
  cors: { allowOrigins: ['*'] },
  auth: { url: auth.url },
  requestHeaders: { remove: ['x-user'] },
  rewrite: { host: 'in.test', path },
} satisfies Partial<EarlierRoute>;
const checks: RouteFilter[] = [
  { type: 'responseHeaders', remove: ['server'] },
  sources,
  { type: 'sources', deny: ['10.0.0.1'] },
  { type: 'bodyLimit', bytesMax: 10 },
  { type: 'cors', allowOrigins: ['*'] },
  { type: 'forwardAuth', url: auth.url },
];
const hostHeader = { set: [{ name: 'host', value: 'in.test' }] };
const changes: RouteFilter[] = [
  { type: 'requestHeaders', remove: ['x-user'] },
  { type: 'requestHeaders', ...hostHeader },
  { type: 'rewritePath', path },
];

test('a route that 0.6.0 has wrapped is served with its protection', () => {
  const current = route(basic);
  const sent: SentEntry = { kind: 'route', source, action: { type: 'respond', status: 503 }, current };
  expect(planOf(sent)).toEqual({ ...planOf(current), faults: [] });
});

test('the fields of a server before 0.2.0 give the same configuration as filters', () => {
  expect(planOf({ kind: 'route', source, action, ...fields })).toEqual({
    ...planOf(route(...checks, ...changes)),
    faults: [],
  });
});

test('the fields of a server of 0.2.0 apply after its filters', () => {
  const sent = { ...route(basic), current: { ...route(basic), ...fields } };
  expect(planOf(sent)).toEqual({ ...planOf(route(basic, ...checks, ...changes)), faults: [] });
});

test('the fields of an earlier redirect protect it, and do not change its URL', () => {
  const redirect = { action: { type: 'redirect', status: 308, scheme: 'https' } } as const;
  expect(planOf({ ...route(), ...fields, ...redirect })).toEqual(planOf({ ...route(...checks), ...redirect }));
});

test.each([{ action: undefined }, { filters: 1 }, { allowSources: null }])('a route with %o is a fault', (shape) => {
  expect(planOf({ ...route(), ...shape } as never).faults).toEqual(['web']);
});
