import {
  compareQuantities,
  localVolumeLocation,
  type PersistentVolume,
  type PersistentVolumeClaim,
  parseQuantity,
  resources,
  type Stored,
} from '@berth/api';
import type { Write } from '../controller.ts';
import { statusWrites } from '../status-write.ts';

const { persistentVolumeClaims, persistentVolumes } = resources;

/** Expands a local volume to the requested size immediately. Other volumes are expanded by their drivers. */
export function expansionWrites(
  claim: Stored<PersistentVolumeClaim>,
  volume: Stored<PersistentVolume>,
): readonly Write[] {
  if (localVolumeLocation(volume) === undefined) return [];
  const wanted = claim.spec?.resources?.requests?.['storage'] ?? '0';
  const { capacity } = volume.spec ?? {};
  const size = capacity?.['storage'] ?? '0';
  const grows = compareQuantities(parseQuantity(wanted), parseQuantity(size)) > 0;
  const next = grows ? { ...capacity, storage: wanted } : capacity;
  const object = { ...volume, spec: { ...volume.spec, ...(next === undefined ? {} : { capacity: next }) } };
  const message = `the volume was expanded from ${size} to ${wanted}`;
  const event = { about: claim, type: 'Normal', reason: 'VolumeResizeSuccessful', message } as const;
  return [
    ...(grows ? [{ kind: 'update', resource: persistentVolumes.resource, object, event } as const] : []),
    ...statusWrites(persistentVolumeClaims, claim, {
      ...claim.status,
      ...(next === undefined ? {} : { capacity: next }),
    }),
  ];
}
