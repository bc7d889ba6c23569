import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type ListenOptions, type Server } from 'node:net';

// Below the ephemeral range: an outgoing connection could otherwise take the port of a member that is restarting.
// Above those that system tests publish, below node ports.
const lowest = 19_000;
const highest = 30_000;

/** A free loopback port, for servers that must know it before they listen. It is reserved while this process lives. */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = randomInt(lowest, highest);
    // An abstract Unix socket serves as a lock: one process holds it at a time, and it is released on exit.
    if ((await listening({ path: `\0berth-test-port-${port}` })) === undefined) continue;
    const probe = await listening({ port, host: '127.0.0.1' });
    if (probe === undefined) continue;
    await once(probe.close(), 'close');
    return port;
  }
}

export function freePorts(count: number): Promise<readonly number[]> {
  return Promise.all(Array.from({ length: count }, freePort));
}

function listening(at: ListenOptions): Promise<Server | undefined> {
  const server = createServer().listen(at);
  return once(server, 'listening').then(
    () => server.unref(),
    () => undefined,
  );
}
