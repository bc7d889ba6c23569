// Requires: root, restic, rsync, mkfs.ext4

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, existsSync, readdirSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import type { Pod } from '@berth/api';
import { type CopiedVolume, Repository } from '@berth/restic';
import { eventually, temporaryDirectory, until } from '@berth/testing';
import { realWorld, VirtualWorld } from '@berth/world';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type TestPod, testCaptures, testSpace } from '../../../test/support/node-agent/capture-fixture.ts';
import { hostDirectory } from '../../../test/support/node-agent/host-directory.ts';
import { mountLoopDisk } from '../../../test/support/node-agent/loop-disk.ts';
import { VolumeTasks } from '../../node-agent/src/backup/volume-tasks.ts';
import { HostCommands } from '../../node-agent/src/host/host-commands.ts';
import { hostView } from '../../node-agent/src/volume/capture/host-view.ts';
import { PodDirectories } from '../../node-agent/src/volume/pod-directories.ts';
import { run } from './backup-fixture.ts';
import { useCheapKeys } from './cheap-restic-keys.ts';

// An agent backs up a volume with hooks from a small ext4 disk, with real restic.

const stack = new AsyncDisposableStack();
const { signal } = new AbortController();
/** The clock of the time limit between the hooks. */
const world = new VirtualWorld({ seed: 1 });
const fill = 'fallocate -l 6M rows';
let dataDir: string;
let repository: Repository;
const inVolume = (name = ''): string => join(dataDir, 'volumes', 'data', name);
const resticHost = () => ({ world: realWorld, temporaryDirectory: join(dataDir, 'temporary') });

beforeAll(async () => {
  dataDir = stack.use(await temporaryDirectory('no-space')).path;
  stack.use(await mountLoopDisk(join(dataDir, 'volumes'), 'ext4', 12));
  repository = new Repository(resticHost(), { url: join(dataDir, 'target'), password: 'p', credentials: {} }, signal);
  await repository.create();
  await useCheapKeys(repository.access.url, ['p']);
});

afterAll(() => stack.disposeAsync());

function tasksFor(pods: readonly TestPod[]): VolumeTasks {
  const done = async (): Promise<void> => undefined;
  return new VolumeTasks({
    commands: new HostCommands(undefined),
    mounts: async () => [],
    space: testSpace(dataDir),
    captures: testCaptures(dataDir, () => pods, { world }),
    directories: new PodDirectories({ root: '', dataDir, runtimeDir: dataDir }),
    ...{ disk: { mark: done, require: done }, sync: done, applyQuota: done, runningPods: () => [] },
    restic: resticHost(),
    removeTree: (path) => rm(path, { recursive: true }),
  });
}

function backupTask() {
  const volumes = [{ claim: 'data', directory: 'data' }];
  return { kind: 'backup', repository: repository.access, namespace: 'shop', tags: [], volumes } as const;
}

async function backUp(scripts: { before?: string; pre?: string }, progress: (text: string) => void = () => undefined) {
  await run('sh', ['-ec', `rm -rf "$0"; mkdir "$0"; cd "$0"; ${scripts.before ?? ''}`, inVolume()]);
  const hook = (script: string): string => JSON.stringify(['sh', '-ec', `cd ${inVolume()}; ${script}`]);
  const annotations = {
    'pre-backup.berth.dev/db': hook(`echo all rows >dump; ${scripts.pre ?? ''}`),
    'post-backup.berth.dev/db': hook('mv dump resumed'),
  };
  const pod = { metadata: { name: 'db', annotations } } as unknown as Pod;
  const tasks = tasksFor([{ pod, containers: new Map([['db', 'id']]) }]);
  const [copy] = (await tasks.run(backupTask(), { signal, progress })) as [CopiedVolume];
  return { ...copy, dump: await repository.read(copy.snapshot, '/data/dump') };
}

test.each([
  ['from the start', { before: fill }],
  ['after the pre hook', { pre: fill }],
])('without space %s, the backup is consistent and has the dump that the post hook removes', async (_when, scripts) => {
  expect(await backUp(scripts)).toMatchObject({ dump: 'all rows\n', isConsistent: true });
  expect(existsSync(inVolume('resumed'))).toBe(true);
});

test('a host directory that is too large for a capture is read in place, and is consistent unless it changes', async () => {
  const path = join(dataDir, 'library');
  const files = 'fallocate -l 20M large; echo photos >index; mkdir cache; echo a >cache/a';
  await run('sh', ['-ec', `rm -rf "$0"; mkdir -p "$0" "$1"; cd "$1"; ${files}`, inVolume(), path]);
  const hostRules = { written: [], excluded: [`${path}/cache`], targets: [] };
  const task = { ...backupTask(), hostRules, volumes: [{ claim: 'data', directory: 'data', hostPaths: [path] }] };
  const backUpWriting = async (name: string) => {
    const progress = (text: string) => text === 'copying' && appendFileSync(join(path, name), 'more');
    return ((await tasksFor([]).run(task, { signal, progress })) as [CopiedVolume])[0];
  };
  const copy = await backUpWriting('index');
  const snapshot = copy.hostDirectories?.[0]?.snapshot ?? '';
  expect(await repository.read(snapshot, '/files/index')).toBe('photos\n');
  expect(await repository.list(snapshot, '/files/cache', 9)).toHaveLength(1);
  expect(copy).toMatchObject({ isConsistent: false, inconsistency: expect.stringContaining(`files in ${path}`) });
  // The times of recent changes prove nothing.
  await eventually(async () => expect((await backUpWriting('cache/a')).isConsistent).toBe(true));
});

