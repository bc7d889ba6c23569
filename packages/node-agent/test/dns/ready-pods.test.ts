import { expect, test } from 'vitest';
import { endpoint, port, service } from '../../../../test/support/node-agent/network-table.ts';
import { ClusterZone } from '../../src/dns/cluster-zone.ts';

const [old, starting, other] = ['10.244.1.2', '10.244.1.3', '10.244.1.9'];

test.each([
  ['another service', 'api', other, {}, true, [old]],
  ['another service', 'api.test', other, {}, true, [old]],
  ['another service', 'tasks.api', other, {}, true, [old, starting]],
  ['a peer', 'api', old, {}, true, [old, starting]],
  ['a starting peer', 'api.test', starting, {}, true, [old, starting]],
  ['a client at the first start', 'api', other, { serving: false }, true, [old, starting]],
  ['a client of a Service outside a stack', 'api', other, {}, false, [old, starting]],
])('the addresses that %s gets for %s', (_case, name, client, state, prefersReady, addresses) => {
  const ports = [port([endpoint(old, state), endpoint(starting, { serving: false })])];
  const api = service(ports, {
    name: 'api',
    aliases: 'api.test',
    clusterIp: '',
    publishNotReadyAddresses: true,
    prefersReady,
  });
  const zone = new ClusterZone('cluster.local', { services: [api] });
  expect(zone.find(`${name}.default.svc.cluster.local.`, client)?.addresses).toEqual(addresses);
});
