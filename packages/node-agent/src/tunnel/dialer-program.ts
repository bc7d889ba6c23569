import { connect, type Socket } from 'node:net';
import type { DialRequest, DialResponse } from './network-dialer.ts';

/**
 * A helper process, because only a whole process can enter a pod's network namespace. It connects to a port there
 * and passes the sockets to the agent, so no data flows through it. It exits with the agent.
 */
const addresses = ['127.0.0.1', '::1'] as const;

process.on('message', ({ address, id, port }: DialRequest) => {
  (address ? dialAddress(address, port) : dial(port)).then(
    (socket) => respond({ id }, socket),
    (error: Error) => respond({ id, fault: error.message }),
  );
});
process.on('disconnect', () => process.exit());

function respond(payload: DialResponse, socket?: Socket): void {
  process.send?.(payload, socket, {}, () => undefined);
}

/** If all addresses fail, the first one's error is reported. */
async function dial(port: number): Promise<Socket> {
  const errors: unknown[] = [];
  for (const host of addresses) {
    try {
      return await dialAddress(host, port);
    } catch (error) {
      errors.push(error);
    }
  }
  throw errors[0];
}

function dialAddress(host: string, port: number): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host, port, noDelay: true });
    // Leave any early data for the agent to read.
    socket.pause();
    socket.once('error', reject);
    socket.once('connect', () => resolve(socket));
  });
}
