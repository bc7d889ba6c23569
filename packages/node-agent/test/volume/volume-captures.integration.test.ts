// Requires: root, rsync, mkfs.xfs, mkfs.ext4, inotifywait

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, statSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import type { Pod } from '@berth/api';
import { describe, expect, test } from 'vitest';
import { testSpace } from '../../../../test/support/node-agent/capture-fixture.ts';
import { hostDirectory } from '../../../../test/support/node-agent/host-directory.ts';
import { HostCommands } from '../../src/host/host-commands.ts';
import type { CaptureRequest } from '../../src/volume/capture/capture-run.ts';
import { VolumeClones } from '../../src/volume/capture/volume-clones.ts';
import { PodDirectories } from '../../src/volume/pod-directories.ts';
import { contentOf, openNode, sh } from './capture-node.ts';

const consistent = { isConsistent: true };
const inconsistent = (text: string) => ({ isConsistent: false, reason: expect.stringContaining(text) });

describe.each([
  ['ext4', 'Staging'],
  ['xfs', 'Reflink'],
] as const)('on %s', (type, method) => {
  test('a capture has the files as they were in the pause, including changes that keep size and time', async () => {
    await using node = await openNode(
      type,
      `echo outside >../other; cd data; mkdir a b tree; echo a >a/f; echo b >b/f; echo 1 >rows; echo 1 >'new
line'; touch -d @5 a/f b/f rows new*; echo 1 >one; ln one two; ln one three; touch gone tree/f; mkfifo pipe
      ln -s "$PWD/../.." link; truncate -s 5M sparse; chown 999 . rows; chmod 750 .`,
    );
    const data = join(node.volumes, 'data');
    let expected = '';
    node.on.paused = () => {
      sh(data, 'echo 2 | tee rows new*; touch -d @5 rows new*; mv a c; mv b a; mv c b; rm -r gone two tree link');
      sh(data, 'echo 2 >two; ln -s ../wal tree; mkdir link; echo inside >link/other');
      expected = contentOf(data);
    };
    node.on.running = () => sh(data, 'echo 3 >rows');
    await using capture = await node.take();
    expect(capture).toMatchObject({ method, consistency: consistent });
    expect(contentOf(capture.pathOf('data'))).toBe(expected);
    expect(node.states).toEqual(['paused', 'running']);
    expect(sh(node.volumes, 'cat ../other')).toBe('outside\n');
  });

  test('two volumes are from one instant while files grow and vanish', async () => {
    await using node = await openNode(type);
    const program = `console.log(); for (let i = 0; ; i++) {
      for (const name of ['wal', 'data']) fs.appendFileSync(name + '/log', 'x');
      fs.writeFileSync('data/t' + i, 'x'); fs.rmSync('data/t' + (i - 20), { force: true }) }`;
    const writer = spawn(process.execPath, ['-e', program], { cwd: node.volumes });
    node.defer(() => void writer.kill('SIGKILL'));
    await once(writer.stdout, 'data');
    node.on.paused = () =>
      sh('/', `kill -STOP ${writer.pid}; until grep -q stopped /proc/${writer.pid}/status; do :; done`);
    node.on.running = () => writer.kill('SIGCONT');
    await using capture = await node.take();
    const lengthOf = (name: string): number => readFileSync(join(capture.pathOf(name), 'log')).length;
    expect(capture.consistency).toEqual(consistent);
    expect([0, 1]).toContain(lengthOf('wal') - lengthOf('data'));
  });

  test('without a pause, only volumes that do not change are consistent', async () => {
    await using node = await openNode(type);
    expect((await node.take({ pauseSeconds: 0 })).consistency).toEqual(inconsistent('files changed'));
    expect(await node.take({ pauseSeconds: 0, directories: ['data'] })).toMatchObject({
      method,
      consistency: consistent,
    });
    expect(node.states).toEqual([]);
  });

  test('a pause that is too short ends, and the capture is complete but not consistent', async () => {
    await using node = await openNode(type);
    await using capture = await node.take({ pauseSeconds: 0.001 });
    expect(capture).toMatchObject({ method, consistency: inconsistent('within the pause of 0.001 s') });
    expect(sh(capture.pathOf('data'), 'cat rows')).toBe('1\n');
    expect(node.states).toEqual(['paused', 'running']);
  });

  test('a capture contains the work of the pre hook, and the post hook has run before it is read', async () => {
    await using node = await openNode(type);
    node.hook('pre', 'echo dump >data/dump');
    node.hook('post', 'rm data/dump');
    await using capture = await node.take({ hooks: true });
    expect(sh(capture.pathOf('data'), 'cat dump')).toBe('dump\n');
    expect(sh(node.volumes, 'ls data')).toBe('rows\n');
  });
});

