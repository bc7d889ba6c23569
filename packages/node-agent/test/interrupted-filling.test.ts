import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { cp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { pack } from 'tar-stream';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { Engine } from '../src/engine/engine.ts';
import { fillFromImage } from '../src/volume/image-files.ts';
import { PodFolders } from '../src/volume/pod-folders.ts';
import { intercept } from './support/file-faults.ts';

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

function fill(archive: () => AsyncIterable<Uint8Array>, source = volume): Promise<void> {
  const engine = { imageFiles: async () => archive() } as unknown as Engine;
  const folders = new PodFolders({ root: '', dataDir: '/none', runtimeDir: '/none' });
  const mount = { source, target: '/data', readOnly: false, propagation: 'rprivate' } as const;
  return fillFromImage({ engine, folders, image: 'db:1', labels: {} }, mount);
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

test('an engine that ends in the middle of the archive costs nothing that others have written, and not the agent', async () => {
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

test('two containers that find one volume empty fill it once, by whatever path they have it', async () => {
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
  await fill(whole).catch(() => undefined);
  expect(readdirSync(join(root, 'outside'))).toEqual(['kept']);
});
