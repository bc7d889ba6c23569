// Requires: root, busybox, curl, docker, dpkg-deb, git, ip, mmdebstrap, ssh

// It also needs Debian 12, whose packages it downloads for the image. The tests are the steps in the life of one stack.

import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type PersistentVolumeClaim, standbyTimeMs } from '@berth/api';
import type { HealthResponse } from '@berth/api/health';
import { realWorld } from '@berth/world';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { makePackageImage } from '../../images/package-image.ts';
import { attempt } from '../../system/support/command.ts';
import { until } from '../../system/support/waiting.ts';
import { createLan } from './debian-root.ts';
import { bootNamespaceMachine, type NamespaceMachine } from './namespace-machine.ts';
import { berth, openWorkstation, type Workstation } from './workstation.ts';

const host = 'shop.example.com';
const baseImage = 'berth.test/survival-base:1';
const withinMs = 300_000;
const answerMs = 60_000;
const resources = new AsyncDisposableStack();
const machines: NamespaceMachine[] = [];
/** The machines in the DNS records, to which the traffic goes. */
const published = new Set<NamespaceMachine>();
/** When each write was acknowledged. A failover removes those that it has announced as lost. */
const acknowledged = new Map<string, number>();
let user: Workstation;
let hostsFile: string;
let access: string;
let failovers = 0;

beforeAll(async () => {
  await makePackageImage(baseImage, ['postgresql-15', 'redis-server', 'python3-psycopg2', 'python3-redis']);
  resources.defer(async () => void (await attempt('docker', ['image', 'rm', '--force', baseImage])));
  const lan = resources.use(await createLan());
  user = resources.use(await openWorkstation(lan));
  cpSync(join(import.meta.dirname, 'surviving-stack'), user.home, { recursive: true });
  // `ip netns exec` shows the files of this directory in `/etc`.
  const directory = `/etc/netns/${lan.namespace}`;
  mkdirSync(directory, { recursive: true });
  resources.defer(() => rmSync(directory, { recursive: true }));
  hostsFile = join(directory, 'hosts');
  for (const [index, name] of ['first', 'second', 'third'].entries()) {
    const settings = { lan, shared: join(user.home, 'site'), key: user.key, files: {} };
    const machine = resources.use(await bootNamespaceMachine({ name, address: `10.99.0.${11 + index}` }, settings));
    await machine.shell('ufw logging off; ufw allow 22/tcp; ufw --force enable');
    machines.push(machine);
  }
});
afterAll(() => resources.disposeAsync());

function get({ address }: NamespaceMachine, path: string): Promise<string> {
  return user.run(
    'curl',
    '--silent',
    '--fail',
    '--max-time',
    '5',
    '--header',
    `Host: ${host}`,
    `http://${address}${path}`,
  );
}

async function addServer(machine: NamespaceMachine): Promise<string> {
  const output = await user.run(berth, 'server', 'add', `debian@${machine.address}`, ...user.addFlags);
  published.add(machine);
  const records = [...published].map(({ address }) => `${address} ${host}\n`);
  writeFileSync(hostsFile, `127.0.0.1 localhost\n${records.join('')}`);
  return output;
}

/** Writes through the published machines in turn, until the resources are disposed. */
function startTraffic(): void {
  let count = 0;
  const write = async (id: number): Promise<void> => {
    const machine = [...published][id % published.size];
    const answer = machine && (await get(machine, `/write/${id}`).catch(() => undefined));
    if (answer === `${id}`) acknowledged.set(answer, Date.now());
  };
  resources.use(realWorld.timers.every(500, () => void write(count++)));
}

/** The arguments of a command that Berth has printed. */
function printedCommand(text: string, start: string): readonly string[] {
  const [command = ''] =
    new RegExp(`berth ${start} [\\w-]+`).exec(text) ?? expect.fail(`no berth ${start} in: ${text}`);
  return command.split(' ').slice(1);
}

