import { formatTime, given, volumeAccess } from '@berth/api';
import type { Backup, BackupVolume } from '@berth/api/backup';
import type { Now, View } from '../controller.ts';
import { compareAge } from '../object-key.ts';
import { isInPlace, presentClaim, sharingPods, unfilledReason } from './backup-claims.ts';
import { freeSlots } from './backup-slots.ts';
import { inState, isInProgress, namespacesInProgress, volumesOf, withState } from './backup-status.ts';
import { hostDirectoryGroups } from './host-directory-groups.ts';
import { withRepeats, withWait } from './moving-volumes.ts';

export function isUncopied(volume: BackupVolume): boolean {
  return volume.state === 'Waiting' || isInProgress(volume);
}

/** Advances each namespace on its own. `others` are the other running backups. */
export function copiedVolumes(
  view: View,
  backup: Backup,
  others: readonly Backup[],
  now: Now,
): readonly BackupVolume[] {
  const namespaces = [...Map.groupBy(volumesOf(backup), ({ namespace }) => namespace)].map(
    ([name, volumes]) => [name, withNextCopy(view, withRepeats(view, volumes), now)] as const,
  );
  const busy = namespacesInProgress(others);
  const overtaken = overtakenNamespaces(backup, others);
  const started = namespaces.flatMap(([, volumes]) => volumes.find(isInProgress) ?? []).map((each) => each.startedAt);
  let slots = freeSlots(started, now);
  return namespaces.flatMap(([name, volumes]) => {
    if (!volumes.every(inState('Waiting'))) return volumes;
    const earlier = overtaken.get(name);
    if (earlier !== undefined)
      return volumes.map((each) => withState(each, 'Failed', `the backup ${earlier} is still copying its namespace`));
    if (slots === 0 || busy.has(name)) return volumes;
    slots -= 1;
    return volumes.map((each) => ({ ...withState(each, 'Preparing'), startedAt: formatTime(now.wallMs) }));
  });
}

/** What earlier backups of the same schedule have yet to copy, with their names. Waiting would let backups pile up. */
function overtakenNamespaces(backup: Backup, others: readonly Backup[]): ReadonlyMap<string, string> {
  const { metadata, spec } = backup;
  const earlier = others
    .filter((other) => spec.schedule !== undefined && other.spec.schedule === spec.schedule)
    .filter((other) => other.metadata.namespace === metadata.namespace && compareAge(other, backup) < 0);
  return new Map(
    earlier.flatMap((other) =>
      volumesOf(other)
        .filter(isUncopied)
        .map(({ namespace }) => [namespace, other.metadata.name ?? ''] as const),
    ),
  );
}

/** A namespace copies one group of claims at a time. */
function withNextCopy(view: View, before: readonly BackupVolume[], now: Now): readonly BackupVolume[] {
  if (before.some(inState('Copying'))) return before;
  // The claims of a group are useful only together.
  const isIntact = before.filter(inState('Uploaded')).every((each) => isInPlace(view, each));
  const volumes = before.map((each) => {
    if (each.state === 'Uploaded')
      return isIntact
        ? withState(each, 'Copied')
        : withState(each, 'Failed', 'the volume was moved, restored or deleted during the copy');
    if (each.state !== 'Prepared') return each;
    const local = presentClaim(view, each);
    if (local === undefined)
      return withState(each, 'Failed', unfilledReason(view, each) ?? 'it was deleted during the backup');
    return volumeAccess(local.volume).restore === undefined
      ? withWait(view, each, now)
      : withState(each, 'Failed', 'it is being restored');
  });
  // All claims wait, because those of one pod are switched one after another.
  if (volumes.some(({ state, waitingSince }) => state === 'Prepared' && waitingSince !== undefined)) return volumes;
  const ready = volumes.filter(inState('Prepared')).flatMap((each) => presentClaim(view, each) ?? []);
  const [group = []] = ready.length === 0 ? [] : sharingPods(view, ready);
  const shared = hostDirectoryGroups(group);
  return volumes.map((each) => {
    const local = group.find(({ claim }) => claim.metadata.uid === each.claimUid);
    if (local === undefined) return each;
    const paths = shared.filter(({ names }) => names.includes(each.claim)).map(({ path }) => path);
    const place = { node: local.nodeName, directory: local.directory, hostPaths: paths.length > 0 ? paths : undefined };
    return given({
      ...withState(each, 'Copying', each.message),
      ...place,
      hostDirectories: undefined,
      omittedPaths: undefined,
    });
  });
}

/** Each node verifies one of the volumes that it has copied at a time. */
export function verifiedVolumes(volumes: readonly BackupVolume[]): readonly BackupVolume[] {
  const busy = new Set(volumes.filter(inState('Verifying')).map(({ node }) => node));
  return volumes.map((each) => {
    if (each.state !== 'Stored' || busy.has(each.node)) return each;
    busy.add(each.node);
    return withState(each, 'Verifying');
  });
}
