import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, test } from 'vitest';
import { checkHttp } from '../src/probe/http-check.ts';

test.each([
  ['HTTP/1.1 200 OK\r\nContent-Type: text/plain\n\nok\n', true],
  ['HTTP/1.1 200 OK\n\nok\n', true],
  ['HTTP/1.1 503 Busy\n\n', false],
  ['ok\n', false],
])('a probe reads answers whose lines end as those of a shell script do: %j', async (answer, ok) => {
  await using server = createServer((socket) =>
    socket.on('error', () => undefined).once('data', () => socket.end(answer)),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  expect(await checkHttp({ host: '127.0.0.1', port }, 30_000)).toMatchObject({ ok });
});
