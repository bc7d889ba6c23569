import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { FakeWorld } from '@berth/testing';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { OpenPath } from '../../src/volume/files/open-path.ts';
import { removeTree } from '../../src/volume/files/remove-tree.ts';
import { VolumeWorker } from '../../src/volume/files/volume-worker.ts';

let root: string;
let world: FakeWorld;
let worker: VolumeWorker;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'berth-volume-worker-'));
  world = new FakeWorld();
  worker = new VolumeWorker({ world });
});
afterEach(() => {
  worker[Symbol.dispose]();
  rmSync(root, { recursive: true, force: true });
});

const whole = () => ({ root, subPath: '', create: 'nothing' }) as const;

/** The path of a pinned file names the process that holds it. */
async function workerPid(): Promise<number> {
  let pid = 0;
  await worker.run('pin', root, whole(), async ({ path }) => {
    expect(statSync(path).ino).toBe(statSync(root).ino);
    pid = Number(path.split('/')[2]);
  });
  expect(pid).not.toBe(process.pid);
  return pid;
}

test('an operation without a response fails after 30 s, and a new process takes the next one', async () => {
  const pid = await workerPid();
  process.kill(pid, 'SIGSTOP');
  const outcome = worker.run('inspect', root).catch((error: Error) => error.message);
  await world.advance(30_000);
  expect(await outcome).toContain(`the file system at ${root} has not responded for 30 s`);
  expect(worker.unresponsivePaths()).toEqual([root]);
  expect(await worker.run('inspect', root)).toMatchObject({ kind: 'directory' });
  expect(worker.unresponsivePaths()).toEqual([]);
  await expect.poll(() => existsSync(`/proc/${pid}`)).toBe(false);
});

test('the time spent in a callback does not count towards the timeout, and its error is reported', async () => {
  await worker.run('pin', root, whole(), () => world.advance(600_000));
  await expect(worker.run('pin', root, whole(), () => Promise.reject(new Error('no mount')))).rejects.toThrow(
    'no mount',
  );
});

test('the process stops when it has had no work for a while', async () => {
  const pid = await workerPid();
  expect(await workerPid()).toBe(pid);
  await world.advance(15_000);
  await expect.poll(() => existsSync(`/proc/${pid}`)).toBe(false);
  expect(await workerPid()).not.toBe(pid);
});

test('an operation fails when its process is killed', async () => {
  const pid = await workerPid();
  process.kill(pid, 'SIGSTOP');
  const outcome = worker.run('inspect', root);
  process.kill(pid, 'SIGKILL');
  await expect(outcome).rejects.toThrow('stopped (SIGKILL)');
});

test('a tree is removed even when it is deeper than the longest path and has names that are not UTF-8', async () => {
  const volume = join(root, 'volume');
  mkdirSync(volume);
  writeFileSync(Buffer.concat([Buffer.from(`${volume}/`), Buffer.from([0xff, 0xfe])]), '');
  let directory = await OpenPath.trusted(volume);
  for (let depth = 0; depth < 100; depth += 1) {
    await using parent = directory;
    await parent.makeDirectory('d'.repeat(100), 0o755);
    directory = await parent.directory('d'.repeat(100));
  }
  await directory[Symbol.asyncDispose]();
  await removeTree(volume);
  expect(readdirSync(root)).toEqual([]);
});
