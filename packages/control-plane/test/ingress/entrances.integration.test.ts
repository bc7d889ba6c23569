// Requires: haproxy

import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { networkSettingsKey, resources } from '@berth/api';
import { routeTable } from '@berth/controllers';
import { freePorts, until } from '@berth/testing';
import { connectTls } from '@berth/world';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { certificatePem, tlsData } from '../../../../test/support/controllers/test-certificate.ts';
import { type Entries, ProxyLab } from '../../../../test/support/node-agent/proxy-lab.ts';
import { type DefinitionServer, openDefinitionServer } from '../custom-resources/definition-server.ts';

const stack = new AsyncDisposableStack();
const entrances = '/apis/berth.dev/v1/entrances';
const networking = '/apis/networking.k8s.io/v1';
const system = '/api/v1/namespaces/kube-system';
const office = { localAddress: '127.0.0.2' };
const secure = { defaultCertificate: { name: 'wildcard' }, https: { redirect: true } };
let server: DefinitionServer;
let lab: ProxyLab;
let backend: Entries;
let ownPorts: readonly number[];

async function create(path: string, name: string, content: object): Promise<void> {
  expect(await server.call('POST', path, { metadata: { name }, ...content })).toMatchObject({ code: 201 });
}

beforeAll(async () => {
  lab = stack.use(await ProxyLab.open());
  server = stack.use(await openDefinitionServer());
  [backend, ownPorts] = [await lab.service('web'), await freePorts(2)];
  await until(() => server.cache.of(resources.ingressClasses).get('berth') !== undefined);
  await until(() => server.cache.of(resources.configMaps).get(networkSettingsKey) !== undefined);
  await create('/api/v1/namespaces', 'shop', {});
  await create('/api/v1/namespaces/shop/services', 'web', { spec: { ports: [{ port: 80 }] } });
  await create(`${system}/secrets`, 'wildcard', { data: tlsData(certificatePem('wildcard')) });
  const parameters = { apiGroup: 'berth.dev', kind: 'Entrance', name: 'lan' };
  await create(`${networking}/ingressclasses`, 'internal', { spec: { controller: 'berth.dev/ingress', parameters } });
  const paths = [{ path: '/', pathType: 'Prefix', backend: { service: { name: 'web', port: { number: 80 } } } }];
  for (const [name, ingressClassName] of Object.entries({ shop: 'berth', wiki: 'internal' }))
    await create(`${networking}/namespaces/shop/ingresses`, name, {
      spec: { ingressClassName, rules: [{ host: `${name}.test`, http: { paths } }] },
    });
});
afterAll(() => stack.disposeAsync());

/** Replaces the Entrances, and gives the route table to HAProxy. */
async function serve(specs: Readonly<Record<string, object>>): Promise<void> {
  await server.call('DELETE', entrances);
  for (const [name, spec] of Object.entries(specs)) await create(entrances, name, { spec });
  await server.cache.waitFor(server.store.status().revision);
  const entries = { ...backend };
  for (const [key, entry] of Object.entries(routeTable(server.cache))) {
    entries[key] = entry;
    if (entry.kind !== 'frontend') continue;
    const ports = entry.gateway === undefined ? [lab.httpPort, lab.tlsPort] : ownPorts;
    entries[`bind ${key}`] = { kind: 'binding', frontend: key, port: ports[entry.protocol === 'http' ? 0 : 1] ?? 0 };
  }
  await lab.proxy.apply(entries);
}

const statusOf = async (host: string, options: object = {}) => (await lab.get(host, '/', options)).status;

function getSecurely(servername: string) {
  const createConnection = () =>
    connectTls({ host: '127.0.0.1', port: lab.tlsPort, servername, rejectUnauthorized: false });
  return lab.get(servername, '/', { agent: undefined, createConnection });
}

test.each([
  ['', { sourceRange: ['10.0.0.0/8'] }, 'spec.sourceRange'],
  ['?fieldValidation=Ignore', { https: { redirekt: true } }, 'spec.https.redirekt'],
  ['', { sourceRanges: ['10.0.0.0/33'] }, 'spec.sourceRanges[0]'],
  ['', { proxyProtocol: true, addressPool: 'lan' }, 'spec.trustedProxies: Required'],
  ['', { trustedProxies: ['10.0.0.0/8'] }, 'shares the ports'],
  ['', { responseHeaders: { 'x-a': 'b\r\nc: d' } }, 'must be one line'],
  ['', { ports: { http: 8080 } }, 'spec.ports.https'],
])('the API rejects a request%s with %j', async (query, spec, message) => {
  const reply = await server.call('POST', entrances + query, { metadata: { name: 'wrong' }, spec });
  expect(reply.json).toMatchObject({ status: 'Failure', message: expect.stringContaining(message) });
});

