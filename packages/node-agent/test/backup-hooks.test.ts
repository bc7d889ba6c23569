import { cp } from 'node:fs/promises';
import type { Pod } from '@berth/api';
import { temporaryDirectory } from '@berth/testing';
import { expect, test } from 'vitest';
import { BackupHooks } from '../src/backup/backup-hooks.ts';

const { signal } = new AbortController();

/** A pod with the containers a and b. A command is its own name, and `failing` lists those that exit with 1. */
function hooksIn(directory: string, failing: readonly string[] = []) {
  const ran: string[] = [];
  const annotations = Object.fromEntries(
    ['pre', 'post'].flatMap((phase) =>
      ['a', 'b'].map((name) => [`${phase}-backup.berth.dev/${name}`, `["${phase} ${name}"]`]),
    ),
  );
  const spec = { volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'data' } }] };
  const pod = { metadata: { name: 'db', namespace: 'shop', annotations }, spec } as unknown as Pod;
  const containers = new Map(Object.entries({ a: 'id-a', b: 'id-b' }));
  const hooks = new BackupHooks({
    directory,
    log: { warn: () => undefined },
    runningPods: () => [{ pod, containers }],
    engine: {
      async exec(_id, { command: [name = ''] }) {
        ran.push(name);
        return { kind: 'exited', exitCode: Number(failing.includes(name)), output: 'locked\n' };
      },
    },
  });
  const copy = async (): Promise<void> => void ran.push('copy');
  return { containers, copy, hooks, ran };
}

test('post hooks run in reverse order, and only the pods of the claim in its namespace have hooks', async () => {
  await using directory = await temporaryDirectory('hooks');
  const { copy, hooks, ran } = hooksIn(directory.path);
  await hooks.around('shop', ['data'], signal, copy);
  await hooks.around('bank', ['data'], signal, copy);
  await hooks.recover();
  expect(ran).toEqual(['pre a', 'pre b', 'copy', 'post b', 'post a', 'copy']);
});

test('a failed pre hook prevents the copy, but not its post hook', async () => {
  await using directory = await temporaryDirectory('hooks');
  const { copy, hooks, ran } = hooksIn(directory.path, ['pre a']);
  await expect(hooks.around('shop', ['data'], signal, copy)).rejects.toThrow(
    'the pre-backup hook of pod db, container a exited with code 1: locked',
  );
  expect(ran).toEqual(['pre a', 'post a']);
});

test('after a failed copy and a failed post hook, the other post hook runs and both failures are reported', async () => {
  await using directory = await temporaryDirectory('hooks');
  const { hooks, ran } = hooksIn(directory.path, ['post b']);
  await expect(hooks.around('shop', ['data'], signal, () => Promise.reject(new Error('full')))).rejects.toThrow(
    'full; the post-backup hook of pod db, container b',
  );
  expect(ran).toEqual(['pre a', 'pre b', 'post b', 'post a']);
});

test('a container that restarts during the copy fails it', async () => {
  await using directory = await temporaryDirectory('hooks');
  const { containers, hooks } = hooksIn(directory.path);
  await expect(hooks.around('shop', ['data'], signal, async () => containers.set('a', 'new'))).rejects.toThrow(
    'started or stopped during the copy',
  );
});

test('an agent that starts with the files of one that was killed during the copy runs the post hooks once', async () => {
  await using directory = await temporaryDirectory('hooks');
  const [before, after] = [`${directory.path}/before`, `${directory.path}/after`];
  await hooksIn(before).hooks.around('shop', ['data'], signal, () => cp(before, after, { recursive: true }));
  const { hooks, ran } = hooksIn(after);
  await hooks.recover();
  await hooks.recover();
  expect(ran.toSorted()).toEqual(['post a', 'post b']);
});
