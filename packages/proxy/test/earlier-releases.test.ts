import type { ProxyFrontend, ProxyRoute, RouteFilter } from '@berth/api';
import { expect, test } from 'vitest';
import type { EarlierRoute, SentEntry } from '../src/earlier-releases/earlier-servers.ts';
import { needsNewAgent, proxyPlan, routeFaults, sectionEntry } from '../src/index.ts';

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

test.each([
  route(basic),
  route(sources, sources),
  route(auth, auth),
  route({ ...auth, dialect: 'traefik' }),
  route({ ...auth, renamedHeaders: [{ from: 'a', to: 'b' }] }),
  route({ type: 'respond', status: 403, pathPattern: 'admin' }),
])('an earlier agent refuses a route whose protection it cannot apply (%#)', (current) => {
  expect(sectionEntry(current)).toEqual({ kind: 'route', source, action: { type: 'respond', status: 503 }, current });
  expect(needsNewAgent(current)).toBe(true);
});

test.each(['allowSources', 'trustedProxies', 'proxyProtocolSources'])(
  'an earlier agent finds a frontend with %s invalid',
  (field) => {
    expect(routeFaults({ sent: sectionEntry({ ...frontend, [field]: ['10.0.0.1'] }) }).get('sent')).toContain(
      'the port',
    );
  },
);

test('an earlier agent receives the filters that its fields can express', () => {
  expect(sectionEntry(route(sources, limit, auth))).toMatchObject({ action, allowSources: ['10.0.0.0/8'], auth });
  const redirected = route({ type: 'redirectScheme', scheme: 'https', status: 308, isCertain: true }, basic);
  expect(sectionEntry(redirected)).toMatchObject({ action: { type: 'redirect', scheme: 'https', status: 308 } });
  expect(sectionEntry(frontend)).toBe(frontend);
});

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

test('an agent before 0.2.0 receives every step that its release offered', () => {
  const requestHeaders = { ...fields.requestHeaders, ...hostHeader };
  expect(sectionEntry(route(...checks, ...changes))).toMatchObject({ ...fields, requestHeaders, rewrite: { path } });
});

test('the fields of a server before 0.2.0 give the same configuration as filters', () => {
  expect(planOf({ kind: 'route', source, action, ...fields })).toEqual({
    ...planOf(route(...checks, ...changes)),
    faults: [],
  });
});

test('the fields of a server of 0.2.0 apply after its filters', () => {
  const sent = { ...sectionEntry(route(basic)), current: { ...route(basic), ...fields } };
  expect(planOf(sent)).toEqual({ ...planOf(route(basic, ...checks, ...changes)), faults: [] });
});

test('the fields of an earlier redirect protect it, and do not change its URL', () => {
  const redirect = { action: { type: 'redirect', status: 308, scheme: 'https' } } as const;
  expect(planOf({ ...route(), ...fields, ...redirect })).toEqual(planOf({ ...route(...checks), ...redirect }));
});

test.each([{ action: undefined }, { filters: 1 }, { allowSources: null }])('a route with %o is a fault', (shape) => {
  expect(planOf({ ...route(), ...shape } as never).faults).toEqual(['web']);
});
