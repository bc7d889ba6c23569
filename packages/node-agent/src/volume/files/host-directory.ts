import { hash } from 'node:crypto';
import { savedFileName, savedNoDataName } from '@berth/api/backup';
import { type EntryName, OpenPath, partsOf } from './open-path.ts';
import { removeEntry } from './remove-tree.ts';

/**
 * Opens a directory of the host, whose files this process sees below `root`. Undefined if it is missing. It follows no
 * link, because a pod that mounts a parent can have created it.
 */
export async function openHostDirectory(
  root: string,
  path: string,
  mode: 'create' | 'existing',
): Promise<OpenPath | undefined> {
  await using opened = new AsyncDisposableStack();
  let current = opened.use(await OpenPath.trusted(`${root}/`));
  let reached = '';
  for (const part of partsOf(path)) {
    reached += `/${part}`;
    if (mode === 'create') await current.makeDirectory(part, 0o755);
    const next = opened.use(await current.entry(part));
    if (next === undefined) return undefined;
    const stats = await next.stat();
    if (stats.isSymbolicLink()) throw new Error(`${reached} has become a symbolic link`);
    if (!stats.isDirectory()) throw new Error(`expected a directory at ${reached}, found a file`);
    current = next;
  }
  return await current.duplicate();
}

export async function hasEntry(directory: OpenPath, name: EntryName): Promise<boolean> {
  await using entry = await directory.entry(name);
  return entry !== undefined;
}

/** Whether nothing, an empty directory or an empty file is at this relative path. */
export async function isEmptyAt(directory: OpenPath, path: string): Promise<boolean> {
  const [name = '', ...rest] = partsOf(path);
  await using entry = await directory.entry(name);
  const stats = await entry?.stat();
  if (entry === undefined || !stats?.isDirectory())
    return stats === undefined || (rest.length === 0 && stats.size === 0);
  return rest.length > 0 ? await isEmptyAt(entry, rest.join('/')) : (await firstNames(entry)).length === 0;
}

/** What a host path was, according to the directory that holds its copy. */
export async function savedKindOf(files: OpenPath): Promise<'directory' | 'file' | 'no data'> {
  const names = String(await firstNames(files));
  if (names === savedNoDataName) return 'no data';
  await using file = names === savedFileName ? await files.entry(savedFileName) : undefined;
  return (await file?.stat())?.isFile() ? 'file' : 'directory';
}

async function firstNames(directory: OpenPath): Promise<readonly Buffer[]> {
  for await (const batch of directory.nameBatches()) return batch;
  return [];
}

/** The directory that holds the files from a backup until they replace a host path. Two paths can lead to one place. */
export function stagingName(path: string): string {
  return `.berth-restore-${hash('sha256', path).slice(0, 12)}`;
}

/** For the previous contents of the entry `name`. Inside a mount point, that name is empty. */
export function previousName(name: string, key: string): string {
  return `${name}.before-restore-${key.slice(0, 8)}`;
}

/** Whether a restore has made this entry of a mount point. */
export function isRestoreEntry(name: string): boolean {
  return /^\.(?:berth|before)-restore-[\da-f]+$/.test(name);
}

/** These are the only files that a restore removes outside the disk of the volumes. */
export function removeHostStaging(parent: OpenPath, path: string): Promise<void> {
  return removeEntry(parent, stagingName(path));
}

/** Frees a name without losing a file. A waiting pod creates its mount points again, so a repetition may find both names. */
export async function setAside(
  parent: OpenPath,
  name: EntryName,
  newName: EntryName,
  into: OpenPath = parent,
): Promise<void> {
  if (!(await hasEntry(parent, name))) return;
  let free = newName;
  for (let number = 2; await hasEntry(into, free); number += 1)
    free = Buffer.concat([Buffer.from(newName), Buffer.from(`-${number}`)]);
  await parent.move(name, into, free);
}
