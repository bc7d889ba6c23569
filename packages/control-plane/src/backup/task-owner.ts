import { type PersistentVolumeClaim, resourceAmount, resources } from '@berth/api';
import { isCopyNamespace } from '@berth/api/internal';
import type { TaskOwner } from '@berth/api/volume-copy';
import type { BackupContext } from './backup-context.ts';

/** How much a node may write for a claim. `saved` is the claim in a backup, which counts if it is larger. */
export function taskOwner(
  { dependencies: { cache } }: BackupContext,
  namespace: string,
  name: string,
  saved?: PersistentVolumeClaim,
): TaskOwner {
  const present = cache.of(resources.persistentVolumeClaims).get(`${namespace}/${name}`);
  const sizes = [present, saved].flatMap((claim) => [claim?.spec?.resources?.requests, claim?.status?.capacity]);
  return {
    namespace,
    ...(isCopyNamespace(cache.of(resources.namespaces).get(namespace)) && { isCopy: true }),
    claimBytes: Math.max(...sizes.map((each) => resourceAmount('storage', each?.['storage'] ?? '0'))),
  };
}
