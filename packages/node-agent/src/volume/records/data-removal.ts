import { checkDnsSubdomain } from '@berth/api';
import { isSnapshotDirectory } from '@berth/api/volume-copy';
import { listNames, removeFile, renameEntry } from '../files/agent-files.ts';
import type { PodDirectories } from '../pod-directories.ts';
import { readRecord, recordPath, withRecord } from './directory-records.ts';
import { isData, mayRemove, type RemovalReason, type RemovalScope } from './directory-rules.ts';

export interface RemovalPorts {
  readonly directories: PodDirectories;
  /** Only `removeVolumeData` calls it. */
  removeTree(path: string): Promise<unknown>;
}

/** Where the prepared trees of a volume are, relative to `volumes`. */
export const preparedTreesOf = (name: string): string => `.captures/prepared/${name}`;

/** Where the earlier data of stacks is, relative to `volumes`. */
export const archiveName = '.archive';

/** No pod mounts these. */
const temporaryName = /^\.(?:archive\/.|captures(?:\/|$)|ending-|restore-|verify-)/;

/**
 * The only function that removes a directory from the disk of the volumes. `name` is relative to `volumes`. Resolves
 * with false if the directory's record does not allow the reason: it then stays as an orphan.
 */
export async function removeVolumeData(
  ports: RemovalPorts,
  name: string,
  reason: RemovalReason,
  scope?: RemovalScope,
): Promise<boolean> {
  const { directories } = ports;
  const own = (each: string): string => directories.own(directories.persistentVolume(each));
  if (temporaryName.test(name) && !name.split('/').includes('..')) {
    await ports.removeTree(own(name));
    return true;
  }
  const fault = isSnapshotDirectory(name) ? undefined : checkDnsSubdomain(name);
  if (fault !== undefined) throw new Error(`${JSON.stringify(name)} is not a valid directory name: ${fault}`);
  const ending = own(`.ending-${name}`);
  await ports.removeTree(ending);
  const isAllowed = await withRecord(directories, name, async (record) => {
    if (!mayRemove(record, reason, scope)) return false;
    // Renamed first, so that a partly removed directory is never taken for a whole one.
    if (record !== undefined) await renameEntry(own(name), ending);
    for (const kind of ['.copies', '.records', '.claims'] as const)
      await removeFile(recordPath(directories, kind, name));
    return true;
  });
  await ports.removeTree(ending);
  if (isAllowed && (await listNames(own(preparedTreesOf(name)))).length > 0)
    await ports.removeTree(own(preparedTreesOf(name)));
  return isAllowed;
}

/** Removes the staged files that restores of a volume have left, except those for the directory `kept`. */
export async function removeStagedFiles(ports: RemovalPorts, volumeName: string, kept = ''): Promise<void> {
  for (const name of await listNames(ports.directories.own(ports.directories.persistent)))
    if (name.startsWith(`.restore-${volumeName}-restored-`) && name !== `.restore-${kept}`)
      await removeVolumeData(ports, name, 'discarded');
}

/** Since when the directory is kept after a restore or a deletion, if it is. */
export async function replacedMsOf(directories: PodDirectories, directory: string): Promise<number | undefined> {
  const record = await readRecord(directories, directory).catch(() => undefined);
  return isData(record) ? record.replacedMs : undefined;
}
