// Requires: root, docker, busybox, kubectl, ip, nft, iptables, conntrack, haproxy

// The request log of a stack on two nodes. The tests run in order.

import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';
import type { EndpointSlice } from '@berth/api';
import type { NodeRequestRecord, RequestSummary } from '@berth/api/requests';
import { afterAll, expect, test } from 'vitest';
import { suiteWithCluster } from '../system/support/cluster-suite.ts';
import { exitingOnSigterm, image } from '../system/support/test-image.ts';

const host = 'shop.test';
const nodes = ['node-1', 'node-2'];
const directory = await mkdtemp(join(tmpdir(), 'berth-requests-'));
const cluster = suiteWithCluster((each) =>
  each.dev('up', '--dcs', '1', '--servers', '1', '--nodes', '2', '--port', '0'),
);
afterAll(() => rm(directory, { recursive: true, force: true }));

/** `/cgi-bin/page/ID` answers with the version, and `/cgi-bin/checkout` fails. */
const site = `mkdir -p /tmp/www/cgi-bin; cd /tmp/www; echo home > index.html
printf '#!/bin/sh\\necho; echo %s' $$VERSION > cgi-bin/page
printf '#!/bin/sh\\necho Status: 500 Error; echo' > cgi-bin/checkout
busybox chmod +x cgi-bin/*; httpd -f -p 8080 & wait`;

async function deploy(version: number): Promise<void> {
  const web = {
    image,
    entrypoint: exitingOnSigterm(site),
    environment: { VERSION: version },
    'x-berth-host': { host, port: 8080, https: false },
    deploy: { replicas: 2, update_config: { order: 'start-first' } },
  };
  const file = join(directory, 'compose.yaml');
  await writeFile(file, JSON.stringify({ services: { web } }));
  await cluster.berth('stack', 'deploy', '-c', file, 'shop');
}

/**
 * The requests go directly to the proxies. The nodes of this cluster share one service table, from which the other agent
 * removes the address of a killed one.
 */
const proxies = new Map<string | undefined, { readonly host: string | undefined; readonly port: number | undefined }>();

async function findProxies(): Promise<number> {
  const { items }: { readonly items: readonly EndpointSlice[] } = JSON.parse(
    await cluster.kubectl.run('get', 'endpointslices', '-n', 'kube-system', '-o', 'json'),
  );
  const slice = items.find(({ metadata }) => metadata.name?.endsWith('-80'));
  for (const { addresses, nodeName } of slice?.endpoints ?? [])
    proxies.set(nodeName, { host: addresses[0], port: slice?.ports?.[0]?.port });
  return proxies.size;
}

async function get(node: string, path: string): Promise<{ readonly status: number; readonly body: string }> {
  const [response] = await once(
    request({ ...proxies.get(node), path, headers: { host }, agent: false }).end(),
    'response',
  );
  return { status: response.statusCode, body: (await text(response)).trim() };
}

/** Sends requests through both nodes while the action runs. */
async function underLoad(
  send: (node: string, count: number) => Promise<unknown>,
  action: () => Promise<unknown>,
): Promise<void> {
  let isDone = false;
  const clients = nodes.map(async (node) => {
    // The pause limits the load.
    for (let count = 0; !isDone; count += 1) await Promise.all([send(node, count), setTimeout(20)]);
  });
  await Promise.race([...clients, action()]).finally(() => {
    isDone = true;
  });
  await Promise.all(clients);
}

async function records(...flags: readonly string[]): Promise<readonly NodeRequestRecord[]> {
  const { code, stderr, stdout } = await cluster.attemptBerth(['stack', 'requests', 'shop', '-o', 'json', ...flags]);
  expect([code, stderr.replace('No request was found.\n', '')]).toEqual([0, '']);
  return (stdout.match(/.+/g) ?? []).map((line) => JSON.parse(line));
}

