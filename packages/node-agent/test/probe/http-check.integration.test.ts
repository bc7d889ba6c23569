import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, test } from 'vitest';
import { checkHttp } from '../../src/probe/http-check.ts';

test.each([
  ['HTTP/1.1 200 OK\r\nContent-Type: text/plain\n\nok\n', true],
  ['HTTP/1.1 200 OK\n\nok\n', true],
  ['HTTP/1.1 503 Busy\n\n', false],
  ['ok\n', false],
])('a probe accepts responses with bare line feeds, as shell scripts send them: %j', async (answer, ok) => {
  await using server = createServer((socket) =>
    socket.on('error', () => undefined).once('data', () => socket.end(answer)),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  expect(await checkHttp({ host: '127.0.0.1', port }, 30_000)).toMatchObject({ ok });
});

test('a probe sends every value of a header, and its default headers only if the pod does not set them', async () => {
  const heard = Promise.withResolvers<string>();
  await using server = createServer((socket) =>
    socket
      .on('error', () => undefined)
      .once('data', (head) => {
        heard.resolve(String(head).toLowerCase());
        socket.end('HTTP/1.1 200 OK\r\n\r\n');
      }),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const httpHeaders = [
    { name: 'X-Part', value: 'one' },
    { name: 'x-part', value: 'two' },
    { name: 'accept', value: 'text/plain' },
    { name: 'Host', value: 'first.example' },
    { name: 'Host', value: 'second.example' },
  ];
  expect(await checkHttp({ host: '127.0.0.1', port, httpHeaders }, 30_000)).toEqual({ ok: true });
  expect((await heard.promise).trim().split('\r\n').slice(1).sort()).toEqual([
    'accept: text/plain',
    'connection: close',
    'host: first.example',
    expect.stringContaining('user-agent: kube-probe/'),
    'x-part: one',
    'x-part: two',
  ]);
});
