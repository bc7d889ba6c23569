import { createReadStream, createWriteStream } from 'node:fs';
import { lstat, mkdir, readdir, readlink, symlink, unlink } from 'node:fs/promises';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { extract, type Header, type Pack, pack } from 'tar-stream';

/** Creates a tar archive that contains a file or directory under `name`. */
export function packFiles(path: string, name: string): AsyncIterable<Buffer> {
  const archive = pack();
  addEntry(archive, path, name).then(
    () => archive.finalize(),
    (error: Error) => archive.destroy(error),
  );
  return archive as AsyncIterable<Buffer>;
}

async function addEntry(archive: Pack, path: string, name: string): Promise<void> {
  const facts = await lstat(path);
  const head = { name, mode: facts.mode & 0o7777, mtime: facts.mtime };
  if (facts.isSymbolicLink()) archive.entry({ ...head, type: 'symlink', linkname: await readlink(path) });
  else if (facts.isDirectory()) {
    // An entry for `.` would change the owner and mode of the destination.
    if (name !== '.') archive.entry({ ...head, type: 'directory' });
    for (const child of await readdir(path)) await addEntry(archive, join(path, child), `${name}/${child}`);
  } else if (facts.isFile()) {
    const entry = archive.entry({ ...head, size: facts.size });
    // If the file grows while it is read, archive only its original length.
    if (facts.size === 0) entry.end(undefined);
    else await fill(entry, createReadStream(path, { end: facts.size - 1, highWaterMark: 256 * 1024 }));
  }
}

interface Filled {
  write(bytes: Buffer): boolean;
  on(event: 'drain' | 'close', listener: () => void): unknown;
  off(event: 'drain' | 'close', listener: () => void): unknown;
  end(last: undefined): unknown;
}

async function fill(stream: Filled, source: AsyncIterable<Buffer>): Promise<void> {
  for await (const bytes of source) {
    if (stream.write(bytes)) continue;
    const { promise, resolve: done } = Promise.withResolvers<void>();
    stream.on('drain', done);
    stream.on('close', done);
    await promise;
    stream.off('drain', done);
    stream.off('close', done);
  }
  stream.end(undefined);
}

/**
 * Extracts the entries under `name` to `target` and returns their count. The archive comes from an untrusted container,
 * so nothing is written outside `target`, whether by path or through a symlink.
 */
export async function unpackFiles(bytes: AsyncIterable<Buffer>, name: string, target: string): Promise<number> {
  const archive = extract({});
  const filling = fill(archive, bytes).catch((error: Error) => archive.destroy(error));
  let count = 0;
  for await (const entry of archive) {
    const path = await placeOf(entry.header, name, target);
    await writeEntry(entry.header, entry as AsyncIterable<Buffer>, path, target);
    count += 1;
  }
  await filling;
  return count;
}

async function placeOf({ name: entry }: Header, name: string, target: string): Promise<string> {
  const path = resolve(target, relative(join('/', name), join('/', entry)));
  if (path !== target && !path.startsWith(`${target}${sep}`))
    throw new Error(`the archive contains ${entry}, which is outside of ${name}`);
  // No parent directory may be a symlink.
  for (
    let directory = dirname(path);
    directory.startsWith(`${target}${sep}`) || directory === target;
    directory = dirname(directory)
  ) {
    const facts = await lstat(directory).catch(() => undefined);
    if (facts?.isSymbolicLink() === true) throw new Error(`the archive writes through the symlink ${directory}`);
  }
  return path;
}

async function writeEntry(
  { linkname, mode, type }: Header,
  content: AsyncIterable<Buffer>,
  path: string,
  target: string,
): Promise<void> {
  if (type === 'directory') await mkdir(path, { recursive: true });
  else {
    if (path !== target) await mkdir(dirname(path), { recursive: true });
    const facts = await lstat(path).catch(() => undefined);
    if (facts?.isSymbolicLink() === true && path !== target) await unlink(path);
    if (type === 'symlink') await symlink(linkname, path);
    else if (type === 'file') {
      await pipeline(content, createWriteStream(path, { mode: mode & 0o777 }));
      return;
    }
  }
  for await (const _ of content);
}
