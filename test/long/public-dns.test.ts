// Requires: root, docker, busybox, kubectl, ip, nft, iptables, conntrack, haproxy, wg, wireguard-go, curl, socat, pebble, named, unbound

import { X509Certificate } from 'node:crypto';
import { Resolver } from 'node:dns/promises';
import { readdirSync, readFileSync } from 'node:fs';
import { getPriority } from 'node:os';
import { join } from 'node:path';
import { freePorts } from '@berth/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { devDirectory } from '../../packages/cli/src/dev/cluster-state.ts';
import { startPebble } from '../support/control-plane/pebble.ts';
import { untilLost, untilReadyNode } from '../system/scenarios/node-loss.ts';
import { suiteWithCluster } from '../system/support/cluster-suite.ts';
import { run } from '../system/support/command.ts';
import { runOnHost } from '../system/support/host-shell.ts';
import { record } from '../system/support/measured-times.ts';
import { untilReady } from '../system/support/pod-status.ts';
import { copyTestImages, image } from '../system/support/test-image.ts';
import { elapsed, until } from '../system/support/waiting.ts';
import { startResolvers } from './public-dns/resolvers.ts';

// Each of three data centers has a server and a node that is a name server. This machine stands for the internet.

const nodes = ['node-1', 'node-2', 'node-3'];
const withinMs = 120_000;
const polling = { interval: 500, timeout: withinMs };
const cluster = suiteWithCluster(async (each) => {
  await each.dev('up', '--isolated', '--dcs', '3', '--nodes', '1', '--offline-start', '1h', '--port', '0');
  await copyTestImages(nodes.map((name) => each.engineSocket(name)));
});
const kubectl = cluster.kubectl.in('default');
const stack = new AsyncDisposableStack();
let resolvers: Awaited<ReturnType<typeof startResolvers>>;
let ownAddress = '';

const addressOf = (node: string): string => cluster.plan.hosts.find(({ name }) => name === node)?.address ?? '';
const field = (object: string, path: string) => kubectl.run('get', object, '-o', `jsonpath={${path}}`);
const onHost = (name: string, commands: string) =>
  runOnHost(cluster.plan, name, { commands, env: { PATH: process.env['PATH'] } });
const fetchShop = (address: string) =>
  run('curl', ['-sf', '--noproxy', '*', '-m', '3', '-H', 'Host: shop.apps.test', address]);

function lookUp(resolver: Resolver, label: string): Promise<string> {
  return resolver.resolve4(`${label}.apps.test`).then(
    (found) => found.sort().join(),
    ({ code }) => code,
  );
}

function askNode(node: string, label: string): Promise<string> {
  const resolver = new Resolver({ timeout: 1_000, tries: 1 });
  resolver.setServers([addressOf(node)]);
  return lookUp(resolver, label);
}

function ingress(name: string, host: string, certified: readonly string[] = []): object {
  const paths = [{ path: '/', pathType: 'Prefix', backend: { service: { name, port: { number: 8080 } } } }];
  return {
    ...{ apiVersion: 'networking.k8s.io/v1', kind: 'Ingress' },
    metadata: { name, annotations: { 'kubernetes.io/tls-acme': 'true' } },
    spec: {
      rules: [{ host, http: { paths } }],
      tls: certified.length > 0 ? [{ hosts: certified, secretName: name }] : [],
    },
  };
}

function application(app: string, nodeSelector = {}): readonly object[] {
  const [metadata, labels] = [{ name: app }, { app }];
  const template = {
    metadata: { labels },
    spec: { nodeSelector, containers: [{ name: 'main', image, imagePullPolicy: 'Never' }] },
  };
  return [
    { apiVersion: 'apps/v1', kind: 'DaemonSet', metadata, spec: { selector: { matchLabels: labels }, template } },
    { apiVersion: 'v1', kind: 'Service', metadata, spec: { selector: labels, ports: [{ port: 8080 }] } },
    ingress(app, `${app}.apps.test`),
  ];
}

