// Requires: root, ip, nft, conntrack

import { expect, test } from 'vitest';
import { endpoint, stackService } from '../support/network-table.ts';
import { briefly, gateway, StackLab } from './stack-lab.ts';

const [first, second, third, gone, client, proxy] = [2, 3, 4, 5, 9, 254].map((last) => `10.244.1.${last}`) as [
  string,
  string,
  string,
  string,
  string,
  string,
];
const unready = { serving: false };
const udp = { protocol: 'udp' } as const;

test('a client that keeps an address reaches a ready replica through updates, over TCP and in one UDP flow', async () => {
  using lab = new StackLab();
  await lab.open();
  const [, web2, edge] = [
    await lab.addPod('web1', first),
    await lab.addPod('web2', second),
    await lab.addPod('edge', client),
  ];
  const ingress = await lab.addPod('proxy', proxy);
  const reached = async (address: string) => [await edge.call(address), await edge.call(address, udp)];
  const both = (name: string) => [`${name} from ${client}`, `${name} from ${client}`];
  const addresses = [gone, first, second];

  await lab.apply(stackService('web', [endpoint(first), endpoint(second, unready)], { addresses }));
  for (const address of addresses) expect(await reached(address)).toEqual(both('web1'));

  await lab.apply(stackService('web', [endpoint(first, { terminating: true }), endpoint(second)], { addresses }));
  for (const address of addresses) expect(await reached(address)).toEqual(both('web2'));
  expect([await web2.call(first), await ingress.call(first), await lab.node.call(first)]).toEqual(
    [second, proxy, gateway].map((source) => `web1 from ${source}`),
  );

  await lab.isolate(second, 'ingress');
  expect(await edge.call(first, briefly)).toBe('no answer');

  // Another pod has got the address.
  await lab.apply(stackService('web', [endpoint(second)], { addresses: [gone, second] }));
  expect(await reached(first)).toEqual(both('web1'));
});

test('the connections to a former address are spread over the replicas', async () => {
  using lab = new StackLab();
  await lab.open();
  for (const [at, address] of [first, second].entries()) await lab.addPod(`web${at + 1}`, address);
  const edge = await lab.addPod('edge', client);
  await lab.apply(stackService('web', [endpoint(first), endpoint(second)], { addresses: [gone, first, second] }));
  const answers = new Set<string>();
  for (let count = 0; count < 40; count += 1) answers.add(await edge.call(gone));
  expect([...answers].sort()).toEqual([`web1 from ${client}`, `web2 from ${client}`]);
});

test('a static address leads to the service of the own stack, and follows its replica', async () => {
  using lab = new StackLab();
  await lab.open();
  const own = { staticAddresses: ['172.20.0.53'] };
  const inBlog = { namespace: 'blog' };
  await lab.apply(stackService('db', [], own), stackService('db', [endpoint(third)], own, inBlog));
  const [db1, edge] = [await lab.addPod('db1', first), await lab.addPod('edge', client)];
  await lab.addPod('db2', second);
  await lab.addPod('db3', third, inBlog);
  const [ofBlog, stranger] = [
    await lab.addPod('edge', '10.244.1.10', inBlog),
    await lab.addPod('edge', '10.244.1.11', { stack: 'other' }),
  ];
  expect(await db1.call('172.20.0.53')).toBe(`db1 from ${gateway}`);
  expect(await edge.call('172.20.0.53', { ...udp, ...briefly })).toBe('no answer');
  for (const [name, address] of Object.entries({ db1: first, db2: second })) {
    await lab.apply(stackService('db', [endpoint(address)], own));
    for (const options of [{}, udp]) expect(await edge.call('172.20.0.53', options)).toBe(`${name} from ${client}`);
  }
  expect(await ofBlog.call('172.20.0.53')).toBe('db3 from 10.244.1.10');
  expect(await stranger.call('172.20.0.53', briefly)).toBe('no answer');
});

test("127.0.0.11 answers, and queries for a pod's own servers are the pod's traffic", async () => {
  using lab = new StackLab();
  await lab.open();
  await lab.apply(stackService('unbound', [endpoint(first)], { staticAddresses: ['172.20.0.53'] }));
  // The lab's name servers answer with the address that the query came from.
  const plain = await lab.addPod('unbound', first);
  const filtered = await lab.addPod('filtered', second, { dns: ['fd00::1', '172.20.0.53'] });
  const local = await lab.addPod('local', third, { dns: ['127.0.0.1'] });
  const looping = await lab.addPod('looping', client, { dns: ['127.0.0.11', gateway] });
  await lab.serveDns([first]);
  for (const protocol of ['udp', 'tcp'] as const) {
    const answers = [];
    for (const pod of [plain, filtered, local, looping])
      answers.push([await pod.resolve('unbound', { protocol }), await pod.resolve('example.test', { protocol })]);
    expect(answers).toEqual([gateway, second, '127.0.0.1', gateway].map((source) => [first, source]));
  }
  await lab.isolate(second, 'egress');
  expect(await filtered.resolve('unbound')).toBe(first);
  expect(await filtered.resolve('example.test')).toBe('no answer');
});
