import { existsSync } from 'node:fs';
import { rename } from 'node:fs/promises';
import { writeInPlace } from '../volume/files/agent-files.ts';
import type { PodDirectories } from '../volume/pod-directories.ts';
import { recordPath } from '../volume/records/directory-records.ts';

/**
 * Servers of 0.2.0 restore under the volume's present name. They do not say whether the user asked to replace its data,
 * so that becomes an orphan without a time limit. Resolves with its path on the host.
 */
export async function displaceDirectory(
  directories: PodDirectories,
  directory: string,
  claimKey: string,
): Promise<string> {
  const own = (name: string): string => directories.own(directories.persistentVolume(name));
  for (let number = 1; ; number += 1) {
    const name = `${directory.slice(0, 220).replace(/[.-]+$/, '')}-displaced-${number}`;
    if (existsSync(own(name))) continue;
    await writeInPlace(recordPath(directories, '.claims', name), Buffer.from(`${claimKey}\n`), 0o600);
    await rename(own(directory), own(name));
    return directories.persistentVolume(name);
  }
}
