import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';

export interface ContainerProcess {
  readonly pid: number;
  /** The IDs in its cgroup paths. Nested containers have several. */
  readonly containerIds: readonly string[];
  /** In the format of `mountinfo`. */
  readonly mountTable: string;
}

/** The live processes of all containers on this machine, without the help of the container engine. */
export async function containerProcesses(proc = '/proc'): Promise<readonly ContainerProcess[]> {
  const found: ContainerProcess[] = [];
  for (const pid of (await readdir(proc)).filter((name) => /^\d+$/.test(name))) {
    const read = (name: string) => readFile(join(proc, pid, name), 'utf8').catch(emptyIfEnded);
    const containerIds = (await read('cgroup')).match(/[0-9a-f]{64}/g);
    if (containerIds === null) continue;
    const [state] = (await read('stat')).split(') ').at(-1) ?? '';
    if (state !== undefined && state !== 'Z')
      found.push({ pid: Number(pid), containerIds, mountTable: await read('mountinfo') });
  }
  return found;
}

/** Does nothing if the process has ended. */
export function killProcess(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch (error) {
    emptyIfEnded(error);
  }
}

function emptyIfEnded(error: unknown): string {
  if (['ENOENT', 'ESRCH', 'EINVAL'].includes((error as NodeJS.ErrnoException).code ?? '')) return '';
  throw error;
}
