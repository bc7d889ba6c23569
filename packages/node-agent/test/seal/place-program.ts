// Opens sockets for seal-kernel.integration.test.ts in one network namespace of the lab.
import { createSocket } from 'node:dgram';
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { unknownReach } from '../../src/network/endpoint-choice.ts';

let received = 0;
const codeOf = (error: NodeJS.ErrnoException): string => String(error.code);

const operations = {
  /** A mock of any server: it counts connections and datagrams, greets the former and refuses the latter as DNS does. */
  async listen(address: string, port: number): Promise<string> {
    const tcp = createServer((socket) => {
      received += 1;
      socket.on('error', () => undefined).end('220 ready');
    });
    const udp = createSocket('udp4', (query, client) => {
      received += 1;
      udp.send(
        Buffer.concat([query.subarray(0, 2), Buffer.from([0x81, 0x83]), query.subarray(4)]),
        client.port,
        client.address,
      );
    });
    await Promise.all([once(tcp.listen(port, address), 'listening'), once(udp.bind(port, address), 'listening')]);
    return 'listening';
  },
  received: async (): Promise<string> => String(received),
  /** The greeting of the server, or the code of the error. A SYN is repeated after 1 s. */
  async tcp(address: string, port: number, timeoutMs = 10_000): Promise<string> {
    const socket = connect(port, address);
    return await once(socket, 'data', { signal: AbortSignal.timeout(timeoutMs) })
      .then(String, codeOf)
      .finally(() => socket.destroy());
  },
  async resolve(server: string, name: string): Promise<string> {
    const resolver = new Resolver({ tries: 1 });
    resolver.setServers([server]);
    return await resolver.resolve4(name).then(String, codeOf);
  },
  async serveDns(runtimeDir: string, address: string, upstream: string): Promise<string> {
    const { startTemporaryDnsServer } = await import('../../src/dns/temporary-server.ts');
    const table = { services: [], routes: [], dns: { upstreamServers: [upstream], stubDomains: [] } };
    const node = { address, port: 53, clusterDomain: 'cluster.local', nodeIp: address, filePrefix: '' };
    await startTemporaryDnsServer(runtimeDir, { ...node, table, reach: unknownReach, dockerClients: [] });
    return 'listening';
  },
};

export type PlaceOperations = typeof operations;

process.on('disconnect', () => process.exit());
process.on('message', async ([name, ...args]: [keyof PlaceOperations, never, never, never]) => {
  process.send?.(await operations[name](...args));
});
