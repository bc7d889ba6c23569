import { createWriteStream } from 'node:fs';
import { chmod, lchown, link, lstat, lutimes, mkdir, readlink, symlink } from 'node:fs/promises';
import { posix } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { extract, type Header } from 'tar-stream';
import type { Bytes } from './archive-programs.ts';

/**
 * Fills the empty directory `root` from a tar archive, and skips devices and pipes. Only root keeps the owners. An entry
 * is created only in a directory that the archive has created, and replaces nothing, so no link is followed, even on a
 * file system that ignores case. `top` is the directory in the archive that `root` stands for.
 */
export async function unpackDirectory(bytes: Bytes, root: string, top = '.'): Promise<void> {
  // Names need not be UTF-8. In this encoding, each character is one byte.
  const archive = extract({ filenameEncoding: 'latin1' } as Parameters<typeof extract>[0]);
  const fed = pipeline(Readable.from(bytes), archive as unknown as NodeJS.WritableStream).catch((error: Error) =>
    archive.destroy(error),
  );
  const directories = new Map<string, Header | undefined>([['.', undefined]]);
  const pathOf = (name: string): Buffer => {
    if (!directories.has(posix.dirname(name)) || posix.basename(name) === '..')
      throw new Error(`the archive contains ${JSON.stringify(name)}, which is in none of its directories`);
    return Buffer.concat([Buffer.from(`${root}/`), Buffer.from(name, 'latin1')]);
  };
  const prefix = `${Buffer.from(top).toString('latin1')}/`;
  const inRoot = (name: string): string => (`${name}/`.startsWith(prefix) ? name.slice(prefix.length) || '.' : name);
  for await (const entry of archive) {
    const { header } = entry;
    const [given, linkname] = namesOf(header);
    const name = inRoot(given);
    const path = pathOf(name);
    if (header.type === 'directory') {
      if (name !== '.') await mkdir(path, 0o700);
      directories.set(name, header);
    } else if (header.type === 'file') {
      await pipeline(entry as AsyncIterable<Buffer>, createWriteStream(path, { flags: 'wx', mode: 0o600 }));
      await setAttributes(path, header);
    } else if (header.type === 'symlink') {
      await symlink(Buffer.from(linkname, 'latin1'), path);
      await setAttributes(path, header);
    } else if (header.type === 'link') await hardLink(pathOf(inRoot(normalized(linkname))), path);
    entry.resume();
  }
  await fed;
  // Directories come last: creating their entries changes their times, and their modes may forbid it.
  for (const [name, header] of [...directories].reverse()) if (header) await setAttributes(pathOf(name), header);
}

function normalized(name: string): string {
  return posix.normalize(name).replace(/(?<=.)\/$/, '');
}

/** The entry's name and the target of its link. Those of an extended header have been decoded as UTF-8. */
function namesOf({ linkname, name, pax }: Header): readonly [string, string] {
  const { linkpath, path } = (pax ?? {}) as { readonly path?: string; readonly linkpath?: string };
  const asBytes = (text: string | undefined) => text && Buffer.from(text).toString('latin1');
  return [normalized(asBytes(path) ?? name), asBytes(linkpath) ?? linkname ?? ''];
}

/** macOS would link to the target of a symbolic link. */
async function hardLink(source: Buffer, path: Buffer): Promise<void> {
  if ((await lstat(source)).isSymbolicLink()) await symlink(await readlink(source, 'buffer'), path);
  else await link(source, path);
}

async function setAttributes(path: Buffer, header: Header): Promise<void> {
  const { gid, mode, mtime, type, uid } = { ...header, ...(header.pax as object | null), mtime: header.mtime };
  // In this order, because a change of the owner clears the setuid and setgid bits.
  if (process.geteuid?.() === 0) await lchown(path, Number(uid), Number(gid));
  if (type !== 'symlink') await chmod(path, mode & 0o7777);
  await lutimes(path, mtime, mtime);
}
