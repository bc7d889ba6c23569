import { lstat, readdir, readlink } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { type DatabaseKind, databaseKindOfProgram, type RunningDatabase } from '@berth/api/databases';
import { readKernelFile } from '../host/kernel-files.ts';

export type DatabaseServer = Omit<RunningDatabase, 'container'>;

/**
 * The database servers among these processes, at most one of each kind. A process counts if it runs a server's program
 * on a data directory, so a client or `postgres --version` does not. Rejects if a process may not be inspected.
 */
export async function databaseServers(pids: readonly number[]): Promise<readonly DatabaseServer[]> {
  const found: DatabaseServer[] = [];
  for (const pid of pids) {
    const kind = await kindOf(`/proc/${pid}`);
    if (kind === undefined || found.some((each) => each.kind === kind)) continue;
    const directory = await dataDirectoryOf(`/proc/${pid}`, kind);
    if (directory !== undefined) found.push({ kind, directory });
  }
  return found;
}

/** Only the name of the process shows its program behind an emulator, or behind a link such as Debian's `redis-server`. */
async function kindOf(process: string): Promise<DatabaseKind | undefined> {
  const name = (await readKernelFile(`${process}/comm`).catch(undefinedIfEnded)) ?? '';
  const byName = databaseKindOfProgram(name.trimEnd());
  if (byName !== undefined) return byName;
  const executable = (await readlink(`${process}/exe`).catch(undefinedIfEnded)) ?? '';
  return databaseKindOfProgram(basename(executable).replace(/ \(deleted\)$/, ''));
}

async function dataDirectoryOf(process: string, { evidence, markers }: DatabaseKind): Promise<string | undefined> {
  if (evidence === 'open files') return await directoryOfOpenMarker(process, markers);
  const directory = await readlink(`${process}/cwd`).catch(undefinedIfEnded);
  if (evidence === 'keeps data in memory') return directory;
  for (const marker of markers) if (await lstat(join(process, 'cwd', marker)).catch(undefinedIfEnded)) return directory;
  return undefined;
}

async function directoryOfOpenMarker(process: string, markers: readonly string[]): Promise<string | undefined> {
  for (const number of (await readdir(`${process}/fd`).catch(undefinedIfEnded)) ?? []) {
    const path = (await readlink(join(process, 'fd', number)).catch(undefinedIfEnded)) ?? '';
    if (markers.includes(basename(path))) return dirname(path);
  }
  return undefined;
}

function undefinedIfEnded(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT' && error.code !== 'ESRCH') throw error;
}
