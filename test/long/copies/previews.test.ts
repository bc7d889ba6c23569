// Requires: root, docker, busybox, kubectl, ip, nft, iptables, conntrack, haproxy, rsync, postgres, pg_amcheck, mariadbd, sqlite3, pebble, chromium

// Serves previews of a shop with PostgreSQL to a browser, with certificates from an ACME authority. The tests run in order.

import { spawn } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { type AddressInfo, connect, createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { decode, encode } from 'dns-packet';
import type { Browser } from 'playwright-core';
import { afterAll, expect, test } from 'vitest';
import { openBrowser } from '../../dashboard/support/dashboard-page.ts';
import { startPebble } from '../../support/control-plane/pebble.ts';
import { attempt, run } from '../../system/support/command.ts';
import { until } from '../../system/support/waiting.ts';
import { programsImage } from '../rehearsals/shop-images.ts';
import { type ShopChange, script, shopSuite } from './shop.ts';

const { berth, cluster, deploy, directory, get, project, proxyOf, sql, succeed, untilNoCopy, volumes } =
  await shopSuite(2);
const parts = new AsyncDisposableStack();
afterAll(() => parts.disposeAsync());

const url = 'https://pr-12.preview.test/';
const preview = async (change: ShopChange, ...flags: readonly string[]) =>
  await berth('stack', 'preview', 'shop', 'pr-12', ...(await project(change)), ...flags);
const inPreview = ['--copy', 'pr-12'];
let browser: Browser;
let ownVolumes: readonly string[];
let production: string;
const productionState = () =>
  cluster.kubectl.run(
    'get',
    'ingresses,pods',
    '-n',
    'shop',
    '-o',
    'jsonpath={range .items[*]}{.metadata.uid} {.spec}{end}',
  );

async function visit(path: string, password?: string) {
  await using context = await browser.newContext({
    ignoreHTTPSErrors: true,
    ...(password && { httpCredentials: { username: 'preview', password } }),
  });
  const page = await context.newPage();
  const response = await page.goto(new URL(path, url).href).catch((error: Error) => error);
  if (response === null || response instanceof Error) return { text: response?.message };
  const { issuer } = (await response.securityDetails()) ?? {};
  return {
    status: response.status(),
    robots: response.headers()['x-robots-tag'],
    issuer,
    url: page.url(),
    text: (await page.textContent('body'))?.trim(),
  };
}
const password = () => succeed('stack', 'previews', 'shop', '--password');

test('without certificates, there is no preview', async () => {
  await deploy();
  [ownVolumes, production] = await Promise.all([volumes(), productionState()]);
  expect(await preview({})).toMatch(/needs --domain.*exit 1$/s);
  expect(await preview({}, '--domain', 'preview.test')).toMatch(/needs HTTPS.*berth network acme.*exit 6$/s);
  expect(await succeed('stack', 'previews', 'shop')).toBe('shop has no previews');
  const [http, https] = await Promise.all([proxyOf(80), proxyOf(443)]);
  const relay = createServer((client) => pipeline(client, connect(http.port, http.host), client, () => undefined));
  await once(relay.listen(0, '127.0.0.1').unref(), 'listening');
  const { ca, directory: authority } = parts.use(await startPebble((relay.address() as AddressInfo).port));
  const settings = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'berth-acme' } };
  await cluster.kubectl
    .in('kube-system')
    .apply({ ...settings, data: { ca, directory: authority, acceptTerms: 'true' } });
  const rules = `MAP *.test:80 ${http.host}:${http.port}, MAP *.test:443 ${https.host}:${https.port}`;
  browser = parts.use(await openBrowser([`--host-resolver-rules=${rules}`, '--no-proxy-server']));
});

test('no route opens while the preparing service fails', async () => {
  const output = await preview({ services: { anonymize: { command: script('echo no such column; exit 3') } } });
  expect(output).toMatch(/anonymize +exit code 3.*no such column.*The preview has failed.*exit 1$/s);
  expect(await get('pr-12.preview.test')).toMatch(/^404/);
});

test('a browser gets the new code on prepared data, with a password, over HTTPS, and with noindex', async () => {
  const output = await preview({ version: '2' });
  expect(output).toMatch(/pr-12 is at https:\/\/pr-12.preview.test\/ until .*exit 0$/s);
  expect(output).not.toContain(await password());
  expect(await visit('http://pr-12.preview.test/', await password())).toEqual({
    ...{ status: 200, url, robots: 'noindex, nofollow', issuer: expect.stringContaining('Pebble') },
    text: 'shop 2 at https://pr-12.preview.test',
  });
  expect((await visit('/cgi-bin/customer', await password())).text).toBe('hidden1');
  for (const wrong of [undefined, 'guess'])
    expect(JSON.stringify(await visit('/', wrong))).toMatch(/"status":401|ERR_INVALID_AUTH_CREDENTIALS/);
  expect([await get('shop.test'), await productionState()]).toEqual([
    '200 <h1>shop 1 at http://shop.test</h1>',
    production,
  ]);
});

