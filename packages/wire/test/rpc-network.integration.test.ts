import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { credentials } from '@grpc/grpc-js';
import { expect, onTestFinished, test } from 'vitest';
import { channelOptions, grpcNetwork, serverV1 } from '../src/index.ts';

/** The kernel's code for the keepalive timer in `/proc/net/tcp`. */
const keepAliveTimer = '02';

const loopback = (port = 0): string => `0100007F:${port.toString(16).toUpperCase().padStart(4, '0')}`;

/** Both ports must match, because a closed connection to another server can have the same client port. */
function timerOfClient(accepted: Socket): string | undefined {
  const rows = readFileSync('/proc/net/tcp', 'utf8').split('\n');
  return rows
    .map((row) => row.trim().split(/\s+/))
    .find((row) => row[1] === loopback(accepted.remotePort) && row[2] === loopback(accepted.localPort))?.[5]
    ?.split(':')[0];
}

test.each([
  { handshake: 'TLS', create: () => credentials.createSsl() },
  { handshake: 'HTTP/2', create: () => credentials.createInsecure() },
])('the kernel probes a server that does not answer the $handshake handshake', async ({ create }) => {
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const options = channelOptions({ 'grpc.ssl_target_name_override': 'server' });
  const client = grpcNetwork.connect(serverV1.ServerServiceClient, address, create, options);
  onTestFinished(() => client.close());
  client.getChannel().getConnectivityState(true);
  const [socket] = (await once(server, 'connection')) as [Socket];
  onTestFinished(() => void socket.destroy());
  await expect.poll(() => timerOfClient(socket)).toBe(keepAliveTimer);
});
