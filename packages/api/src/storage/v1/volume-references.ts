import type { PersistentVolume } from '../../core/v1/persistent-volume.ts';
import type { ConfigReference } from '../../core/v1/pod-references.ts';
import { localVolumeLocation } from './local-volume.ts';

/** The name of the VolumeAttachment for a volume and a node. */
export function attachmentName(volume: string, node: string): string {
  return `${volume}.${node}`;
}

/** The other objects that a node needs in order to mount a volume. */
export function volumeReferences(volume: PersistentVolume, node: string): readonly ConfigReference[] {
  const { csi } = volume.spec ?? {};
  if (csi === undefined || localVolumeLocation(volume) !== undefined) return [];
  const secrets = [csi.nodeStageSecretRef, csi.nodePublishSecretRef, csi.nodeExpandSecretRef].flatMap(
    (secret): readonly ConfigReference[] =>
      secret?.name === undefined ? [] : [{ kind: 'Secret', namespace: secret.namespace ?? '', name: secret.name }],
  );
  return [
    { kind: 'CSIDriver', namespace: '', name: csi.driver },
    { kind: 'VolumeAttachment', namespace: '', name: attachmentName(volume.metadata.name ?? '', node) },
    ...secrets,
  ];
}
