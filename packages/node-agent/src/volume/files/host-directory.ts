import { basename } from 'node:path';
import { ignoring, OpenPath, partsOf } from './open-path.ts';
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
    if (stats.isSymbolicLink())
      throw new Error(
        `${reached} is a symbolic link, which backups and restores do not follow: put the directory itself there`,
      );
    if (!stats.isDirectory()) throw new Error(`expected a directory at ${reached}, found a file`);
    current = next;
  }
  return await current.duplicate();
}

export async function hasEntry(directory: OpenPath, name: string): Promise<boolean> {
  await using entry = await directory.entry(name);
  return entry !== undefined;
}

/** The sibling of a host directory that holds the files from a backup until they replace it. */
export function stagingName(path: string): string {
  return `.berth-restore-${basename(path)}`;
}

/** These are the only files that a restore removes outside the disk of the volumes. */
export function removeHostStaging(parent: OpenPath, path: string): Promise<void> {
  return removeEntry(parent, stagingName(path));
}

/** Frees a name without losing a file. A waiting pod creates its mount points again, so a repetition may find both names. */
export async function setAside(parent: OpenPath, name: string, newName: string): Promise<void> {
  if (await parent.removeEmptyDirectory(name).catch(ignoring('ENOTDIR'))) return;
  let free = newName;
  for (let number = 2; await hasEntry(parent, free); number += 1) free = `${newName}-${number}`;
  await parent.move(name, parent, free);
}
