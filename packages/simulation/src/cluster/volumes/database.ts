import { isDeepStrictEqual } from 'node:util';
import {
  type LocalVolumeLocation,
  localVolumeLocation,
  type PersistentVolume,
  type PersistentVolumeClaim,
  resources,
  type Stored,
  standbyCondition,
} from '@berth/api';
import type { Backup, BackupVolume } from '@berth/api/backup';
import { type VolumeCopies, volumeCopiesOf } from '@berth/api/volume-copy';
import type { ObjectChange } from '@berth/registry';
import { appOf, conditionOf, type StoredPod, type StoredState } from '../invariants/stored-state.ts';
import { databaseClaims, databaseName } from '../scenario/scenario.ts';

export interface DatabaseVolume extends VolumeCopies {
  readonly claim: Stored<PersistentVolumeClaim>;
  readonly volume: Stored<PersistentVolume>;
  readonly location: LocalVolumeLocation;
}

/** Empty until both claims of the database are bound. */
export function databaseVolumes(state: StoredState): readonly DatabaseVolume[] {
  const bound = databaseClaims.flatMap((name) => {
    const claim = state.of(resources.persistentVolumeClaims).get(`${databaseName.namespace}/${name}`);
    const volume = state.of(resources.persistentVolumes).get(claim?.spec?.volumeName ?? '');
    const location = volume && localVolumeLocation(volume);
    return claim && location ? [{ claim, volume, location, ...volumeCopiesOf(volume) }] : [];
  });
  return bound.length === databaseClaims.length ? bound : [];
}

/** Empty unless the backup has both claims of the database, and calls their copies consistent. */
export function consistentCopies({ status }: Backup): readonly BackupVolume[] {
  const stored = (status?.volumes ?? []).filter(
    ({ consistency, state }) => consistency === 'Consistent' && (state === 'Stored' || state === 'Verified'),
  );
  const copies = databaseClaims.flatMap((name) => stored.filter(({ claim }) => claim === name));
  return copies.length === databaseClaims.length ? copies : [];
}

export function isFailingOver(state: StoredState, pod: StoredPod): boolean {
  return appOf(pod) === databaseName.name && databaseVolumes(state).some(({ standby }) => standby?.isFailingOver);
}

/** Whether the change records a refresh of a standby copy. Refreshes continue at rest. */
export function isRefresh({ after, before, resource }: ObjectChange): boolean {
  if (before === undefined || after === undefined) return false;
  if (resource === resources.persistentVolumes.resource) {
    const [was, is] = [before, after].map((each) => volumeCopiesOf(each).standby);
    return was !== undefined && is !== undefined && is.isFailingOver !== true && !isDeepStrictEqual(was, is);
  }
  if (resource !== resources.persistentVolumeClaims.resource) return false;
  const [was, is] = [before, after].map((each) => conditionOf(each as PersistentVolumeClaim, standbyCondition));
  return !isDeepStrictEqual(was, is);
}
