// Answers the pods' DNS queries while the agent restarts. temporary-server.ts starts it.
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { realWorld as world } from '@berth/world';
import { processLog } from '../logging/process-log.ts';
import { placeholderOf } from '../seal/placeholder-addresses.ts';
import { readSavedSeals } from '../seal/sealed-sandboxes.ts';
import { ClusterZone } from './cluster-zone.ts';
import { DnsServer } from './dns-server.ts';
import { nodeResponder } from './node-responder.ts';
import type { DnsState } from './temporary-server.ts';
import { isClusterNameServer } from './upstream-servers.ts';

/** The server stops after this time even without a new agent, because agents of `e44af5d` cannot share its port. */
const lifetimeMs = 30_000;
const checkIntervalMs = 100;

const marker = process.argv[2] ?? '';
const [{ address, port, clusterDomain, nodeIp, table, reach, dockerClients, filePrefix }] = (await once(
  process,
  'message',
)) as [DnsState];
const zone = new ClusterZone(clusterDomain, table, nodeIp, reach);
const responder = nodeResponder({
  filePrefix,
  world,
  zone: () => zone,
  settings: () => table.dns,
  dockerClient: (ip) => dockerClients.find((client) => client.address === ip),
  // Read for each query, because either agent may start a sealed pod while this server runs.
  sealedClient(ip) {
    const sandbox = readSavedSeals(dirname(marker)).sandboxes.find((each) => each.address === ip);
    return sandbox && { namespace: sandbox.namespace, placeholderFor: (name) => placeholderOf(name) };
  },
  isAgent: (ip) => ip === address || isClusterNameServer(ip, table.routes, zone),
});
await DnsServer.open({ address, port, responder, world, log: processLog({ level: 'silent', nodeName: '' }) });
world.timers.after(lifetimeMs, () => process.exit());
world.timers.every(checkIntervalMs, () => existsSync(marker) || process.exit());
process.send?.('listening');
