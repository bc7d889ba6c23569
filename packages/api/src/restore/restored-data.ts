import type { RestoreClaimStatus } from '../berth/v1/restore.ts';
import type { PersistentVolumeClaim } from '../core/v1/persistent-volume-claim.ts';
import { isPinClaim } from '../volume/host-directories.ts';

/** What the restore of a claim has given back. `state` is what its node has reported. */
export function restoredDataLines(
  claim: PersistentVolumeClaim,
  state: Pick<RestoreClaimStatus, 'hostDirectories' | 'recoveredTo'> = {},
): readonly string[] {
  const { hostDirectories: directories = [], recoveredTo } = state;
  const place = isPinClaim(claim) ? directories.map(({ path }) => path).join(' or ') : `claim ${claim.metadata.name}`;
  return [
    ...(isPinClaim(claim) ? [] : [`the data of claim ${claim.metadata.name} is restored`]),
    ...directories.map(
      ({ path, previous }) =>
        `${path} is restored${previous === undefined ? '' : `, and its previous contents are in ${previous}`}`,
    ),
    ...(recoveredTo === undefined ? [] : [`PostgreSQL in ${place} has its commits until ${recoveredTo}`]),
  ];
}
