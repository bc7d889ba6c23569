// Requires: root, docker, busybox, kubectl, ip, nft, iptables, conntrack, haproxy, rsync, mkfs.xfs, postgres, pg_amcheck, mariadbd, sqlite3

// Does to two databases what Berth can do to a container, while they write and all CPUs are saturated. The tests run in
// order. CAPTURES sets another number of captures.

import { spawn } from 'node:child_process';
import { join } from 'node:path';
import type { Pod } from '@berth/api';
import { runningDatabases } from '@berth/api/databases';
import { beforeAll, expect, test } from 'vitest';
import { CgroupFreezer } from '../../../packages/node-agent/src/cgroup/cgroup-freezer.ts';
import { ContainerCgroups } from '../../../packages/node-agent/src/cgroup/container-cgroups.ts';
import { HostCommands } from '../../../packages/node-agent/src/host/host-commands.ts';
import { root } from '../../system/support/command.ts';
import { until } from '../../system/support/waiting.ts';
import { fileOf, type LoadedDatabase, loadedDatabases } from './loaded-databases.ts';
import { forEach, SaturatedDatabases, withinMs } from './saturated-suite.ts';

const captures = Number(process.env['CAPTURES'] ?? 500);
const capturesPerBatch = 25;
const pauseLimitMs = 5_000;

const databases = new SaturatedDatabases({ flags: ['--dcs', '1', '--nodes', '1', '--loop-file'], fileOf });
const { cluster, resources } = databases;

/** The length of each pause of a database, as the kernel shows it. The last one may still be growing. */
const pausesMs = new Map<LoadedDatabase, number[]>();

async function watchPauses(database: LoadedDatabase): Promise<void> {
  const id =
    (await databases.podOf(database)).status?.containerStatuses?.[0]?.containerID?.replace('docker://', '') ?? '';
  const cgroup = await new ContainerCgroups({ commands: new HostCommands(undefined) }).of(id);
  const [freezer, lengths] = [resources.use(new CgroupFreezer(cgroup)), [] as number[]];
  pausesMs.set(database, lengths);
  let sinceMs: number | undefined;
  const sample = (): void => {
    const isPaused = ['frozen', 'freezing'].includes(freezer.state());
    if (isPaused && sinceMs === undefined) lengths.push(0);
    sinceMs = isPaused ? (sinceMs ?? performance.now()) : undefined;
    if (sinceMs !== undefined) lengths[lengths.length - 1] = performance.now() - sinceMs;
  };
  resources.use(setInterval(sample, 5));
}

/** Takes snapshots of the volume, one after the other, and resolves with the number of those that succeeded. */
async function capture({ stack }: LoadedDatabase, count: number): Promise<number> {
  const kubectl = cluster.kubectl.in(stack);
  // The snapshots of the last batch may still be there.
  const batch = crypto.randomUUID().slice(0, 8);
  const snapshotOf = (index: number) => ({
    ...{ apiVersion: 'snapshot.storage.k8s.io/v1', kind: 'VolumeSnapshot' },
    metadata: { name: `capture-${batch}-${index}`, labels: { batch } },
    spec: { source: { persistentVolumeClaimName: 'data' } },
  });
  type Snapshots = { readonly items: readonly { readonly status?: { readyToUse?: boolean; error?: object } }[] };
  await kubectl.apply(...Array.from({ length: count }, (_, index) => snapshotOf(index)));
  const { items } = await until({
    what: `${count} snapshots of ${stack} have ended`,
    withinMs,
    poll: () => kubectl.json<Snapshots>('get', 'volumesnapshots', '-l', `batch=${batch}`),
    condition: (list) => list.items.every(({ status }) => status?.readyToUse === true || status?.error !== undefined),
  });
  for (const { status } of items) if (status?.error) process.stdout.write(`${JSON.stringify(status.error)}\n`);
  await kubectl.run('delete', 'volumesnapshots', '--all', '--wait=false');
  return items.filter(({ status }) => status?.readyToUse).length;
}

/** It was also never paused a second too long. */
async function expectUndisturbed(database: LoadedDatabase): Promise<void> {
  expect(Math.max(0, ...(pausesMs.get(database) ?? []))).toBeLessThan(pauseLimitMs + 1_000);
  await databases.expectUndisturbed(database);
}

