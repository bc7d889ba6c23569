import type { Ingress, Service } from '@berth/api';
import { expect, test } from 'vitest';
import { type Converted, convert } from './converted.ts';

function withService(service: object, others: object = {}): Converted {
  return convert(JSON.stringify({ services: { web: { image: 'web', ...service }, ...others } }));
}

/** One line for each path: its URL, its type and its port. */
function routesOf({ stack }: Converted): readonly string[] {
  const ingresses = stack.shared.filter(({ kind }) => kind === 'Ingress') as Ingress[];
  return ingresses.flatMap(({ spec: { rules = [], tls = [] } = {} }) =>
    rules.flatMap(({ host = '', http }) => {
      const scheme = tls.some(({ hosts }) => hosts?.includes(host)) ? 'https' : 'http';
      return (http?.paths ?? []).map(
        ({ backend, path, pathType }) => `${scheme}://${host}${path} ${pathType} ${backend.service?.port?.number}`,
      );
    }),
  );
}

test('x-berth-host makes an Ingress that requests a certificate, and a Service for it', () => {
  const converted = withService({ expose: ['3000'], 'x-berth-host': 'Shop.example.com' });
  expect([converted.errors, converted.warnings, routesOf(converted)]).toEqual([
    [],
    [],
    ['https://shop.example.com/ Prefix 3000'],
  ]);
  expect(converted.find<Ingress>('Ingress', 'web-ingress')).toMatchObject({
    metadata: { annotations: { 'kubernetes.io/tls-acme': 'true' } },
    spec: { ingressClassName: 'berth', tls: [{ secretName: 'shop.example.com-tls' }] },
  });
  expect(converted.find<Service>('Service', 'web-ingress').spec).toMatchObject({
    selector: { 'berth.dev/service': 'web' },
    ports: [{ port: 3000 }],
  });
});

test('the long form of x-berth-host sets the path, the port and plain HTTP', () => {
  const converted = withService({
    'x-berth-host': ['a.test', { host: 'b.test', path: '/api', port: 9000, https: false }],
  });
  expect(routesOf(converted)).toEqual(['https://a.test/ Prefix 80', 'http://b.test/api Prefix 9000']);
});

test.each([
  [{ 'x-berth-host': 'https://a.test' }, 'expected a host name'],
  [{ 'x-berth-host': { host: 'a.test', prot: 80 } }, 'unknown key'],
  [{ 'x-berth-host': 'a.test', expose: ['3000', '9090'] }, 'several ports (3000, 9090)'],
])('%j is an error', (service, message) => {
  expect(withService(service).errors).toEqual([expect.stringContaining(message)]);
});

const router = (options: Readonly<Record<string, string>>, name = 'web'): object =>
  Object.fromEntries(Object.entries(options).map(([key, value]) => [`traefik.http.routers.${name}.${key}`, value]));
const host = { rule: 'Host(`a.test`)' };

test.each([
  [router(host), ['http://a.test/ Prefix 80']],
  [{ ...router(host), 'traefik.enable': 'false' }, []],
  [
    { ...router({ ...host, 'tls.certresolver': 'le' }), 'traefik.http.services.x.loadBalancer.server.port': '8080' },
    ['https://a.test/ Prefix 8080'],
  ],
  [
    router({ rule: '(Host(`a.test`) || Host(`b.test`)) && PathPrefix(`/api`) || Host(`c.test`) && Path(`/`)' }),
    ['http://a.test/api Prefix 80', 'http://b.test/api Prefix 80', 'http://c.test/ Exact 80'],
  ],
  [
    {
      ...router({ ...host, entrypoints: 'web', middlewares: 'secure@docker' }, 'plain'),
      ...router({ ...host, entrypoints: 'websecure' }),
      'traefik.http.middlewares.secure.redirectscheme.scheme': 'https',
    },
    ['https://a.test/ Prefix 80'],
  ],
])('the labels %j', (labels, routes) => {
  for (const converted of [withService({ labels }), withService({ deploy: { labels } })])
    expect([converted.errors, converted.warnings, routesOf(converted)]).toEqual([[], [], routes]);
});

test.each([
  [router({ rule: 'Host(`a.test`) && PathPrefix(`/admin`)', middlewares: 'auth' }, 'admin'), 'the middleware auth'],
  [router({ ...host, entrypoints: 'vpn' }, 'other'), 'the entry point vpn'],
  [router({ rule: 'Host(`a.test`) && ClientIP(`10.0.0.0/8`)' }, 'other'), 'a rule that is not made of Host'],
  [router({ rule: 'Host(`a.test`) && !Path(`/admin`)' }, 'other'), 'a rule that is not made of Host'],
  [router({ rule: 'Host(`not a name`)' }, 'other'), 'spec.rules[1].host'],
])('the labels %j publish nothing of the service, and cause a warning', (labels, message) => {
  const converted = withService({ labels: { ...router(host), ...labels } });
  expect([converted.errors, converted.warnings, routesOf(converted)]).toEqual([
    [],
    [expect.stringContaining(message)],
    [],
  ]);
});

test('a stack that runs Traefik itself keeps its ports', () => {
  const converted = withService({ labels: router(host) }, { proxy: { image: 'traefik:v3', ports: ['80:80'] } });
  expect([converted.warnings, routesOf(converted)]).toEqual([[expect.stringContaining('runs Traefik itself')], []]);
});
