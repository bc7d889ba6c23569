import { cp } from 'node:fs/promises';
import type { Pod } from '@berth/api';
import { backupPauseSecondsOf } from '@berth/api/backup';
import { temporaryDirectory } from '@berth/testing';
import { VirtualWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { localEngine, testFreezer, testSuspension } from '../../../../test/support/node-agent/capture-fixture.ts';
import type { CheckTarget } from '../../src/probe/health-check.ts';
import { pauseAwareChecker } from '../../src/probe/pause-aware-checker.ts';

const { signal } = new AbortController();
const backup = { uids: ['db'], hooks: true, signal, progress: () => undefined };
const standby = { ...backup, hooks: false };

/** A pod with the containers a and b. A command is its own name, and `failing` lists those that exit with 1. */
function hooksIn(directory: string, failing: readonly string[] = []) {
  const ran: string[] = [];
  const annotations = Object.fromEntries(
    ['pre', 'post'].flatMap((phase) =>
      ['a', 'b'].map((name) => [`${phase}-backup.berth.dev/${name}`, `["${phase} ${name}"]`]),
    ),
  );
  const pod = { metadata: { name: 'db', namespace: 'shop', annotations } } as unknown as Pod;
  const containers = new Map(Object.entries({ a: 'id-a', b: 'id-b' }));
  const world = new VirtualWorld({ seed: 1 });
  const hooks = testSuspension(directory, () => [{ pod, containers }], {
    world,
    freezer: testFreezer((id, state) => {
      ran.push(`${id} ${state}`);
      if (failing.includes(state)) throw new Error('no response');
    }, world),
    engine: {
      ...localEngine,
      async exec(_id, { command: [name = ''], onStart }) {
        onStart?.();
        ran.push(name);
        return { kind: 'exited', exitCode: Number(failing.includes(name)), output: 'locked\n' };
      },
    },
  });
  const copy = async (): Promise<void> => void ran.push('copy');
  return { containers, copy, hooks, ran, world };
}

test('post hooks run in reverse order, and only for backups of their pod', async () => {
  await using directory = await temporaryDirectory('hooks');
  const { copy, hooks, ran } = hooksIn(directory.path);
  await hooks.during(backup, copy);
  await hooks.during({ ...backup, uids: ['other'] }, copy);
  await hooks.during(standby, copy);
  await hooks.recover();
  expect(ran).toEqual(['pre a', 'pre b', 'copy', 'post b', 'post a', 'copy', 'copy']);
});

test('a failed pre hook prevents the copy, but not its post hook', async () => {
  await using directory = await temporaryDirectory('hooks');
  const { copy, hooks, ran } = hooksIn(directory.path, ['pre a']);
  await expect(hooks.during(backup, copy)).rejects.toThrow(
    'the pre-backup hook of pod db, container a exited with code 1: locked',
  );
  expect(ran).toEqual(['pre a', 'post a']);
});

test('after a failed copy and a failed post hook, the other post hook runs and both failures are reported', async () => {
  await using directory = await temporaryDirectory('hooks');
  const { hooks, ran } = hooksIn(directory.path, ['post b']);
  await expect(hooks.during(backup, () => Promise.reject(new Error('full')))).rejects.toThrow(
    'full; the post-backup hook of pod db, container b',
  );
  expect(ran).toEqual(['pre a', 'pre b', 'post b', 'post a']);
});

test('a container that restarts during the copy fails it', async () => {
  await using directory = await temporaryDirectory('hooks');
  const { containers, hooks } = hooksIn(directory.path);
  await expect(hooks.during(backup, async () => containers.set('a', 'new'))).rejects.toThrow(
    'started or stopped during the copy',
  );
});

test('an agent that starts with the files of one that was killed during the copy runs the post hooks once', async () => {
  await using directory = await temporaryDirectory('hooks');
  const [before, after] = [`${directory.path}/before`, `${directory.path}/after`];
  await hooksIn(before).hooks.during(backup, () => cp(before, after, { recursive: true }));
  const { hooks, ran } = hooksIn(after);
  await hooks.recover();
  await hooks.recover();
  expect(ran.toSorted()).toEqual(['post a', 'post b']);
});

test('a pause for a standby copy waits until the post hooks of a backup have run', async () => {
  await using directory = await temporaryDirectory('hooks');
  const { copy, hooks, ran } = hooksIn(directory.path);
  await Promise.all([backup, standby].map((request) => hooks.during(request, ({ pause }) => pause(5_000, copy))));
  const paused = ['id-a paused', 'id-b paused', 'copy', 'id-a running', 'id-b running'];
  expect(ran).toEqual(['pre a', 'pre b', ...paused, 'post b', 'post a', ...paused]);
});

test.each(['post a', 'running'])('a failure of "%s" is reported and retried until it succeeds', async (step) => {
  await using directory = await temporaryDirectory('hooks');
  const failing = [step];
  const { copy, hooks, ran, world } = hooksIn(directory.path, failing);
  const message = /hook of pod db, container a exited|cannot be resumed: no response/;
  await expect(hooks.during(backup, ({ pause }) => pause(5_000, copy))).rejects.toThrow(message);
  expect(hooks.failureOf('db')?.message).toMatch(message);
  failing.pop();
  ran.length = 0;
  await world.runFor(10_000);
  await expect.poll(() => hooks.failureOf('db')).toBeUndefined();
  expect(ran.at(-1)).toContain(step);
});

test('a failing post hook is given up when its container has stopped', async () => {
  await using directory = await temporaryDirectory('hooks');
  const { containers, copy, hooks, world } = hooksIn(directory.path, ['post a']);
  await expect(hooks.during(backup, copy)).rejects.toThrow('post-backup');
  containers.set('a', 'new');
  await world.runFor(10_000);
  await expect.poll(() => hooks.failureOf('db')).toBeUndefined();
});

test('a probe waits during a pause, and its failure counts only outside of a suspension', async () => {
  await using directory = await temporaryDirectory('hooks');
  const { hooks, ran, world } = hooksIn(directory.path);
  const exec = async () => ({ kind: 'exited', exitCode: 1, output: ran.at(-1) ?? '' }) as const;
  const checker = pauseAwareChecker({ exec }, hooks.gate, world);
  const probe = () => checker.check({ exec: {} }, { containerId: 'id-a' } as CheckTarget, 1_000);
  const results: unknown[] = [];
  await hooks.during(backup, ({ pause }) => pause(5_000, async () => void results.push(probe())));
  expect(await Promise.all([...results, probe()])).toEqual([
    { ok: false, message: 'id-b running', isInconclusive: true },
    { ok: false, message: 'post a' },
  ]);
});

test.each([
  [[undefined], 5],
  [['30'], 30],
  [['30', undefined], 5],
  [['30', '0'], 0],
])('pods that allow pauses of %j seconds are paused for at most %i', (values, seconds) => {
  const pods = values.map((value) => ({
    metadata: { annotations: value === undefined ? {} : { 'berth.dev/backup-pause-seconds': value } },
  }));
  expect(backupPauseSecondsOf(pods)).toBe(seconds);
});
