// Requires: root, docker, dockerd, busybox, kubectl, ip, nft, iptables, conntrack, haproxy, wg, wireguard-go, rsync, restic, openssl, dpkg-deb

// It also needs Debian 12, whose packages it downloads for the images. The tests run in order, on one deployment.

import { join } from 'node:path';
import type { Pod } from '@berth/api';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { suiteWithCluster } from '../../system/support/cluster-suite.ts';
import { seconds } from '../../system/support/waiting.ts';
import { reportsHost, Shop } from './deployment.ts';
import { buildShopImages, removeShopImages, shopDirectory } from './images.ts';
import { compareOrders, hasSucceeded, type Order, OrderClient, type Reply } from './order-client.ts';

const cluster = suiteWithCluster(async (each) => {
  await buildShopImages();
  await each.dev('up', '--isolated', '--dcs', '3', '--nodes', '1', '--port', '0');
});
const shop = new Shop(cluster);
let client: OrderClient;

beforeAll(async () => {
  await shop.prepareCluster();
  await shop.deploy();
  client = new OrderClient(shop.certificate);
});
afterAll(async () => {
  client?.[Symbol.dispose]();
  shop[Symbol.dispose]();
  await removeShopImages();
});

const nodes = () => cluster.plan.hosts.filter(({ role }) => role === 'node');
const addresses = () => nodes().map(({ address }) => address);
const podsOf = async (app: string) =>
  (await shop.kubectl.json<{ items: Pod[] }>('get', 'pods', '-l', `app=${app}`)).items;
const failures = (replies: readonly Reply[]) => replies.filter((reply) => !hasSucceeded(reply));
const report = (line: string) => process.stdout.write(`${line}\n`);

/** The replies that customers at all nodes get during some work. */
async function repliesDuring(work: () => Promise<unknown>): Promise<readonly Reply[]> {
  const first = client.replies.length;
  {
    await using _customers = client.startCustomers(addresses());
    await work();
  }
  return client.replies.slice(first);
}

async function untilOrdersAt(places: readonly string[], count = 20): Promise<void> {
  const sinceMs = performance.now();
  const ordersAt = (address: string) =>
    client.replies.filter((reply) => reply.address === address && reply.startMs > sinceMs && reply.status === 201);
  await expect.poll(() => Math.min(...places.map((address) => ordersAt(address).length))).toBeGreaterThan(count);
}

test('each zone serves HTTPS from its own pod, and a repeated order is stored once', async () => {
  const pods = await podsOf('web');
  for (const { name, address } of nodes()) {
    const own = pods.find(({ spec }) => spec.nodeName === name)?.metadata.name;
    await expect.poll(() => client.send(address, '/products')).toMatchObject({ status: 200, pod: own });
    const order = await client.send(address, '/orders?product=anchor', { key: 'first' });
    expect([order.status, order.pod, JSON.parse(order.body)]).toEqual([201, own, { id: 1, product: 'anchor' }]);
  }
  const order = async (product: string, key: string) =>
    (await client.send(addresses()[0] ?? '', `/orders?product=${product}`, { key })).status;
  expect([await order('rope', 'first'), await order('sail', 'other'), await order('rope', "'")]).toEqual([
    409, 404, 400,
  ]);
  expect(await shop.storedOrders(`${(await shop.primary()).metadata.name}`)).toEqual([['first', 1]]);
});

test('the policies deny only what the shop does not need', async () => {
  expect(await shop.berth('network', 'policies', '-n', 'shop')).not.toContain('DENIED BY');
  const tried = await shop.attemptBerth(
    'network',
    'can-reach',
    '-n',
    'shop',
    'deployment/web',
    'pod/db-0:8008',
    '--try',
  );
  expect(tried).toMatchObject({ code: 1, stdout: expect.stringMatching(/Tried: .*no response/) });
});

test('the drill passes on a fork', async () => {
  expect(await shop.berth('drill', join(shopDirectory, 'drill.yaml'))).toContain('Grade A');
});

test('a backup is consistent while orders are placed', async () => {
  const replies = await repliesDuring(() => shop.berth('backup', 'create', 'first', '-n', 'shop', '--verify'));
  report(`backup: ${failures(replies).length} of ${replies.length} requests failed`);
  const conditions = 'jsonpath={.status.conditions[?(@.status=="True")].type}';
  expect((await shop.kubectl.run('get', 'backup', 'first', '-o', conditions)).split(' ')).toEqual(
    expect.arrayContaining(['Complete', 'Consistent', 'Verified']),
  );
});

test('a request wakes the reports', async () => {
  await expect.poll(() => podsOf('reports'), { interval: 1000 }).toEqual([]);
  const reply = await client.send(addresses()[0] ?? '', '/', { host: reportsHost, timeoutMs: 60_000 });
  expect(reply).toMatchObject({ status: 200, body: expect.stringContaining('{"name": "anchor", "orders": 1}') });
  report(`wake: ${seconds(reply.endMs - reply.startMs)}`);
});

