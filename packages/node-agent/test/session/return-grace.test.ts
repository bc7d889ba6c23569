import { agentV1 } from '@berth/wire';
import { VirtualWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { endpoint, port, service } from '../../../../test/support/node-agent/network-table.ts';
import { wholeUpdate } from '../../src/network/network-update.ts';
import { ReturnGrace } from '../../src/session/return-grace.ts';

const routes = [{ nodeName: 'n1', nodeIp: '192.0.2.1', podCidr: '10.244.1.0/24', zone: '' }];
const balancer = (balancerIps: string[], endpoints = [endpoint('10.244.1.5')]) =>
  service([port(endpoints, { balancerIps })], { externalTrafficPolicy: 'Local' });
const open = balancer(['192.0.2.1']);

/** An agent whose predecessor has served `open`. */
async function restarted() {
  const world = new VirtualWorld({ seed: 1 });
  const applied: (readonly agentV1.ServiceEntry[])[] = [];
  const grace = new ReturnGrace({
    nodeName: 'n1',
    timers: world.timers,
    onTable: ({ services }) => applied.push([...services.values()]),
  });
  const bytes = agentV1.NetworkTable.encode({ version: 1, services: [open], routes }).finish();
  await grace.restore({ load: async () => [{ key: 'table', bytes }] });
  grace.sessionOpened();
  const take = (...services: agentV1.ServiceEntry[]) => grace.take(wholeUpdate({ version: 2, services, routes }));
  return { applied, take, endGrace: () => world.runUntil(() => false, 6000) };
}

test('a returning node keeps its load balancer open until the servers list it again', async () => {
  const { applied, take, endGrace } = await restarted();
  const listed = balancer(['192.0.2.1', '192.0.2.2']);
  for (const entry of [balancer(['192.0.2.1'], []), balancer([], []), balancer([]), listed]) take(entry);
  await endGrace();
  take(balancer([]));
  expect(applied).toEqual([[open], [open], [open], [listed], [balancer([])]]);
});

test('it closes the load balancer if they do not', async () => {
  const { applied, take, endGrace } = await restarted();
  take(balancer([]));
  await endGrace();
  expect(applied).toEqual([[open], [balancer([])]]);
});

test.each<[string, agentV1.ServiceEntry[]]>([
  ['a deletion', []],
  ['a new source range', [{ ...balancer([]), sourceRanges: ['10.0.0.0/8'] }]],
  ['the termination of its pod', [balancer([], [endpoint('10.244.1.5', { ready: false, terminating: true })])]],
])('%s applies at once', async (_, services) => {
  const { applied, take } = await restarted();
  take(...services);
  expect(applied).toEqual([services]);
});

test('the addresses and endpoints of other nodes follow the table that the node confirms', async () => {
  const { applied, take } = await restarted();
  const far = (ip: string) => endpoint(ip, { nodeName: 'n2' });
  take(balancer(['192.0.2.1', '192.0.2.3'], [endpoint('10.244.1.5'), far('10.244.2.5')]));
  take(balancer(['192.0.2.2'], [endpoint('10.244.1.5', { ready: false }), far('10.244.2.6')]));
  expect(applied.at(-1)).toEqual([balancer(['192.0.2.2', '192.0.2.1'], [far('10.244.2.6'), endpoint('10.244.1.5')])]);
});

test('a load balancer that names no nodes stays open too, with the pod of the returning node', async () => {
  const { applied, take, endGrace } = await restarted();
  const onNodes = (ready: boolean) => ({
    ...open,
    ports: [port([endpoint('10.244.1.5', { ready })], { onNodes: 'all' })],
  });
  take(onNodes(true));
  take(onNodes(false));
  await endGrace();
  expect(applied).toEqual([
    [onNodes(true)],
    [{ ...open, ports: [{ ...open.ports[0], onNodes: 'all' }] }],
    [onNodes(false)],
  ]);
});