beforeAll(() => forEach(watchPauses));

const wanted = Math.ceil(captures / loadedDatabases.length);
const batches = Array.from({ length: Math.ceil(wanted / capturesPerBatch) }, (_, index) => index * capturesPerBatch);
const succeeded = new Map<LoadedDatabase, number>();

test.each(batches)('further captures and slow health checks disturb no database, after %i of each', async (taken) => {
  await forEach(async (database) => {
    const count = await capture(database, Math.min(capturesPerBatch, wanted - taken));
    succeeded.set(database, (succeeded.get(database) ?? 0) + count);
    await expectUndisturbed(database);
  });
});

test('most captures have paused their database and have succeeded', () => {
  for (const database of loadedDatabases) {
    const [count = 0, lengths = []] = [succeeded.get(database), pausesMs.get(database)];
    const pauses = `${lengths.length} pauses of at most ${Math.round(Math.max(...lengths))} ms`;
    const rows = databases.acknowledged(database).length;
    process.stdout.write(`${database.stack}: ${count} of ${wanted} captures succeeded, ${pauses}, ${rows} rows\n`);
    expect(Math.min(count, lengths.length)).toBeGreaterThan(wanted * 0.8);
  }
});

test('the databases are recognized, and their failing checks are reported', async () => {
  const found = await forEach(async (database) => runningDatabases(await databases.podOf(database)));
  expect(found).toMatchObject([
    [{ container: 'db', kind: { name: 'postgresql' }, directory: '/var/lib/postgresql/data' }],
    [{ container: 'db', kind: { name: 'mysql' }, directory: '/var/lib/mysql' }],
  ]);
  await forEach(({ stack }) =>
    until({
      what: `stack ps reports the check of ${stack}`,
      withinMs,
      poll: () => cluster.attemptBerth(['stack', 'ps', stack]),
      condition: ({ stderr }) => /timed out.*does not restart it, because it runs/.test(stderr),
    }),
  );
});

test('the command of a lost client is ended without disturbing a database', async () => {
  await forEach(async (database) => {
    const script = 'while :; do /bin/sleep 4321 | cat; done';
    const args = ['stack', 'exec', '-T', database.stack, 'db', 'sh', '-c', script];
    using client = spawn(join(root, 'berth'), args, { env: { ...process.env, ...cluster.environment } });
    const poll = () => cluster.berth('stack', 'exec', '-T', database.stack, 'db', 'ps');
    await until({ what: 'the command runs', withinMs, poll, condition: (list) => list.includes('4321') });
    client.kill('SIGKILL');
    await until({ what: 'the command has ended', withinMs, poll, condition: (list) => !list.includes('4321') });
    await expectUndisturbed(database);
  });
});

test('an agent that is killed during captures disturbs no database', async () => {
  const countPauses = (): number => [...pausesMs.values()].flat().length;
  const [before, { pid = expect.unreachable() }] = [countPauses(), await cluster.host('node-1')];
  const capturing = forEach((database) => capture(database, 3));
  await new Promise<void>((resolve) => resources.use(setInterval(() => countPauses() > before && resolve(), 1)));
  process.kill(pid, 'SIGKILL');
  await until({ what: 'the agent starts', withinMs, poll: () => cluster.start('node-1'), condition: () => true });
  await capturing;
  await forEach(expectUndisturbed);
});

test('a restart, a stop and a start shut each database down cleanly', async () => {
  await forEach(async (database) => {
    const { stack } = database;
    const untilRunning = (isNew: (pod: Pod) => boolean) =>
      until({
        what: `the database of ${stack} runs again`,
        withinMs,
        poll: () => databases.podOf(database),
        condition: (pod) => isNew(pod) && pod.status?.containerStatuses?.[0]?.started === true,
      });
    await cluster.berth('stack', 'restart', stack, 'db', '--no-wait');
    const { metadata } = await untilRunning(({ status }) => status?.containerStatuses?.[0]?.restartCount === 1);
    await databases.expectIntact(database);
    await cluster.berth('stack', 'stop', stack, 'db');
    await cluster.berth('stack', 'start', stack, 'db', '--no-wait');
    await untilRunning((pod) => pod.metadata.uid !== metadata.uid);
    await databases.expectIntact(database);
  });
});
