import { constants } from 'node:fs';
import { chmod, lchown, mkdir, open, readdir, readFile, rename, rmdir, symlink, unlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { FileAttributes } from '@berth/api/stack';
import { undefinedIfMissing } from '../../host/missing-file.ts';
import { ignoring } from './open-path.ts';

// These functions take paths. Use them only for entries of directories that no pod can write, such as `pods/UID`.
// Inside a volume, use `OpenPath`.

const { O_CREAT, O_NOFOLLOW, O_RDONLY, O_RDWR } = constants;

/** Creates missing parents too. Does not access what is mounted at `path`, which may be an unreachable NFS server. */
export async function makeDirectory(path: string, mode = 0o755): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  await mkdir(path, mode).catch(ignoring('EEXIST'));
}

/** Creates a directory or an empty file on which something of the same kind can be mounted. */
export async function makeMountTarget(path: string, { isDirectory }: { readonly isDirectory: boolean }): Promise<void> {
  await (isDirectory ? makeDirectory(path) : ensureFile(path, 0o644));
}

/** Creates the file if it is missing, and keeps its content otherwise. */
export async function ensureFile(path: string, mode: number): Promise<void> {
  await makeDirectory(dirname(path));
  await (await open(path, O_RDONLY | O_CREAT | O_NOFOLLOW)).close();
  await chmod(path, mode);
}

/** For a file that is mounted into containers: it keeps its inode, and is not written when it has this content. */
export async function writeInPlace(path: string, content: Uint8Array, mode: number): Promise<void> {
  if ((await readStart(path, content.length + 1))?.equals(content) !== true) {
    await makeDirectory(dirname(path));
    await using file = await open(path, O_RDWR | O_CREAT | O_NOFOLLOW, mode);
    await file.truncate();
    await file.writeFile(content);
  }
  await chmod(path, mode);
}

/** Copies a file that the agent has written, to which `from` may be a link, and gives the copy an owner and a mode. */
export async function copyWithAttributes(from: string, to: string, { gid, mode, uid }: FileAttributes): Promise<void> {
  await writeInPlace(to, await readFile(from), mode);
  await lchown(to, uid, gid);
}

/** The first bytes of a file that a container may have made very large. Undefined when it is missing. */
export async function readStart(path: string, bytesMax: number): Promise<Buffer | undefined> {
  await using file = await open(path, O_RDONLY | O_NOFOLLOW).catch(undefinedIfMissing);
  const read = await file?.read(Buffer.alloc(bytesMax));
  return read?.buffer.subarray(0, read.bytesRead);
}

/** Undefined when the file is missing. */
export function readText(path: string): Promise<string | undefined> {
  return readFile(path, 'utf8').catch(undefinedIfMissing);
}

/** Empty when the directory is missing. Rejects when it cannot be read. */
export async function listNames(path: string): Promise<readonly string[]> {
  return (await readdir(path).catch(undefinedIfMissing)) ?? [];
}

export function removeFile(path: string): Promise<void> {
  return unlink(path).catch(undefinedIfMissing);
}

/** The removal survives a power loss. */
export async function removeFileDurably(path: string): Promise<void> {
  await removeFile(path);
  await using parent = await open(dirname(path), 'r').catch(ignoring('ENOENT'));
  await parent?.sync();
}

/** Renames a link itself, and not its target. */
export function renameEntry(from: string, to: string): Promise<void> {
  return rename(from, to);
}

/** Does nothing when the directory has entries or something is mounted on it. */
export function removeIfEmpty(path: string): Promise<void> {
  return rmdir(path).catch(() => undefined);
}

/** Creates a symbolic link and its parents, unless the name exists. */
export async function makeLink(path: string, target: string): Promise<void> {
  await makeDirectory(dirname(path));
  await symlink(target, path).catch(ignoring('EEXIST'));
}

/** Removes the symbolic links in a directory, and then the directory if it is empty. */
export async function removeLinks(path: string): Promise<void> {
  const entries = await readdir(path, { withFileTypes: true }).catch(undefinedIfMissing);
  if (entries === undefined) return;
  for (const entry of entries) if (entry.isSymbolicLink()) await removeFile(join(path, entry.name));
  await removeIfEmpty(path);
}
