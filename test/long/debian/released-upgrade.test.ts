// Requires: root, docker, dockerd, busybox, kubectl, ip, nft, iptables, conntrack, haproxy, rsync, curl, openssl, dpkg-deb, git

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type VolumeCopies, volumeCopiesOf } from '@berth/api/volume-copy';
import { afterAll, expect, test } from 'vitest';
import { devDirectory } from '../../../packages/cli/src/dev/cluster-state.ts';
import { describePackage } from '../../../packages/upgrade/src/package-file.ts';
import { suiteWithCluster } from '../../system/support/cluster-suite.ts';
import { attempt, root, run } from '../../system/support/command.ts';
import { containerRuns } from '../../system/support/docker.ts';
import { runOnHost } from '../../system/support/host-shell.ts';
import { spreadOver } from '../../system/support/manifests.ts';
import { copyTestImages, image } from '../../system/support/test-image.ts';
import { upgradeStatus } from '../../system/support/upgrade.ts';
import { WritingDatabase } from '../volumes/writing-database.ts';
import { currentPackage, lastRelease, releasedPackage } from './packages.ts';

// The package of the last release creates three servers and three nodes, and its command upgrades them.

const nodes = ['node-1', 'node-2', 'node-3'];
const [stable, canary, refused] = ['200', '202', '401'];
const home = mkdtempSync(join(tmpdir(), 'berth-released-upgrade-'));
const program = join(home, 'installed/usr/bin/berth');
const packages = { released: '', current: '' };
afterAll(() => {
  rmSync(home, { recursive: true, force: true });
  database.removeAcknowledgements();
});

const cluster = suiteWithCluster(async (each) => {
  packages.released = await releasedPackage(lastRelease.commit);
  packages.current = await currentPackage(home);
  await run('dpkg-deb', ['--extract', packages.released, join(home, 'installed')]);
  await berth('dev', 'up', '--isolated', '--dcs', '3', '--nodes', '1', '--port', '0');
  await copyTestImages(nodes.map((name) => each.engineSocket(name)));
});
const { environment: env, kubectl } = cluster;
const database = new WritingDatabase(cluster);
const berth = (...args: string[]): Promise<string> => run(program, args, { env, timeoutMs: 900_000 });
const rolloutStatus = () => attempt(program, ['rollout', 'status', 'deployment/web', '--timeout', '100s'], { env });
const standby = async (): Promise<VolumeCopies['standby']> =>
  volumeCopiesOf(JSON.parse(await kubectl.run('get', '--raw', database.volumePath))).standby;

/** Releases a revision whose page has this status code. */
async function release(status: string): Promise<void> {
  const script = [
    'mkdir -p /tmp/www/cgi-bin; cd /tmp/www; touch healthz',
    `printf '#!/bin/sh\\nprintf "HTTP/1.0 ${status} X\\\\r\\\\n\\\\r\\\\n"\\n' > cgi-bin/page; chmod +x cgi-bin/page`,
    "trap 'sleep 1; exit 0' TERM; httpd -f -p 8080 & wait",
  ];
  const readinessProbe = { httpGet: { path: '/healthz', port: 8080 }, timeoutSeconds: 5 };
  const labels = { app: 'web' };
  const spec = {
    containers: [{ name: 'web', image, command: ['sh', '-c', script.join('\n')], readinessProbe }],
    topologySpreadConstraints: [spreadOver('kubernetes.io/hostname', 'web')],
  };
  await kubectl.apply({
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'web', annotations: { 'berth.dev/canary': '20%:manual', 'berth.dev/auto-rollback': '5s' } },
    spec: { replicas: 3, selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  });
}

const clients = {
  user: "-H 'host: web.test' --user user:test",
  stranger: "-H 'host: web.test'",
  customer: "-H 'host: stack.test'",
};
type Client = keyof typeof clients;

/** The status codes of 20 requests to the ingress of each node, each on a new connection. */
async function statuses(client: Client): Promise<readonly string[]> {
  const addresses = cluster.plan.hosts.filter(({ name }) => nodes.includes(name)).map(({ address }) => address);
  const urls = Array(20).fill(`'http://{${addresses.join(',')}}/cgi-bin/page'`);
  const options = `-H 'connection: close' ${clients[client]}`;
  const commands = `curl -s --noproxy '*' --max-time 10 --rate 20/s -w '<%{http_code}>' ${options} ${urls.join(' ')} || true`;
  const output = await runOnHost(cluster.plan, 'node-2', { commands, env: { PATH: process.env['PATH'] } });
  return output.match(/(?<=<)\d{3}(?=>)/g) ?? ['no output'];
}

const distinct = (codes: readonly string[]): readonly string[] => [...new Set(codes)].sort();

/** Runs `work` while all clients send requests, and returns the status codes that each has received. */
async function underTraffic(work: () => Promise<void>): Promise<Record<Client, readonly string[]>> {
  let isWorking = true;
  const request = async (client: Client): Promise<readonly string[]> => {
    const codes: string[] = [];
    while (isWorking) codes.push(...(await statuses(client)));
    const counts = distinct(codes).map((code) => `${codes.filter((each) => each === code).length} × ${code}`);
    process.stdout.write(`responses to the ${client}: ${counts.join(', ')}\n`);
    return distinct(codes);
  };
  const working = work().finally(() => {
    isWorking = false;
  });
  const [user, stranger, customer] = await Promise.all([
    request('user'),
    request('stranger'),
    request('customer'),
    working,
  ]);
  return { user, stranger, customer };
}

