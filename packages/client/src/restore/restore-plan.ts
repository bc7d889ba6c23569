import { deepEqual } from '@berth/api';
import {
  type ComparedObject,
  deletionAdvice,
  forCreation,
  forUpdate,
  hasRestoredStatus,
  isSameIncarnation,
  kindOf,
  managingOwner,
  specOf,
  withSpec,
} from '@berth/api/backup';
import type { VolumeSnapshot } from '@berth/api/volume-copy';
import { claimRestoration } from './claim-restoration.ts';
import { claimRestorationWithData } from './deleted-volume.ts';
import { jobRestoration } from './job-restoration.ts';
import { dataKeepingAmendment } from './kept-data.ts';
import type { Restoration } from './restoration.ts';
import type { RestoreClient } from './restore-client.ts';
import { revisionRestoration } from './revision-restoration.ts';

/**
 * Why an object cannot be restored, as the rest of a sentence that begins with its name. An object that is restored
 * together with its owner may have a controller.
 */
export function restoreObstacle(
  past: ComparedObject,
  present: ComparedObject | undefined,
  { isWithOwner = false }: { readonly isWithOwner?: boolean } = {},
): string | undefined {
  if (present?.metadata['deletionTimestamp'] !== undefined)
    return kindOf(past) === 'PersistentVolumeClaim' && isSameIncarnation(past, present)
      ? undefined
      : deletionAdvice(present);
  if (present === undefined && wouldBeRetaken(past))
    return 'cannot be restored, because it would be taken again with the present data of its claim';
  const owner = isWithOwner || kindOf(past) === 'PersistentVolumeClaim' ? undefined : managingOwner(present ?? past);
  if (owner === undefined) return undefined;
  return `is managed by ${owner.kind.toLowerCase()}/${owner.name}, which would change it back: restore that instead`;
}

/** Whether the object is a snapshot of a claim, and not the import of an existing snapshot. */
export function wouldBeRetaken(object: ComparedObject): boolean {
  const { source } = specOf(object) as NonNullable<VolumeSnapshot['spec']>;
  return kindOf(object) === 'VolumeSnapshot' && source?.persistentVolumeClaimName !== undefined;
}

/** Writes the past state, except where that would delete data. */
export async function plainRestoration(
  client: RestoreClient,
  object: Pick<Restoration, 'path' | 'past' | 'present'>,
): Promise<Restoration> {
  const { past, present } = object;
  const desired = present === undefined ? forCreation(past) : forUpdate(past, present);
  const amendment = await dataKeepingAmendment(client, desired, present);
  if (amendment === undefined) return { ...object, desired };
  return { ...object, desired: withSpec(desired, amendment.fields), note: amendment.note };
}

/** Decides what to write, without writing anything. `at` is the moment of `past`. */
export async function planRestoration(
  client: RestoreClient,
  object: Pick<Restoration, 'path' | 'past' | 'present'>,
  { at, rerunJobs }: { readonly at?: string; readonly rerunJobs?: boolean } = {},
): Promise<Restoration> {
  const { past, present } = object;
  const plain = await plainRestoration(client, object);
  if (present !== undefined && hasRestoredStatus(past) && !deepEqual(past['status'], present['status']))
    return {
      ...plain,
      note: 'its status is restored too, but the volumes that it may describe keep their present data',
    };
  if (kindOf(past) === 'PersistentVolumeClaim')
    return await (at === undefined ? claimRestoration(client, plain) : claimRestorationWithData(client, plain, at));
  if (kindOf(past) === 'Job' && rerunJobs !== true) return await jobRestoration(client, plain);
  return at === undefined ? plain : await revisionRestoration(client, plain, client.asOf(at));
}
