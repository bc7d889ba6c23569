import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, test } from 'vitest';
import { ApiClient } from '../src/client/api-client.ts';
import { startPodCommand } from '../src/client/pod-command.ts';

/** A message as servers send it: binary, whole, not masked. */
function message(channel: number, text: string): Buffer {
  return Buffer.from([0x82, text.length + 1, channel, ...Buffer.from(text)]);
}

test('output that arrives together with the upgrade response is not lost', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  server.on('upgrade', ({ headers }, socket) => {
    const key = `${headers['sec-websocket-key']}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`;
    const accept = createHash('sha1').update(key).digest('base64');
    const head = `HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: ${accept}\r\n\r\n`;
    // All of it in one packet.
    socket.end(Buffer.concat([Buffer.from(head), message(1, 'hello'), message(3, '{"status":"Success"}')]));
  });
  const access = { ca: undefined, clientCertificate: undefined, clientKey: undefined, token: undefined };
  using client = new ApiClient({
    ...access,
    server: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    namespace: 'default',
  });
  const request = { namespace: 'default', pod: 'box', command: ['echo', 'hello'], stdin: false, tty: false };
  const { output } = await startPodCommand(client, request);
  const first = await output.next();
  expect(first.value).toEqual({ isError: false, bytes: Buffer.from('hello') });
  expect(await output.next()).toEqual({ done: true, value: 0 });
  server.close();
});