async function untilProtected(): Promise<void> {
  const sinceMs = Date.now();
  await until({
    what: 'every volume has a new standby copy',
    withinMs,
    poll: async (): Promise<readonly PersistentVolumeClaim[]> =>
      JSON.parse(await user.run(berth, 'get', 'pvc', '-n', 'shop', '-o', 'json')).items,
    condition: (claims) => claims.length === 3 && claims.every((claim) => (standbyTimeMs(claim) ?? 0) > sinceMs),
  });
}

/** Every acknowledged write is in each volume, unless it is later than the time that a failover has announced. */
async function expectWrites(machine: NamespaceMachine, announcement = ''): Promise<void> {
  const written = [...acknowledged];
  const state: Readonly<Record<string, readonly string[]>> = JSON.parse(await get(machine, '/state'));
  for (const [volume, ids] of Object.entries(state)) {
    const time = new RegExp(`^${volume} .*all writes since (\\S+)$`, 'm').exec(announcement)?.[1];
    const lost = written.filter(([id]) => !ids.includes(id));
    const unannounced = lost.filter(([, atMs]) => time === undefined || atMs < Date.parse(time));
    expect(unannounced, `the writes that ${volume} has lost`).toEqual([]);
    for (const [id] of lost) acknowledged.delete(id);
  }
  expect(acknowledged.size).toBeGreaterThan(0);
}

/** As a pipeline on a clean machine, which knows only its first value and DNS. */
async function deployFromPipeline(version: string): Promise<void> {
  const home = mkdtempSync(join(user.home, 'p'));
  const variables = [`BERTH_ACCESS=${access}`, `HOME=${home}`, `XDG_CACHE_HOME=${home}`, 'RESOLV_MULTI=on'];
  await user.run('env', ...variables, `VERSION=${version}`, berth, 'stack', 'deploy', 'shop', '--yes');
}

test('one machine with a stack grows to three under traffic, and the stack is protected', async () => {
  const [first, second, third] = machines as [NamespaceMachine, NamespaceMachine, NamespaceMachine];
  await addServer(first);
  await user.run(berth, 'stack', 'deploy', 'shop');
  access = (await user.run(berth, 'user', 'add', 'ci-shop', '--deploy', 'shop')).trim();
  startTraffic();
  await addServer(second);
  await user.run(berth, ...printedCommand(await addServer(third), 'stack protect'), '--interval', '1m');
  await untilProtected();
  await expectWrites(third);
});

test.each([0, 1, 2])('the stack survives the loss of machine %i', async (index) => {
  const lost = machines[index] ?? expect.unreachable();
  const other = machines[(index + 1) % machines.length] ?? expect.unreachable();
  // Each loss must be that of the stack's data, wherever the last failover has left it.
  await user.run(berth, 'stack', 'move', 'shop', '--to', lost.name);
  await expectWrites(other);
  await untilProtected();
  await lost.cutPower();
  const action = await until({
    what: 'the problem of the node names a failover',
    withinMs,
    async poll() {
      const { problems }: HealthResponse = JSON.parse((await user.attempt(berth, 'status', '-o', 'json')).stdout);
      return problems.find(({ code }) => code === 'NodeNotReady')?.action ?? '';
    },
    condition: (text) => text.includes('berth node failover'),
  });
  const poll = () => get(other, '/');
  const [output] = await Promise.all([
    user.run(berth, ...printedCommand(action, 'node failover'), '--yes'),
    until({ what: 'the site answers', withinMs: answerMs, poll, condition: Boolean }),
  ]);
  expect(output).toContain(`Remove the DNS records of ${host} that point to ${lost.name}`);
  published.delete(lost);
  await expectWrites(other, output);
  expect((await user.run(berth, 'stack', 'history', 'shop')).match(/^failover from/gm)).toHaveLength(++failovers);

  const version = `after-${lost.name}`;
  await deployFromPipeline(version);
  await until({ what: 'the new release serves', withinMs, poll, condition: (text) => text === version });
  await lost.bootAgain();
  await until({ what: `${lost.name} serves again`, withinMs, poll: () => get(lost, '/'), condition: Boolean });
  published.add(lost);
});
