import type { ConfigKind, ObjectReference, PersistentVolume, VolumeAttachment } from '@berth/api';
import type { ConfigObject, ConfigView } from '../pod-spec/config-store.ts';

/**
 * The claims affected by a change to a PersistentVolume, VolumeAttachment or CSIDriver, which pods reach only via
 * claims.
 */
export function affectedClaims(kind: ConfigKind, object: ConfigObject, config: ConfigView): readonly ObjectReference[] {
  return volumesOf(kind, object, config).flatMap((volume) => volume?.spec?.claimRef ?? []);
}

function volumesOf(
  kind: ConfigKind,
  object: ConfigObject,
  config: ConfigView,
): readonly (PersistentVolume | undefined)[] {
  if (kind === 'PersistentVolume') return [object as PersistentVolume];
  if (kind === 'VolumeAttachment')
    return [config.get('PersistentVolume', '', (object as VolumeAttachment).spec.source.persistentVolumeName ?? '')];
  if (kind !== 'CSIDriver') return [];
  return config.all('PersistentVolume').filter(({ spec }) => spec?.csi?.driver === object.metadata.name);
}
