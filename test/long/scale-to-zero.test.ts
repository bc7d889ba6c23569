import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { realpathSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { request } from 'node:http';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { HorizontalPodAutoscaler } from '@berth/api';
import { afterAll, expect, test } from 'vitest';
import { suiteWithCluster } from '../system/support/cluster-suite.ts';
import { kubectlPrograms } from '../system/support/kubectl.ts';
import { record } from '../system/support/measured-times.ts';
import { image } from '../system/support/test-image.ts';

// A stack of ten services that scale to zero, on two nodes. Its networks isolate the pods with policies.

const names = Array.from({ length: 10 }, (_, at) => `web${at}`);
const directory = await mkdtemp(join(tmpdir(), 'berth-wake-'));
const cluster = suiteWithCluster((each) => each.dev('up', '--dcs', '2', '--nodes', '1', '--port', '0'));
afterAll(() => rm(directory, { recursive: true, force: true }));

/** It drops its open requests when it is stopped. */
const application = `
const bodies = [];
let startMs;
require('node:http').createServer(async (request, response) => {
  const body = await require('node:stream/consumers').text(request);
  if (body !== '') bodies.push(body);
  if (request.url === '/slow') await require('node:timers/promises').setTimeout(700);
  response.end(JSON.stringify({ pod: process.env.HOSTNAME, startMs, bodies: request.url === '/bodies' ? bodies : [] }));
}).on('upgrade', (_request, socket) => {
  socket.write('HTTP/1.1 101 Switching Protocols\\r\\nConnection: Upgrade\\r\\nUpgrade: websocket\\r\\nSec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\\r\\n\\r\\n');
  socket.on('error', () => {}).pipe(socket);
}).listen(8080, () => { startMs = performance.now(); });
process.on('SIGTERM', () => process.exit(0));
`;

async function deploy(changes: Readonly<Record<string, object>> = {}) {
  const mounted = { '/node': process.execPath, '/lib': '/lib', '/lib64': '/lib64', '/usr/lib': '/usr/lib' };
  const volumes = Object.entries(mounted).map(([target, source]) => `${realpathSync(source)}:${target}:ro`);
  const serviceOf = (name: string) => ({
    image,
    command: ['/node', '-e', application],
    volumes,
    'x-berth-host': { host: `${name}.test`, port: 8080, https: false },
    'x-berth-autoscale': { min: 0, idle: '0s' },
    ...changes[name],
  });
  const file = join(directory, 'compose.yaml');
  await writeFile(file, JSON.stringify({ services: Object.fromEntries(names.map((name) => [name, serviceOf(name)])) }));
  return cluster.attemptBerth(['stack', 'deploy', '-c', file, 'shop']);
}

interface Reply {
  readonly status: number;
  readonly pod?: string;
  readonly startMs?: number;
  readonly bodies?: readonly string[];
}

function addressOf(node: number): string {
  return cluster.plan.hosts.find(({ name }) => name === `node-${(node % 2) + 1}`)?.address ?? '';
}

async function send(name: string, node = 0, { body = '', path = '/' } = {}): Promise<Reply> {
  const options = { host: addressOf(node), path, method: 'POST', headers: { host: `${name}.test` }, agent: false };
  const [response] = await once(request(options).end(body), 'response');
  const received = await text(response);
  return { status: response.statusCode, ...(response.statusCode === 200 && JSON.parse(received)) };
}

const inShop = (...args: string[]) => cluster.kubectl.run(...args, '-n', 'shop');
const running = async () => (await inShop('get', 'pods', '-o', 'name')).match(/web\d/g) ?? [];
const untilAsleep = (...awake: string[]) => expect.poll(running, { timeout: 180_000, interval: 1000 }).toEqual(awake);

async function sleepReason(name: string): Promise<string | undefined> {
  const { status } = await cluster.kubectl.json<HorizontalPodAutoscaler>('get', 'hpa', name, '-n', 'shop');
  return status?.conditions?.find(({ type }) => type === 'ScaledToZero')?.reason;
}

test('idle services sleep, are healthy, and stay asleep in a repeated deploy', async () => {
  expect(await deploy()).toMatchObject({ code: 0 });
  expect(await inShop('get', 'networkpolicies', '-o', 'name')).not.toBe('');
  await untilAsleep();
  expect(await deploy()).toMatchObject({ code: 0, stdout: expect.stringContaining('Sleeping') });
  expect(await running()).toEqual([]);
  expect(await cluster.berth('status')).toContain('Sleeping: deployment shop/web0');
  expect(await cluster.berth('stack', 'ps', 'shop')).toMatch(/web0 +ready +Sleeping/);
  expect(await cluster.berth('get', 'deployments', '-n', 'shop')).toMatch(/web0 +Sleeping/);
  expect(await inShop('describe', 'ingress', 'web0-ingress')).toMatch(/ingress-status: Served$/m);
});

test('20 wakes answer their first request, change no route status, and lose no packet to a policy', async () => {
  const overheads: number[] = [];
  const routeVersions = () => inShop('get', 'ingresses', '-o', 'jsonpath={.items[*].metadata.resourceVersion}');
  const versions = await routeVersions();
  for (const round of [0, 1]) {
    await untilAsleep();
    for (const [at, name] of names.entries()) {
      const beganMs = performance.now();
      const { startMs = 0, status } = await send(name, at + round);
      expect(status).toBe(200);
      overheads.push(Math.round(performance.now() - beganMs - startMs));
    }
  }
  overheads.sort((a, b) => a - b);
  process.stdout.write(`first response after the application's start, in ms: ${overheads.join(' ')}\n`);
  record({ what: "wake, without the application's start: median" }, overheads[9] ?? 0);
  record({ what: "wake, without the application's start: 19 of 20" }, overheads[18] ?? 0);
  expect(await cluster.berth('network', 'policies', '-n', 'shop')).not.toContain('DENIED BY');
  expect(await inShop('describe', 'hpa', 'web0')).toContain('Woken because Ingress shop/web0-ingress has a request');
  expect(await routeVersions()).toBe(versions);
});

test('500 POSTs arrive once each, across a reload and a change of the leader', async () => {
  await untilAsleep();
  const leader = await cluster.leader();
  for (const node of ['node-1', 'node-2']) await cluster.kubectl.run('cordon', node);
  await cluster.killProcess(leader);
  const bodies = Array.from({ length: 500 }, (_, at) => `order ${at}`);
  const replies = Promise.all(bodies.map((body, at) => send('web0', at, { body })));
  await cluster.start(leader);
  await expect.poll(() => sleepReason('web0')).toBeOneOf(['Starting', 'WakeFailed']);
  await inShop('create', 'ingress', 'other', '--class', 'berth', '--rule', 'other.test/*=missing:80');
  for (const node of [0, 1]) await expect.poll(async () => (await send('other', node)).status).not.toBe(404);
  for (const node of ['node-1', 'node-2']) await cluster.kubectl.run('uncordon', node);
  expect(new Set((await replies).map(({ status }) => status))).toEqual(new Set([200]));
  expect((await send('web0', 0, { path: '/bodies' })).bodies?.toSorted()).toEqual(bodies.toSorted());
  await inShop('delete', 'ingress', 'other');
});

test('an open WebSocket prevents sleep, also after a reload', async () => {
  const socket = connect(80, addressOf(0)).setEncoding('utf8');
  using _closing = { [Symbol.dispose]: () => void socket.destroy() };
  const exchange = async (sent: string) => {
    socket.write(sent);
    return (await once(socket, 'data'))[0];
  };
  const upgrade = 'GET / HTTP/1.1\r\nHost: web1.test\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n';
  expect(await exchange(`${upgrade}Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n`)).toContain(' 101 ');
  await inShop('create', 'ingress', 'other', '--class', 'berth', '--rule', 'other.test/*=missing:80');
  // Another service is woken and falls asleep twice meanwhile.
  for (const node of [0, 1]) {
    await send('web2', node);
    await untilAsleep('web1');
  }
  expect([await exchange('frame'), await sleepReason('web1')]).toEqual(['frame', 'Requests']);
  await inShop('delete', 'ingress', 'other');
  socket.destroy();
  await untilAsleep();
});

test('no request fails in 100 races with the scale-down', async () => {
  const [{ path }] = kubectlPrograms();
  const template = 'jsonpath={.metadata.name} {.spec.replicas}{"\\n"}';
  const args = ['--kubeconfig', cluster.kubeconfig, 'get', 'deployments', '-n', 'shop', '--watch', '-o', template];
  const watch = spawn(path, args, { stdio: ['ignore', 'pipe', 'ignore'] });
  using _watching = { [Symbol.dispose]: () => void watch.kill() };
  const counts = new Map<string, number>();
  const pods = new Map<string, string | undefined>();
  const race = async (name: string, number: number): Promise<void> => {
    const before = pods.get(name);
    // The requests span the removal of the endpoint and the pod's stop signal.
    const replies = await Promise.all(
      [0, 10, 25, 50, 100, 200, 400].map((ms, at) =>
        sleep(ms + (number % 10)).then(() => send(name, at + number, { path: '/slow' })),
      ),
    );
    for (const { pod, status } of replies) {
      const result = status === 200 ? (pod === before ? 'old pod' : 'new pod') : `status ${status}`;
      counts.set(result, (counts.get(result) ?? 0) + 1);
    }
    pods.set(name, replies.at(-1)?.pod);
  };
  const races: Promise<void>[] = [];
  const waking = (async () => {
    for (const name of names) pods.set(name, (await send(name)).pod);
  })();
  const awake = new Set<string>();
  for await (const line of createInterface(watch.stdout)) {
    const [name = '', replicas] = line.split(' ');
    if (replicas !== '0') awake.add(name);
    else if (awake.delete(name) && races.push(race(name, races.length)) === 100) break;
  }
  await Promise.all([waking, ...races]);
  process.stdout.write(`responses in ${races.length} races: ${JSON.stringify([...counts])}\n`);
  expect([races.length, [...counts.keys()].filter((result) => result.startsWith('status'))]).toEqual([100, []]);
});

test('a new revision wakes its service, and one that cannot start is a problem', async () => {
  await untilAsleep();
  expect(await deploy({ web3: { command: ['sh', '-c', 'exit 1'] } })).toMatchObject({ code: 1 });
  expect((await send('web3')).status).toBe(503);
  expect(await sleepReason('web3')).toBe('WakeFailed');
  const { code, stdout } = await cluster.attemptBerth(['status']);
  expect([code, stdout]).toEqual([1, expect.stringContaining('its workload cannot be woken')]);
});
