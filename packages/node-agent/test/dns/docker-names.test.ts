import type { Pod } from '@berth/api';
import { dockerBehaviorAnnotation, hostGatewayAnnotation } from '@berth/api/stack';
import type { Question } from 'dns-packet';
import { expect, test } from 'vitest';
import { ClusterZone } from '../../src/dns/cluster-zone.ts';
import { dnsAnswer } from '../../src/dns/dns-answer.ts';
import { dockerClientOf } from '../../src/dns/docker-names.ts';
import { formatResolverSettings, podResolverSettings } from '../../src/dns/resolver-settings.ts';
import { hostNetworkHostsFile, hostsFile } from '../../src/volume/identity-files.ts';
import { endpoint, service, stackService } from '../support/network-table.ts';

const [old, web1, web2, db, edge, fresh] = ['1.2', '1.9', '1.10', '2.4', '2.5', '2.6'].map((end) => `10.244.${end}`);
const at = (ip = '', state = {}) => endpoint(ip, state);
const web = stackService('web', [at(old, { terminating: true }), at(web2), at(web1)], {
  networks: ['shop_default', 'back.net'],
});
const zone = new ClusterZone(
  'cluster.local',
  {
    services: [
      { ...web, aliases: 'mail.example.com' },
      { ...web, name: 'linked', stack: { stack: 'shop', service: 'web' } },
      stackService('my-db', [at(db)], { containerName: 'shop_postgres', networks: ['back.net'] }),
      stackService('edge', [at(edge)], { networks: ['shop_default', 'back.net'] }),
      stackService('cache-a', [at('10.244.3.1')], { networks: ['shop_default'] }, { aliases: 'cache' }),
      stackService('cache-b', [at('10.244.3.2')], { networks: ['back.net'] }, { aliases: 'cache' }),
      stackService('stopped', []),
      stackService('vip', [at('10.244.2.7')], {}, { clusterIp: '10.96.0.7' }),
      service([], { name: 'api', namespace: 'com', clusterIp: '10.96.0.8' }),
    ],
  },
  '192.0.2.1',
);

function podOf(name: string, spec: Partial<Pod['spec']> = {}, annotations = {}): Pod {
  const labels = { 'berth.dev/stack': 'shop', 'berth.dev/service': name };
  const metadata = { name: `${name}-own`, namespace: 'default', labels };
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { ...metadata, annotations: { [dockerBehaviorAnnotation]: 'true', ...annotations } },
    spec: { containers: [], ...spec },
  };
}

function ask(name: string, type: Question['type'] = 'A', [client = '', address = ''] = ['edge', edge]) {
  const answer = dnsAnswer(zone, { type, name }, (items) => items.toSorted(), dockerClientOf(podOf(client), address));
  if (answer.kind !== 'own') return 'forwarded';
  return answer.rcode === 0 ? answer.answers.map((record) => ('data' in record ? record.data : '')) : 'denied';
}

const reverse = (address = ''): string => `${address.split('.').reverse().join('.')}.in-addr.arpa`;

test.each<readonly [string, readonly unknown[]]>([
  ...['web', 'WEB.', 'linked', 'mail.example.com', 'web.default', 'web.default.svc', 'web.default.svc.cluster.local']
    .concat('web.shop_default', 'linked.back.net')
    .map((name) => [name, [web2, web1]] as const),
  ['tasks.web', [web2, old, web1]],
  ['my_db', [db]],
  ['my_db.back.net', [db]],
  ['shop_postgres.back.net', [db]],
  ['shop-web-1', [web1]],
  ['shop_web_2', [web2]],
  ['shop-web-3.shop_default', [old]],
  ['web-pod10', [web2]],
  ['stopped', []],
  ['vip', ['10.96.0.7']],
  ['tasks.vip', ['10.244.2.7']],
  ['shop-vip-1', ['10.244.2.7']],
  ['api.com', ['10.96.0.8']],
  ['host.docker.internal', ['192.0.2.1']],
])('%s resolves without a search list, and has no IPv6 address', (name, addresses) => {
  expect([ask(name), ask(name, 'AAAA')]).toEqual([addresses, []]);
});