test('without a capture, restic reads a single file itself', async () => {
  const path = join(dataDir, "large 'file'");
  await run('sh', ['-ec', 'fallocate -l 20M "$0"', path]);
  const task = { ...backupTask(), volumes: [{ claim: 'data', directory: 'data', hostPaths: [path] }] };
  const [copy] = (await tasksFor([]).run(task, { signal, progress: () => undefined })) as [CopiedVolume];
  expect(copy).toMatchObject({ isConsistent: false, hostDirectories: [{ bytes: 20 * 2 ** 20, isFile: true }] });
});

test('a link that appears after the check of a host directory stops the capture and restic', async () => {
  const link = join(dataDir, 'link');
  await run('sh', ['-ec', 'mkdir "$0-target"; ln -s "$0-target" "$0"', link]);
  const host = { sources: [hostDirectory(link)], isUser: () => false };
  await using capture = await testCaptures(dataDir, () => []).take({ directories: [], host, pauseSeconds: 0, signal });
  expect(capture).toMatchObject({ method: 'Live', consistency: { reason: expect.stringContaining('symbolic link') } });
  const view = { name: 'files', script: hostView(hostDirectory(link)) };
  await expect(repository.backup(link, { tags: [], view })).rejects.toThrow('symbolic link');
  await expect(repository.restoreUntrusted('latest', link, () => undefined)).rejects.toThrow('symbolic link');
});

test('a dump gets the space of the staging copy', async () => {
  const copy = await backUp({ before: 'head -c 3M /dev/urandom >rows', pre: 'fallocate -l 4M large-dump' });
  expect(copy).toMatchObject({ dump: 'all rows\n', isConsistent: true });
  expect(copy.bytes).toBeGreaterThan(7 * 2 ** 20);
});

test('the staging copy is removed while a pre hook fills the disk', async () => {
  const pre = 'cat /dev/zero >large || while [ -e ../.captures/backup-0/data ]; do sleep 0.05; done; rm large';
  const copy = await backUp({ before: 'head -c 3M /dev/urandom >rows', pre });
  expect(copy).toMatchObject({ dump: 'all rows\n', isConsistent: true });
});

test.each([
  ['runs beside it', '1M', false],
  ['waits for it if only one capture fits', '3500K', true],
])('while a backup hangs, one to another target %s', async (_title, size, waits) => {
  await run('sh', ['-ec', `rm -rf "$0"; mkdir "$0"; head -c ${size} /dev/urandom >"$0/rows"`, inVolume()]);
  const tasks = tasksFor([]);
  const hanging = new AbortController();
  await using silent = createServer((socket) => socket.on('error', () => undefined).resume()).listen(0, '127.0.0.1');
  await once(silent, 'listening');
  const url = `s3:http://127.0.0.1:${(silent.address() as AddressInfo).port}/bucket`;
  const credentials = { accessKeyId: 'test', secretAccessKey: 'test' };
  const first = tasks.run(
    { ...backupTask(), repository: { ...repository.access, url, credentials } },
    { signal: hanging.signal, progress: () => undefined },
  );
  await Promise.race([first, once(silent, 'connection')]);
  const progress = (text: string) => void (text.startsWith('waiting for the space') && hanging.abort());
  const copies = await tasks.run(backupTask(), { signal, progress });
  const hasWaited = hanging.signal.aborted;
  hanging.abort();
  await expect(first).rejects.toThrow();
  expect([copies, hasWaited]).toMatchObject([[{ isConsistent: true }], waits]);
});

test('if the hooks do not stop the writes, the backup has the dump but is not called consistent', async () => {
  const copy = await backUp({ before: fill }, () => appendFileSync(inVolume('rows'), 'x'));
  const inconsistency = expect.stringContaining('free some space');
  expect(copy).toMatchObject({ dump: 'all rows\n', isConsistent: false, inconsistency });
});

test('an upload that reaches the time limit fails, and the post hook runs', async () => {
  const backup = backUp({ before: fill }, (text) => text === 'copying' && void world.runFor(300_000));
  await expect(backup).rejects.toThrow(/more than 300 s: raise .*timeout-seconds.* free some space/);
  expect(existsSync(inVolume('resumed'))).toBe(true);
});

test('the pre hook waits until the target is no longer locked', async () => {
  const { url } = repository.access;
  // This command holds an exclusive lock while it waits for the new password.
  const holder = spawn('restic', ['--no-cache', '-r', url, 'key', 'passwd'], {
    env: { ...process.env, RESTIC_PASSWORD: 'p' },
  });
  stack.defer(() => void holder.kill('SIGKILL'));
  await until(() => readdirSync(join(url, 'locks')).some((name) => /^\w{64}$/.test(name)));
  const whileLocked = new Set<string>();
  const copy = await backUp({ before: fill }, (text) => {
    if (!text.includes('waiting for a lock')) return;
    whileLocked.add(readdirSync(inVolume()).join());
    holder.kill('SIGKILL');
  });
  expect([[...whileLocked], copy.isConsistent]).toEqual([['rows'], true]);
});

test('a new agent removes the partial files of restores and verifications, and keeps complete ones', async () => {
  const paths = ['.verify-backup/files', '.restore-a/files', '.restore-b/new', '.restore-b/complete-1', 'other/files'];
  await run('mkdir', ['-p', ...paths], { cwd: inVolume('..') });
  await tasksFor([]).run({ kind: 'probe', repository: repository.access }, { signal, progress: () => undefined });
  expect(paths.filter((path) => existsSync(inVolume(`../${path}`)))).toEqual(paths.slice(2));
});