test('a second push keeps the data and migrates it, and --fresh takes new data with the same certificate', async () => {
  const certificate = () =>
    cluster.kubectl.run(
      'get',
      'secrets',
      '-A',
      '--field-selector=type=kubernetes.io/tls',
      '-o',
      'jsonpath={.items[*].data}',
    );
  const before = await certificate();
  await sql("update customers set email = 'a tester' where id = 1", ...inPreview);
  const change = { version: '3', migration: 'alter table customers add note text' };
  expect(await preview(change)).toMatch(/keeps its data.*exit 0$/s);
  expect(await sql('select min(email), count(note) from customers', ...inPreview)).toBe('a tester|0');
  await sql('delete from orders where id > 3');
  expect(await preview(change, '--fresh')).toMatch(/exit 0$/);
  expect(await sql('select min(email), (select count(*) from orders) from customers', ...inPreview)).toBe('hidden1|3');
  expect([(await visit('/', await password())).text, await certificate()]).toEqual([
    expect.stringContaining('shop 3'),
    before,
  ]);
});

test('a service reaches only the destination that the file allows it', async () => {
  await using outside = new AsyncDisposableStack();
  outside.defer(async () => void (await attempt('sh', ['-c', 'ip link del outside0; ip netns del outside-host'])));
  await run('sh', [
    '-ec',
    `ip netns add outside-host; ip link add outside0 type veth peer name eth0 netns outside-host
    ip address add 203.0.113.249/30 dev outside0; ip link set outside0 up
    ip -n outside-host address add 203.0.113.250/30 dev eth0; ip -n outside-host link set eth0 up; ip -n outside-host route add default via 203.0.113.249`,
  ]);
  await writeFile(join(directory, 'index.html'), 'outside');
  for (const port of ['8443', '8444']) {
    const server = spawn('ip', [
      'netns',
      'exec',
      'outside-host',
      'busybox',
      'httpd',
      '-f',
      '-p',
      port,
      '-h',
      directory,
    ]);
    outside.defer(() => void server.kill());
  }
  const asked = new Set<string>();
  const resolver = outside.use(createSocket('udp4'));
  resolver.on('message', (message, { address, port }) => {
    const { id, questions = [] } = decode(message);
    const name = questions[0]?.name ?? '';
    asked.add(name);
    resolver.send(
      encode({ type: 'response', id, questions, answers: [{ type: 'A', name, ttl: 5, data: '203.0.113.250' }] }),
      port,
      address,
    );
  });
  await once(resolver.bind(0, '203.0.113.249'), 'listening');
  const stubDomains = JSON.stringify({ 'outside.test': [`203.0.113.249:${resolver.address().port}`] });
  await cluster.kubectl
    .in('kube-system')
    .apply({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'kube-dns' }, data: { stubDomains } });
  const migration = 'alter table customers add note text';
  expect(
    await preview({ migration, services: { web: { 'x-berth-copy': { allow: ['login.outside.test:8443'] } } } }),
  ).toMatch(/exit 0$/);
  const fetched = (service: string, place: string) =>
    berth('stack', 'exec', ...inPreview, 'shop', service, 'busybox', 'wget', '-qO-', `http://${place}/`);
  expect(await fetched('web', 'login.outside.test:8443')).toBe('outsideexit 0');
  for (const [service, place] of [
    ['web', 'login.outside.test:8444'],
    ['web', 'mail.outside.test:8443'],
    ['db', 'login.outside.test:8443'],
    ['db', '203.0.113.250:8443'],
  ] as const)
    expect(await fetched(service, place)).toMatch(/refused.*exit 1$/s);
  expect([...asked]).toEqual(['login.outside.test']);
});

test('an expired preview is gone for the browser, with its data', async () => {
  expect(await preview({ migration: 'alter table customers add note text' }, '--expires', '45s')).toMatch(/exit 0$/);
  const known = await password();
  await until({
    what: 'the preview has expired',
    withinMs: 120_000,
    poll: () => visit('/', known),
    condition: ({ text }) => /ERR_SSL|ERR_CONNECTION|404/.test(text ?? ''),
  });
  await untilNoCopy(ownVolumes);
  expect(await succeed('stack', 'previews', 'shop')).toBe('shop has no previews');
});

test('a preview that is removed during its build leaves nothing behind', async () => {
  const flags = await project({ services: { web: { image: undefined, build: { context: '.', network: 'host' } } } });
  const gate = createServer();
  await once(gate.listen(0, '127.0.0.1').unref(), 'listening');
  await writeFile(
    join(directory, 'shop/Dockerfile'),
    `FROM ${programsImage}\nRUN nc 127.0.0.1 ${(gate.address() as AddressInfo).port}\n`,
  );
  // The node shares the engine of the build, and so reports the built image although none is sent.
  const objects = () => cluster.kubectl.run('get', 'stackcopies,secrets,volumesnapshots', '-n', 'shop', '-o', 'name');
  const before = await objects();
  const pushing = berth('stack', 'preview', 'shop', 'pr-13', ...flags);
  const [build] = await once(gate, 'connection');
  expect(await succeed('stack', 'previews', 'shop')).toMatch(/pr-13 +building/);
  await succeed('stack', 'preview', 'shop', 'pr-13', '--rm');
  build.end();
  expect(await pushing).toMatch(/was removed during its build.*exit 6$/s);
  await attempt('sh', ['-c', 'docker rmi $(docker images --format "{{.Repository}}:{{.Tag}}" | grep shop-web)']);
  expect(await objects()).toBe(before);
  await untilNoCopy(ownVolumes);
});
