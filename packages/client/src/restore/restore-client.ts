import type { JsonClient } from '@berth/api';
import type { ComparedObject } from '@berth/api/backup';
import { ApiFailure } from '@berth/api/basics';

export interface RestoreClient extends JsonClient {
  /** A client that reads the cluster as of a revision. */
  asOf(moment: string): RestoreClient;
}

export const restoreQuery = { fieldManager: 'berth-restore' } as const;

export async function findObject(client: RestoreClient, path: string): Promise<ComparedObject | undefined> {
  try {
    return await client.json<ComparedObject>({ path });
  } catch (error) {
    if (error instanceof ApiFailure && error.code === 404 && error.reason === 'NotFound') return undefined;
    throw error;
  }
}

export function patchForRestore(client: JsonClient, path: string, body: object): Promise<ComparedObject> {
  return client.json({ method: 'PATCH', path, query: restoreQuery, contentType: 'application/merge-patch+json', body });
}
