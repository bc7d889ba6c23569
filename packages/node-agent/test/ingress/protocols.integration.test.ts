// Requires: haproxy, openssl

import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect as connectHttp2 } from 'node:http2';
import { createServer as createHttpsServer } from 'node:https';
import { connect as connectTcp, createServer as createTcpServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { createServer as createTlsServer, type TLSSocket } from 'node:tls';
import { promisify } from 'node:util';
import type { ProxyTlsHost } from '@berth/api';
import { connectTls } from '@berth/world';
import { Client, credentials, Server, ServerCredentials, type ServerWritableStream, status } from '@grpc/grpc-js';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  type Echo,
  type Entries,
  echoing,
  endpoints,
  host,
  ProxyLab,
  prefix,
  route,
  site,
  target,
} from '../../../../test/support/node-agent/proxy-lab.ts';

let lab: ProxyLab;
let terminated: Entries;
let streams: Entries;
const grpcServer = new Server();
const same = (bytes: Buffer) => bytes;

const tlsHost = (name: string, more: Partial<ProxyTlsHost>): Entries => ({
  [`tls-${name}`]: { kind: 'tlsHost', frontend: 'tls', host: name, ...more },
});

async function handshake(servername: string, protocol = 'http/1.1'): Promise<TLSSocket> {
  const socket = connectTls({
    host: '127.0.0.1',
    port: lab.tlsPort,
    servername,
    rejectUnauthorized: false,
    ALPNProtocols: [protocol],
  });
  await once(socket, 'secureConnect');
  return socket;
}

async function overTls(servername: string, name = servername) {
  const socket = await handshake(servername);
  const subject = socket.getPeerCertificate().subject.CN;
  return { subject, ...(await lab.get(name, '/', { agent: undefined, createConnection: () => socket })) };
}

beforeAll(async () => {
  lab = await ProxyLab.open();
  const [own, wild, pod] = [
    await lab.certificate('a.test'),
    await lab.certificate('wild'),
    await lab.certificate('pod.test'),
  ];
  const podKeys = { cert: pod.chainPem, key: pod.keyPem };
  const codec = {
    requestSerialize: same,
    requestDeserialize: same,
    responseSerialize: same,
    responseDeserialize: same,
  };
  grpcServer.addService(
    { repeat: { path: '/test.Echo/Repeat', requestStream: false, responseStream: true, ...codec } },
    {
      repeat(call: ServerWritableStream<Buffer, Buffer>) {
        for (const message of [call.request, call.request]) call.write(message);
        call.emit('error', { code: status.NOT_FOUND, details: 'in the trailers' });
      },
    },
  );
  const grpcPort = await promisify(grpcServer.bindAsync.bind(grpcServer))(
    '127.0.0.1:0',
    ServerCredentials.createInsecure(),
  );
  const sockets = createServer().on('upgrade', (_request, socket) => {
    // The key and its digest are the example of RFC 6455.
    socket.write(
      'HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n',
    );
    socket.on('error', () => undefined).pipe(socket);
  });
  const verified = (serverName: string) => route([target('secure', { tls: { serverName, caPem: pod.chainPem } })]);
  terminated = {
    own,
    wild,
    ...(await lab.service('a')),
    a: route('a'),
    ...tlsHost('a.test', { certificate: 'own', listener: 'one' }),
    ...tlsHost('*.wild.test', { certificate: 'wild', listener: 'two' }),
    ...host('a.test', [prefix('/', 'a')], { frontend: 'tls', listener: 'one' }),
    ...host('*.wild.test', [prefix('/', 'a')], { frontend: 'tls', listener: 'two' }),
    ...host('x.y.wild.test', [prefix('/', 'a')], { frontend: 'tls', listener: 'two' }),
    grpc: endpoints('grpc', [grpcPort]),
    ...site('*', route([target('grpc', { protocol: 'http2' })]), '/test.Echo'),
    sockets: endpoints('sockets', [await lab.listen(sockets)]),
    ...site('socket.test', route('sockets')),
    secure: endpoints('secure', [await lab.listen(createHttpsServer(podKeys, echoing('secure')))]),
    ...site('verified.test', verified('pod.test')),
    ...site('mismatch.test', verified('other.test')),
  };
  streams = {
    passed: endpoints('passed', [await lab.listen(createTlsServer(podKeys, (socket) => socket.end('from the pod')))]),
    plain: endpoints('plain', [await lab.listen(createTcpServer((socket) => socket.end('decrypted')))]),
    'to-passed': route([target('passed'), target('passed')]),
    'to-plain': route('plain'),
    'to-denied': route('passed', { filters: [{ type: 'sources', allow: ['10.0.0.0/8'] }] }),
    ...tlsHost('*.pass.test', { route: 'to-passed' }),
    ...tlsHost('denied.test', { route: 'to-denied' }),
    ...tlsHost('stream.test', { certificate: 'own', route: 'to-plain' }),
  };
});

