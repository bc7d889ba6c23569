import { resources } from '@berth/api';
import { expect, test } from 'vitest';
import { RouteCluster } from './route-cluster.ts';

const prefix = 'traefik.ingress.kubernetes.io/';
const allowing = (range: string) => ({ ipAllowList: { sourceRange: [range] } });
const chain = (...names: readonly string[]) => ({ chain: { middlewares: names.map((name) => ({ name })) } });

function served(
  names: string,
  middlewares: Readonly<Record<string, object>>,
  ofService: Readonly<Record<string, string>> = {},
) {
  const cluster = new RouteCluster();
  const annotations = Object.fromEntries(
    Object.entries(ofService).map(([key, value]) => [`${prefix}service.${key}`, value]),
  );
  cluster.add('Service', 'shop/web', { metadata: { annotations }, spec: { ports: [{ port: 80 }] } });
  for (const [key, spec] of Object.entries(middlewares)) cluster.add('RouteMiddleware', key, { spec });
  const paths = [{ path: '/admin', pathType: 'Prefix', backend: { service: { name: 'web', port: { number: 80 } } } }];
  cluster.add('Ingress', 'shop/web', {
    metadata: { annotations: { [`${prefix}router.middlewares`]: names } },
    spec: { rules: [{ host: 'a.test', http: { paths } }] },
  });
  const status = cluster.of(resources.ingresses).get('shop/web')?.metadata.annotations?.['berth.dev/ingress-status'];
  return { cluster, status, route: (path = '/admin') => cluster.routeFor(`http://a.test${path}`) };
}

test.each([
  ['m@file', { 'other/m': allowing('10.0.0.1') }, 'does not exist in the namespace shop or kube-system'],
  ['other-m@kubernetescrd', { 'other/m': allowing('10.0.0.1') }, 'spec.middlewareNamespaces'],
  [
    'm',
    { 'shop/m': { chain: { middlewares: [{ name: 'n', namespace: 'other' }] } }, 'other/n': chain() },
    'does not exist',
  ],
  ['m', { 'shop/m': chain('n'), 'shop/n': chain('m') }, 'contains itself'],
  ['m', { 'shop/m': chain(...'nnnnnnnn'), 'shop/n': chain(...'oooooooo'), 'shop/o': chain() }, 'more than 64'],
  ['m@docker', { 'shop/m.one.docker': allowing('10.0.0.1'), 'shop/m.two.docker': chain() }, 'differently'],
  ['m', { 'shop/m': { ipAllowList: { sourceRanges: ['10.0.0.1'] } } }, 'did you mean sourceRange?'],
  ['m', { 'shop/m': allowing('office') }, 'must be an IP address or a CIDR'],
  ['m', { 'shop/m': { ipAllowList: { sourceRange: ['10.0.0.1'], ipStrategy: { depth: 1 } } } }, 'trustedProxies'],
  ['m', { 'shop/m': {} }, 'exactly one middleware'],
  ['m', { 'shop/m': { basicAuth: { secret: 'users' } } }, 'Secret shop/users does not exist'],
  ['m', { 'shop/m': { forwardAuth: { address: 'http://login:9091' } } }, 'login.NAMESPACE.svc'],
  ['m', { 'shop/m': { replacePathRegex: { regex: '(?!a)' } } }, 'RE2'],
])('%s with %j responds with 503', (names, middlewares, message) => {
  const { route, status } = served(names, middlewares);
  expect([route()?.action, status]).toEqual([{ type: 'respond', status: 503 }, expect.stringContaining(message)]);
});

test('a shared chain uses its own members, and a change reaches the route', () => {
  const { cluster, route } = served('kube-system-all@kubernetescrd', {
    'kube-system/all': chain('m'),
    'kube-system/m': allowing('10.0.0.1'),
    'shop/m': chain(),
  });
  expect(route('/admin.php')?.filters).toEqual([{ type: 'sources', allow: ['10.0.0.1'] }]);
  cluster.replaceSpec(resources.routeMiddlewares.resource, 'kube-system/m', allowing('10.0.0.2'));
  expect(route()?.filters).toEqual([{ type: 'sources', allow: ['10.0.0.2'] }]);
});

test('the annotations of a Service are applied, refused or named', () => {
  const { route, status } = served('', {}, { serversscheme: 'h2c', 'sticky.cookie': 'true', passhostheader: 'false' });
  expect(route()).toMatchObject({ affinity: { type: 'cookie' }, action: { targets: [{ protocol: 'http2' }] } });
  expect(status).toContain('service.passhostheader of Service shop/web is ignored');
  expect(served('', {}, { middlewares: 'login' }).route()?.action).toEqual({ type: 'respond', status: 503 });
});
