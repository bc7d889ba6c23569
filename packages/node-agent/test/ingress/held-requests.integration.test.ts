// Requires: haproxy, openssl

import { once } from 'node:events';
import { createServer, type RequestListener, type ServerResponse } from 'node:http';
import { text } from 'node:stream/consumers';
import { connect as connectTls, createServer as createTlsServer } from 'node:tls';
import { promisify } from 'node:util';
import type { ProxyRoute, RouteFilter } from '@berth/api';
import type { ProxyEndpoint } from '@berth/api/ingress';
import { until } from '@berth/testing';
import { Client, credentials, Server, ServerCredentials, type ServerWritableStream, status } from '@grpc/grpc-js';
import { expect, test } from 'vitest';
import {
  type Echo,
  type Entries,
  echoing,
  endpoints,
  filtered,
  ProxyLab,
  route,
  site,
  target,
} from '../../../../test/support/node-agent/proxy-lab.ts';
import { heldOf, holding, waking } from './held-lab.ts';

const pod = (lab: ProxyLab, handler: RequestListener = echoing('a')) => lab.listen(createServer(handler));
/** Any change of a route reloads the proxy. */
const otherRoute = (number: number): Entries => site(`other-${number}.test`, route('other'));
const ann = { name: 'ann', hash: '{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ=' };

test('a request waits for its pod, which is added without a reload', async () => {
  await using lab = await ProxyLab.open();
  const routes = { ...site('shop.test', route('a')), ...site('plain.test', route('plain')) };
  await lab.serve({ ...routes, ...waking('a') });
  const worker = await lab.haproxy.worker();
  expect(lab.report).toMatchObject({ status: { holds: true }, demand: { services: [] } });
  expect((await lab.get('plain.test', '/')).status).toBe(503);

  const reply = lab.get('shop.test', '/upload', { method: 'POST', body: 'x'.repeat(5e6) });
  await until(() => heldOf(lab) === 1);
  const source = { kind: 'Ingress', namespace: 'shop', name: 'web' };
  expect(lab.report?.demand).toEqual({ services: [{ namespace: 'shop', service: 'a', source, held: 1 }] });
  expect((await lab.metrics.ingressHeldRequests.get()).values).toMatchObject([{ labels: { service: 'a' }, value: 1 }]);

  const port = await pod(lab, async (request, response) => response.end(`${(await text(request)).length} bytes`));
  await lab.serve({ ...routes, ...waking('a', [port]) });
  expect(await reply).toMatchObject({ status: 200, body: '5000000 bytes' });
  await lab.serve({ ...routes, ...waking('a') });
  expect(await lab.haproxy.worker()).toEqual(worker);
});

test('a request waits while the only pod of a workload is replaced, without a reload', async () => {
  await using lab = await ProxyLab.open();
  const routes = site('shop.test', route('a'));
  const port = await pod(lab, echoing('old'));
  await lab.serve({ ...routes, 'endpoints-a': endpoints('a', [port]) });
  await lab.serve({ ...routes, ...holding('a', [port]) });
  const worker = await lab.haproxy.worker();
  await lab.echo('shop.test', '/');
  await lab.proxy.measure();
  expect(lab.report?.demand).toEqual({ services: [] });

  await lab.serve({ ...routes, ...holding('a') });
  const reply = lab.echo('shop.test', '/');
  await until(() => heldOf(lab) === 1);
  await lab.serve({ ...routes, ...holding('a', [await pod(lab, echoing('new'))]) });
  expect([(await reply).name, await lab.haproxy.worker()]).toEqual(['new', worker]);

  await lab.serve({ ...routes, 'endpoints-a': endpoints('a', []) });
  expect((await lab.get('shop.test', '/')).status).toBe(503);
});

test('500 POSTs arrive once each, across two reloads and a restart of the agent', async () => {
  await using lab = await ProxyLab.open(undefined, 16);
  const routes = { ...site('shop.test', route('a')), ...waking('a') };
  await lab.serve(routes);
  const bodies = Array.from({ length: 500 }, (_, at) => `${at} `.padEnd(at * 200, '.'));
  const replies = Promise.all(bodies.map((body) => lab.get('shop.test', '/', { method: 'POST', body })));
  await until(() => heldOf(lab) >= 500);
  await lab.serve({ ...routes, ...otherRoute(1) });
  await lab.restartAgent();
  await lab.serve({ ...otherRoute(0), ...routes, ...otherRoute(2) });
  await until(() => heldOf(lab) > 0);
  const received: string[] = [];
  const port = await pod(lab, async (request, response) => {
    received.push(await text(request));
    response.end();
  });
  await lab.serve({ ...otherRoute(0), ...routes, ...otherRoute(2), ...waking('a', [port]) });
  expect(new Set((await replies).map((each) => each.status))).toEqual(new Set([200]));
  expect(received.toSorted()).toEqual(bodies.toSorted());
});

