import { parseCidr } from '@berth/api';
import type { agentV1 } from '@berth/wire';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { endpoint, port, service } from '../../../../test/support/node-agent/network-table.ts';
import { CheckedTable } from '../../src/network/network-table-check.ts';
import { wholeTable, wholeUpdate } from '../../src/network/network-update.ts';
import { rulesetReplacement } from '../../src/network/ruleset.ts';
import { serviceRuleset } from '../../src/network/service-ruleset.ts';

const podCidr = parseCidr('10.244.0.0/16');
const good = service([port([endpoint('10.244.1.2')])]);
const route = { nodeName: 'n1', nodeIp: '192.0.2.1', podCidr: '10.244.1.0/24', zone: '' };

function checked(services: agentV1.ServiceEntry[], routes: agentV1.NodeRoute[] = []) {
  const table = new CheckedTable(podCidr);
  const faults = table.take(wholeUpdate({ version: 1, services, routes }));
  return { table: wholeTable(table), faults };
}

test('a valid table is unchanged', () => {
  const { table, faults } = checked([good, service([], { name: 'x', clusterIp: '' })], [route]);
  expect(table).toEqual({ version: 1, services: [good, service([], { name: 'x', clusterIp: '' })], routes: [route] });
  expect(faults).toEqual([]);
});

test.each([
  ['an endpoint', '10.1.1.1\nflush ruleset'],
  ['the machine’s loopback as an endpoint', '127.0.0.1'],
  ['an IPv6 endpoint', 'fd00::3'],
])('%s is dropped, and the other endpoints of the service are kept', (_, ip) => {
  const { table, faults } = checked([service([port([endpoint('10.244.1.2'), endpoint(ip)])])]);
  expect(table.services).toEqual([good]);
  expect(faults).toHaveLength(1);
  expect(faults[0]).toMatch(/^endpoint of service default\/web: /);
});

test.each([
  ['an invalid node IP', { ...route, nodeName: 'bad', nodeIp: 'an invalid node IP' }],
  ['IPv6', { ...route, nodeName: 'bad', nodeIp: 'fd00::3' }],
  ['the default route as its pod CIDR', { ...route, nodeName: 'bad', nodeIp: '192.0.2.2', podCidr: '0.0.0.0/0' }],
  ['a pod CIDR outside the cluster CIDR', { ...route, nodeName: 'bad', nodeIp: '192.0.2.2', podCidr: '192.0.2.0/24' }],
  [
    'part of the pod CIDR of another node',
    { ...route, nodeName: 'bad', nodeIp: '192.0.2.2', podCidr: '10.244.1.128/25' },
  ],
  ['a pod CIDR around that of another node', { ...route, nodeName: 'bad', podCidr: '10.244.0.0/23' }],
])('a node that claims %s loses its own route only', (_, bad) => {
  const other = { ...route, nodeName: 'n2', nodeIp: '192.0.2.3', podCidr: '10.244.2.0/24' };
  const { table, faults } = checked([], [route, bad, other]);
  expect(table.routes.map(({ nodeName }) => nodeName)).toEqual(['n1', 'n2']);
  expect(faults).toEqual([expect.stringMatching(/^node bad: /)]);
});

const evil = fc.oneof(fc.string(), fc.constantFrom('10.1.1.1 }\nflush ruleset\n#', '1.2.3.4;', '$(id)', '10.0.0.0/33'));
const evilService = fc
  .record({ clusterIp: evil, ip: evil, external: evil, name: evil, protocol: evil, number: fc.nat() })
  .map(({ clusterIp, ip, external, name, protocol, number }) =>
    service([port([endpoint(ip)], { protocol, port: number, nodePort: number }), port([endpoint('10.244.1.2')])], {
      clusterIp: clusterIp.length % 2 === 0 ? clusterIp : '10.96.0.11',
      externalIps: [external],
      name,
      affinitySeconds: number,
      externalTrafficPolicy: name,
      internalTrafficPolicy: protocol,
    }),
  );

test('no text in a table can inject nft syntax, and the valid service is kept', async () => {
  await fc.assert(
    fc.property(fc.array(evilService, { maxLength: 5 }), fc.array(fc.tuple(evil, evil, evil)), (bad, routes) => {
      const { table } = checked(
        [...bad, good],
        routes.map(([nodeName, nodeIp, cidr]) => ({ nodeName, nodeIp, podCidr: cidr, zone: nodeName })),
      );
      const rules = serviceRuleset({
        services: table.services,
        podCidrs: ['10.244.0.0/16'],
        localNodes: table.routes,
        createdAddresses: table.routes.map(({ nodeIp }) => nodeIp),
        serviceCidr: '10.96.0.0/16',
        isTaken: () => false,
      });
      const text = rulesetReplacement('t', rules).join(' ');
      expect(text).toMatch(/^[\w .:,;@{}<>=!"/-]*$/);
      expect(text).not.toContain('flush ruleset');
      expect(text).toContain('10.96.0.10 . tcp . 80 : goto svc-');
    }),
  );
});
