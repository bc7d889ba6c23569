import { localVolumeLocation, type PersistentVolumeClaim, resources, type Stored, volumePlacementOf } from '@berth/api';
import { restoreFromAnnotation, restoreSourceOf } from '@berth/api/backup';
import type { ObjectCache } from '@berth/registry';

type VolumeCache = Pick<ObjectCache, 'of'>;

/** The other claims of a claim's volume group, or those with which it is restored. */
export function groupMembers(
  cache: VolumeCache,
  claim: PersistentVolumeClaim,
): readonly Stored<PersistentVolumeClaim>[] {
  const group = volumePlacementOf(claim)?.group;
  const { annotations, name, namespace } = claim.metadata;
  const claims = cache.of(resources.persistentVolumeClaims);
  if (group === undefined) {
    const { placedWith = [] } = restoreSourceOf(annotations?.[restoreFromAnnotation]) ?? {};
    return placedWith.flatMap((other) => claims.get(`${namespace}/${other}`) ?? []);
  }
  return claims
    .list(namespace)
    .filter((other) => other.metadata.name !== name && volumePlacementOf(other)?.group === group);
}

/** The unbound claims whose node may depend on this one. A claim that has been restored no longer names them itself. */
export function followers(cache: VolumeCache, claim: PersistentVolumeClaim): readonly Stored<PersistentVolumeClaim>[] {
  const [{ name, namespace }, group] = [claim.metadata, volumePlacementOf(claim)?.group];
  const follows = (other: PersistentVolumeClaim): boolean =>
    (group !== undefined && volumePlacementOf(other)?.group === group) ||
    other.metadata.annotations?.[restoreFromAnnotation]?.includes(`"${name}"`) === true;
  return cache
    .of(resources.persistentVolumeClaims)
    .list(namespace)
    .filter((other) => other.spec?.volumeName === undefined && follows(other));
}

/** The node on which the directory of an unbound claim has to be created; undefined while any node will do. */
export function requiredNode(cache: VolumeCache, claim: PersistentVolumeClaim): string | undefined {
  const placement = volumePlacementOf(claim);
  if (placement?.node !== undefined) return placement.node;
  const nodeOf = (member: PersistentVolumeClaim): string | undefined => {
    const { volumeName } = member.spec ?? {};
    if (volumeName === undefined) return volumePlacementOf(member)?.node;
    const volume = cache.of(resources.persistentVolumes).get(volumeName);
    return volume === undefined ? undefined : localVolumeLocation(volume)?.nodeName;
  };
  return groupMembers(cache, claim)
    .map(nodeOf)
    .find((node) => node !== undefined);
}