async function runningContainers(): Promise<readonly string[]> {
  const lists = await Promise.all(
    nodes.flatMap((name) => ['default', 'notes'].map((namespace) => cluster.engineOf(name).runningOf({ namespace }))),
  );
  return containerRuns(lists.flat());
}

/** The number of rows in the complete standby copy. */
async function rowsOnStandby(): Promise<number> {
  const { complete, nodeName = '' } = (await standby()) ?? {};
  const file = join(devDirectory(cluster.directory).dataOf(nodeName), 'volumes', complete?.directory ?? '', 'rows');
  return readFileSync(file, 'utf8').split('\n').length - 1;
}

const current = (...args: string[]): Promise<string> => run(join(root, 'berth'), args, { env, timeoutMs: 900_000 });
const deployStack = ['stack', 'deploy', 'notes', '-c', join(import.meta.dirname, 'running-stack.yaml')];

const deployWaiting = ['stack', 'deploy', 'jobs', '-c', join(import.meta.dirname, 'waiting-stack.yaml')];
const releasePhases = async (): Promise<readonly string[]> =>
  (await kubectl.run('get', 'stackreleases', '-n', 'jobs', '-o', 'jsonpath={.items[*].status.phase}')).split(' ');

/**
 * One version begins a release and applies the package of the other, which must finish that release, and then deploys
 * the other stack. Returns the containers from before that deploy.
 */
async function changePackage(name: keyof typeof packages): Promise<readonly string[]> {
  const [before, after] = name === 'current' ? [berth, current] : [current, berth];
  await before('stack', 'env', 'set', 'jobs', `STEP=${name}`);
  await before(...deployWaiting, '--no-wait');
  await expect.poll(() => kubectl.run('get', 'pods', '-n', 'jobs')).toMatch(/^migrate\S* .* Running /m);
  await before('upgrade', 'apply', packages[name]);
  const stepOfWorker = () => after('stack', 'exec', 'jobs', 'worker', 'sh', '-c', 'echo $STEP');
  expect(await stepOfWorker()).not.toContain(name);
  await after('stack', 'exec', 'jobs', 'gate', 'touch', `/tmp/open/${name}`);
  await expect.poll(() => releasePhases().then(distinct), { interval: 1_000 }).toEqual(['Succeeded']);
  expect(await stepOfWorker()).toContain(name);
  const containers = await runningContainers();
  await after(...deployStack);
  return containers;
}

test('the released cluster gets a stack, a waiting canary, a standby copy and a protected route', async () => {
  await berth('stack', 'env', 'set', 'notes', 'MODE=production');
  await berth('stack', 'env', 'set', 'jobs', 'STEP=first');
  await Promise.all([database.create(), release(stable), berth(...deployStack), berth(...deployWaiting)]);
  const copies = ['berth.dev/standby-interval=20s', 'berth.dev/failover-after=2m'];
  await kubectl.run('annotate', 'pvc', database.claim, ...copies);
  await kubectl.run('expose', 'deployment', 'web', '--port=80', '--target-port=8080');
  const hash = await run('openssl', ['passwd', '-5', 'test']);
  await kubectl.run('create', 'secret', 'generic', 'users', `--from-literal=auth=user:${hash}`);
  const protection = ['auth-type=basic', 'auth-secret=users'].map(
    (setting) => `--annotation=nginx.ingress.kubernetes.io/${setting}`,
  );
  await kubectl.run('create', 'ingress', 'web', '--class=berth', '--rule=web.test/*=web:80', ...protection);
  expect(await rolloutStatus()).toMatchObject({ code: 0 });
  await release(canary);
  expect(await rolloutStatus()).toMatchObject({ code: 5 });
  await expect.poll(() => statuses('user').then(distinct)).toEqual([stable, canary]);
  await expect.poll(() => statuses('customer').then(distinct)).toEqual(['200']);
  await expect.poll(standby, { interval: 1_000 }).toMatchObject({ fence: { isConfirmed: true } });
});

test.each(['current', 'released'] as const)(
  'the change to the %s package finishes a release, and keeps the stack, its settings, the canary, the standby copy, the protection and all containers',
  async (name) => {
    const [containers, before] = await Promise.all([runningContainers(), standby()]);
    const responses = await underTraffic(async () => {
      expect.soft(await changePackage(name)).toEqual(containers);
      await database.untilWriting();
      await expect.poll(rowsOnStandby, { interval: 1_000 }).toBeGreaterThan(database.acknowledged().length);
    });

    const { version } = (await describePackage(packages[name])).build;
    expect((await upgradeStatus(cluster)).machines.map((machine) => machine.version)).toEqual(Array(6).fill(version));
    expect.soft(responses).toEqual({ user: [stable, canary], stranger: [refused], customer: ['200'] });
    // The deploy restarts only `front`, whose stored value 0.6.0 has in the pod, and later releases in a Secret.
    const running = await runningContainers();
    expect.soft(containers.filter((each) => !running.includes(each))).toHaveLength(1);
    expect.soft(await standby()).toMatchObject({ nodeName: before?.nodeName, fence: { isConfirmed: true } });
    expect.soft(await rolloutStatus()).toMatchObject({ code: 5 });
    expect(distinct(await statuses('user'))).toEqual([stable, canary]);
  },
);

test('afterwards the released servers finish the canary, and the volume has every row', async () => {
  await berth('rollout', 'promote', 'deployment/web');
  await expect.poll(rolloutStatus).toMatchObject({ code: 0 });
  await expect.poll(() => statuses('user').then(distinct)).toEqual([canary]);
  const rows = database.acknowledged();
  expect((await database.stored()).slice(0, rows.length)).toEqual(rows);
});
