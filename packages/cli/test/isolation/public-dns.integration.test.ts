// Requires: root, pebble

import { X509Certificate } from 'node:crypto';
import type { Event, Secret } from '@berth/api';
import type { HealthResponse } from '@berth/api/health';
import type { PublicDnsReport } from '@berth/api/ingress';
import { patchForRestore } from '@berth/client';
import { freePorts, until } from '@berth/testing';
import { realWorld } from '@berth/world';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { loopbackNameServer } from '../../../../test/support/node-agent/example-zone.ts';
import type { Ask, Reply } from '../../src/commands/dns-delegation.ts';
import { networkDns } from '../../src/commands/network-dns.ts';
import { patchSettings, setNetwork } from '../../src/commands/network-settings.ts';
import { recordingTerminal } from '../cluster-fixture.ts';
import { SharedCluster } from './shared-cluster.ts';
import { acme, first, gateway, ingress, listener, object, second } from './team-objects.ts';

// The authority asks the node's name server, and reuses every authorization.

const stack = new AsyncDisposableStack();
const system = '/api/v1/namespaces/kube-system/configmaps';
const polling = { interval: 100, timeout: 60_000 };
/** The names of all challenges that the node has served, by value. */
const served = new Map<string, string>();
let cluster: SharedCluster;
let isHeld = false;

beforeAll(async () => {
  const [port = 0] = await freePorts(1);
  cluster = stack.use(await SharedCluster.open({ hasBackups: false, resolver: `127.0.0.1:${port}` }));
  let report: PublicDnsReport = {};
  const onReport = (next: PublicDnsReport): void => {
    report = next;
  };
  const server = stack.use(loopbackNameServer({ port, onReport }));
  // Slower than the authority, so that an order that does not wait for the name server fails.
  const follow = (): void => {
    const entries = new Map(cluster.node.publicDns);
    const zone = entries.get('zone');
    cluster.node.reportPublicDns(report);
    if (isHeld || zone?.kind !== 'zone') return;
    for (const entry of entries.values()) if (entry.kind === 'challenge') served.set(entry.value, entry.name);
    // The scripted node has no proxy to check.
    void server.apply(entries.set('zone', { ...zone, ports: [] }));
  };
  stack.use(realWorld.timers.every(200, follow));
});
afterAll(() => stack.disposeAsync());

async function command(zone?: string, ask?: Ask): Promise<string> {
  const lines: string[] = [];
  const add = (text = ''): void => void lines.push(text);
  const terminal = { ...recordingTerminal(), line: add, error: add };
  const code = await networkDns(cluster.admin, terminal, zone, ask ? { resolver: '127.0.0.1' } : {}, ask);
  return [...lines, `exit ${code}`].join('\n');
}

async function problems(): Promise<string> {
  const health = await cluster.admin.json<HealthResponse>({ path: '/berth/v1/health' });
  return health.problems.map(({ action, message }) => `${message} ${action}`).join('\n');
}

async function certified(namespace: string, name: string): Promise<readonly string[] | undefined> {
  const pem = (await cluster.list<Secret>('Secret', namespace)).find(({ metadata }) => metadata.name === name)?.data?.[
    'tls.crt'
  ];
  return pem === undefined
    ? undefined
    : new X509Certificate(atob(pem)).subjectAltName?.replaceAll('DNS:', '').split(', ').sort();
}

const remove = (path: string) => cluster.admin.json({ method: 'DELETE', path });
const pending = () => [...cluster.node.publicDns.values()].filter(({ kind }) => kind === 'challenge');
const shop = ['*.shop.apps.test', 'shop.apps.test'];

test('the zone is validated, and needs a labelled node', async () => {
  await expect(command('apps')).rejects.toThrow('at least two labels');
  await expect(
    patchForRestore(cluster.admin, `${system}/berth-network`, { data: { dnsZone: '*.a.test' } }),
  ).rejects.toThrow('data[dnsZone]');
  expect(await command('Apps.Test.')).toContain('no node answers for the zone');
  await expect.poll(problems).toContain('no node answers for the zone apps.test');
  expect(cluster.node.publicDns.size).toBe(0);
  await patchForRestore(cluster.admin, '/api/v1/nodes/n1', {
    metadata: { labels: { 'berth.dev/public-dns': 'true' } },
  });
  expect(await command('apps.test')).toContain('apps.test. IN NS n1.ns.apps.test.\nn1.ns.apps.test. IN A 127.0.0.1');
  await expect.poll(problems, polling).not.toContain('berth network dns');
});