test('a request that moves to the next worker passes each filter once', async () => {
  await using lab = await ProxyLab.open();
  let checks = 0;
  const guard = await lab.service('guard', (_request, response) => {
    checks += 1;
    response.writeHead(200, { 'x-user': 'ann' }).end();
  });
  const destination = { type: 'service', service: { namespace: 'shop', name: 'guard', port: 80 } } as const;
  const filters: RouteFilter[] = [
    { type: 'stripPrefix', prefixes: ['/v1'] },
    { type: 'rateLimit', requests: 1, periodMs: 3_600_000, burst: 1 },
    { type: 'basicAuth', realm: 'shop', users: [ann], removeHeader: true },
    { type: 'forwardAuth', url: 'http://guard/', destination, responseHeaders: ['x-user'] },
    { type: 'bodyLimit', bytesMax: 100 },
    { type: 'responseHeaders', add: [{ name: 'x-added', value: 'once' }] },
  ];
  const served = route('a', { filters, timeoutMs: 2000, affinity: { type: 'cookie', name: 'pod' } });
  const routes = { ...guard, ...site('shop.test', served), ...waking('a') };
  await lab.serve(routes);
  const headers = { 'transfer-encoding': 'chunked' };
  const reply = lab.get('shop.test', '/v1/v1/cart', { auth: 'ann:secret', method: 'POST', headers, body: 'short' });
  await until(() => heldOf(lab) > 0);
  await lab.serve({ ...routes, ...otherRoute(1) });
  // The wait must be longer than the route's timeout.
  const movedMs = performance.now();
  await until(() => performance.now() - movedMs > 2100);
  await lab.serve({ ...routes, ...otherRoute(1), ...waking('a', [await pod(lab)]) });
  const { body, headers: received, status: code } = await reply;
  expect([code, received['x-added'], received['set-cookie']?.length, checks]).toEqual([200, 'once', 1, 1]);
  const echo = JSON.parse(body) as Echo;
  expect(echo).toMatchObject({ url: '/v1/cart', headers: { 'x-user': 'ann', 'x-forwarded-for': '127.0.0.1' } });
  expect(Object.keys(echo.headers).filter((name) => /berth|authorization/.test(name))).toEqual([]);
});

test('the removal of the last pod is confirmed after its open request, and delays no other change', async () => {
  await using lab = await ProxyLab.open();
  const arrival = Promise.withResolvers<ServerResponse>();
  const routes = site('shop.test', route('a'));
  await lab.serve({ ...routes, ...waking('a', [await pod(lab, (_request, response) => arrival.resolve(response))]) });
  const reply = lab.get('shop.test', '/');
  const response = await arrival.promise;
  const beganMs = performance.now();
  await lab.serve({ ...routes, ...waking('a') });
  const drainedMs = lab.proxy.draining?.then(() => performance.now());
  await lab.serve({ ...routes, ...waking('a', [await pod(lab)]) });
  await lab.echo('shop.test', '/');
  // The request stays open, so the wait ends at its limit.
  expect(await drainedMs).toBeGreaterThanOrEqual(beganMs + 2000);
  response.end();
  expect([(await reply).status, lab.proxy.draining]).toEqual([200, undefined]);
});

test('denied requests and ACME challenges wake nothing', async () => {
  await using lab = await ProxyLab.open();
  const destination = { type: 'service', service: { namespace: 'shop', name: 'guard', port: 80 } } as const;
  await lab.serve({
    ...waking('a'),
    ...(await lab.service('guard', (_request, response) => response.writeHead(403).end())),
    ...filtered('basic.test', { type: 'basicAuth', realm: 'shop', users: [ann] }),
    ...filtered('forward.test', { type: 'forwardAuth', url: 'http://guard/', destination }),
    ...filtered('sources.test', { type: 'sources', allow: ['10.0.0.0/8'] }),
    ...filtered('open.test'),
    challenge: { kind: 'challenge', token: 'token', keyAuthorization: 'token.key' },
  });
  const replies = await Promise.all([
    ...['basic', 'forward', 'sources'].map((name) => lab.get(`${name}.test`, '/')),
    lab.get('open.test', '/.well-known/acme-challenge/token'),
  ]);
  expect(replies.map((each) => each.status)).toEqual([401, 403, 403, 200]);
  await lab.proxy.measure();
  expect(lab.report?.demand).toEqual({ services: [] });
  expect(lab.report?.traffic).toMatchObject([{ requests: 3, isRefused: true }]);
});

test('a sleeping authentication server is woken, and then the application', async () => {
  await using lab = await ProxyLab.open();
  const destination = { type: 'service', service: { namespace: 'shop', name: 'guard', port: 80 } } as const;
  const routes = {
    ...filtered('shop.test', { type: 'forwardAuth', url: 'http://guard/', destination }),
    ...waking('a'),
  };
  await lab.serve({ ...routes, ...waking('guard') });
  const reply = lab.echo('shop.test', '/');
  await until(() => heldOf(lab, 'guard') > 0);
  expect(heldOf(lab)).toBe(0);
  const awake = { ...routes, ...otherRoute(1), ...waking('guard', [await pod(lab)]) };
  await lab.serve(awake);
  await until(() => heldOf(lab) > 0);
  await lab.serve({ ...awake, ...waking('a', [await pod(lab)]) });
  expect((await reply).name).toBe('a');
});

