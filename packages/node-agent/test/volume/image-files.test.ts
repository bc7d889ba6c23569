import { mkdtemp, readdir, readFile, readlink, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { realWorld } from '@berth/world';
import { pack } from 'tar-stream';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { FakeEngine } from '../../src/engine/fake-engine.ts';
import { directAccess } from '../../src/volume/files/volume-operations.ts';
import { fillFromImage } from '../../src/volume/image-files.ts';
import { PodDirectories } from '../../src/volume/pod-directories.ts';

/** Only root can change a file's owner, so other users use their own IDs. */
const [uid, gid] = process.getuid?.() === 0 ? [70, 71] : [process.getuid?.() ?? 0, process.getgid?.() ?? 0];

/** An image whose /var/data has a non-root owner and contains a program and a link. */
class EngineWithFiles extends FakeEngine {
  readonly asked: string[] = [];

  override async imageFiles(reference?: string, path?: string): Promise<AsyncIterable<Uint8Array> | undefined> {
    this.asked.push(`${reference} ${path}`);
    if (path !== '/var/data') return undefined;
    const archive = pack();
    archive.entry({ name: 'data/', type: 'directory', mode: 0o1770, uid, gid });
    archive.entry({ name: 'data/bin/', type: 'directory', mode: 0o755, uid, gid });
    archive.entry({ name: 'data/bin/run', mode: 0o755, uid, gid }, '#!/bin/sh\n');
    archive.entry({ name: 'data/latest', type: 'symlink', linkname: 'bin/run', uid, gid });
    archive.finalize();
    return Readable.from(archive);
  }
}

let directory: string;
let engine: EngineWithFiles;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'berth-image-files-'));
  engine = new EngineWithFiles({ world: realWorld });
});
afterEach(() => rm(directory, { recursive: true }));

function fill(target: string): Promise<void> {
  const directories = new PodDirectories({ root: '', dataDir: '/none', runtimeDir: '/none' });
  const mount = { source: directory, target, readOnly: false, propagation: 'rprivate' } as const;
  return fillFromImage({ engine, access: directAccess(), directories, image: 'db:1', labels: {} }, mount);
}

test('an empty volume gets the files of the image, and its owner and mode', async () => {
  await fill('/var/data');
  const found = await stat(directory);
  expect([found.uid, found.gid, found.mode & 0o7777]).toEqual([uid, gid, 0o1770]);
  expect(await readFile(join(directory, 'bin/run'), 'utf8')).toBe('#!/bin/sh\n');
  expect((await stat(join(directory, 'bin/run'))).mode & 0o777).toBe(0o755);
  expect(await readlink(join(directory, 'latest'))).toBe('bin/run');
});

test('a non-empty volume is left unchanged, and the image is not read', async () => {
  await writeFile(join(directory, 'mine'), 'x');
  await fill('/var/data');
  expect(await readdir(directory)).toEqual(['mine']);
  expect(engine.asked).toEqual([]);
});

test('an image without that directory leaves the volume empty', async () => {
  await fill('/elsewhere');
  expect(await readdir(directory)).toEqual([]);
});