test.each([
  'com',
  'default',
  'svc',
  '',
  'example.com',
  'api',
  'shop-web-4',
  'shop-web-{n}',
  'my_db.shop_default',
  web1,
])('%j is an external name', (name = '') => expect(ask(name)).toBe('forwarded'));

test("the other records of a service's public name stay visible", () => {
  expect([ask('mail.example.com', 'TXT'), ask('mail.example.com', 'MX')]).toEqual(['forwarded', []]);
});

test('a service finds only those with which it shares a network, unless it names the namespace', () => {
  const names = ['cache', 'cache-b', 'tasks.cache-b', 'shop-cache-b-1', 'cache-b.back.net', 'cache-b.default'];
  const hidden = Array(4).fill('forwarded');
  expect(names.map((name) => ask(name, 'A', ['stopped', fresh]))).toEqual([['10.244.3.1'], ...hidden, ['10.244.3.2']]);
  expect(ask('cache')).toEqual(['10.244.3.1', '10.244.3.2']);
});

test('a pod outside a stack needs its search list, and gets no container names', () => {
  const kindOf = (name: string, type: Question['type']) => dnsAnswer(zone, { type, name }, (each) => each, edge).kind;
  expect([kindOf('web', 'A'), kindOf(reverse(web1), 'PTR')]).toEqual(['ask-others', 'ask-others']);
});

test('a replica gets its own address first, also before the servers list it', () => {
  for (const name of ['web', 'linked', 'tasks.web', 'web.shop_default', 'web.default.svc.cluster.local'])
    for (const own of [web1, old, fresh]) expect(ask(name, 'A', ['web', own])[0]).toBe(own);
  for (const name of ['stopped', 'shop-stopped-1', 'stopped-own'])
    expect(ask(name, 'A', ['stopped', fresh])).toEqual([fresh]);
  expect(ask('vip', 'A', ['vip', fresh])).toEqual(['10.96.0.7']);
});

test.each([
  [web2, ['edge', edge], 'shop-web-2.shop_default'],
  [web2, ['my-db', db], 'shop-web-2.back.net'],
  [db, ['web', web1], 'shop_postgres.back.net'],
  [fresh, ['stopped', fresh], 'shop-stopped-1.shop_default'],
])('a reverse lookup of %s by %j gives %s, which resolves to that address', (address, client, name) => {
  const from = client as [string, string];
  expect([ask(reverse(address), 'PTR', from), ask(name, 'A', from)]).toEqual([[name], [address]]);
});

test("a stack's pod has Docker's resolv.conf, unless it uses the host's network", () => {
  const host = { nameservers: ['192.0.2.53'], searches: ['corp.example'], options: ['rotate'] };
  const fileOf = (spec: Partial<Pod['spec']>) =>
    formatResolverSettings(
      podResolverSettings(podOf('web', spec), { address: '10.244.1.1', clusterDomain: 'c' }, host),
    );
  expect(fileOf({})).toBe('search corp.example\nnameserver 127.0.0.11\noptions ndots:0\n');
  const dnsConfig = { nameservers: ['192.0.2.9'], searches: ['a.test'], options: [{ name: 'timeout', value: '1' }] };
  expect(fileOf({ dnsConfig })).toBe('search a.test\nnameserver 127.0.0.11\noptions ndots:0 timeout:1\n');
  expect(fileOf({ hostNetwork: true, dnsPolicy: 'ClusterFirstWithHostNet' })).toContain('nameserver 10.244.1.1\n');
});

test('the names for host-gateway are in /etc/hosts', () => {
  const pod = podOf('web', {}, { [hostGatewayAnnotation]: 'host.docker.internal,db.test' });
  for (const file of [hostsFile(pod, '10.244.1.2', 'c', '192.0.2.1'), hostNetworkHostsFile(pod, '', '', '192.0.2.1')])
    expect(file).toContain('\n192.0.2.1\thost.docker.internal\tdb.test\n');
});

test('the extra hosts that hostAliases does not allow are in /etc/hosts', () => {
  const pod = podOf('web', {}, { 'docker.berth.dev/extra-hosts': 'my_db=10.0.0.2,bad\nname=10.0.0.3,a_6=::1' });
  expect(hostsFile(pod, '10.244.1.2', 'c', '192.0.2.1')).toMatch(/HostAliases\.\n10\.0\.0\.2\tmy_db\n::1\ta_6\n$/);
});