describe('a volume with many files', () => {
  const files = `cd data; mkdir many a b tree tree/deep gone-tree 'new
line'; seq 2000 | split -l 1 -a 3 - many/; for name in a/f b/f rows gone tree/deep/f gone-tree/f new*/ one; do
    [ -d "$name" ] && name=$name/f; echo "$name" >"$name"; touch -d @5 "$name"; done; ln one two; ln -s a link`;
  const changes = `echo ROWS >rows; touch -d @5 rows; echo 2 >"$(echo new*)/f"; mv a c; mv b a; mv c b; rm -r gone gone-tree link
    mv tree moved; echo 2 >moved/deep/f; ln -s ../wal tree; mkdir -p link/empty; echo 1 >"link/$(printf '\\377 %%w')"
    echo 2 >>many/aab; rm many/aac; chmod 700 many; chown 999 .; mkfifo pipe`;
  const overflow = 'for i in $(seq $(($(cat /proc/sys/fs/inotify/max_queued_events) + 9000))); do : >many/aad; done';

  test.each([
    ['only the changes are cloned in the pause', changes, { pauses: 1, compares: false }],
    ['all files are compared if events are lost', `${overflow}; ${changes}`, { pauses: 1, compares: true }],
    ['hard links stay', `${changes}; echo 2 >>one; ln many/aae third`, { pauses: 1, compares: true }],
    ['a write through a removed name is copied', 'echo 2 >>one; rm one', { pauses: 1, compares: true }],
    ['a change without an event causes a second pause', 'ln rows t; echo 2 >t; rm t', { pauses: 2, compares: true }],
  ])('%s', async (_title, script, { compares, pauses }) => {
    await using node = await openNode('xfs', files);
    const [data, work] = [join(node.volumes, 'data'), join(node.volumes, '.captures/backup-0/data')];
    // A comparison does not trust the times of files that are this new, and clones them again.
    const unchangedCopy = () => statSync(join(work, compares ? 'data/many' : 'data/many/aaa')).birthtimeMs;
    let [expected, clonedAtMs] = ['', 0];
    node.on.paused = () => {
      if (expected !== '') return;
      clonedAtMs = unchangedCopy();
      sh(data, `grep -q 1 ${work}/data/many/brief; rm many/brief; echo 2 >>late/f; ${script}`);
      expected = contentOf(data);
    };
    node.hook('pre', 'cd data; mkdir late; echo 1 | tee late/f many/brief many/aaf; rm many/aag; : >>many/aah');
    await using capture = await node.take({ hooks: true });
    expect(capture).toMatchObject({ method: 'Reflink', consistency: consistent });
    expect(contentOf(capture.pathOf('data'))).toBe(expected);
    expect([node.states.length / 2, existsSync(join(work, '.new'))]).toEqual([pauses, compares]);
    expect(unchangedCopy()).toBe(clonedAtMs);
  });

  test.each([1, 4])('random changes throughout the capture are all in it (seed %i)', async (seed) => {
    await using node = await openNode('xfs', files);
    const program = `let state = ${seed};
      const below = (count) => (state = (state * 48271) % 2147483647) % count;
      const pick = (names) => names[below(names.length)];
      const directory = () => pick(['a', 'b', 'tree', 'tree/deep', 'a/deep', 'c']);
      const file = () => (below(2) ? directory() + '/f' + below(4) : 'many/aa' + pick('bcdefgh'));
      const append = () => fs.appendFileSync(file(), String(state));
      const changes = [append, append, append, () => fs.rmSync(file()), () => fs.renameSync(file(), file()),
        () => fs.chmodSync(directory(), 0o700 + below(64)), () => fs.truncateSync(file(), below(9)),
        () => fs.mkdirSync(directory()), () => below(9) || fs.renameSync(directory(), directory()),
        () => below(40) || fs.rmSync(directory(), { recursive: true })];
      console.log(); setInterval(() => { try { pick(changes)() } catch {} }, 2)`;
    const data = join(node.volumes, 'data');
    const writer = spawn(process.execPath, ['-e', program], { cwd: data });
    node.defer(() => void writer.kill('SIGKILL'));
    await once(writer.stdout, 'data');
    let expected = '';
    node.on.paused = () => {
      sh('/', `kill -STOP ${writer.pid}; until grep -q stopped /proc/${writer.pid}/status; do :; done`);
      // A changed hard link makes the pause compare all files.
      if (seed % 4 === 0) sh(data, 'echo >>one');
      expected = contentOf(data);
    };
    node.on.running = () => writer.kill('SIGCONT');
    await using capture = await node.take();
    expect(capture.consistency).toEqual(consistent);
    expect(contentOf(capture.pathOf('data'))).toBe(expected);
  });

  test.each([
    ['an old file', 'true'],
    ['a file that is created during the capture', 'echo rows >data/next; mv data/next data/rows'],
    ['a file that is renamed during the capture', 'echo rows >data/gone; mv data/gone data/rows'],
  ])('a write through a memory map of %s is copied, although it causes no event', async (_title, script) => {
    await using node = await openNode('xfs', files);
    const writer = spawn('xfs_io', { cwd: node.volumes });
    node.defer(() => void writer.kill('SIGKILL'));
    const write = async (commands: string): Promise<void> => {
      writer.stdin.write(`${commands}\nmsync -x\n`);
      await once(writer.stderr, 'data');
    };
    node.hook('pre', script);
    node.on.paused = () => write('open data/rows\nmmap -rw 0 4096\nclose\nmwrite -S 0x41 0 4');
    // A write to a clean page renews the change time, which hides the earlier write from the check after the pause.
    node.on.running = () => write('msync -s 0 4096\nmwrite -S 0x42 0 4');
    await using capture = await node.take({ hooks: true });
    expect(sh(capture.pathOf('data'), 'cat rows')).toBe('AAAA\n');
    expect([capture.consistency, node.states]).toEqual([consistent, ['paused', 'running']]);
  });
});

