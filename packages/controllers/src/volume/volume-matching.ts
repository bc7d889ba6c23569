import {
  compareQuantities,
  labelSelectorTerms,
  matchesLabels,
  namedStorageClass,
  type PersistentVolume,
  type PersistentVolumeClaim,
  parseQuantity,
  type Stored,
  volumeAccess,
} from '@berth/api';
import { awaitsRestore } from '@berth/api/backup';
import { awaitsClone } from '@berth/api/volume-copy';

/** The class that a claim or volume names; empty for none. */
export function classOf(object: PersistentVolume | PersistentVolumeClaim): string {
  return namedStorageClass(object) ?? '';
}

/** Whether the volume is reserved for this claim, by name alone or by name and uid. */
export function isReservedFor({ spec }: PersistentVolume, { metadata }: Stored<PersistentVolumeClaim>): boolean {
  const { name, namespace, uid } = spec?.claimRef ?? {};
  return (
    name === metadata.name &&
    namespace === metadata.namespace &&
    (uid === undefined || uid === '' || uid === metadata.uid)
  );
}

/** Why the volume does not satisfy the claim, as a Kubernetes message. Undefined if it does. */
export function mismatchOf(volume: PersistentVolume, claim: Stored<PersistentVolumeClaim>): string | undefined {
  if (awaitsClone(volume)) return 'it has not been filled from its data source';
  const [size, wanted] = [volume.spec?.capacity?.['storage'], claim.spec?.resources?.requests?.['storage']];
  if (compareQuantities(parseQuantity(size ?? '0'), parseQuantity(wanted ?? '0')) < 0)
    return 'requested PV is too small';
  // A claim without a class gets the default one. That must not prevent it from binding to its reserved volume.
  if (classOf(volume) !== classOf(claim) && !isReservedFor(volume, claim)) return 'storageClassName does not match';
  if ((volume.spec?.volumeMode ?? 'Filesystem') !== (claim.spec?.volumeMode ?? 'Filesystem'))
    return 'incompatible volumeMode';
  const modes = volume.spec?.accessModes ?? [];
  return claim.spec?.accessModes?.every((mode) => modes.includes(mode)) === false
    ? 'incompatible accessMode'
    : undefined;
}

/**
 * The volume reserved for the claim or, if there is none, the smallest matching free one. `isFree` can exclude volumes.
 */
export function findVolume(
  claim: Stored<PersistentVolumeClaim>,
  volumes: readonly Stored<PersistentVolume>[],
  isFree: (volume: Stored<PersistentVolume>) => boolean,
): Stored<PersistentVolume> | undefined {
  const free = freeVolumes(claim, volumes);
  const kept = free.find(({ spec }) => spec?.claimRef !== undefined);
  const [smallest] = free.filter(isFree).toSorted((left, right) => compareQuantities(sizeOf(left), sizeOf(right)));
  return kept ?? smallest;
}

/** Every volume that the claim could have. */
export function freeVolumes(
  claim: Stored<PersistentVolumeClaim>,
  volumes: readonly Stored<PersistentVolume>[],
): readonly Stored<PersistentVolume>[] {
  const selector = claim.spec?.selector;
  const terms = selector === undefined ? [] : labelSelectorTerms(selector);
  return volumes.filter((volume) => {
    const { metadata, spec } = volume;
    // A claim that waits for a backup must not start with other data.
    if (awaitsRestore(claim) && volumeAccess(volume).restore === undefined) return false;
    const isFree = spec?.claimRef === undefined ? matchesLabels(terms, metadata.labels) : isReservedFor(volume, claim);
    return isFree && metadata.deletionTimestamp === undefined && mismatchOf(volume, claim) === undefined;
  });
}

function sizeOf({ spec }: PersistentVolume): ReturnType<typeof parseQuantity> {
  return parseQuantity(spec?.capacity?.['storage'] ?? '0');
}
