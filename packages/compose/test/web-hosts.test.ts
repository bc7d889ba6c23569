import type { Deployment, Ingress, Service } from '@berth/api';
import { expect, test } from 'vitest';
import { type Converted, convert } from '../../../test/support/compose/converted.ts';

function withService(service: object): Converted {
  return convert(JSON.stringify({ services: { web: { image: 'web', ...service } } }));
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

test('x-berth-traffic: near applies to every Service of its service, and to no other', () => {
  const { find } = convert(`services:
  my_web: {image: a, x-berth-traffic: near, x-berth-host: a.test, container_name: shop, ports: ["81:80"]}
  db: {image: a, x-berth-traffic: any}`);
  const distributionOf = (name: string) => find<Service>('Service', name).spec.trafficDistribution;
  for (const name of ['my-web', 'shop', 'my-web-ingress', 'my-web-published'])
    expect(distributionOf(name)).toBe('PreferSameZone');
  expect(distributionOf('db')).toBeUndefined();
  expect(convert('services: {web: {image: a, x-berth-traffic: close}}').errors).toEqual([
    expect.stringMatching(/x-berth-traffic: expected one of near, any, got .*close/),
  ]);
});

const hosted = { 'x-berth-host': { host: 'shop.test', port: 3000 } };
const traefik = {
  'traefik.http.routers.web.rule': 'Host(`shop.test`)',
  'traefik.http.services.web.loadbalancer.server.port': '3000',
};
const portProbe = { tcpSocket: { port: 3000 }, periodSeconds: 1, failureThreshold: 120 };

test.each<[string, object, string | undefined, unknown]>([
  ['no host name', { expose: ['3000'] }, undefined, undefined],
  ['a host name', hosted, 'true', portProbe],
  ['a Traefik router', { labels: traefik }, 'true', portProbe],
  [
    'a start period',
    { ...hosted, healthcheck: { start_period: '5m' } },
    'true',
    { ...portProbe, failureThreshold: 300 },
  ],
  [
    'a health check',
    { ...hosted, healthcheck: { test: ['CMD', 'ok'] } },
    'true',
    expect.objectContaining({ exec: { command: ['ok'] } }),
  ],
  ['its own setting', { ...hosted, deploy: { labels: { 'berth.dev/hold-requests': 'false' } } }, 'false', portProbe],
])('the held requests and the startup probe of a service with %s', (_title, service, holds, probe) => {
  const converted = withService({ restart: 'always', ...service });
  expect(converted.warnings.join()).not.toContain('no health check runs');
  const { metadata, spec } = converted.find<Deployment>('Deployment', 'web');
  expect(metadata.annotations?.['berth.dev/hold-requests']).toBe(holds);
  expect(spec.template.spec?.containers[0]?.startupProbe).toEqual(probe);
});

test.each([
  [{ stop_grace_period: '90s', volumes: ['/data'] }, true],
  [{ stop_grace_period: '30s', volumes: ['/data'] }, false],
  [{ stop_grace_period: '90s' }, false],
  [{ stop_grace_period: '90s', scale: 2 }, false],
  [{ stop_grace_period: '90s', deploy: { update_config: { order: 'start-first' } } }, false],
])('with %j, a warning that the stop can outlast the held requests: %s', (service, warns) => {
  const { warnings } = withService({ restart: 'always', ...hosted, ...service });
  expect(/stop_grace_period.*requests wait at most 60 s/.test(warnings.join())).toBe(warns);
});

test('in a shared network, the container with the host name waits for its port', () => {
  const services = { vpn: { image: 'vpn' }, my_web: { image: 'web', network_mode: 'service:vpn', ...hosted } };
  const { spec } = convert(JSON.stringify({ services })).find<Deployment>('Deployment', 'vpn');
  expect(spec.template.spec?.containers.map(({ startupProbe }) => startupProbe)).toEqual([undefined, portProbe]);
});

test('each route keeps its own timeout and upload limit, and a redirected name gets a certificate', () => {
  const converted = withService({
    'x-berth-host': [
      { host: 'a.test', redirect_from: ['WWW.a.test', 'old.test'] },
      { host: 'a.test', path: '/upload', timeout: '5m', max_upload: '2m' },
    ],
  });
  const ingresses = converted.stack.shared.filter(({ kind }) => kind === 'Ingress');
  expect([converted.errors, new Set(ingresses.map(({ metadata }) => metadata.name)).size]).toEqual([[], 3]);
  expect(routesOf(converted).map((route) => route.split(' ')[0])).toEqual([
    'https://a.test/',
    'https://www.a.test/',
    'https://old.test/',
    'https://a.test/upload',
  ]);
  expect(ingresses.map(({ metadata }) => Object.values(metadata.annotations ?? {}))).toEqual([
    ['true'],
    ['$scheme://a.test$request_uri', '308', 'true'],
    ['300', '2097152', 'true'],
  ]);
});

test.each([
  [{ timeout: '0s' }, 'timeout: expected a duration from 1s to 24h, got "0s"'],
  [{ max_upload: 'big' }, 'max_upload: expected a size such as 512m, got "big"'],
  [{ redirect_from: 'www' }, 'expected a host name such as www.a.test, got "www"'],
  [{ redirect_from: 'a.test' }, 'does not serve or redirect elsewhere, got a.test'],
  [{ host: '*.a.test', redirect_from: 'b.test' }, 'expected one host as the target, got *.a.test'],
])('the host setting %j is refused', (setting, message) => {
  const { errors } = withService({ 'x-berth-host': { host: 'a.test', ...setting } });
  expect(errors).toEqual([expect.stringContaining(message)]);
});

test.each([
  [{}, [3000], ['but the image exposes 3000; name the program\'s port, as in `expose: ["3000"]`']],
  [{}, [80, 3000], []],
  [{}, [], []],
  [{ expose: ['80'] }, [9000], []],
  [{ 'x-berth-host': { host: 'a.test', port: 80, redirect_from: ['b.test'] } }, [9000], []],
])('with %j and an image that exposes %j, the default port causes the warnings %j', (keys, ports, warnings) => {
  const file = JSON.stringify({ services: { web: { image: 'web', 'x-berth-host': 'a.test', ...keys } } });
  const converted = convert(file, { cluster: { images: new Map([['web', { volumes: [], ports }]]) } });
  expect(converted.warnings).toEqual(warnings.map((text) => expect.stringContaining(text)));
});
