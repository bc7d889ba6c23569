import { FakeWorld } from '@berth/testing';
import { decode, encode, type RecordType } from 'dns-packet';
import { expect, test } from 'vitest';
import { service } from '../../../../test/support/node-agent/network-table.ts';
import { ClusterZone } from '../../src/dns/cluster-zone.ts';
import type { DnsForwarder } from '../../src/dns/dns-forwarder.ts';
import { DnsResponder } from '../../src/dns/dns-responder.ts';
import { placeholderOf } from '../../src/seal/placeholder-addresses.ts';

const services = [
  service([], { namespace: 'copy', name: 'db', clusterIp: '10.96.0.2' }),
  service([], { namespace: 'copy', name: 'mail', clusterIp: '', externalName: 'smtp.example' }),
  service([], { namespace: 'shop', name: 'db', clusterIp: '10.96.0.3' }),
];
const zone = new ClusterZone('cluster.local', { services }, '192.0.2.1');
const [ofStack, plain] = ['10.244.1.2', '10.244.1.3'];
const responder = new DnsResponder({
  zone: () => zone,
  world: new FakeWorld(),
  forwarder: { ask: () => Promise.reject(new Error('the query was forwarded')) } as unknown as DnsForwarder,
  dockerClient: (address) =>
    address === ofStack ? { address, namespace: 'copy', podName: 'web', replicaOf: undefined, relays: [] } : undefined,
  sealedClient: () => ({ namespace: 'copy', placeholderFor: (name) => placeholderOf(name) }),
});

async function ask(client: string, name: string, type: RecordType = 'A'): Promise<string> {
  const response = await responder.respond(encode({ type: 'query', questions: [{ name, type }] }), false, client);
  const { answers = [], flags = 0 } = decode(Buffer.from(response ?? []));
  return (flags & 0xf) === 3 && answers.length === 0
    ? 'NXDOMAIN'
    : answers.map((answer) => ('data' in answer ? answer.data : '')).join(' ');
}

test.each<[string, string, string, RecordType?]>([
  [ofStack, 'db', '10.96.0.2'],
  [plain, 'db.copy.svc.cluster.local', '10.96.0.2'],
  [plain, '2.0.96.10.in-addr.arpa', 'db.copy.svc.cluster.local', 'PTR'],
  [plain, 'SMTP.example', placeholderOf('smtp.example')],
  [ofStack, 'mail', `smtp.example ${placeholderOf('smtp.example')}`],
  [ofStack, 'host.docker.internal', placeholderOf('host.docker.internal')],
  [ofStack, 'data.example', '', 'TXT'],
  [ofStack, 'smtp.example', '', 'AAAA'],
  [ofStack, 'localhost', 'NXDOMAIN'],
  [ofStack, 'gone.copy.svc.cluster.local', 'NXDOMAIN'],
  [ofStack, 'db.shop', placeholderOf('db.shop')],
  [ofStack, 'db.shop.svc.cluster.local', placeholderOf('db.shop.svc.cluster.local')],
  [plain, 'db.shop.svc.cluster.local', 'NXDOMAIN'],
  [plain, 'shop.svc.cluster.local', 'NXDOMAIN'],
  [plain, '3.0.96.10.in-addr.arpa', 'NXDOMAIN', 'PTR'],
])('the sealed pod %s resolves %s to "%s" without another server', async (client, name, answer, type) => {
  expect(await ask(client, name, type)).toBe(answer);
});

test('a sealed pod finds a Service that was added after its first query', async () => {
  await ask(ofStack, 'cache');
  const cache = service([], { namespace: 'copy', name: 'cache', clusterIp: '10.96.0.4' });
  zone.update({ services: new Map([...services, cache].map((each) => [`${each.namespace}/${each.name}`, each])) });
  expect(await ask(ofStack, 'cache')).toBe('10.96.0.4');
});

test('two names never share a placeholder', () => {
  const address = placeholderOf('a.example');
  expect(address).toMatch(/^198\.1[89]\./);
  expect(placeholderOf('a.example', new Map([[address, 'a.example']]))).toBe(address);
  expect(placeholderOf('a.example', new Map([[address, 'b.example']]))).not.toBe(address);
});