test('a volume is cloned although a host directory is copied with it', async () => {
  await using node = await openNode('xfs', 'fallocate -l 150M data/rows; mkdir ../host; echo 1 >../host/f');
  const host = join(node.volumes, '../host');
  node.on.paused = () => sh(node.volumes, 'echo 2 | tee data/new ../host/f');
  await using capture = await node.take({ host: { sources: [hostDirectory(host)], isUser: () => true } });
  expect(capture.consistency).toEqual(consistent);
  expect(sh('/', `cat ${capture.pathOf('data')}/new ${capture.pathOf(host)}/f`)).toBe('2\n2\n');
});

test('a database is not paused for a copy that cannot finish', async () => {
  await using node = await openNode('ext4', 'yes | head -c 40M >data/rows', 160);
  node.use(setInterval(() => utimesSync(join(node.volumes, 'data/rows'), 1, 1), 1));
  await using capture = await node.take({ pauseSeconds: 0.001 });
  const reason = /40 MiB of changed files need about \d+ s.*"berth node storage node-1 --loop-file"/;
  expect(capture.consistency).toEqual({ isConsistent: false, reason: expect.stringMatching(reason) });
  expect(statSync(join(capture.pathOf('data'), 'rows')).size).toBe(40 * 2 ** 20);
  expect(node.states).toEqual([]);
});

