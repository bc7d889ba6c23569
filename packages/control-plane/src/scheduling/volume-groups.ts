import { localVolumeLocation, type PersistentVolumeClaim, resources, type Stored, volumePlacementOf } from '@berth/api';
import type { ObjectCache } from '@berth/registry';

type VolumeCache = Pick<ObjectCache, 'of'>;

/** The other claims of a claim's volume group. */
export function groupMembers(
  cache: VolumeCache,
  claim: PersistentVolumeClaim,
): readonly Stored<PersistentVolumeClaim>[] {
  const group = volumePlacementOf(claim)?.group;
  if (group === undefined) return [];
  const { name, namespace } = claim.metadata;
  return cache
    .of(resources.persistentVolumeClaims)
    .list(namespace)
    .filter((other) => other.metadata.name !== name && volumePlacementOf(other)?.group === group);
}

/** The node on which the directory of an unbound claim has to be created; undefined while any node will do. */
export function requiredNode(cache: VolumeCache, claim: PersistentVolumeClaim): string | undefined {
  const placement = volumePlacementOf(claim);
  if (placement?.group === undefined || placement.node !== undefined) return placement?.node;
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
