import { isRestoreFinished, isRestoreRetrying, type Restore } from '@berth/api/backup';
import { restoresPath } from '@berth/client';
import type { VolumeContext } from './volume-access.ts';

const pollMs = 100;

function restorePath({ metadata: { name, namespace = '' } }: Restore): string {
  return `${restoresPath(namespace)}/${name}`;
}

/** Resolves when the Restore has reached a state or is complete. Rejects with its message if it fails or has to retry. */
export async function untilRestore(
  { client, terminal, world }: VolumeContext,
  started: Restore,
  isReached: (restore: Restore) => boolean = () => false,
): Promise<Restore> {
  for (; ; await world.timers.sleep(pollMs)) {
    const restore = await client.withRetries(world).json<Restore>({ path: restorePath(started) });
    const { message = 'waiting', phase } = restore.status ?? {};
    const hasSucceeded = phase === 'Completed' || isReached(restore);
    terminal.status(hasSucceeded ? '' : message);
    if (hasSucceeded) return restore;
    if (isRestoreFinished(restore) || isRestoreRetrying(restore))
      throw new Error(`restore/${restore.metadata.name}: ${message}`);
  }
}