async function setLinks(quality: '--cut' | '--heal'): Promise<void> {
  for (const other of ['1', '2']) await cluster.dev('link', '3', other, quality);
}

beforeAll(async () => {
  ownAddress = JSON.parse(await run('ip', ['-json', 'route', 'get', addressOf('node-1')]))[0].prefsrc;
  await kubectl.apply(...application('shop'), ...application('single', { 'kubernetes.io/hostname': 'node-1' }));
  await untilReady(kubectl, 'default', { app: 'shop', count: 3, withinMs });
  await onHost('node-1', 'iptables -A INPUT -p udp --dport 53 -j DROP');
  await kubectl.run('label', 'node', ...nodes, 'berth.dev/public-dns=true');
  const records = (await cluster.berth('network', 'dns', 'apps.test'))
    .split('\n')
    .filter((line) => line.includes(' IN '));
  resolvers = await startResolvers(stack, ownAddress, [
    ...records,
    '_acme-challenge.outside CNAME default._acme-challenge.apps.test.',
  ]);
});
afterAll(() => stack.disposeAsync());

test('each name server answers with its own site, and the check confirms the delegation', async () => {
  for (const node of nodes) await expect.poll(() => askNode(node, 'shop'), polling).toBe(addressOf(node));
  const output = await cluster.berth('network', 'dns', '--resolver', ownAddress);
  expect(output).toContain('records at ns.test match');
  expect(output).toMatch(new RegExp(`node-2 +${addressOf('node-2')} +${addressOf('node-2')}`));
  await expect.poll(async () => (await cluster.attemptBerth(['status'])).stdout, polling).not.toContain('name server');
});

test('a public address is in the statuses, and pods reach it although no router translates it', async () => {
  const address = addressOf('node-1').replace(/\d+$/, '200');
  await kubectl.run('annotate', 'node', 'node-1', `berth.dev/public-address=${address}`);
  const listed = () => field('ingress/shop', '.status.loadBalancer.ingress[*].ip');
  await expect.poll(listed, polling).toBe([address, ...nodes.slice(1).map(addressOf)].join(' '));
  await expect.poll(() => askNode('node-1', 'shop'), polling).toBe(address);
  await fetchShop(addressOf('node-1'));
  await kubectl.run(
    'exec',
    'daemonset/single',
    '--',
    'sh',
    '-c',
    `busybox timeout 5 wget -qO- --header 'Host: shop.apps.test' http://${address}/`,
  );
  await expect.poll(async () => (await cluster.attemptBerth(['status'])).stdout, polling).toContain(address);
  await kubectl.run('annotate', 'node', 'node-1', 'berth.dev/public-address-');
  await expect.poll(listed, polling).toBe(nodes.map(addressOf).join(' '));
});

test('a frozen proxy leaves the answers, and returns', async () => {
  const signal = (name: string) => onHost('node-2', `kill -${name} ${worker}`);
  const info = await onHost('node-2', 'echo show info | socat -t 10 - /run/berth/ingress-*/socket');
  const worker = /^Pid: (\d+)/m.exec(info)?.[1];
  await signal('STOP');
  await expect.poll(() => askNode('node-1', 'dc-2.sites'), polling).toBe(addressOf('node-1'));
  await signal('CONT');
  await expect.poll(() => askNode('node-1', 'dc-2.sites'), polling).toBe(addressOf('node-2'));
});

test('20,000 queries per second, of which a quarter is damaged, leave the node ready', async () => {
  const state = () => field('node/node-1', `.status.conditions[?(@.type=="Ready")]['status','lastTransitionTime']`);
  const [before, { pid }] = [await state(), await cluster.host('node-1')];
  await onHost('server-1', 'ip route add local 198.18.0.0/16 dev lo');
  await onHost('node-1', `ip route add 198.18.0.0/16 via ${addressOf('server-1')}`);
  const program = join(import.meta.dirname, 'public-dns/query-load.ts');
  const { answered, tookMs } = JSON.parse(
    await onHost('server-1', `${process.execPath} ${program} ${addressOf('node-1')}`),
  );
  record({ what: `sending 600,000 queries, of which ${answered} were answered` }, tookMs);
  expect(answered).toBeGreaterThan(0);
  expect([await state(), before]).toEqual([before, expect.stringContaining('True')]);
  const threads = readdirSync(`/proc/${pid}/task`).filter((id) =>
    readFileSync(`/proc/${pid}/task/${id}/comm`, 'utf8').includes('public-dns'),
  );
  expect(threads.map((id) => getPriority(Number(id)) >= 0)).toEqual([true]);
  await expect.poll(() => askNode('node-1', 'shop'), polling).toBe(addressOf('node-1'));
});

