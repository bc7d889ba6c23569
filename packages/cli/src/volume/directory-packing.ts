import { createReadStream, type Stats } from 'node:fs';
import { lstat, readdir, readlink } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { type Header, type Pack, pack } from 'tar-stream';

type Entry = Pick<Header, 'name' | 'type' | 'mode' | 'uid' | 'gid' | 'mtime' | 'size'> & { readonly linkname?: string };

/** tar-stream writes six octal digits. A larger ID needs an extended header. */
const plainIdMax = 0o777777;
const headerBytes = 512;

/**
 * The tar archive of a directory, with the entry `./`, numeric owners and hard links, and without devices, pipes and
 * sockets. `adjust` changes the header of each entry. The bytes fail before their end if a file cannot be read.
 */
export async function* packDirectory(
  root: string,
  adjust: (entry: Entry) => Entry = (entry) => entry,
): AsyncGenerator<Uint8Array> {
  const archive = pack();
  const fill = async (): Promise<void> => {
    for await (const [entry, facts] of entriesOf(root))
      await add(archive, adjust(entry), join(root, entry.name), facts);
    archive.finalize();
  };
  fill().catch((error: Error) => archive.destroy(error));
  yield* archive as AsyncIterable<Uint8Array>;
}

/** About the size of the directory's archive. */
export async function packedBytes(root: string): Promise<number> {
  let bytes = 0;
  for await (const [{ size }] of entriesOf(root)) bytes += headerBytes + size;
  return bytes;
}

/** In the order of the names, so that the same files give the same archive. `linked` has the first name of each inode. */
async function* entriesOf(
  root: string,
  name = '.',
  linked = new Map<string, string>(),
): AsyncGenerator<readonly [Entry, Stats]> {
  const path = join(root, name);
  const facts = await lstat(path);
  const { gid, mode, mtimeMs, uid } = facts;
  const common = { name, uid, gid, mode: mode & 0o7777, mtime: new Date(Math.floor(mtimeMs)), size: 0 };
  if (facts.isDirectory()) {
    yield [{ ...common, name: `${name}/`, type: 'directory' }, facts];
    const names = (await readdir(path, 'buffer')).map((bytes) => textOf(bytes, path));
    for (const child of names.sort()) yield* entriesOf(root, `${name}/${child}`, linked);
  } else if (facts.isSymbolicLink())
    yield [{ ...common, type: 'symlink', linkname: textOf(await readlink(path, 'buffer'), path) }, facts];
  else if (facts.isFile()) {
    // A number cannot hold every inode number.
    const exact = facts.nlink > 1 ? await lstat(path, { bigint: true }) : undefined;
    const inode = exact && `${exact.dev} ${exact.ino}`;
    const linkname = inode && linked.get(inode);
    if (inode && !linkname) linked.set(inode, name);
    yield [linkname ? { ...common, type: 'link', linkname } : { ...common, type: 'file', size: facts.size }, facts];
  }
}

function textOf(bytes: Buffer, path: string): string {
  const text = bytes.toString();
  if (!bytes.equals(Buffer.from(text)))
    throw new Error(`the name ${JSON.stringify(text)} in ${path} is not UTF-8: rename it`);
  return text;
}

async function add(archive: Pack, entry: Entry, path: string, before: Stats): Promise<void> {
  const { gid, size, uid } = entry;
  const header = { ...entry, ...(Math.max(uid, gid) > plainIdMax && { pax: { uid: `${uid}`, gid: `${gid}` } }) };
  const { promise, reject, resolve } = Promise.withResolvers<void>();
  const done = (error?: Error | null): void => (error ? reject(error) : resolve());
  if (size === 0) {
    (entry.type === 'file' ? archive.entry(header, '', done) : archive.entry(header, done)).on('error', reject);
    return await promise;
  }
  async function* content(): AsyncGenerator<Buffer> {
    yield* createReadStream(path, { end: size - 1, highWaterMark: 256 * 1024 });
    const after = await lstat(path);
    if (after.size !== size || after.mtimeMs !== before.mtimeMs)
      throw new Error(`${path} changed while it was read: stop the program that writes to it`);
  }
  await pipeline(content(), archive.entry(header) as unknown as NodeJS.WritableStream);
}
