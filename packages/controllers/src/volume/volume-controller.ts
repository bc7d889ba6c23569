import {
  disposableAnnotation,
  isCopyNamespace,
  isDisposable,
  localVolumeFinalizer,
  localVolumeLocation,
  type PersistentVolume,
  type PersistentVolumeClaim,
  resources,
  type Stored,
  volumeFinalizer,
} from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { awaitsClone, cloneRecordOf, withCloneRecord, withCopyState } from '@berth/api/volume-copy';
import type { AnyObject, Controller, Now, ObjectKey, Plan, View, Write } from '../controller.ts';
import { keyOf } from '../object-key.ts';
import { isDeleting, withFinalizers } from '../ownership.ts';
import { statusWrites } from '../status-write.ts';
import { provisionedBy } from './local-provisioning.ts';
import { isBoundByController, volumeStatus } from './volume-binding.ts';
import { isReservedFor } from './volume-matching.ts';

const { namespaces, nodes, persistentVolumeClaims, persistentVolumes } = resources;

/**
 * A node that was deleted by mistake registers again within seconds. This long after a volume's deletion, its directory
 * is considered lost with the node.
 */
export const nodeReturnMs = 60_000;

/** Tracks the phase of each PersistentVolume, and applies its reclaim policy when it is released. */
export const volumeController: Controller = {
  name: 'persistent-volume',
  watches: [
    { resource: persistentVolumes.resource, keys: ({ metadata }) => [metadata.name] },
    { resource: persistentVolumeClaims.resource, keys: volumesOfClaim },
    { resource: nodes.resource, keys: volumesOfRemovedNode },
  ],
  reconcile(view, key, now): Plan {
    const volume = view.of(persistentVolumes).get(key);
    if (volume === undefined) return { writes: [] };
    const disposable = asDisposable(volume, view);
    if (disposable !== undefined) return { writes: [update(disposable)] };
    if (isDeleting(volume)) return finalize(volume, view, now);
    const finalizers = volume.metadata.finalizers ?? [];
    // Earlier releases created volumes without the protection finalizer.
    if (!finalizers.includes(volumeFinalizer))
      return { writes: [update(withFinalizers(volume, [...finalizers, volumeFinalizer]))] };
    return { writes: syncPhase(volume, view, now) };
  },
};

/**
 * Marks a volume that was provisioned for a claim of a copy. Such a claim can also bind an existing volume, whose name
 * does not have the claim's UID, and whose data stays. Undefined if nothing changes.
 */
function asDisposable(volume: Stored<PersistentVolume>, view: View): Stored<PersistentVolume> | undefined {
  const { metadata, spec } = volume;
  const { namespace = '', uid = '' } = spec?.claimRef ?? {};
  if (metadata.name !== `pvc-${uid}` || isDisposable(volume)) return undefined;
  if (!isCopyNamespace(view.of(namespaces).get(namespace))) return undefined;
  return {
    ...volume,
    metadata: { ...metadata, annotations: { ...metadata.annotations, [disposableAnnotation]: uid } },
    spec: { ...spec, persistentVolumeReclaimPolicy: 'Delete' },
  };
}

function volumesOfClaim(object: AnyObject, view: View): readonly ObjectKey[] {
  const claim = object as Stored<PersistentVolumeClaim>;
  const { volumeName } = claim.spec ?? {};
  if (volumeName !== undefined) return [volumeName];
  return view
    .of(persistentVolumes)
    .list()
    .filter(({ spec }) => spec?.claimRef?.name === claim.metadata.name)
    .map(({ metadata }) => metadata.name);
}

/** Deleted volumes may be waiting for this node to remove their directories. */
function volumesOfRemovedNode({ metadata: { name } }: AnyObject, view: View): readonly ObjectKey[] {
  if (view.of(nodes).get(name) !== undefined) return [];
  return view
    .of(persistentVolumes)
    .by('node', name)
    .filter(isDeleting)
    .map(({ metadata }) => metadata.name);
}

/** The claim that the volume is reserved for, if it exists. */
function claimOf(volume: Stored<PersistentVolume>, view: View): Stored<PersistentVolumeClaim> | undefined {
  const { name = '', namespace } = volume.spec?.claimRef ?? {};
  const claim = view.of(persistentVolumeClaims).get(keyOf(namespace, name));
  return claim !== undefined && isReservedFor(volume, claim) ? claim : undefined;
}

function syncPhase(volume: Stored<PersistentVolume>, view: View, { wallMs }: Now): readonly Write[] {
  const status = (phase: 'Available' | 'Bound' | 'Released'): readonly Write[] =>
    statusWrites(persistentVolumes, volume, volumeStatus(volume, phase, wallMs));
  const { claimRef } = volume.spec ?? {};
  // A `claimRef` without a uid reserves the volume for a claim that may not exist yet.
  if (claimRef?.uid === undefined || claimRef.uid === '') return status('Available');
  const claim = claimOf(volume, view);
  if (claim === undefined) return released(volume, wallMs);
  const { volumeName } = claim.spec ?? {};
  if (volumeName === volume.metadata.name)
    return wasBoundHere(volume) && isNewClone(volume) && !awaitsClone(volume)
      ? [update(withCloneRecord(volume, undefined))]
      : status('Bound');
  // The claim controller will complete the binding.
  if (volumeName === undefined) return [];
  // The claim has been bound to another volume in the meantime.
  if (!isBoundByController(volume)) return status('Available');
  const { claimRef: _, ...spec } = volume.spec ?? {};
  return wasProvisioned(volume) ? released(volume, wallMs) : [update({ ...volume, spec })];
}

