import { type Pod, resources, type Stored, volumeAccess } from '@berth/api';
import {
  type Restore,
  type RestoreSource,
  restoredAnnotation,
  restoreFromAnnotation,
  restoreSourceOf,
} from '@berth/api/backup';
import type { View } from '../controller.ts';
import { keyOf, objectKey } from '../object-key.ts';
import { controllerOf, isDeleting } from '../ownership.ts';
import { isFinished } from '../pod-state.ts';
import { type ClaimedVolume, claimedVolume } from '../volume-copy/claimed-volume.ts';

/** A claim of a Restore, with its local volume. */
export interface Member extends ClaimedVolume {
  readonly name: string;
  readonly source: RestoreSource;
  /** The source as it is stored in annotations. */
  readonly text: string;
}

/** Leaves out the claims that are deleted or have no local volume. */
export function membersOf({ metadata, spec }: Restore, view: View): readonly Member[] {
  return spec.claims.flatMap(({ name, source: text }) => {
    const own = claimedVolume(view.of(resources.persistentVolumeClaims).get(keyOf(metadata.namespace, name)), view);
    const source = restoreSourceOf(text);
    return own === undefined || source === undefined || isDeleting(own.claim) ? [] : [{ ...own, name, source, text }];
  });
}

/** The source that the volume waits for. No pod can mount it meanwhile. */
export function lockOf({ volume }: ClaimedVolume): string | undefined {
  return volumeAccess(volume).restore;
}

export function requestOf({ claim }: ClaimedVolume): string | undefined {
  return claim.metadata.annotations?.[restoreFromAnnotation];
}

export function hasOwnLock(member: Member): boolean {
  return restoreSourceOf(lockOf(member))?.id === member.source.id;
}

export function hasOwnRequest(member: Member): boolean {
  return restoreSourceOf(requestOf(member))?.id === member.source.id;
}

/** Pods may have written since, so the same source must not be restored again. */
export function isRestored(member: Member): boolean {
  return !hasOwnLock(member) && member.volume.metadata.annotations?.[restoredAnnotation] === member.source.id;
}

/** Whether the source may take the place of what the volume has. */
export function mayReplace(member: Member): boolean {
  return hasOwnLock(member) || member.source.replaces === member.claim.metadata.uid;
}

export function podsOf(members: readonly ClaimedVolume[], view: View): readonly Stored<Pod>[] {
  const pods = new Set(members.flatMap(({ claim }) => view.of(resources.pods).by('claim', objectKey(claim))));
  return [...pods].filter((pod) => !isFinished(pod));
}

export function hasStarted({ status }: Pod): boolean {
  const containers = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
  return containers.some(({ containerID }) => (containerID ?? '') !== '');
}

/** Why the present data of the claim has to stay. */
export function replacementObstacle(member: Member, view: View): string | undefined {
  if (!mayReplace(member)) return 'it already has a volume: use "berth backup restore --replace" to replace its data';
  const bare = podsOf([member], view).find(
    (pod) => controllerOf(pod) === undefined && (lockOf(member) === undefined || hasStarted(pod)),
  );
  return (
    bare && `pod ${bare.metadata.name} uses it and has no controller that would create it again: delete the pod first`
  );
}
