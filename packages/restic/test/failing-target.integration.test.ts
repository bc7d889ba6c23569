// Requires: root, restic, ssh

import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, readdir, readFile, stat, statfs, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { freePort, temporaryDirectory } from '@berth/testing';
import { realWorld, type Timers } from '@berth/world';
import { expect, test } from 'vitest';
import { uploadRetryMaxMs } from '../src/activity-watch.ts';
import { Repository, SpaceReserve } from '../src/index.ts';

const run = promisify(execFile);
const { signal } = new AbortController();
const access = { password: 'p', credentials: { accessKeyId: 'a', secretAccessKey: 'b' } };

test('a backup can be removed from a disk that other files have filled', async () => {
  await using directory = await temporaryDirectory('restic');
  const [disk, data] = [join(directory.path, 'disk'), join(directory.path, 'data')];
  for (const path of [disk, data]) await mkdir(path);
  await run('mount', ['-t', 'tmpfs', '-o', 'size=8m', 'none', disk]);
  await using _mount = { [Symbol.asyncDispose]: async () => void (await run('umount', ['-l', disk])) };
  const reserve = new SpaceReserve(join(disk, 'reserve'));
  const host = { world: realWorld, temporaryDirectory: join(directory.path, 'temporary') };
  const repository = new Repository(host, { ...access, url: join(disk, 'target') }, signal, reserve);
  await repository.create();
  await reserve.fill();
  await writeFile(join(data, 'large'), randomBytes(3 * 2 ** 20));
  const { snapshot } = await repository.backup(data, { tags: [] });
  await expect(writeFile(join(disk, 'other'), Buffer.alloc(2 ** 23))).rejects.toThrow('ENOSPC');
  await repository.remove([snapshot]);
  const { bavail, bsize } = await statfs(disk);
  expect(bavail * bsize).toBeGreaterThan(2 * 2 ** 20);
  expect((await stat(join(disk, 'reserve'))).size).toBe(2 ** 20);
});

test('calls to a target that never answers end at their time limits', async () => {
  await using directory = await temporaryDirectory('restic');
  await using server = createServer(() => undefined).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const timers: Timers = {
    ...realWorld.timers,
    after: (delayMs, work) => realWorld.timers.after(delayMs / 300, work),
    every: (intervalMs, work) => realWorld.timers.every(intervalMs / 300, work),
  };
  const url = `s3:http://127.0.0.1:${(server.address() as AddressInfo).port}/bucket`;
  const host = { world: { clock: realWorld.clock, timers }, temporaryDirectory: directory.path };
  const repository = new Repository(host, { ...access, url }, signal);
  await expect(repository.id()).rejects.toThrow(`the target ${url} did not answer within 45 s`);
  await expect(repository.backup(directory.path, { tags: [] })).rejects.toThrow('transferred no data for 5 minutes');
});

test('a call ends with its cause when one upload keeps failing, and not when different ones fail once', async () => {
  await using directory = await temporaryDirectory('restic');
  const timers: Timers = {
    ...realWorld.timers,
    after: (delayMs, work) => realWorld.timers.after(delayMs === uploadRetryMaxMs ? 0 : delayMs, work),
  };
  const backUp = (file: string, count: number) => {
    const failure = `Save(<data/${file}>) returned error, retrying after 1s: client.PutObject: Internal Error`;
    const script = `for i in $(seq ${count}); do echo "${failure}" >&2; sleep 0.01; done; echo 'wrong password' >&2; exit 1`;
    const enter = { command: ['sh', '-c', script], filePrefix: '' };
    const host = { world: { clock: realWorld.clock, timers }, temporaryDirectory: directory.path, enter };
    return new Repository(host, { ...access, url: '/target' }, signal).backup(directory.path, { tags: [] });
  };
  await expect(backUp('0a', 10_000)).rejects.toThrow('failed to store a file');
  await expect(backUp('$i', 10)).rejects.toThrow('the password is wrong');
});

test('the failure of an SFTP target has the message of ssh', async () => {
  await using directory = await temporaryDirectory('restic');
  const url = `sftp://backup@127.0.0.1:${await freePort()}//backups`;
  const credentials = { sshPrivateKey: 'unused', sshKnownHosts: 'unused' };
  const host = { world: realWorld, temporaryDirectory: directory.path };
  const repository = new Repository(host, { ...access, credentials, url }, signal);
  await expect(repository.id()).rejects.toThrow(/failed \(ssh: connect to host .*: Connection refused\): check/);
});

test('a backup runs at low priority, and no cache of a single call is left', async () => {
  await using directory = await temporaryDirectory('restic');
  const { path } = directory;
  const cacheDirectory = join(path, 'cache');
  await mkdir(join(cacheDirectory, 'once-of-a-killed-process'), { recursive: true });
  const command = ['sh', '-c', `{ nice; cat /proc/self/oom_score_adj; } >${path}/priority; exec "$@"`, 'sh'];
  const host = { world: realWorld, temporaryDirectory: path, cacheDirectory, enter: { command, filePrefix: '' } };
  const repository = new Repository(host, { ...access, url: join(path, 'none') }, signal);
  await expect(repository.backup(path, { tags: [] })).rejects.toThrow('there is no repository');
  expect(await readFile(join(path, 'priority'), 'utf8')).toMatch(/^1\d\n1000\n$/);
  expect(await readdir(cacheDirectory)).toEqual([]);
});
