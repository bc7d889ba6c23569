// A backup has the claims of its namespace, and so the names that their Compose file gave them.
import {
  holdsData,
  namedVolumes,
  type PersistentVolumeClaim,
  resolveVolume,
  savedClaims,
  volumeLabelOf,
} from '@berth/api';
import { type BackupContents, hostDirectoriesOf } from '@berth/api/backup';

/** The claims that a namespace has after the restore. */
export function restoredClaims(
  contents: BackupContents,
  present: readonly PersistentVolumeClaim[],
  namespace: string,
): readonly PersistentVolumeClaim[] {
  const added = savedClaims(contents)
    .filter(({ metadata }) => !present.some((each) => each.metadata.name === metadata.name))
    .map((claim) => ({ ...claim, metadata: { ...claim.metadata, namespace } }));
  return [...present, ...added];
}

/** The stored name of the claim that `--claim` means. Backups of 0.4.0 lack some names, which the `present` claims have. */
export function savedClaimName(
  text: string,
  contents: BackupContents,
  present: readonly PersistentVolumeClaim[],
): string {
  const claims = savedClaims(contents).map((claim) => {
    const { name } = claim.metadata;
    const now = volumeLabelOf(claim) === name ? present.find(({ metadata }) => metadata.name === name) : undefined;
    const annotations = { ...now?.metadata.annotations, ...claim.metadata.annotations };
    return { saved: claim, named: { ...claim, metadata: { ...claim.metadata, annotations } } };
  });
  // The user may not be allowed to read the saved claims, which a later check reports.
  if (claims.length === 0) return text;
  const volumes = namedVolumes(
    claims.map(({ named }) => named),
    (claim) => claims.flatMap(({ named, saved }) => (named === claim ? hostDirectoriesOf(saved) : [])),
  );
  const match = resolveVolume(text, volumes);
  if (match.kind !== 'found') throw new Error(`--claim: the backup has ${match.problem}`);
  const { claim, isDirectory } = match.volume;
  const { name = '' } = claim.metadata;
  const others = volumes.filter(
    (each) =>
      each !== match.volume &&
      holdsData(each) &&
      (each.claim === claim || hostDirectoriesOf(claim).includes(each.storedName)),
  );
  if (isDirectory && others.length > 0)
    throw new Error(
      `--claim: ${text} is restored only together with ${others.map(({ shownName }) => shownName).join(', ')}. Pass --claim ${name} to restore them all, or get single files with "berth backup fetch"`,
    );
  return name;
}