function released(volume: Stored<PersistentVolume>, wallMs: number): readonly Write[] {
  const { metadata, spec } = volume;
  const { name: key, resourceVersion, uid } = metadata;
  const { resource } = persistentVolumes;
  const discarded = discardedClone(volume, wallMs);
  if (discarded !== undefined) return [update(discarded)];
  const release = statusWrites(persistentVolumes, volume, volumeStatus(volume, 'Released', wallMs));
  switch (spec?.persistentVolumeReclaimPolicy) {
    case 'Delete':
      // The provisioner deletes the volumes that it created. Berth cannot delete the data of a manually created volume.
      if (localVolumeLocation(volume) !== undefined)
        return wasBoundHere(volume) || isNewClone(volume) || isDisposable(volume)
          ? [...release, { kind: 'delete', resource, key, uid, resourceVersion }]
          : failed(volume, wallMs, neverBound);
      return wasProvisioned(volume) || spec.csi !== undefined
        ? release
        : failed(
            volume,
            wallMs,
            'no provisioner can delete a volume of this type: remove its data, then delete the volume',
          );
    case 'Recycle':
      return failed(
        volume,
        wallMs,
        'the reclaim policy Recycle is not supported: empty the volume, then remove its spec.claimRef',
      );
    default:
      return release;
  }
}

/** The record of the copy is removed when the volume has been bound. */
function isNewClone(volume: PersistentVolume): boolean {
  return cloneRecordOf(volume) !== undefined;
}

/** A volume that was never filled has nothing to retain. Undefined if no change is needed before its deletion. */
function discardedClone(volume: Stored<PersistentVolume>, failedAtMs: number): Stored<PersistentVolume> | undefined {
  const record = cloneRecordOf(volume);
  if (record === undefined || !awaitsClone(volume) || wasBoundHere(volume)) return undefined;
  const { nodeName, outcome, task } = record;
  const disposable = { ...volume, spec: { ...volume.spec, persistentVolumeReclaimPolicy: 'Delete' } };
  if (outcome !== undefined) return volume.spec?.persistentVolumeReclaimPolicy === 'Delete' ? undefined : disposable;
  const stopped = withCloneRecord(disposable, {
    ...record,
    outcome: { state: 'failed', error: 'the claim was deleted', failedAtMs },
  });
  // The node runs this removal after the copy has stopped, so the copy cannot create the directory afterwards.
  return withCopyState(stopped, {
    move: undefined,
    standby: undefined,
    obsolete: [{ nodeName, directory: task.directory, wasValid: true }],
  });
}

const neverBound =
  'its claim does not exist and was never bound to this object, so the data is kept: remove spec.claimRef.uid to bind it again, or delete the volume';

/** A volume restored from a backup refers to the uid of a claim that was never deleted in this cluster. */
function wasBoundHere({ status }: PersistentVolume): boolean {
  return status?.phase === 'Bound' || status?.phase === 'Released';
}

function failed(volume: Stored<PersistentVolume>, wallMs: number, message: string): readonly Write[] {
  const event = { about: volume, type: 'Warning', reason: 'VolumeFailedDelete', message } as const;
  const writes = statusWrites(persistentVolumes, volume, volumeStatus(volume, 'Failed', wallMs, message));
  return writes.map((write) => ({ ...write, event }));
}

function wasProvisioned({ metadata }: PersistentVolume): boolean {
  return metadata.annotations?.[provisionedBy] !== undefined;
}

/**
 * A deleted volume is kept while it is bound. Then its directory is removed, if the reclaim policy says so, and then
 * the object.
 */
function finalize(volume: Stored<PersistentVolume>, view: View, { wallMs }: Now): Plan {
  const { metadata, spec } = volume;
  const finalizers = metadata.finalizers ?? [];
  const without = (gone: string): Plan => {
    const left = finalizers.filter((finalizer) => finalizer !== gone);
    return { writes: [update(withFinalizers(volume, left))] };
  };
  const claim = claimOf(volume, view);
  if (claim !== undefined && claim.spec?.volumeName === metadata.name) return { writes: [] };
  if (finalizers.includes(volumeFinalizer)) return without(volumeFinalizer);
  if (!finalizers.includes(localVolumeFinalizer)) return { writes: [] };
  if (spec?.persistentVolumeReclaimPolicy !== 'Delete') return without(localVolumeFinalizer);
  const { nodeName = '' } = localVolumeLocation(volume) ?? {};
  if (view.of(nodes).get(nodeName) !== undefined) return { writes: [] };
  const waitedMs = wallMs - (parseTime(metadata.deletionTimestamp ?? '') ?? wallMs);
  return waitedMs >= nodeReturnMs
    ? without(localVolumeFinalizer)
    : { writes: [], requeueAfterMs: nodeReturnMs - waitedMs };
}

function update(object: Stored<PersistentVolume>): Write {
  return { kind: 'update', resource: persistentVolumes.resource, object };
}
