import { volumeFolder } from '../../storage/v1/folder-volume.ts';
import type { PersistentVolume } from './persistent-volume.ts';
import type { ConfigReference } from './pod-references.ts';

/** The object that orders a volume to a node, and says that it is there. */
export function attachmentName(volume: string, node: string): string {
  return `${volume}.${node}`;
}

/** What a node needs besides a volume to mount it. */
export function volumeReferences(volume: PersistentVolume, node: string): readonly ConfigReference[] {
  const { csi } = volume.spec ?? {};
  if (csi === undefined || volumeFolder(volume) !== undefined) return [];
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
