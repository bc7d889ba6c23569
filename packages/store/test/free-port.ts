import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type ListenOptions, type Server } from 'node:net';

// Below the ports that systems give to outgoing connections: one of those could take the port of a member that is away for a moment.
// Above those that system tests publish, below node ports.
const lowest = 19_000;
const highest = 30_000;

/** A free loopback port, for those who must know it before they can listen. No other test is given it while this process lives. */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = randomInt(lowest, highest);
    // An abstract address of the kernel is held by one process at a time, and goes with it.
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
