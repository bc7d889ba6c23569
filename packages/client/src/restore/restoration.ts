import { conflictAttemptsMax, deepEqual, mergedOwners } from '@berth/api';
import {
  type ComparedObject,
  declaredState,
  hasRestoredStatus,
  isSameIncarnation,
  kindOf,
  ownersOf,
  withMetadata,
  withoutAllocations,
} from '@berth/api/backup';
import { ApiFailure } from '@berth/api/basics';
import { findObject, type RestoreClient, restoreQuery } from './restore-client.ts';

/** The query parameters that name where the server reads a status: in the history, or in a backup. */
export type ObjectSource =
  | { readonly restoreAt: string }
  | Readonly<Record<'restoreTarget' | 'restoreBackup' | 'restoreSnapshot' | 'restoreNamespace', string>>;

/** How one object is restored. */
export interface Restoration {
  /** The API path of the object. */
  readonly path: string;
  readonly past: ComparedObject;
  /** Undefined when the object has to be created. */
  readonly present: ComparedObject | undefined;
  /** An object of the same name that is deleted first. */
  readonly replaced?: ComparedObject;
  /** The object to write. */
  readonly desired: ComparedObject;
  /** A note shown before the confirmation, such as that a claim's data is gone. */
  readonly note?: string;
  /** Runs after the object was written. Returns a message if something could not be restored. */
  complete?(written: ComparedObject): Promise<string | undefined>;
  /** Runs after all objects were written, and waits for what `complete` has begun. Returns a message if that failed. */
  settle?(): Promise<string | undefined>;
}

/**
 * Writes the desired object with its past owners, field managers and status. The server omits owners that are gone.
 * Without a source, it is an ordinary write. An object that changed since it was shown to
 * the user is not overwritten.
 */
export async function writeRestoration(
  client: RestoreClient,
  restoration: Restoration,
  source: ObjectSource | undefined,
  restoreSeed?: string,
): Promise<{ readonly written: ComparedObject; readonly outcome: string }> {
  const { desired, past, path, replaced } = restoration;
  if (replaced !== undefined) {
    const body = { preconditions: { uid: replaced.metadata['uid'] }, propagationPolicy: 'Background' };
    await client.json({ method: 'DELETE', path, body });
  }
  const query = {
    ...restoreQuery,
    ...(source && { restore: true, restoreSeed, ...(hasRestoredStatus(past) && source) }),
  };
  const ownerReferences = mergedOwners(ownersOf(desired), ownersOf(past));
  let object = source
    ? withMetadata(desired, { ownerReferences, managedFields: past.metadata['managedFields'] })
    : desired;
  let { present } = restoration;
  let outcome = present === undefined ? 'created again' : 'restored';
  for (let attempt = 1; ; attempt += 1) {
    const { resourceVersion, uid } = present?.metadata ?? { name: '' };
    const body = withMetadata(object, { resourceVersion, uid });
    const request = present
      ? { method: 'PUT' as const, path }
      : { method: 'POST' as const, path: path.replace(/\/[^/]*$/, '') };
    try {
      return { written: await client.json({ ...request, query, body }), outcome };
    } catch (error) {
      if (!(error instanceof ApiFailure) || attempt === conflictAttemptsMax) throw error;
      if (error.causes.some(({ field = '' }) => allocatedField.test(field))) {
        object = withoutAllocations(object);
        outcome = `${outcome}, with another address, because the original cluster IP or node port is not available`;
        continue;
      }
      present = error.code === 409 ? await findObject(client, path) : undefined;
      if (present === undefined || !isAsShown(present, restoration.present)) throw error;
    }
  }
}

function isAsShown(now: ComparedObject, shown: ComparedObject | undefined): boolean {
  // The control plane creates this account as soon as the namespace exists.
  if (shown === undefined) return kindOf(now) === 'ServiceAccount' && now.metadata.name === 'default';
  return isSameIncarnation(now, shown) && deepEqual(declaredState(now), declaredState(shown));
}

const allocatedField = /^spec\.(?:clusterIPs?|healthCheckNodePort|ports\[\d+\]\.nodePort)/;
