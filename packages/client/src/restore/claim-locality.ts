import {
  type JsonClient,
  localVolumeDriver,
  localVolumeLocation,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type StorageClass,
} from '@berth/api';
import { noneIfForbidden } from '@berth/api/basics';

/** Decides by the volume, or by the class if the claim has none yet or the user may not list volumes. */
export async function localityTest(client: JsonClient): Promise<(claim: PersistentVolumeClaim) => boolean> {
  const [volumes, classes] = await Promise.all([
    list<PersistentVolume>(client, '/api/v1/persistentvolumes').catch(noneIfForbidden),
    list<StorageClass>(client, '/apis/storage.k8s.io/v1/storageclasses').catch(noneIfForbidden),
  ]);
  const byName = new Map(volumes.map((volume) => [volume.metadata.name, volume]));
  return ({ metadata, spec: { storageClassName, volumeName } = {} }) => {
    const volume = byName.get(volumeName);
    if (volume !== undefined) return localVolumeLocation(volume) !== undefined;
    const provisioner =
      metadata.annotations?.['volume.kubernetes.io/storage-provisioner'] ??
      classes.find((each) => each.metadata.name === storageClassName)?.provisioner;
    return provisioner === undefined ? storageClassName === 'standard' : provisioner === localVolumeDriver;
  };
}

async function list<T>(client: JsonClient, path: string): Promise<readonly T[]> {
  return (await client.json<{ readonly items: readonly T[] }>({ path })).items;
}
