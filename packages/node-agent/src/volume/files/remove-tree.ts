import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { basename, dirname } from 'node:path';
import { readText } from './agent-files.ts';
import { allSettled, type EntryName, ignoring, OpenPath } from './open-path.ts';

/** Each level holds two descriptors. Deeper directories are moved to the top of the tree and removed from there. */
const depthMax = 32;
/** A directory that a running program keeps filling is given up after this many passes. */
const passesMax = 10;

interface Removal {
  readonly top: OpenPath;
  readonly mountId: string | undefined;
  /** How many directories were moved to the top. */
  moved: number;
}

/** As `removeEntry`, for a path whose parent no pod can write. */
export async function removeTree(path: string, onProgress?: () => void): Promise<void> {
  await using parent = await OpenPath.trusted(dirname(path), onProgress).catch(ignoring('ENOENT'));
  if (parent !== undefined) await removeEntry(parent, basename(path));
}

/**
 * As `removeTree`, for a volume or a capture. `rm` follows no link either, and needs a twentieth of the CPU time for many
 * small directories. It would enter a bind mount, so it runs only if no mount point has the directory's name in its path.
 */
export async function removeLargeTree(path: string, onProgress: () => void): Promise<void> {
  await using found = await OpenPath.trusted(path, onProgress).catch(ignoring('ENOENT'));
  // An agent in a container reaches the host's files through one of its processes.
  const [, owner = '/proc/self'] = /^(\/proc\/\d+)\/root\//.exec(path) ?? [];
  const name = basename(path);
  if (found && /^[\w.-]+$/.test(name) && !hasMountPoint(await readText(`${owner}/mountinfo`), name)) {
    // It ends with the closed pipe if this process is killed.
    const child = spawn('rm', ['-rfv', '--one-file-system', '--', path], { stdio: ['ignore', 'pipe', 'ignore'] });
    child.stdout.on('data', onProgress);
    await once(child, 'close').catch(() => undefined);
  }
  // This reports why anything is left.
  await removeTree(path, onProgress);
}

function hasMountPoint(table: string | undefined, name: string): boolean {
  return table === undefined || table.split('\n').some((line) => line.split(' ')[4]?.split('/').includes(name));
}

/**
 * Removes an entry and everything below it; a missing entry is no error. Links are removed, not followed. Rejects at a
 * mount point without entering it, because the files there belong to another volume.
 */
export async function removeEntry(parent: OpenPath, name: EntryName): Promise<void> {
  if (await parent.unlink(name)) return;
  await using top = await parent.directory(name).catch(ignoring('ENOENT'));
  if (top !== undefined)
    await removeDirectory({ top, mountId: await parent.mountId(), moved: 0 }, parent, name, top, 0);
}

async function removeDirectory(
  removal: Removal,
  parent: OpenPath,
  name: EntryName,
  directory: OpenPath,
  depth: number,
): Promise<void> {
  if ((await directory.mountId()) !== removal.mountId)
    throw new Error(`the directory ${JSON.stringify(String(name))} is not removed: a file system is mounted on it`);
  for (let passes = 0; passes < passesMax;) {
    const { moved } = removal;
    for await (const names of directory.nameBatches()) {
      const removed = await allSettled(names.map((each) => directory.unlink(each)));
      for (const each of names.filter((_, at) => !removed[at])) await removeChild(removal, directory, each, depth + 1);
    }
    if (await parent.removeEmptyDirectory(name)) return;
    if (removal.moved === moved) passes += 1;
  }
  throw new Error(`the directory ${JSON.stringify(String(name))} is not removed: a program keeps writing to it`);
}

async function removeChild(removal: Removal, parent: OpenPath, name: Buffer, depth: number): Promise<void> {
  // The entry may have been removed or replaced since it was listed. The next pass finds what is left.
  const changed = ignoring('ENOENT', 'ENOTDIR', 'ENOTEMPTY');
  if (depth > depthMax) {
    removal.moved += 1;
    await parent.move(name, removal.top, `.berth-removing-${removal.moved}`).catch(changed);
    return;
  }
  await using child = await parent.directory(name).catch(changed);
  if (child !== undefined) await removeDirectory(removal, parent, name, child, depth).catch(changed);
}
