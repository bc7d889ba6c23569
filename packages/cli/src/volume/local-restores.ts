import { isRestoreFinished, isRestoreRetrying, type Restore, restoresPath } from '@berth/api/backup';
import type { VolumeContext } from './volume-access.ts';

const pollMs = 100;

export function restorePath({ metadata: { name, namespace = '' } }: Restore): string {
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

/** Where the data is that a Restore has replaced, and how to get it back. `emptyClaims` had no data of their own. */
export function keptDataLines({ metadata, status }: Restore, emptyClaims: readonly string[] = []): readonly string[] {
  const lines = (status?.claims ?? []).flatMap(({ hostDirectories = [], name, nodeName, replaced }) => [
    ...(replaced === undefined || emptyClaims.includes(name)
      ? []
      : [
          `The previous data of claim ${name} stays on node ${nodeName}, by default for a day and while its disk has space. To get it back, an administrator runs "berth volume adopt ${replaced} --node ${nodeName} --claim ${name} -n ${metadata.namespace} --replace".`,
        ]),
    ...hostDirectories.flatMap(({ path, previous }) =>
      previous === undefined
        ? []
        : `The previous contents of ${path} are in ${previous} on node ${nodeName}. To get them back, stop the services and exchange the two directories. Until you delete them, keep them out of commits and images: add "**/*.before-restore-*" to .gitignore and .dockerignore.`,
    ),
  ]);
  return [...new Set(lines)];
}
