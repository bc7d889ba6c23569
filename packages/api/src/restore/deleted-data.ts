import { type ComparedObject, kindOf } from './restorable-object.ts';

/** What has become of the data of a deleted claim. */
export interface DeletedVolume {
  /**
   * - `kept`: it can be reattached now.
   * - `pending`: the cluster is still releasing or attaching it.
   * - `attached`: the present claim of that name has it.
   * - `blocked`: it may exist, but a user has to act first.
   * - `gone`: it cannot be reattached.
   * - `unused`: no pod ever mounted the volume.
   * - `external`: the volume exists, but is not a local one, or an administrator has changed its claim.
   */
  readonly state: 'kept' | 'pending' | 'attached' | 'blocked' | 'gone' | 'unused' | 'external';
  readonly message: string;
}

/** What to do about an object that is being deleted, as the rest of a sentence that begins with its name. */
export function deletionAdvice(present: ComparedObject): string {
  const { name, namespace } = present.metadata;
  return kindOf(present) === 'PersistentVolumeClaim'
    ? `is being deleted: to cancel that and keep its data, run "berth restore pvc/${name} -n ${namespace}"`
    : 'is being deleted, which cannot be cancelled: repeat the restore after the deletion';
}