test('of weighted backends, only the share of the sleeping one waits', async () => {
  await using lab = await ProxyLab.open();
  const split = route([target('a'), target('b'), target('unused', { weight: 0 })]);
  const routes = { ...site('shop.test', split), ...(await lab.service('b')), ...waking('unused') };
  await lab.serve({ ...routes, ...waking('a') });
  const names: string[] = [];
  const replies = Array.from({ length: 40 }, async () => names.push((await lab.echo('shop.test', '/')).name));
  await until(() => names.length > 0 && names.length + heldOf(lab) === 40);
  expect(new Set(names)).toEqual(new Set(['b']));
  await lab.serve({ ...routes, ...waking('a', [await pod(lab)]) });
  await Promise.all(replies);
  expect([new Set(names), heldOf(lab, 'unused')]).toEqual([new Set(['a', 'b']), 0]);
});

test.each<[string, Partial<ProxyRoute>, readonly Partial<ProxyEndpoint>[], string]>([
  [
    'a near pod before its backup',
    {},
    [
      { zone: 'a', forZones: ['a'] },
      { zone: 'b', forZones: ['b'] },
    ],
    'first',
  ],
  ['a canary at 100%', {}, [{ group: 'web' }, { group: 'web', share: 100 }], 'second'],
  ['the pod of its hash', { affinity: { type: 'hash', key: '$request_uri' } }, [{}], 'first'],
])('a wake serves %s, without a reload', async (_title, settings, places, expected) => {
  await using lab = await ProxyLab.open();
  lab.reach.routesChanged([{ nodeName: 'here', zone: 'a', nodeIp: '', podCidr: '' }]);
  const routes = site('shop.test', route('a', settings));
  await lab.serve({ ...routes, ...waking('a') });
  const worker = await lab.haproxy.worker();
  const reply = lab.echo('shop.test', '/');
  await until(() => heldOf(lab) > 0);
  const entry = endpoints('a', [await pod(lab, echoing('first')), await pod(lab, echoing('second'))]);
  const placed = places.map((place, at) => ({ ...(entry.endpoints[at] as ProxyEndpoint), ...place }));
  await lab.serve({ ...routes, 'endpoints-a': { ...entry, endpoints: placed, wakes: true } });
  await reply;
  for (const _request of [1, 2, 3]) expect((await lab.echo('shop.test', '/')).name).toBe(expected);
  expect(await lab.haproxy.worker()).toEqual(worker);
});

test('gRPC and TLS streams wait too, also across a reload', async () => {
  await using lab = await ProxyLab.open();
  const same = (bytes: Buffer) => bytes;
  const server = new Server();
  const client = new Client(`127.0.0.1:${lab.httpPort}`, credentials.createInsecure(), { 'grpc.enable_http_proxy': 0 });
  using _closing = { [Symbol.dispose]: () => void [client.close(), server.forceShutdown()] };
  const codec = {
    requestSerialize: same,
    requestDeserialize: same,
    responseSerialize: same,
    responseDeserialize: same,
  };
  server.addService(
    { repeat: { path: '/test.Echo/Repeat', requestStream: false, responseStream: true, ...codec } },
    {
      repeat(call: ServerWritableStream<Buffer, Buffer>) {
        call.write(call.request);
        call.emit('error', { code: status.NOT_FOUND, details: 'in the trailers' });
      },
    },
  );
  const grpcPort = await promisify(server.bindAsync.bind(server))('127.0.0.1:0', ServerCredentials.createInsecure());
  const { chainPem: cert, keyPem: key } = await lab.certificate('pod.test');
  const tlsPort = await lab.listen(createTlsServer({ cert, key }, (socket) => socket.end('from the pod')));
  const routes: Entries = {
    ...site('*', route([target('a', { protocol: 'http2' })])),
    stream: route('b', { filters: [{ type: 'sources', allow: ['127.0.0.1/32'] }] }),
    'tls-host': { kind: 'tlsHost', frontend: 'tls', host: 'pod.test', route: 'stream' },
    ...waking('a'),
    ...waking('b'),
  };
  await lab.serve(routes);
  const messages: string[] = [];
  const call = client.makeServerStreamRequest('/test.Echo/Repeat', same, same, Buffer.from('hi'));
  const ended = once(
    call.on('data', (message) => messages.push(String(message))),
    'error',
  );
  const stream = text(connectTls({ host: '127.0.0.1', port: lab.tlsPort, servername: 'pod.test', ca: cert }));
  await until(() => heldOf(lab) > 0 && heldOf(lab, 'b') > 0);
  await lab.serve({ ...routes, ...otherRoute(1) });
  await lab.serve({ ...routes, ...otherRoute(1), ...waking('a', [grpcPort]), ...waking('b', [tlsPort]) });
  const [error] = await ended;
  expect([messages, error.details, await stream]).toEqual([['hi'], 'in the trailers', 'from the pod']);
});
