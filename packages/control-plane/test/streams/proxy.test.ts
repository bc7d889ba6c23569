import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import { request as secureRequest } from 'node:https';
import type { AddressInfo } from 'node:net';
import { networkInterfaces } from 'node:os';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { openStreamHost, type StreamHost } from './stream-host.ts';

let host: StreamHost;
let site: Server;
let port: number;
beforeEach(async () => {
  host = await openStreamHost();
  site = createServer(async (asked, answer) => {
    if (asked.url === '/page') {
      answer.writeHead(200, { 'content-type': 'text/html' });
      answer.write('<a class=x hr');
      answer.end('ef="/there">/there</a><img src=\'/b.png\'><a href="//other/">\u00e4</a>');
    } else if (asked.url === '/login') {
      answer.setHeader('set-cookie', ['own=1', '__Host-berth-session=planted; Path=/; Secure']);
      answer.writeHead(200, { 'content-security-policy': 'img-src *', 'clear-site-data': '"*"' }).end();
    } else if (asked.url === '/moved') answer.writeHead(302, { location: '/there?a=b' }).end();
    else {
      const { authorization = 'nobody', host: name } = asked.headers;
      const length = (await asked.toArray()).reduce((sum: number, bytes: Buffer) => sum + bytes.length, 0);
      answer.writeHead(asked.url === '/teapot' ? 418 : 200, { 'x-of': 'the program' });
      answer.end(`${asked.method} ${asked.url} ${length} ${authorization} ${name}`);
    }
  }).listen(0, '127.0.0.1');
  await once(site, 'listening');
  port = (site.address() as AddressInfo).port;
});
afterEach(async () => {
  site.close();
  await host[Symbol.asyncDispose]();
});

async function ask(
  path: string,
  method = 'GET',
  body?: Buffer,
  headers: Readonly<Record<string, string>> = {},
): Promise<{ readonly answer: IncomingMessage; readonly body: string }> {
  const { address, admin, ca } = host.server;
  const call = secureRequest({
    ...address,
    path,
    method,
    headers,
    ca,
    ...admin,
    servername: 'localhost',
    agent: false,
  }).end(body);
  const [answer] = (await once(call, 'response')) as [IncomingMessage];
  return { answer, body: await text(answer) };
}

const objects = '/api/v1/namespaces/default';

