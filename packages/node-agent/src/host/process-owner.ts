import { readFile } from 'node:fs/promises';

/**
 * Whether a process belongs to one of these containers, according to its cgroup. Check this before acting on a PID from
 * the engine: an agent outside the host's PID namespace would hit an unrelated process.
 */
export async function belongsToContainer(pid: number, ...containerIds: readonly string[]): Promise<boolean> {
  const groups = await readFile(`/proc/${pid}/cgroup`, 'utf8').catch(() => '');
  return containerIds.some((id) => groups.includes(id));
}
