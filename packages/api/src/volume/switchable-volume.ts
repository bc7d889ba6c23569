import { type PersistentVolume, persistentVolume } from '../core/v1/persistent-volume.ts';
import type { PersistentVolumeSpec } from '../core/v1/persistent-volume-spec.ts';
import type { Kind } from '../kind/kind.ts';
import { successorCopy, volumeAccess } from './volume-access.ts';

/** The kind PersistentVolume, with Berth's exception from the rule that its source is immutable. */
export const switchableVolume: Kind<PersistentVolume> = {
  ...persistentVolume,
  checkUpdate(volume, stored, errors) {
    persistentVolume.checkUpdate?.(volume, { ...stored, spec: withSuccessor(stored, volume.spec ?? {}) }, errors);
  },
};

/**
 * The stored spec to compare an update with. A local volume may switch to the copy that a move or failover has made
 * ready. While it is locked for a restore, it may switch to any directory, which the restore then fills.
 */
function withSuccessor(stored: PersistentVolume, { csi, nodeAffinity }: PersistentVolumeSpec): PersistentVolumeSpec {
  const { spec = {} } = stored;
  const restored = { directory: csi?.volumeHandle, nodeName: csi?.volumeAttributes?.['node'] };
  const access = volumeAccess(stored);
  const { directory, nodeName = '' } = successorCopy(access) ?? (access.restore === undefined ? {} : restored);
  if (directory === undefined || spec.csi === undefined || csi?.volumeHandle !== directory) return spec;
  const volumeAttributes = { ...spec.csi.volumeAttributes, node: nodeName };
  return {
    ...spec,
    csi: { ...spec.csi, volumeHandle: directory, volumeAttributes },
    ...(nodeAffinity && { nodeAffinity }),
  };
}