test('a site that is cut off offers itself only for its own pods, and wildcards are issued meanwhile', async () => {
  const [httpPort = 0] = await freePorts(1);
  const { ca, directory } = stack.use(
    await startPebble(httpPort, { host: ownAddress, resolver: resolvers.Unbound.getServers()[0] }),
  );
  const settings = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'berth-acme' } };
  await cluster.kubectl.in('kube-system').apply({ ...settings, data: { ca, directory, acceptTerms: 'true' } });
  await setLinks('--cut');
  await using _cut = { [Symbol.asyncDispose]: () => setLinks('--heal') };
  await untilLost(cluster.kubectl, 'node-3', withinMs);
  await expect.poll(() => askNode('node-3', 'single'), polling).toBe(nodes.slice(0, 2).map(addressOf).join());
  expect([await askNode('node-3', 'shop'), await askNode('node-3', 'new')]).toEqual([addressOf('node-3'), 'ESERVFAIL']);
  const readyServers = () => field('endpointslice/kubernetes', '.endpoints[*].conditions.ready');
  await expect.poll(readyServers, polling).toBe('true true false');
  const hosts = ['*.new.apps.test', '*.outside.test', 'new.apps.test'];
  await kubectl.apply(ingress('new', '*.new.apps.test', hosts));
  const names = async () =>
    new X509Certificate(atob(await field('secret/new', '.data.tls\\.crt'))).subjectAltName?.split(', ').sort();
  await expect.poll(names, polling).toEqual(hosts.map((host) => `DNS:${host}`));
});

test.each([
  [1, 'with a quorum'],
  [2, 'without a quorum'],
])('site %i leaves the answers of BIND and Unbound after it loses power, %s', async (number, quorum) => {
  const [site, alive] = [`dc-${number}.sites`, nodes.slice(number).map(addressOf)];
  await untilReadyNode(cluster.kubectl, 'node-3', withinMs);
  await expect.poll(() => askNode('node-3', site), polling).toBe(addressOf(`node-${number}`));
  const file = join(devDirectory(cluster.directory).dataOf(`node-${number}`), 'offline-start');
  await expect.poll(() => readFileSync(file).includes('node-3.ns.apps.test'), polling).toBe(true);
  for (const resolver of Object.values(resolvers))
    await expect.poll(() => lookUp(resolver, site), polling).toBe(addressOf(`node-${number}`));
  const follow = async ([name, resolver]: [string, Resolver]): Promise<void> => {
    const what = `${name} returns only live sites, ${quorum}`;
    const poll = async () =>
      (await Promise.all([site, 'shop'].map((label) => lookUp(resolver, label)))).join().split(',');
    const condition = (found: readonly string[]): boolean => found.every((address) => alive.includes(address));
    record({ what, gateMs: 30_000 }, await elapsed(() => until({ what, withinMs, poll, condition })));
  };
  await Promise.all([cluster.dev('kill', `dc-${number}`), ...Object.entries(resolvers).map(follow)]);
  await fetchShop(await askNode('node-3', 'shop'));
});

test('a name server that boots without a quorum answers from its disk', async () => {
  await cluster.dev('start', 'node-2');
  await expect.poll(() => askNode('node-2', 'shop'), polling).toBe(addressOf('node-2'));
  expect(await askNode('node-2', 'missing')).toBe('ESERVFAIL');
});
