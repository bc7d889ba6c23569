import type { ComparedObject } from '../apply/object-difference.ts';
import { type ApiClient, ApiFailure } from '../client/api-client.ts';
import { pathOf, qualifiedName, type Target } from '../client/resources.ts';
import { withoutAllocations } from './restorable-object.ts';

/** How one object is restored. */
export interface Restoration {
  readonly target: Target;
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

const query = { fieldManager: 'berth-restore' };

export function titleOf({ name, resource }: Target): string {
  return `${qualifiedName(resource)}/${name}`;
}

export function objectPath({ name, namespace, resource }: Target): string {
  return pathOf(resource, namespace, name);
}

export async function findObject(client: ApiClient, path: string): Promise<ComparedObject | undefined> {
  try {
    return await client.json<ComparedObject>({ path });
  } catch (error) {
    if (error instanceof ApiFailure && error.code === 404 && error.reason === 'NotFound') return undefined;
    throw error;
  }
}

export function mergePatch(client: ApiClient, path: string, body: object): Promise<ComparedObject> {
  return client.json({ method: 'PATCH', path, query, contentType: 'application/merge-patch+json', body });
}

/** Writes the desired object. An object that changed since it was shown to the user is not overwritten. */
export async function writeObject(
  client: ApiClient,
  { desired, present, target }: Restoration,
): Promise<{ readonly written: ComparedObject; readonly outcome: string }> {
  const { resourceVersion, uid } = present?.metadata ?? { name: '' };
  const write = (object: ComparedObject): Promise<ComparedObject> =>
    present === undefined
      ? client.json({ method: 'POST', path: pathOf(target.resource, target.namespace), query, body: object })
      : client.json({
          method: 'PUT',
          path: objectPath(target),
          query,
          body: { ...object, metadata: { ...object.metadata, resourceVersion, uid } },
        });
  const outcome = present === undefined ? 'created again' : 'restored';
  try {
    return { written: await write(desired), outcome };
  } catch (error) {
    if (!(error instanceof ApiFailure)) throw error;
    // The control plane creates this account as soon as the namespace exists.
    if (error.reason === 'AlreadyExists' && target.resource.kind === 'ServiceAccount' && target.name === 'default')
      return { written: await mergePatch(client, objectPath(target), desired), outcome };
    if (!isAllocationTaken(error)) throw error;
    const written = await write(withoutAllocations(desired));
    return { written, outcome: `${outcome}, with another address: ${error.message}` };
  }
}

function isAllocationTaken({ causes }: ApiFailure): boolean {
  return causes.some(({ field = '' }) =>
    /^spec\.(?:clusterIPs?|healthCheckNodePort|ports\[\d+\]\.nodePort)/.test(field),
  );
}
