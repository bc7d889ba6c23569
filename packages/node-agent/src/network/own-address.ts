import { createSocket } from 'node:dgram';

const anyPort = 9;

/** The source address of the route to `peer`. No packet is sent. */
export function addressTowards(peer: string): Promise<string> {
  const { promise, resolve, reject } = Promise.withResolvers<string>();
  const socket = createSocket('udp4');
  socket.once('error', reject);
  socket.connect(anyPort, peer, (error?: Error) => (error ? reject(error) : resolve(socket.address().address)));
  return promise.finally(() => socket.close());
}
