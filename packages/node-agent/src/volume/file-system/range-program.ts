// Carries the changed ranges of large files from the source of a move to its copy.
//
//   range-program pack VOLUME WORK BOX
//   range-program apply COPY WORK BOX SINCE_MS
//
// `pack` reads the paths in WORK/large, and their extents in WORK/N.file and WORK/N.clone. It writes BOX/index and
// BOX/data. `apply` writes these ranges into the files that have not changed since SINCE_MS, and lists those files in
// WORK/patched. It also copies BOX/changed to WORK, because BOX comes from another node and can have links.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { changedRanges, parseFileMap, type Range } from './changed-ranges.ts';
import { chunkBytes, entriesOf, type OpenFile, opener, readChunk, writeDifferences } from './file-blocks.ts';

/** Both nodes store the ranges for a moment. A file whose ranges exceed the rest of this is left to rsync. */
const packedBytesMax = 4 * 2 ** 30;

interface Patch {
  /** Each character is one byte. */
  readonly path: string;
  readonly sizeBytes: number;
  readonly ranges: readonly Range[];
  /** Where its ranges begin in `data`. */
  readonly offset: number;
}

const [mode, volume = '', work = '', box = '', sinceMs = ''] = process.argv.slice(2);
const [wantedChunk, presentChunk] = [Buffer.alloc(chunkBytes), Buffer.alloc(chunkBytes)];

function* chunksOf(ranges: readonly Range[]): Generator<{ readonly position: number; readonly length: number }> {
  for (const [start, end] of ranges)
    for (let position = start; position < end; position += chunkBytes)
      yield { position, length: Math.min(chunkBytes, end - position) };
}

function readAll(fd: number, buffer: Buffer, position: number, length: number): Buffer {
  const bytes = readChunk(fd, buffer.subarray(0, length), position);
  if (bytes.length !== length) throw new Error('a file is shorter than its changed ranges');
  return bytes;
}

function pack(): void {
  const open = opener(volume, fs.constants.O_RDONLY | fs.constants.O_NOATIME);
  const data = fs.openSync(join(box, 'data'), 'w');
  const patches: Patch[] = [];
  let [number, offset] = [0, 0];
  for (const entry of entriesOf(join(work, 'large'))) {
    number += 1;
    const mapOf = (side: string) => parseFileMap(fs.readFileSync(join(work, `${number}.${side}`), 'latin1'));
    const map = mapOf('file');
    const ranges = changedRanges(map, mapOf('clone'));
    const bytes = ranges.reduce((sum, [start, end]) => sum + end - start, 0);
    using file = open(entry.subarray(0, -1));
    if (file === undefined || offset + bytes > packedBytesMax) continue;
    for (const { length, position } of chunksOf(ranges))
      fs.writeFileSync(data, readAll(file.fd, wantedChunk, position, length));
    patches.push({ path: entry.subarray(0, -1).toString('latin1'), sizeBytes: map.sizeBytes, ranges, offset });
    offset += bytes;
  }
  fs.writeFileSync(join(box, 'index'), JSON.stringify(patches));
}

function received(name: string): OpenFile {
  const file = opener(box, fs.constants.O_RDONLY)(Buffer.from(name));
  if (file === undefined) throw new Error(`the source has not sent the file "${name}"`);
  return file;
}

function apply(): void {
  const open = opener(volume, fs.constants.O_RDWR);
  const [data, patched] = [received('data').fd, fs.openSync(join(work, 'patched'), 'w')];
  fs.copyFileSync(`/proc/self/fd/${received('changed').fd}`, join(work, 'changed'));
  for (const patch of JSON.parse(fs.readFileSync(received('index').fd, 'utf8')) as readonly Patch[]) {
    using file = open(Buffer.from(patch.path, 'latin1'));
    const stats = file && fs.fstatSync(file.fd);
    if (file === undefined || stats?.nlink !== 1 || stats.ctimeMs > Number(sinceMs)) continue;
    fs.ftruncateSync(file.fd, patch.sizeBytes);
    let { offset } = patch;
    for (const { length, position } of chunksOf(patch.ranges)) {
      const wanted = readAll(data, wantedChunk, offset, length);
      const present = (): Buffer => readAll(file.fd, presentChunk, position, length);
      writeDifferences(file.fd, wanted, present(), position);
      if (!wanted.equals(present())) throw new Error(`the copy of ${JSON.stringify(patch.path)} differs from the file`);
      offset += length;
    }
    fs.writeFileSync(patched, `${patch.path}\0`, 'latin1');
  }
}

try {
  (mode === 'pack' ? pack : apply)();
} catch (error) {
  process.stderr.write(`${(error as Error).message}\n`);
  process.exitCode = 1;
}
