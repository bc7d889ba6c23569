import type { PersistentVolumeClaim } from '../core/v1/persistent-volume-claim.ts';
import { isPinClaim, type RestoredHostDirectory } from '../volume/host-directories.ts';

/** What the restore of a claim has given back. `directories` are those that its node has reported. */
export function restoredDataLines(
  claim: PersistentVolumeClaim,
  directories: readonly RestoredHostDirectory[] = [],
): readonly string[] {
  return [
    ...(isPinClaim(claim) ? [] : [`the data of claim ${claim.metadata.name} is restored`]),
    ...directories.map(
      ({ path, previous }) =>
        `${path} is restored${previous === undefined ? '' : `, and its previous contents are in ${previous}`}`,
    ),
  ];
}
