import { readdir } from 'node:fs/promises';
import { messageOf } from '@berth/world';
import type { Log } from '../logging/log.ts';
import { belongsToContainer } from './process-owner.ts';

/**
 * Kills the remaining processes of containers that the engine has lost. An engine that crashes while starting or
 * removing a container can orphan processes that still hold the pod's address and volumes. Never rejects.
 */
export async function killOrphans(containerIds: readonly string[], log: Log): Promise<void> {
  // A shorter ID could match the cgroup path of an unrelated process.
  const ids = containerIds.filter((id) => /^[0-9a-f]{64}$/.test(id));
  const pids = (await readdir('/proc').catch(() => [])).map(Number).filter(Number.isInteger);
  for (const pid of pids) {
    if (!(await belongsToContainer(pid, ...ids))) continue;
    try {
      process.kill(pid, 'SIGKILL');
      log.warn({ pid }, 'killed an orphaned process of a container that the engine has lost');
    } catch (error) {
      // The process may have exited together with its container's PID 1.
      log.debug({ pid, error: messageOf(error) }, 'cannot kill an orphaned container process');
    }
  }
}
