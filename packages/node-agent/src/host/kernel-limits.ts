import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf } from '@berth/world';
import type { Log } from '../logging/log.ts';

/** With cgroup v2, each container takes an inotify instance of root. The kernel's default is 128. */
const minimums: Readonly<Record<string, number>> = {
  'fs.inotify.max_user_instances': 8192,
  'fs.inotify.max_user_watches': 524_288,
  // For the socket of the DNS server, which must hold the burst of one pod.
  'net.core.rmem_max': 4 * 2 ** 20,
};

/** Never lowers a limit, and never rejects. */
export async function raiseKernelLimits(log: Pick<Log, 'warn'>, directory = '/proc/sys'): Promise<void> {
  for (const [name, minimum] of Object.entries(minimums)) {
    const path = join(directory, ...name.split('.'));
    try {
      if (Number(await readFile(path, 'utf8')) < minimum) await writeFile(path, String(minimum));
    } catch (error) {
      // Only the machine's own network namespace can change that limit.
      if (name.startsWith('net.')) continue;
      log.warn(
        { error: messageOf(error) },
        `cannot raise a limit that many pods need: run "sysctl ${name}=${minimum}"`,
      );
    }
  }
}
