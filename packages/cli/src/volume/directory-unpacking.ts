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
  const archive = extractWithByteNames();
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
    const [name, linkname] = [inRoot(normalized(header.name)), header.linkname ?? ''];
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

/** Names need not be UTF-8, so each of their characters is one byte. */
function extractWithByteNames(): ReturnType<typeof extract> {
  const archive = extract({ filenameEncoding: 'latin1' } as Parameters<typeof extract>[0]);
  // The library decodes extended headers as UTF-8, and has no option for them. This replaces a private member,
  // and can go when `directory-archives.integration.test.ts` passes without it.
  const inner = archive as unknown as { _header: { type: string }; _decodeLongHeader(bytes: Buffer): void };
  const decode = inner._decodeLongHeader.bind(inner);
  inner._decodeLongHeader = (bytes) => decode(inner._header.type === 'pax-header' ? recordsInUtf8(bytes) : bytes);
  return archive;
}

/** Encodes each byte of the records `LENGTH KEY=VALUE` as a character. A length includes its own digits. */
function recordsInUtf8(bytes: Buffer): Buffer {
  const records: string[] = [];
  for (let rest = bytes.toString('latin1'); Number.parseInt(rest, 10) > 0;) {
    const length = Number.parseInt(rest, 10);
    const record = rest.slice(0, length).replace(/^\d+/, '');
    records.push(String(Buffer.byteLength(record) + 8).padStart(8, '0') + record);
    rest = rest.slice(length);
  }
  return Buffer.from(records.join(''));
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
