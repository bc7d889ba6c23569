import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { cp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { dice } from '@berth/testing';
import { type Header, pack } from 'tar-stream';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { Engine } from '../../src/engine/engine.ts';
import { directAccess } from '../../src/volume/files/volume-operations.ts';
import { fillFromImage } from '../../src/volume/image-files.ts';
import { PodDirectories } from '../../src/volume/pod-directories.ts';
import { beforeEveryCall, intercept } from '../support/file-faults.ts';

const owner = { uid: process.getuid?.() ?? 0, gid: process.getgid?.() ?? 0 };

let root: string;
let volume: string;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'berth-filling-'));
  volume = join(root, 'volume');
  mkdirSync(volume);
});
afterEach(() => rmSync(root, { recursive: true }));

async function* whole(): AsyncGenerator<Buffer> {
  const archive = pack();
  archive.entry({ name: 'data/', type: 'directory', mode: 0o770, ...owner });
  for (const name of ['a', 'b']) archive.entry({ name: `data/${name}`, ...owner }, name);
  archive.entry({ name: 'data/c', type: 'symlink', linkname: 'a', ...owner });
  archive.finalize();
  yield await buffer(archive);
}

function fill(archive: () => AsyncIterable<Uint8Array>, source = volume, node = 'n1'): Promise<void> {
  const engine = { imageFiles: async () => archive() } as unknown as Engine;
  const directories = new PodDirectories({ root: '', dataDir: '/none', runtimeDir: '/none' });
  const mount = { source, target: '/data', readOnly: false, propagation: 'rprivate' } as const;
  return fillFromImage({ engine, access: directAccess(), directories, image: 'db:1', labels: { node } }, mount);
}

test('the next agent fills a volume completely, wherever the one before was killed', async () => {
  // What a killed agent leaves is what was on the disk at that moment.
  const moments: string[] = [];
  const keep = async (_path: string, real: () => Promise<unknown>) => {
    const copy = join(root, String(moments.length));
    moments.push(copy);
    await cp(volume, copy, { recursive: true, verbatimSymlinks: true });
    return await real();
  };
  {
    using _chown = intercept('chown', keep);
    using _rename = intercept('rename', keep);
    await fill(whole);
  }
  expect(moments).not.toEqual([]);
  for (const moment of moments) {
    await fill(whole, moment);
    expect([readdirSync(moment), statSync(moment).mode & 0o777]).toEqual([['a', 'b', 'c'], 0o770]);
  }
});

test('an engine failure in the middle of the archive neither loses files of others nor crashes the agent', async () => {
  mkdirSync(join(volume, 'lost+found'));
  async function* broken(): AsyncGenerator<Buffer> {
    writeFileSync(join(volume, 'mine'), 'x');
    // Two headers and one file.
    for await (const bytes of whole()) yield bytes.subarray(0, 3 * 512);
    throw new Error('aborted');
  }
  await expect(fill(broken)).rejects.toThrow('cannot be copied into the volume: aborted');
  expect(readdirSync(volume)).toEqual(['lost+found', 'mine']);
});

test('a file that another container has written meanwhile stays', async () => {
  await fill(() => {
    writeFileSync(join(volume, 'a'), 'mine');
    return whole();
  });
  expect(readFileSync(join(volume, 'a'), 'utf8')).toBe('mine');
});

test('two containers that find one volume empty fill it once, even through different paths', async () => {
  symlinkSync(volume, join(root, 'same'));
  let archives = 0;
  const counted = () => {
    archives += 1;
    return whole();
  };
  await Promise.all([fill(counted), fill(counted, join(root, 'same'))]);
  expect([readdirSync(volume), archives]).toEqual([['a', 'b', 'c'], 1]);
});

test('a link that has the name of unpacked files is not followed', async () => {
  mkdirSync(join(root, 'outside/kept'), { recursive: true });
  symlinkSync(join(root, 'outside'), join(volume, '.berth-unpacked'));
  await fill(whole);
  expect(readdirSync(join(root, 'outside'))).toEqual(['kept']);
  expect(readdirSync(volume)).toEqual(['a', 'b', 'c']);
});

test('a pod that replaces the staging directory with a link gets no file written outside the volume', async () => {
  const outside = join(root, 'outside');
  mkdirSync(outside, 0o700);
  async function* swapping(): AsyncGenerator<Buffer> {
    for await (const bytes of whole()) {
      yield bytes.subarray(0, 512);
      await expect.poll(() => readdirSync(volume)).not.toEqual([]);
      const staging = join(volume, readdirSync(volume)[0] ?? '');
      renameSync(staging, join(volume, 'moved'));
      symlinkSync(outside, staging);
      yield bytes.subarray(512);
    }
  }
  await fill(swapping).catch(() => undefined);
  expect([readdirSync(outside), statSync(outside).mode & 0o777]).toEqual([[], 0o700]);
});

test.each<[string, Partial<Header> & { name: string }]>([
  ['a file below a link', { name: 'data/out/new' }],
  ['a directory with the name of a link', { name: 'data/out/', type: 'directory', mode: 0o777 }],
  ['a hard link to a file below a link', { name: 'data/hard', type: 'link', linkname: 'data/out/kept' }],
  ['a path with ".."', { name: 'data/../../outside/new' }],
])('an image with %s changes nothing outside the volume', async (_what, header) => {
  const outside = join(root, 'outside');
  mkdirSync(outside, 0o700);
  writeFileSync(join(outside, 'kept'), '');
  async function* archive(): AsyncGenerator<Buffer> {
    const tar = pack();
    tar.entry({ name: 'data/', type: 'directory', ...owner });
    tar.entry({ name: 'data/out', type: 'symlink', linkname: outside, ...owner });
    tar.entry({ ...header, ...owner }, '');
    tar.finalize();
    yield await buffer(tar);
  }
  await expect(fill(archive)).rejects.toThrow('cannot be copied into the volume');
  expect(readdirSync(outside)).toEqual(['kept']);
  expect([statSync(outside).mode & 0o777, statSync(join(outside, 'kept')).nlink]).toEqual([0o700, 1]);
  expect(readdirSync(volume)).toEqual([]);
});

test.each([1, 2, 3, 4, 5, 6, 7, 8])(
  'each of three nodes that share a volume finds it complete (seed %i)',
  async (seed) => {
    const names = Array.from({ length: 30 }, (_, at) => `file-${String(at).padStart(2, '0')}`);
    async function* large(): AsyncGenerator<Buffer> {
      const archive = pack();
      archive.entry({ name: 'data/', type: 'directory', mode: 0o770, ...owner });
      for (const name of names) archive.entry({ name: `data/${name}`, ...owner }, name);
      archive.finalize();
      yield await buffer(archive);
    }
    // The second and third node begin at a random file call of the others.
    const draw = dice(seed);
    const begins = [0, draw(130), draw(260)].map((atCall) => ({ atCall, ...Promise.withResolvers<void>() }));
    let calls = 0;
    using _calls = beforeEveryCall(() => {
      calls += 1;
      for (const { atCall, resolve } of begins) if (calls >= atCall) resolve();
    });
    begins[0]?.resolve();
    const seen = begins.map(async ({ promise }, node) => {
      await promise;
      await fill(large, volume, `n${node}`).finally(() => {
        for (const { resolve } of begins) resolve();
      });
      return readdirSync(volume).filter((name) => !name.startsWith('.berth-'));
    });
    await Promise.allSettled(seen);
    expect(await Promise.all(seen)).toEqual([names, names, names]);
    expect(readdirSync(volume)).toEqual(names);
  },
);
