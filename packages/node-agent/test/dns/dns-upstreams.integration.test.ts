import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { realWorld } from '@berth/world';
import { decode, encode } from 'dns-packet';
import { expect, onTestFinished, test } from 'vitest';
import { endpoint, port, service } from '../../../../test/support/node-agent/network-table.ts';
import { ClusterZone } from '../../src/dns/cluster-zone.ts';
import { DnsForwarder } from '../../src/dns/dns-forwarder.ts';
import { DnsResponder } from '../../src/dns/dns-responder.ts';
import { configuredServers, isClusterNameServer } from '../../src/dns/upstream-servers.ts';

/** A name server on loopback that answers every query with this address. */
async function nameServer(data: string): Promise<string> {
  const socket = createSocket('udp4').bind(0, '127.0.0.1');
  onTestFinished(() => void socket.close());
  socket.on('message', (message, from) => {
    const { id, questions = [] } = decode(message);
    const answers = questions.map(({ name }) => ({ type: 'A', name, data }) as const);
    socket.send(encode({ type: 'response', id, questions, answers }), from.port, from.address);
  });
  await once(socket, 'listening');
  return `127.0.0.1:${socket.address().port}`;
}

test('a query goes to the servers of the longest stub domain, else to the upstream servers', async () => {
  const stubDomains = [
    { domain: 'corp.example', servers: [await nameServer('192.0.2.1')] },
    { domain: 'lab.corp.example', servers: [await nameServer('192.0.2.2')] },
  ];
  const settings = { stubDomains, upstreamServers: [await nameServer('192.0.2.3')] };
  const services = [service([], { name: 'db', clusterIp: '', externalName: 'db.lab.corp.example' })];
  const responder = new DnsResponder({
    zone: () => new ClusterZone('cluster.local', { services }),
    forwarder: new DnsForwarder(realWorld, async (name) => configuredServers(settings, name) ?? []),
    world: realWorld,
  });
  const wanted = {
    'corp.example': '192.0.2.1',
    'WWW.Corp.example': '192.0.2.1',
    'a.lab.corp.example': '192.0.2.2',
    'db.default.svc.cluster.local': '192.0.2.2',
    'notcorp.example': '192.0.2.3',
  };
  for (const [name, data] of Object.entries(wanted)) {
    const answer = await responder.respond(encode({ type: 'query', id: 1, questions: [{ type: 'A', name }] }), false);
    expect(decode(Buffer.from(answer ?? [])).answers?.at(-1), name).toMatchObject({ data });
  }
  expect(configuredServers({ stubDomains, upstreamServers: [] }, 'other.example')).toBeUndefined();
});

test('the addresses that lead back to an agent are known, and a DNS server in a pod is not among them', () => {
  const routes = [{ nodeName: 'n1', nodeIp: '192.0.2.1', podCidr: '10.244.1.0/24', zone: '' }];
  const services = [
    service([port([endpoint('10.244.1.1', { port: 53 })])]),
    service([port([endpoint('10.244.1.5', { port: 53 })])], { name: 'own', clusterIp: '10.96.0.53' }),
  ];
  const zone = new ClusterZone('cluster.local', { services });
  const addresses = ['10.244.1.1', '10.244.1.5', '10.96.0.10', '10.96.0.53'];
  expect(addresses.filter((ip) => isClusterNameServer(ip, routes, zone))).toEqual(['10.244.1.1', '10.96.0.10']);
});

test('one client with many pending queries does not starve another', async () => {
  const upstream = await nameServer('192.0.2.1');
  const slow = Promise.withResolvers<readonly string[]>();
  const forwarder = new DnsForwarder(realWorld, async (name) => (name === 'slow' ? await slow.promise : [upstream]));
  const query = encode({ type: 'query', id: 1, questions: [{ type: 'A', name: 'a.example' }] });
  const flood = Array.from({ length: 2_000 }, () => forwarder.ask(query, false, { name: 'slow', client: 'a' }));
  expect(await forwarder.ask(query, false, { name: 'a.example', client: 'a' })).toBeUndefined();
  expect(await forwarder.ask(query, false, { name: 'a.example', client: 'b' })).toBeDefined();
  slow.resolve([]);
  await Promise.all(flood);
});