test('each request through two nodes is found once, during a deploy and a kill of an agent', async () => {
  await deploy(1);
  await expect.poll(findProxies).toBe(nodes.length);
  for (const node of nodes) await expect.poll(() => get(node, '/')).toMatchObject({ status: 200 });
  const versions = new Map<string, string>();
  let beforeKill = new Set<string>();
  const send = async (node: string, count: number): Promise<void> => {
    const path = `/cgi-bin/page/${node}-${count}`;
    versions.set(path, (await get(node, `${path}?token=secret`)).body);
  };
  await underLoad(send, async () => {
    const deploying = deploy(2);
    await expect.poll(() => new Set(versions.values()).has('2'), { timeout: 120_000, interval: 20 }).toBe(true);
    beforeKill = new Set(versions.keys());
    await cluster.killProcess('node-2');
    const before = versions.size;
    await expect.poll(() => versions.size, { interval: 20 }).toBeGreaterThan(before + 20);
    await cluster.start('node-2');
    await deploying;
  });
  const found = await records('--since', '1h', '--path', '/cgi-bin/page/*');
  expect(found.map(({ path }) => path).sort()).toEqual([...versions.keys()].sort());
  expect(found.map(({ time }) => time)).toEqual(found.map(({ time }) => time).sort());
  expect(new Set(found.map(({ node }) => node))).toEqual(new Set(nodes));
  // A proxy without its agent names the replica that had the address before, also if a new one has it now.
  const current = found.filter(({ node, path }) => node === 'node-1' || beforeKill.has(path));
  expect(found.filter(({ status }) => status !== 200)).toEqual([]);
  expect(new Set(current.map(({ path, release, status }) => `${status} ${versions.get(path)} ${release}`))).toEqual(
    new Set(['200 1 1', '200 2 2']),
  );
  const summary: RequestSummary = JSON.parse(
    await cluster.berth('stack', 'requests', 'shop', '--summary', '--path', '/cgi-bin/*', '-o', 'json'),
  );
  expect(summary).toMatchObject({ total: { requests: versions.size }, releases: [{ release: 1 }, { release: 2 }] });
});

test('the usual pages and the history survive a restart of both agents', async () => {
  for (let count = 0; count < 10; count += 1) await get('node-1', '/index.html');
  const history = () => cluster.kubectl.run('get', '--raw', '/berth/v1/requests/shop/history?stack=shop');
  const requestsIn = async () => (await history()).match(/"requests":[1-9]\d*/g);
  const before = await requestsIn();
  for (const node of nodes) await cluster.killProcess(node);
  for (const node of nodes) await cluster.start(node);
  await expect.poll(requestsIn).toEqual(before);
  expect(await cluster.berth('stack', 'requests', 'shop', '--pages')).toMatch(/page +web\S* +shop\.test\/index\.html/);
});

test('a page that starts to fail is named in a notification', async () => {
  const messages: string[] = [];
  await using receiver = createServer(async (received, response) => {
    messages.push(await text(received));
    response.end();
  });
  await once(receiver.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`;
  await cluster.berth('notifications', 'set', url, '--format', 'text');
  await underLoad(
    (node) => Promise.all([get(node, '/'), get(node, '/cgi-bin/checkout')]),
    () => expect.poll(() => messages.join(), { timeout: 180_000 }).toMatch(/RequestsFailing.*GET \/cgi-bin\/checkout/),
  );
});

test('the settings shorten client addresses, and turn the log off', async () => {
  await cluster.berth('network', 'request-log', '--clients', 'short');
  const clients = async () => {
    await Promise.all(nodes.map((node) => get(node, '/')));
    return (await records('--tail', '2')).map(({ client }) => client.split('.')[3]);
  };
  await expect.poll(clients).toEqual(['0', '0']);
  await cluster.berth('network', 'request-log', 'off');
  const recorded = async () => {
    const path = `/off/${performance.now()}`;
    await Promise.all(Array.from({ length: 10 }, () => get('node-1', path)));
    return await cluster.attemptBerth(['stack', 'requests', 'shop', '--path', path]);
  };
  await expect.poll(recorded).toMatchObject({ stdout: '', stderr: expect.stringContaining('The request log is off') });
});