test.each([
  [{ lan: { sourceRanges: ['127.0.0.2/32'] } }, 'shop.test', 'wiki.test'],
  [{ default: { sourceRanges: ['127.0.0.2/32'] }, lan: {} }, 'wiki.test', 'shop.test'],
])('on shared ports, %j restricts only its own hosts', async (specs, open, restricted) => {
  await serve(specs);
  const forged = { headers: { 'x-forwarded-for': '127.0.0.2' } };
  expect([await statusOf(open), await statusOf(restricted, forged), await statusOf(restricted, office)]).toEqual([
    200, 403, 200,
  ]);
});

test('an Entrance with its own ports admits its clients, redirects to its port, and answers challenges', async () => {
  await create(`${system}/configmaps`, 'berth-acme-challenges', {
    data: { token: '{"keyAuthorization":"token.key"}' },
  });
  await serve({ lan: { ...secure, ports: { http: 8080, https: 8443 }, sourceRanges: ['127.0.0.2/32'] } });
  const [port] = ownPorts;
  expect([await statusOf('wiki.test', office), await statusOf('wiki.test', { port })]).toEqual([404, 403]);
  expect((await lab.get('wiki.test', '/a', { port, ...office })).headers.location).toBe('https://wiki.test:8443/a');
  for (const options of [{}, { port }])
    expect((await lab.get('wiki.test', '/.well-known/acme-challenge/token', options)).body).toBe('token.key');
});

test('the default certificate gives HTTPS, and only HTTPS responses have HSTS', async () => {
  await serve({
    default: {
      ...secure,
      https: {},
      hsts: { includeSubdomains: true },
      responseHeaders: { 'X-Frame-Options': 'DENY', Date: '' },
    },
  });
  const [{ headers }, plain] = [await getSecurely('shop.test'), await lab.get('shop.test', '/')];
  expect(headers).toMatchObject({
    'strict-transport-security': 'max-age=31536000; includeSubDomains',
    'x-frame-options': 'DENY',
  });
  expect([headers.date, plain.status, plain.headers['strict-transport-security']]).toEqual([undefined, 200, undefined]);
  expect((await getSecurely('unknown.test')).status).toBe(404);
});

test('behind a trusted proxy that ends TLS, there is no redirect loop, and the pod sees the client', async () => {
  await serve({ default: { ...secure, trustedProxies: ['127.0.0.2/32'] } });
  const headers = { 'x-forwarded-for': '198.51.100.7', 'x-forwarded-proto': 'https' };
  expect((await lab.echo('shop.test', '/', { ...office, headers })).headers).toMatchObject(headers);
  expect([await statusOf('shop.test', office), await statusOf('shop.test', { headers })]).toEqual([308, 308]);
});

test('the PROXY protocol gives the address that the source ranges judge', async () => {
  await serve({
    default: { trustedProxies: ['127.0.0.2/32'], proxyProtocol: true, sourceRanges: ['198.51.100.0/24'] },
  });
  const from = (client: string) => {
    const socket = connect({ host: '127.0.0.1', port: lab.httpPort, ...office });
    socket.write(
      `PROXY TCP4 ${client} 127.0.0.1 4000 80\r\nGET / HTTP/1.0\r\nHost: shop.test\r\nX-Forwarded-For: 198.51.100.9\r\n\r\n`,
    );
    return text(socket);
  };
  expect(await from('198.51.100.7')).toContain('"x-real-ip":"198.51.100.7"');
  expect(await from('127.0.0.2')).toContain(' 403 ');
});

test('an address for the default Entrance closes its node ports', async () => {
  const spec = () => server.cache.of(resources.services).get('kube-system/berth-ingress')?.spec;
  await until(() => spec()?.ports?.[0]?.nodePort !== undefined);
  await create(`${system}/configmaps`, 'berth-address-pools', { data: { lan: 'addresses: [192.0.2.10]' } });
  await serve({ default: { address: '192.0.2.10' } });
  await until(() => spec()?.loadBalancerIP === '192.0.2.10');
  expect(spec()?.ports?.map(({ nodePort }) => nodePort)).toEqual([undefined, undefined]);
  await serve({});
  await until(() => spec()?.loadBalancerIP === undefined);
});