test('the command names the setting without which the zone has no public addresses', async () => {
  expect(await command('apps.test')).not.toContain('publicAddresses');
  await setNetwork(cluster.admin, recordingTerminal(), ['publicAddresses=off']);
  expect((await patchSettings(cluster.admin, {})).data).not.toHaveProperty('publicAddresses');
  expect(await command('apps.test')).toContain('berth network set publicAddresses=on');
});

test('the check names wrong records, and what it could not check', async () => {
  const ask: Ask = async (_server, name, type) =>
    ({ rcode: 'NOERROR', answers: [{ name, type, data: 'old.test' }] }) as Reply;
  expect(await command(undefined, ask)).toMatch(
    /add +apps.test. IN NS n1.*remove +apps.test. IN NS old.test.*not authoritative\nexit 1/s,
  );
  expect(await command(undefined, () => Promise.reject(new Error('timeout')))).toMatch(
    /was not checked: timeout.*exit 1/s,
  );
});

test('a wildcard and its base name are issued together', async () => {
  await cluster.put(first, ingress('shop', shop, acme, 'shop'));
  await expect.poll(() => certified(first, 'shop'), polling).toEqual(shop);
  expect([...served.values()]).toEqual(shop.map(() => '_acme-challenge.shop.apps.test'));
});

test("a second team gets neither the first team's names nor certificates that cover them", async () => {
  const names = () =>
    [...shop, 'www.shop.apps.test', 'n1.ns.apps.test'].map((name) => cluster.node.publicDns.get(name));
  const before = names();
  const hosts = [...shop, 'www.shop.apps.test', '*.apps.test', 'n1.ns.apps.test'];
  const listeners = hosts.map((host, at) => listener(9000 + at, host, { name: 'edge' }));
  await cluster.put(
    second,
    gateway('edge', [listener(8080), ...listeners, listener(9443, 'edge.apps.test', { name: 'edge' })], {}, acme),
  );
  await cluster.put(
    second,
    object('HTTPRoute', 'theirs', { spec: { parentRefs: [{ name: 'edge' }], hostnames: hosts } }),
  );
  await cluster.put(second, ingress('theirs', [...hosts, 'own.apps.test'], acme, 'theirs'));
  await expect.poll(() => certified(second, 'edge'), polling).toEqual(['edge.apps.test']);
  await expect.poll(() => certified(second, 'theirs'), polling).toEqual(['own.apps.test']);
  expect(names()).toEqual(before);
  await remove(`${cluster.pathOf('Ingress', second)}/theirs`);
  await remove(`${cluster.pathOf('Gateway', second)}/edge`);
});

test("outside the zone, a team needs its own CNAME record, although the authority remembers another team's validation", async () => {
  await remove(`${cluster.pathOf('Ingress', first)}/shop`);
  await command('other.test');
  await cluster.put(second, ingress('late', ['*.shop.apps.test'], acme, 'late'));
  const outcome = async () =>
    (await cluster.list<Event>('Event', second)).find(
      ({ involvedObject, reason }) => involvedObject.name === 'late' && reason?.startsWith('Certificate'),
    )?.reason;
  await expect.poll(outcome, polling).toBe('CertificateFailed');
  await expect
    .poll(problems)
    .toContain('_acme-challenge.shop.apps.test must be a CNAME record for rival._acme-challenge.other.test');
  expect([...served.values()].at(-1)).toBe('rival._acme-challenge.other.test');
});

test('a wildcard without its CNAME record leaves the other hosts of its Secret their certificate', async () => {
  await cluster.put(first, ingress('mixed', ['*.outside.test', 'mixed.other.test'], acme, 'mixed'));
  await expect.poll(() => certified(first, 'mixed'), polling).toEqual(['mixed.other.test']);
  await expect.poll(problems).toContain('_acme-challenge.outside.test must be a CNAME record');
  await remove(`${cluster.pathOf('Ingress', first)}/mixed`);
});

test('an order survives a change of the leader', async () => {
  const hosts = ['*.next.other.test', 'next.other.test'];
  await until(() => pending().length === 0);
  await remove(`${cluster.pathOf('Ingress', second)}/late`);
  isHeld = true;
  await cluster.put(first, ingress('next', hosts, acme, 'next'));
  await until(() => pending().length === 2);
  await cluster.restart();
  isHeld = false;
  // This skips the stored delay of two minutes.
  await remove(`${system}/berth-acme-orders`);
  await expect.poll(() => certified(first, 'next'), polling).toEqual(hosts);
  await until(() => pending().length === 0);
});

test('switching public DNS off empties the section', async () => {
  expect(await command('off')).toBe('Public DNS is off\nexit 0');
  await until(() => cluster.node.publicDns.size === 0);
});
