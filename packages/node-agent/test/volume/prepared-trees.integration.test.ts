// Requires: root, rsync, mkfs.xfs, inotifywait, restic

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { statSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { Repository } from '@berth/restic';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { HostCommands } from '../../src/host/host-commands.ts';
import { timestampMarginMs } from '../../src/volume/capture/capture-scripts.ts';
import { fullCheckMs } from '../../src/volume/capture/prepared-trees.ts';
import { VolumeClones } from '../../src/volume/capture/volume-clones.ts';
import { PodDirectories } from '../../src/volume/pod-directories.ts';
import { removeVolumeData } from '../../src/volume/records/data-removal.ts';
import { contentOf, openNode, sh } from './capture-node.ts';

const few = `cd data; mkdir a b many quiet tree tree/deep; for name in a/f b/f rows gone quiet/f tree/deep/f one many/aaa; do
  echo $name >$name; touch -d @5 $name; done; ln one tree/two; ln -s a link`;
const many = `${few}; seq 2000 | split -l 1 -a 3 - many/`;
/** Several keep the size and the modification time. */
const changes = `echo ROWS >rows; echo QUIET/F >quiet/f; touch -d @5 rows quiet/f; mv a c; mv b a; mv c b; rm gone link
  mv tree moved; ln -s ../wal tree; mkdir -p link/empty; echo 1 >"link/$(printf 'new\\nline \\377')"; chmod 700 many`;
const { signal } = new AbortController();

/** A node whose files are old enough for their change times to be trusted. */
async function openSettledNode(files: string) {
  const node = await openNode('xfs', files);
  const [dataDir, data] = [join(node.volumes, '..'), join(node.volumes, 'data')];
  const done = async (): Promise<void> => undefined;
  const ports = {
    directories: new PodDirectories({ root: '', dataDir, runtimeDir: dataDir }),
    removeTree: (path: string) => rm(path, { recursive: true, force: true }),
  };
  const clones = new VolumeClones({
    ...{ ...ports, captures: node.captures, space: node.space, commands: new HostCommands(undefined) },
    ...{ disk: { require: done }, quota: { includeFiles: done } },
  });
  const writtenMs = Date.now();
  await expect.poll(() => Date.now() - writtenMs, { timeout: 10_000 }).toBeGreaterThan(timestampMarginMs);
  return Object.assign(node, {
    ...{ clones, data, ports },
    async clone(from: string, directory: string, isCopy = false) {
      const owner = { namespace: 'shop', ...(isCopy && { isCopy }) };
      await clones.run({ kind: 'clone', directory, owner, source: { directory: from, pauseSeconds: 60 } }, signal);
      await node.captures.prepared.settled();
      return join(node.volumes, directory);
    },
    /** The inodes of this file in the prepared trees. */
    prepared: (path = 'many/aaa') =>
      sh(node.volumes, `find . -path './.captures/prepared/*/${path}' -printf '%i %C@\\n'`).split('\n').slice(0, -1),
  });
}

const inodeOf = (tree: string, path = 'many/aaa'): string => sh(tree, `find ${path} -printf '%i %C@'`);

test.each(['with', 'without'])('the next snapshot %s a pod clones only what has changed', async (pods) => {
  await using node = await openSettledNode(many);
  if (pods === 'without') node.pods.pop();
  const [before, first] = [contentOf(node.data), await node.clone('data', '.snapshot-1')];
  const prepared = node.prepared();
  sh(node.data, changes);
  const second = await node.clone('data', '.snapshot-2');
  expect([first, second].map(contentOf)).toEqual([before, contentOf(node.data)]);
  expect(prepared).toEqual([inodeOf(second)]);
  expect(node.warnings).toEqual([]);
});

test('a copy of a stack and the clone of that copy both start from prepared trees', async () => {
  await using node = await openSettledNode(many);
  await node.clone('data', '.snapshot-1', true);
  const prepared = node.prepared();
  await node.clone('data', '.snapshot-2', true);
  await node.clones.run({ kind: 'clone', directory: 'copy', takes: '.snapshot-2' }, signal);
  const copy = join(node.volumes, 'copy');
  // The trees get a state that the copy does not have, and the copy one that they do not have.
  sh(node.data, 'echo 9 >many/aab; touch -r ../copy/many/aab many/aab; chmod 711 quiet');
  sh(copy, changes);
  const baseline = await node.clone('copy', 'baseline', true);
  expect(contentOf(baseline)).toBe(contentOf(copy));
  expect([copy, baseline].map((tree) => inodeOf(tree)).sort()).toEqual(prepared.toSorted());
  expect([node.prepared().length, node.warnings]).toEqual([2, []]);
});

test('directories that were exchanged during one capture and then exchanged again are right in the next', async () => {
  await using node = await openSettledNode(many);
  const exchange = () => sh(node.data, 'mv a c; mv b a; mv c b');
  [node.on.paused, node.on.running] = [exchange, exchange];
  await (await node.take())[Symbol.asyncDispose]();
  node.on.paused = node.on.running = () => undefined;
  await using capture = await node.take();
  expect(contentOf(capture.pathOf('data'))).toBe(contentOf(node.data));
});

test('a backup skips unchanged files, but no hidden change, and reads everything after a week', async () => {
  await using node = await openSettledNode(few);
  const dataDir = join(node.volumes, '..');
  const access = { url: join(dataDir, 'target'), password: 'p', credentials: {} };
  const repository = new Repository({ world: realWorld, temporaryDirectory: join(dataDir, 'tmp') }, access, signal);
  await repository.create();
  const backUp = async () => {
    await using capture = await node.take({ directories: ['data'], hooks: true });
    const tree = capture.pathOf('data');
    expect(contentOf(tree)).toBe(contentOf(node.data));
    const { snapshot } = await repository.backup(tree, { tags: [] });
    const { ctimeMs, ino } = statSync(join(tree, 'many/aaa'));
    return { snapshot, seen: [tree, ino, ctimeMs] };
  };
  const writer = spawn('xfs_io', { cwd: node.data });
  node.defer(() => void writer.kill('SIGKILL'));
  const write = async (commands: string): Promise<void> => {
    writer.stdin.write(`${commands}\nmsync -x\n`);
    await once(writer.stderr, 'data');
  };
  await write('open one\nmmap -rw 0 4096\nclose\nmwrite -S 0x41 0 3');
  const first = await backUp();
  sh(node.data, changes);
  await write('mwrite -S 0x42 0 3');
  const next = await backUp();
  expect(next.seen).toEqual(first.seen);
  expect(await repository.read(next.snapshot, '/data/rows')).toBe('ROWS\n');
  expect(await repository.read(next.snapshot, '/data/one')).toBe('BBB\n');
  node.skip(fullCheckMs);
  await using late = await node.take({ directories: ['data'], hooks: true });
  expect(statSync(join(late.pathOf('data'), 'many/aaa')).ctimeMs).not.toBe(first.seen[2]);
});

test('a prepared tree loses changed and deleted files, is rebuilt, and gives way to space and deletion', async () => {
  await using node = await openSettledNode(many);
  const { prepared } = node.captures;
  await node.clone('data', '.snapshot-1');
  const first = node.prepared();
  sh(node.data, 'echo >>rows; rm gone');
  await prepared.sweep();
  expect([node.prepared(), node.prepared('rows'), node.prepared('gone')]).toEqual([first, [], []]);
  node.skip(fullCheckMs);
  await prepared.sweep();
  await prepared.settled();
  expect(node.prepared()).toEqual([expect.not.stringContaining(first[0] ?? '')]);
  const large = node.space.write({ title: 'a restore', bytes: 2 ** 40, signal }, async () => undefined);
  await expect(large).rejects.toThrow('does not fit');
  expect(node.prepared()).toEqual([]);
  await node.clone('data', '.snapshot-2');
  expect(node.prepared()).toHaveLength(1);
  await removeVolumeData(node.ports, 'data', 'deleted');
  expect(node.prepared()).toEqual([]);
});