test('hooks that stop all writes give a consistent capture even if the pause is too short', async () => {
  await using node = await openNode('ext4');
  node.hook('pre', 'true');
  node.on.paused = node.idle;
  expect((await node.take({ hooks: true, pauseSeconds: 0.001 })).consistency).toEqual(consistent);
});

test('a container or pod that starts during the pause, or an early resume, makes the capture inconsistent', async () => {
  await using node = await openNode('ext4');
  const other = { pod: { metadata: { name: 'other' } } as Pod, containers: new Map() };
  const resume = () => setImmediate(() => node.freezer.frozen.clear());
  for (const event of [resume, () => node.pods.push(other), () => node.containers.set('sidecar', 'new')]) {
    node.on.paused = event;
    expect((await node.take()).consistency).toEqual(inconsistent('started, stopped or was resumed'));
  }
});

test('without space, the paths are the volumes, hooks still run, and disposal removes nothing', async () => {
  await using node = await openNode('ext4', 'fallocate -l 30M data/rows');
  node.hook('pre', 'touch data/dump');
  const capture = await node.take({ hooks: true });
  expect(capture).toMatchObject({ method: 'Live', consistency: inconsistent('free some space') });
  await capture[Symbol.asyncDispose]();
  expect(sh(capture.pathOf('data'), 'pwd; ls')).toBe(`${node.volumes}/data\ndump\nrows\n`);
  expect(node.states).toEqual([]);
});

test('paths are reused only after disposal, and leftovers are removed', async () => {
  await using node = await openNode('xfs', 'mkdir -p .captures/left');
  node.idle();
  node.pods.pop();
  const [first, second] = [await node.take(), await node.take()];
  expect(first.consistency).toEqual(consistent);
  await first[Symbol.asyncDispose]();
  const paths = [first.pathOf('data'), second.pathOf('data'), join(node.volumes, '.captures/left')];
  expect(paths.map(existsSync)).toEqual([false, true, false]);
  expect((await node.take()).pathOf('data')).toBe(first.pathOf('data'));
  await expect(node.take({ directories: ['lost'] })).rejects.toThrow('volumes/lost is missing');
});

test('a cancelled capture resumes the pod and leaves no files', async () => {
  await using node = await openNode('ext4');
  const cancel = new AbortController();
  node.on.paused = () => cancel.abort(new Error('cancelled'));
  await expect(node.take({ signal: cancel.signal })).rejects.toThrow('cancelled');
  expect(node.states).toEqual(['paused', 'running']);
  expect(sh(node.volumes, 'find .captures -type f')).toBe('');
});

test('the snapshots of a namespace are taken in turn', async () => {
  await using node = await openNode('ext4');
  node.pods.length = 0;
  const dataDir = join(node.volumes, '..');
  const steps: string[] = [];
  const done = async (): Promise<void> => undefined;
  const take = (request: CaptureRequest) => {
    steps.push('begin');
    return node.take(request).finally(() => steps.push('end'));
  };
  const clones = new VolumeClones({
    ...{ captures: { take }, disk: { require: done }, quota: { includeFiles: done }, removeTree: done },
    commands: new HostCommands(undefined),
    directories: new PodDirectories({ root: '', dataDir, runtimeDir: dataDir }),
    space: testSpace(dataDir),
  });
  const task = { source: { directory: 'data', pauseSeconds: 0 }, owner: { namespace: 'shop' } };
  const { signal } = new AbortController();
  await Promise.all(
    ['.snapshot-a', '.snapshot-b'].map((directory) => clones.run({ ...task, kind: 'clone', directory }, signal)),
  );
  expect(steps).toEqual(['begin', 'end', 'begin', 'end']);
});