afterAll(async () => {
  grpcServer.forceShutdown();
  await lab[Symbol.asyncDispose]();
});

describe.each(['alone', 'beside TLS passthrough'])('HTTPS %s', (mode) => {
  beforeAll(() => lab.serve({ ...terminated, ...(mode === 'alone' ? {} : streams) }));

  test("each name gets its certificate, and the pod gets the client's address", async () => {
    const { subject, body } = await overTls('a.test');
    expect(subject).toBe('a.test');
    expect(JSON.parse(body).headers).toMatchObject({ 'x-forwarded-proto': 'https', 'x-forwarded-for': '127.0.0.1' });
    for (const name of ['x.wild.test', 'x.y.wild.test'])
      expect(await overTls(name)).toMatchObject({ subject: 'wild', status: 200 });
    await expect(handshake('unknown.test')).rejects.toThrow();
  });

  test('a request for the host of another listener gets 421', async () => {
    expect((await overTls('a.test', 'x.wild.test')).status).toBe(421);
  });

  test('HTTP/2 is negotiated', async () => {
    const socket = await handshake('a.test', 'h2');
    const session = connectHttp2('https://a.test', { createConnection: () => socket });
    const echo = JSON.parse(await text(session.request({ ':authority': 'a.test', ':path': '/x/../y' }))) as Echo;
    session.destroy();
    expect([socket.alpnProtocol, echo.url, echo.headers['host']]).toEqual(['h2', '/y', 'a.test']);
  });
});

describe('other protocols', () => {
  beforeAll(() => lab.serve({ ...terminated, ...streams }));

  test('TLS is passed through, or decrypted for a TCP backend', async () => {
    const passed = await handshake('a.b.pass.test');
    expect([passed.getPeerCertificate().subject.CN, await text(passed)]).toEqual(['pod.test', 'from the pod']);
    expect(await text(await handshake('stream.test'))).toBe('decrypted');
    await expect(handshake('denied.test')).rejects.toThrow();
  });

  test("a backend's certificate is verified", async () => {
    expect((await lab.echo('verified.test', '/')).name).toBe('secure');
    expect((await lab.get('mismatch.test', '/')).status).toBe(503);
  });

  test('gRPC streams messages and trailers', async () => {
    const client = new Client(`127.0.0.1:${lab.httpPort}`, credentials.createInsecure(), {
      'grpc.enable_http_proxy': 0,
    });
    const messages: string[] = [];
    const call = client.makeServerStreamRequest('/test.Echo/Repeat', same, same, Buffer.from('hi'));
    const [error] = await once(
      call.on('data', (message) => messages.push(String(message))),
      'error',
    );
    client.close();
    expect([messages, error.code, error.details]).toEqual([['hi', 'hi'], status.NOT_FOUND, 'in the trailers']);
  });

  test('a WebSocket stays open across a reload', async () => {
    const socket = connectTcp(lab.httpPort, '127.0.0.1').setEncoding('utf8');
    const exchange = async (sent: string) => {
      socket.write(sent);
      return (await once(socket, 'data'))[0];
    };
    const upgrade = 'GET / HTTP/1.1\r\nHost: socket.test\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n';
    expect(await exchange(`${upgrade}Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n`)).toContain(' 101 ');
    await lab.serve(terminated);
    expect(await exchange('frame')).toBe('frame');
    socket.destroy();
  });
});
