import {
  lstatSync,
  mkdirSync,
  mkdtempDisposableSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  symlinkSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { type Dice, dice } from '@berth/testing';
import { pack } from 'tar-stream';
import { expect, test } from 'vitest';
import { propertySeed } from '../../../../test/property-seed.ts';
import { writeAtomically } from '../../src/volume/atomic-writer.ts';
import { directAccess, type OperationName } from '../../src/volume/files/volume-operations.ts';
import { beforeEveryCall } from '../support/file-faults.ts';

const owner = { uid: process.getuid?.() ?? 0, gid: process.getgid?.() ?? 0 };
const access = directAccess();
const rounds = 25;

/** All trees use the same few names, so an operation that follows a link outside finds something to change there. */
function makeTree(path: string, depth: number): void {
  mkdirSync(path, { recursive: true, mode: 0o700 });
  writeFileSync(join(path, 'file'), 'old', { mode: 0o600 });
  if (depth > 0) for (const name of ['a', 'b']) makeTree(join(path, name), depth - 1);
}

function entriesBelow(path: string): string[] {
  return readdirSync(path, { withFileTypes: true }).flatMap((entry) => {
    const child = join(path, entry.name);
    return entry.isDirectory() ? [child, ...entriesBelow(child)] : [child];
  });
}

function snapshot(path: string): readonly string[] {
  return [path, ...entriesBelow(path)].map((each) => {
    const stats = lstatSync(each, { bigint: true });
    const content = stats.isFile() ? readFileSync(each, 'utf8') : '';
    return [each, stats.mode, stats.uid, stats.gid, stats.nlink, stats.mtimeNs, stats.ctimeNs, content].join(' ');
  });
}

/** Acts like a pod: replaces an entry of the volume with a link that points outside, or puts the last one back. */
function swapper(volume: string, outside: string, draw: Dice): () => void {
  let swapped: { readonly path: string; readonly aside: string } | undefined;
  let count = 0;
  return () => {
    if (draw(3) !== 0) return;
    try {
      const previous = swapped;
      swapped = undefined;
      if (previous !== undefined && draw(3) !== 0) {
        unlinkSync(previous.path);
        renameSync(previous.aside, previous.path);
        return;
      }
      const entries = entriesBelow(volume).filter(
        (each) => !each.includes('aside-') && !lstatSync(each).isSymbolicLink(),
      );
      const path = entries[draw(Math.max(1, entries.length))];
      if (path === undefined) return;
      const aside = join(volume, `aside-${++count}`);
      const target = lstatSync(path).isDirectory() ? outside : join(outside, 'file');
      renameSync(path, aside);
      symlinkSync(target, path);
      swapped = { path, aside };
    } catch {
      // The operation has removed or moved the entry.
    }
  };
}

async function imageArchive(): Promise<Buffer> {
  const archive = pack();
  for (const directory of ['data', 'data/a', 'data/a/b', 'data/b']) {
    archive.entry({ name: `${directory}/`, type: 'directory', mode: 0o777, ...owner });
    archive.entry({ name: `${directory}/file`, mode: 0o666, ...owner }, 'new');
    archive.entry({ name: `${directory}/soft`, type: 'symlink', linkname: 'file', ...owner });
    archive.entry({ name: `${directory}/hard`, type: 'link', linkname: `${directory}/file`, ...owner });
  }
  archive.finalize();
  return await buffer(archive);
}

interface Scenario {
  readonly prepare: (volume: string) => void;
  /** May reject: the pod can break its own volume. Returns the inode of what would be mounted, or the text read. */
  readonly run: (volume: string) => Promise<unknown>;
}

const withTree = (volume: string): void => makeTree(volume, 2);

async function fill(volume: string): Promise<void> {
  const chunks = [await imageArchive()];
  await access.run('fill', volume, { nodeKey: 'n1' }, async () => chunks.pop());
}

function pin(subPath: string, create: 'directory' | 'file' | 'nothing'): Scenario {
  const run = async (root: string): Promise<number> => {
    let inode = 0;
    await access.run('pin', root, { root, subPath, create }, async ({ path }) => {
      inode = statSync(path).ino;
    });
    return inode;
  };
  return { prepare: withTree, run };
}

const payload = new Map(
  ['file', 'a/file', 'a/b/file'].map((path) => [path, { bytes: Buffer.from('new'), mode: 0o666 }]),
);

/** A new operation on volumes does not compile until it is listed here. `inspect` and `create` do not enter a volume. */
const scenarios: Readonly<Record<Exclude<OperationName, 'inspect' | 'create'> | 'project', readonly Scenario[]>> = {
  fill: [
    { prepare: () => undefined, run: fill },
    { prepare: (volume) => makeTree(join(volume, '.berth-unpacking'), 2), run: fill },
    { prepare: (volume) => makeTree(join(volume, '.berth-unpacked'), 2), run: fill },
  ],
  findSocket: [{ prepare: withTree, run: (volume) => access.run('findSocket', volume, { entriesMax: 100 }) }],
  giveToGroup: [
    {
      prepare: withTree,
      run: (volume) => access.run('giveToGroup', volume, { group: owner.gid, onlyIfRootDiffers: false }),
    },
  ],
  pin: [pin('a/b/new/newer', 'directory'), pin('a/b/new', 'file'), pin('a/b/file', 'nothing')],
  read: [
    {
      prepare(volume) {
        withTree(volume);
        writeFileSync(join(volume, 'a/b/file'), 'inside');
      },
      run: (root) => access.run('read', root, { root, subPath: 'a/b/file', bytesMax: 100 }),
    },
  ],
  remove: [{ prepare: withTree, run: (volume) => access.run('remove', volume) }],
  project: [
    {
      prepare: (volume) => makeTree(join(volume, '..old'), 2),
      run: (volume) => writeAtomically(volume, payload, undefined),
    },
  ],
};

const cases = Object.entries(scenarios).flatMap(([name, each]) => each.map((scenario, at) => ({ name, at, scenario })));

test.each(cases)('$name ($at) changes nothing outside a volume whose entries are swapped for links', async (each) => {
  using root = mkdtempDisposableSync(join(tmpdir(), 'berth-races-'));
  const outside = join(root.path, 'outside');
  makeTree(outside, 3);
  const before = snapshot(outside);
  const inodes = [outside, ...entriesBelow(outside)].map((path) => statSync(path).ino);
  let calls = 0;
  for (let round = 0; round < rounds; round += 1) {
    const seed = propertySeed * 1000 + round;
    const volume = join(root.path, `volume-${round}`);
    mkdirSync(volume);
    each.scenario.prepare(volume);
    const swap = swapper(volume, outside, dice(seed));
    let result: unknown;
    {
      using _calls = beforeEveryCall(() => {
        calls += 1;
        swap();
      });
      result = await each.scenario.run(volume).catch(() => undefined);
    }
    expect(snapshot(outside), `seed ${seed}`).toEqual(before);
    expect([...inodes, 'old'], `seed ${seed}`).not.toContain(result);
  }
  expect(calls).toBeGreaterThan(rounds * 2);
});