describe('a request through the API', () => {
  test.each(['GET', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS'])(
    '%s reaches the application in a pod unchanged',
    async (method) => {
      const { answer, body } = await ask(`${objects}/pods/box:${port}/proxy/a//b%2Fc?d=e&f`, method);
      expect([answer.statusCode, answer.headers['x-of'], body]).toEqual([
        200,
        'the program',
        `${method} /a//b%2Fc?d=e&f 0 nobody localhost:${port}`,
      ]);
    },
  );

  test('can have a body above the size limit of the API', async () => {
    const { body } = await ask(`${objects}/pods/box:${port}/proxy/`, 'POST', Buffer.alloc(5_000_000));
    expect(body).toContain('POST / 5000000');
  });

  test('returns the status code of the application', async () => {
    expect((await ask(`${objects}/pods/box:${port}/proxy/teapot`)).answer.statusCode).toBe(418);
  });

  test('without a trailing slash is redirected, and redirects of the application stay below the proxy path', async () => {
    const bare = await ask(`${objects}/pods/box:${port}/proxy?a=b`);
    expect([bare.answer.statusCode, bare.answer.headers.location]).toEqual([
      301,
      `${objects}/pods/box:${port}/proxy/?a=b`,
    ]);
    const moved = await ask(`${objects}/pods/box:${port}/proxy/moved`);
    expect(moved.answer.headers.location).toBe(`${objects}/pods/box:${port}/proxy/there?a=b`);
  });

  test('returns pages with rewritten links', async () => {
    const prefix = `${objects}/pods/box:${port}/proxy`;
    expect((await ask(`${prefix}/page`)).body).toBe(
      `<a class=x href="${prefix}/there">/there</a><img src='${prefix}/b.png'><a href="//other/">\u00e4</a>`,
    );
  });

  test('gives a page no scripts and no cookies on the origin of the API', async () => {
    const { headers } = (await ask(`${objects}/pods/box:${port}/proxy/login`)).answer;
    expect([headers['content-security-policy'], headers['set-cookie'], headers['clear-site-data']]).toEqual([
      'img-src *, sandbox',
      undefined,
      undefined,
    ]);
  });

  test('leaves a page its scripts and its own cookies behind kubectl proxy', async () => {
    const { headers } = (
      await ask(`${objects}/pods/box:${port}/proxy/login`, 'GET', undefined, { 'x-forwarded-for': '127.0.0.1' })
    ).answer;
    expect([headers['content-security-policy'], headers['set-cookie']]).toEqual(['img-src *', ['own=1']]);
  });

  test('to a service reaches one of its ready pods, by the number or the name of its port', async () => {
    const { call } = host.server.server;
    await call('POST', `${objects}/services`, {
      metadata: { name: 'web' },
      spec: { ports: [{ name: 'http', port: 80 }] },
    });
    const none = await ask(`${objects}/services/web:80/proxy/`);
    expect([none.answer.statusCode, JSON.parse(none.body).message]).toEqual([
      503,
      'no endpoints available for service "web:80"',
    ]);
    await call(
      'PATCH',
      `${objects}/pods/box/status`,
      { status: { podIP: '10.0.0.1' } },
      { 'content-type': 'application/merge-patch+json' },
    );
    await call('POST', `/apis/discovery.k8s.io/v1/namespaces/default/endpointslices`, {
      metadata: { name: 'web-1', labels: { 'kubernetes.io/service-name': 'web' } },
      addressType: 'IPv4',
      ports: [{ name: 'http', port }],
      endpoints: [{ addresses: ['10.0.0.1'], targetRef: { kind: 'Pod', namespace: 'default', name: 'box' } }],
    });
    for (const name of ['web:80', 'web:http', 'http:web:http'])
      expect((await ask(`${objects}/services/${name}/proxy/x`)).body).toContain('GET /x');
  });

  const outside = Object.values(networkInterfaces())
    .flatMap((addresses = []) => addresses)
    .find(({ family, internal }) => family === 'IPv4' && !internal)?.address;

  test('to a service reaches endpoints that are not pods, but not the server itself', async () => {
    site.close();
    site.listen(0, '0.0.0.0');
    await once(site, 'listening');
    port = (site.address() as AddressInfo).port;
    const { call } = host.server.server;
    for (const [name, address] of Object.entries({ database: outside, itself: '127.0.0.1' })) {
      await call('POST', `${objects}/services`, { metadata: { name }, spec: { ports: [{ port: 80 }] } });
      await call('POST', `/apis/discovery.k8s.io/v1/namespaces/default/endpointslices`, {
        metadata: { name, labels: { 'kubernetes.io/service-name': name } },
        addressType: 'IPv4',
        ports: [{ name: '', port }],
        endpoints: [{ addresses: [address] }],
      });
    }
    expect((await ask(`${objects}/services/database/proxy/x`)).body).toBe(`GET /x 0 nobody ${outside}:${port}`);
    expect((await ask(`${objects}/services/itself/proxy/x`)).answer.statusCode).not.toBe(200);
  });

  test('can be upgraded to a WebSocket', async () => {
    const echo = new WebSocketServer({ server: site });
    echo.on('connection', (socket) => socket.on('message', (data) => socket.send(`${data} again`)));
    const { address, admin, ca } = host.server;
    const url = `wss://127.0.0.1:${address.port}${objects}/pods/box:${port}/proxy/talk`;
    const socket = new WebSocket(url, { ca, ...admin });
    await once(socket, 'open');
    socket.send('hello');
    const [data] = await once(socket, 'message');
    expect(String(data)).toBe('hello again');
    socket.terminate();
    echo.close();
  });

  test.each([
    ['to a missing pod', 'pods/none:80/proxy/', 404, 'pods "none" not found'],
    ['to an invalid port', 'pods/box:x/proxy/', 400, 'port: must be an integer from 1 to 65535, got "x"'],
    [
      'for a kind without a proxy subresource',
      'configmaps/a/proxy/',
      404,
      'the server could not find the requested resource',
    ],
  ])('%s is rejected', async (_what, path, code, message) => {
    const { answer, body } = await ask(`${objects}/${path}`);
    expect([answer.statusCode, JSON.parse(body).message]).toEqual([code, message]);
  });
});