test('a good release fails no request, and a bad one is rolled back', async () => {
  const release = async (code: number, ...change: readonly string[]) => {
    await shop.kubectl.run('set', ...change);
    expect(await shop.attemptBerth('rollout', 'status', 'deployment/web', '-n', 'shop')).toMatchObject({ code });
  };
  const good = await repliesDuring(() => release(0, 'image', 'deployment/web', 'web=berth.local/shop/shop-web:2'));
  expect([failures(good), good.at(-1)?.version]).toEqual([[], '2']);
  const bad = failures(await repliesDuring(() => release(3, 'env', 'deployment/web', 'BAD_RELEASE=true')));
  expect(new Set(bad.map(({ status }) => status))).toEqual(new Set([500]));
  report(`good release: 0 of ${good.length} requests failed`);
  report(`bad release: ${bad.length} requests failed in ${seconds((bad.at(-1)?.endMs ?? 0) - (bad[0]?.startMs ?? 0))}`);
  expect(failures(await repliesDuring(() => untilOrdersAt(addresses())))).toEqual([]);
});

test("no acknowledged order is lost when the primary's zone loses power", async () => {
  const before = await shop.primary();
  const { address: lost, zone } = await cluster.host(`${before.spec.nodeName}`);
  const others = addresses().filter((address) => address !== lost);
  let lossMs = 0;
  const replies = await repliesDuring(async () => {
    await untilOrdersAt(addresses());
    lossMs = performance.now();
    await cluster.dev('kill', zone);
    await untilOrdersAt(others);
  });
  for (const method of ['GET', 'POST']) {
    const own = replies.filter((reply) => reply.method === method && others.includes(reply.address));
    const lastMs = failures(own).at(-1)?.endMs ?? lossMs;
    report(`${method} in the other zones: ${failures(own).length} failed, the last after ${seconds(lastMs - lossMs)}`);
  }
  const { metadata } = await shop.primary();
  expect(metadata.name).not.toBe(before.metadata.name);
  const stored = await shop.storedOrders(`${metadata.name}`);
  expect(client.compare(stored)).toEqual({ lost: [], duplicated: [] });
  report(`${client.acknowledged.size} orders acknowledged, ${stored.length} stored`);

  await cluster.dev('start', zone);
  await shop.untilReplicated();
  await repliesDuring(() => untilOrdersAt(addresses()));
  await expect
    .poll(async () => client.compare(await shop.storedOrders(`${before.metadata.name}`)))
    .toEqual({ lost: [], duplicated: [] });
  // The bad release is a problem until it is undone.
  await shop.kubectl.run('rollout', 'undo', 'deployment/web');
  await expect.poll(() => shop.problems(), { interval: 2000 }).toEqual([]);
});

test('a primary that is cut off acknowledges no order, and follows the new one after the partition', async () => {
  const before = await shop.primary();
  const { address: cutOff, zone } = await cluster.host(`${before.spec.nodeName}`);
  const others = addresses().filter((address) => address !== cutOff);
  const setLinks = async (flag: string) => {
    for (const other of ['dc-1', 'dc-2', 'dc-3']) if (other !== zone) await cluster.dev('link', zone, other, flag);
  };
  let [cutMs, healMs] = [0, 0];
  const replies = await repliesDuring(async () => {
    await untilOrdersAt(addresses());
    await setLinks('--cut');
    cutMs = performance.now();
    // The partition lasts until TCP's pauses between connection attempts are long.
    await untilOrdersAt(others, 200);
    healMs = performance.now();
    await setLinks('--heal');
    await expect
      .poll(async () => (await cluster.attemptBerth(['status'])).stdout, { interval: 500 })
      .toMatch(/(?:server-\d +ready .*){3}/s);
    report(`${seconds(healMs - cutMs)} of partition: all servers ready after ${seconds(performance.now() - healMs)}`);
    await shop.untilReplicated();
    await untilOrdersAt(addresses());
  });
  const inside = replies.filter(
    ({ address, endMs, startMs }) => address === cutOff && startMs > cutMs && endMs < healMs,
  );
  expect(new Set(inside.filter(hasSucceeded).map(({ method }) => method))).toEqual(new Set(['GET']));
  const reads = inside.filter(({ method }) => method === 'GET');
  report(`GET inside the partition: ${failures(reads).length} of ${reads.length} failed`);
  await expect
    .poll(async () => client.compare(await shop.storedOrders(`${before.metadata.name}`)))
    .toEqual({ lost: [], duplicated: [] });
  report(`${client.acknowledged.size} orders acknowledged`);
});

test('a restored backup has every order that was acknowledged before it, on all members', async () => {
  let before: readonly Order[] = [];
  await repliesDuring(async () => {
    await untilOrdersAt(addresses());
    before = [...client.acknowledged];
    await shop.berth('backup', 'create', 'last', '-n', 'shop');
    await untilOrdersAt(addresses());
  });
  const [primary, late] = [await shop.primary(), [...client.acknowledged].at(-1)?.[0]];
  const restoreMs = performance.now();
  await shop.restore('last');
  const members = await shop.untilReplicated();
  const leader = `${members.find(({ role }) => role === 'Leader')?.name}`;
  const restored = await shop.storedOrders(leader);
  expect(compareOrders(before, restored)).toEqual({ lost: [], duplicated: [] });
  expect(restored.map(([key]) => key)).not.toContain(late);
  report(`restore: ${seconds(performance.now() - restoreMs)}, primary ${primary.metadata.name} and then ${leader}`);
  report(`${before.length} orders acknowledged before the backup, ${restored.length} restored`);

  // A replica whose volume was captured after the primary's must not keep its additional orders.
  await repliesDuring(() => untilOrdersAt(addresses()));
  const ordersOf = async (member: string) => new Map(await shop.storedOrders(member));
  for (const { name } of members) await expect.poll(() => ordersOf(name)).toEqual(await ordersOf(leader));
  await expect.poll(() => shop.problems(), { interval: 2000 }).toEqual([]);
});
