// Blocking reads and writes of the files in a volume, for programs that run in a process of their own.
import * as fs from 'node:fs';

/** O_PATH of Linux, which Node does not export. */
const pathOnly = 0o10000000;
export const chunkBytes: number = 2 ** 20;
const blockBytes = 4_096;

export interface OpenFile extends Disposable {
  readonly fd: number;
  readonly path: Buffer;
}

/** The returned function opens a regular file below the root, unless a symbolic link leads there. */
export function opener(root: string, flags: number): (name: Buffer) => OpenFile | undefined {
  const self = (fd: number): string => `/proc/self/fd/${fd}`;
  const rootFd = fs.openSync(root, pathOnly);
  const realRoot = Buffer.concat([fs.readlinkSync(self(rootFd), 'buffer'), Buffer.from('/')]);
  return (name) => {
    const path = Buffer.concat([Buffer.from(`${self(rootFd)}/`), name]);
    let pinned: number | undefined;
    try {
      pinned = fs.openSync(path, pathOnly | fs.constants.O_NOFOLLOW);
      const isDirect = fs.readlinkSync(self(pinned), 'buffer').equals(Buffer.concat([realRoot, name]));
      if (!isDirect || !fs.fstatSync(pinned).isFile()) return undefined;
      const fd = fs.openSync(self(pinned), flags);
      return { fd, path, [Symbol.dispose]: () => fs.closeSync(fd) };
    } catch (error) {
      if (['ENOENT', 'ENOTDIR', 'ELOOP'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined;
      throw error;
    } finally {
      if (pinned !== undefined) fs.closeSync(pinned);
    }
  };
}

export function* entriesOf(path: string): Generator<Buffer> {
  const fd = fs.openSync(path, 'r');
  const chunk = Buffer.alloc(chunkBytes);
  let pending = Buffer.alloc(0);
  for (let length = fs.readSync(fd, chunk); length > 0; length = fs.readSync(fd, chunk)) {
    pending = Buffer.concat([pending, chunk.subarray(0, length)]);
    for (let end = pending.indexOf(0); end >= 0; end = pending.indexOf(0)) {
      yield pending.subarray(0, end + 1);
      pending = pending.subarray(end + 1);
    }
  }
}

/** Reads until the buffer is full or the file ends. */
export function readChunk(fd: number, buffer: Buffer, position: number): Buffer {
  let length = 0;
  for (let count = 1; count > 0 && length < buffer.length; length += count)
    count = fs.readSync(fd, buffer, length, buffer.length - length, position + length);
  return buffer.subarray(0, length);
}

/** Equal blocks are not written, so the holes of a sparse file stay. */
export function writeDifferences(fd: number, wanted: Buffer, present: Buffer, position: number): void {
  const differs = (at: number): boolean =>
    !wanted.subarray(at, at + blockBytes).equals(present.subarray(at, at + blockBytes));
  for (let start = 0; start < wanted.length; start += blockBytes) {
    let end = start;
    while (end < wanted.length && differs(end)) end = Math.min(wanted.length, end + blockBytes);
    while (start < end) start += fs.writeSync(fd, wanted, start, end - start, position + start);
  }
}
