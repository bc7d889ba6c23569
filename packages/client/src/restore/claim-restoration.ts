import type { PersistentVolume } from '@berth/api';
import { type ComparedObject, specOf, withSpec } from '@berth/api/backup';
import { ApiFailure } from '@berth/api/basics';
import type { Restoration } from './restoration.ts';
import { findObject, patchForRestore, type RestoreClient } from './restore-client.ts';

/** Binds a deleted claim to its volume again if the volume was retained. Otherwise the claim is created unbound. */
export async function claimRestoration(client: RestoreClient, plain: Restoration): Promise<Restoration> {
  const { desired, past, present } = plain;
  const volumeName = specOf(past)['volumeName'] as string | undefined;
  if (volumeName === undefined || (present !== undefined && specOf(present)['volumeName'] !== volumeName)) {
    const note = `the claim has another volume now; the data of volume ${volumeName} is not restored`;
    return volumeName === undefined ? plain : { ...plain, note };
  }
  if (present !== undefined) return plain;
  const path = `/api/v1/persistentvolumes/${volumeName}`;
  const replacement =
    specOf(past)['dataSourceRef'] === undefined ? 'a new, empty volume' : 'a new volume from its data source';
  const unbound = (why: string): Restoration => ({
    ...plain,
    desired: withSpec(desired, { volumeName: undefined }),
    note: `the claim gets ${replacement}: ${why}`,
  });
  const waitsForAdministrator = `the claim stays Pending until an administrator removes spec.claimRef.uid from volume ${volumeName}; if that volume is gone, delete the claim and create it again`;
  let volume: PersistentVolume | undefined;
  try {
    volume = (await findObject(client, path)) as PersistentVolume | undefined;
  } catch (error) {
    if (!isForbidden(error)) throw error;
    // Without evidence that the data is gone, an empty volume must not take its place.
    return {
      ...plain,
      note: `you do not have permission to read volume ${volumeName}`,
      complete: async () => waitsForAdministrator,
    };
  }
  const { claimRef, persistentVolumeReclaimPolicy: policy } = volume?.spec ?? {};
  if (volume === undefined || volume.metadata.deletionTimestamp !== undefined || (claimRef && policy === 'Delete'))
    return unbound(`its data is gone, because volume ${volumeName} was deleted with it`);
  if (
    claimRef !== undefined &&
    (claimRef.namespace !== past.metadata['namespace'] || claimRef.name !== past.metadata.name)
  )
    return unbound(`volume ${volumeName} belongs to another claim now`);
  const { uid } = volume.metadata;
  return {
    ...plain,
    note: `the claim is bound to its retained volume ${volumeName} again`,
    async complete({ metadata }: ComparedObject) {
      if (claimRef === undefined) return undefined;
      try {
        await patchForRestore(client, path, {
          metadata: { uid },
          spec: { claimRef: { uid: metadata['uid'], resourceVersion: null } },
        });
        return undefined;
      } catch (error) {
        if (isForbidden(error)) return waitsForAdministrator;
        throw error;
      }
    },
  };
}

function isForbidden(error: unknown): boolean {
  return error instanceof ApiFailure && error.code === 403;
}
