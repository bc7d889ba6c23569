import { readdir, readFile } from 'node:fs/promises';

/**
 * The processes that run in containers of these pods, according to the kernel. An engine that has lost its state lists
 * no containers although they still run. A container is recognised by the pod's `/etc/hostname` in its mount table.
 */
export async function processesOfPods(uids: readonly string[]): Promise<readonly number[]> {
  if (uids.length === 0) return [];
  const found: number[] = [];
  for (const pid of (await readdir('/proc')).map(Number).filter(Number.isInteger)) {
    const table = await readFile(`/proc/${pid}/mountinfo`, 'utf8').catch(() => '');
    if (uids.some((uid) => table.includes(`/${uid}/etc/hostname /etc/hostname `))) found.push(pid);
  }
  return found;
}
