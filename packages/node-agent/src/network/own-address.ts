import { createSocket } from 'node:dgram';
import { machineAddresses, messageOf } from '@berth/world';

const anyPort = 9;

/** The address of a node without `--node-ip`: its `last` one while the machine has that, or the one towards a server. */
export async function chooseNodeAddress(servers: readonly string[], last: string | undefined): Promise<string> {
  const present = machineAddresses();
  if (last !== undefined && present.includes(last)) return last;
  const errors: string[] = [];
  for (const server of servers) {
    const found = await addressTowards(server).catch((error: unknown) => void errors.push(messageOf(error)));
    // /etc/hosts often maps the machine's own name to loopback.
    const isAccident = found?.startsWith('127.') && !/^(?:127\.|localhost$)/.test(server);
    // A site without its uplink may have neither a route to the servers nor a name server.
    const address = (isAccident ? present[0] : found) ?? last;
    if (address !== undefined) return address;
  }
  const reason = errors[0] ?? 'this machine has no IPv4 address';
  throw new Error(`cannot find the node's address towards ${servers[0]}: ${reason}. Set --node-ip`);
}

/** The source address of the route to `peer`. No packet is sent. */
function addressTowards(peer: string): Promise<string> {
  const { promise, resolve, reject } = Promise.withResolvers<string>();
  const socket = createSocket('udp4');
  socket.once('error', reject);
  socket.connect(anyPort, peer, (error?: Error) => (error ? reject(error) : resolve(socket.address().address)));
  return promise.finally(() => socket.close());
}
