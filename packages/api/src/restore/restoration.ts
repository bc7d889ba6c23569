import { ApiFailure } from '../json-client.ts';
import { type ComparedObject, kindOf, withoutAllocations } from './restorable-object.ts';
import { patchForRestore, restoreQuery as query, type RestoreClient } from './restore-client.ts';

/** How one object is restored. */
export interface Restoration {
  /** The API path of the object. */
  readonly path: string;
  readonly past: ComparedObject;
  /** Undefined when the object has to be created. */
  readonly present: ComparedObject | undefined;
  /** The object to write. */
  readonly desired: ComparedObject;
  /** A note shown before the confirmation, such as that a claim's data is gone. */
  readonly note?: string;
  /** Runs after the object was written. Returns a message if something could not be restored. */
  complete?(written: ComparedObject): Promise<string | undefined>;
}

/** Writes the desired object. An object that changed since it was shown to the user is not overwritten. */
export async function writeRestoration(
  client: RestoreClient,
  { desired, path, present }: Restoration,
): Promise<{ readonly written: ComparedObject; readonly outcome: string }> {
  const { resourceVersion, uid } = present?.metadata ?? { name: '' };
  const write = (object: ComparedObject): Promise<ComparedObject> =>
    present === undefined
      ? client.json({ method: 'POST', path: path.slice(0, path.lastIndexOf('/')), query, body: object })
      : client.json({
          method: 'PUT',
          path,
          query,
          body: { ...object, metadata: { ...object.metadata, resourceVersion, uid } },
        });
  const outcome = present === undefined ? 'created again' : 'restored';
  try {
    return { written: await write(desired), outcome };
  } catch (error) {
    if (!(error instanceof ApiFailure)) throw error;
    // The control plane creates this account as soon as the namespace exists.
    if (error.reason === 'AlreadyExists' && kindOf(desired) === 'ServiceAccount' && desired.metadata.name === 'default')
      return { written: await patchForRestore(client, path, desired), outcome };
    if (!error.causes.some(({ field = '' }) => allocatedField.test(field))) throw error;
    const written = await write(withoutAllocations(desired));
    return { written, outcome: `${outcome}, with another address: ${error.message}` };
  }
}

const allocatedField = /^spec\.(?:clusterIPs?|healthCheckNodePort|ports\[\d+\]\.nodePort)/;
