import { readdir } from 'node:fs/promises';
import { messageOf } from '../engine/engine-error.ts';
import type { Log } from '../logging/log.ts';
import { belongsToContainer } from './process-owner.ts';

/**
 * Kills what still runs of containers that the engine has lost. An engine that ends while it starts or removes a container can leave its
 * processes behind, with the pod's address and volumes, and nobody to stop them. Never rejects.
 */
export async function endStrays(containerIds: readonly string[], log: Log): Promise<void> {
  // Any shorter text could stand in the control group of a stranger.
  const ids = containerIds.filter((id) => /^[0-9a-f]{64}$/.test(id));
  const pids = (await readdir('/proc').catch(() => [])).map(Number).filter(Number.isInteger);
  for (const pid of pids) {
    if (!(await belongsToContainer(pid, ...ids))) continue;
    try {
      process.kill(pid, 'SIGKILL');
      log.warn({ pid }, 'ended a program of a container that the engine has lost');
    } catch (error) {
      // It may have gone with the first process of its container.
      log.debug({ pid, error: messageOf(error) }, 'a program of a lost container was not ended');
    }
  }
}
