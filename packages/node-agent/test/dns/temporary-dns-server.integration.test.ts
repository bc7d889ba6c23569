import { Resolver } from 'node:dns/promises';
import { freePorts, temporaryDirectory } from '@berth/testing';
import { realWorld as world } from '@berth/world';
import { expect, test } from 'vitest';
import { service } from '../../../../test/support/node-agent/network-table.ts';
import { ClusterZone } from '../../src/dns/cluster-zone.ts';
import { DnsServer } from '../../src/dns/dns-server.ts';
import { nodeResponder } from '../../src/dns/node-responder.ts';
import { startTemporaryDnsServer, stopTemporaryDnsServer } from '../../src/dns/temporary-server.ts';
import { processLog } from '../../src/logging/process-log.ts';
import { unknownReach } from '../../src/network/endpoint-choice.ts';

const [address, clusterDomain] = ['127.0.0.1', 'cluster.local'];
const tableWith = (clusterIp: string) => ({
  services: [service([], { name: 'db', clusterIp })],
  routes: [],
  dns: undefined,
});
const stateAt = (port: number) => ({
  ...{ address, port, clusterDomain, nodeIp: address, filePrefix: '' },
  ...{ table: tableWith('10.96.0.1'), reach: unknownReach, dockerClients: [] },
});

function openAgentServer(port: number, clusterIp: string): Promise<DnsServer> {
  const zone = () => new ClusterZone(clusterDomain, tableWith(clusterIp));
  const responder = nodeResponder({ filePrefix: '', world, zone, settings: () => undefined, isAgent: () => true });
  return DnsServer.open({ address, port, responder, world, log: processLog({ level: 'silent', nodeName: '' }) });
}

function lookUp(port: number): Promise<string> {
  const resolver = new Resolver();
  resolver.setServers([`${address}:${port}`]);
  return resolver.resolve4('db.default.svc.cluster.local').then(String, ({ code }) => code);
}

test('names resolve between two agents, and the temporary server stops when the next one answers', async () => {
  await using directory = await temporaryDirectory('dns');
  const [port = 0] = await freePorts(1);
  {
    await using _previous = await openAgentServer(port, '10.96.0.1');
    await startTemporaryDnsServer(directory.path, stateAt(port));
  }
  expect(await lookUp(port)).toBe('10.96.0.1');
  {
    await using _next = await openAgentServer(port, '10.96.0.2');
    stopTemporaryDnsServer(directory.path);
    await expect.poll(() => lookUp(port)).toBe('10.96.0.2');
  }
  await expect.poll(() => lookUp(port), { timeout: 20_000 }).toBe('ECONNREFUSED');
});
