import type { ComparedObject } from './restorable-object.ts';

/**
 * The API access that restoring needs. The `berth` command and the dashboard each implement it. An error response
 * rejects with an error that has the fields of `RequestFailure`.
 */
export interface RestoreClient {
  json<T>(request: RestoreRequest): Promise<T>;
  /** A client that reads the cluster as of a revision. */
  asOf(moment: string): RestoreClient;
}

export interface RestoreRequest {
  readonly method?: 'GET' | 'POST' | 'PUT' | 'PATCH';
  readonly path: string;
  readonly query?: Readonly<Record<string, string | number | boolean>>;
  readonly contentType?: string;
  readonly body?: unknown;
}

interface RequestFailure extends Error {
  readonly code: number;
  readonly reason: string;
  readonly causes: readonly { readonly field?: string }[];
}

export const restoreQuery = { fieldManager: 'berth-restore' } as const;

/** Whether the server responded with an error, as opposed to not responding. */
export function isFailure(error: unknown): error is RequestFailure {
  return error instanceof Error && 'code' in error && 'reason' in error && 'causes' in error;
}

export async function findObject(client: RestoreClient, path: string): Promise<ComparedObject | undefined> {
  try {
    return await client.json<ComparedObject>({ path });
  } catch (error) {
    if (isFailure(error) && error.code === 404 && error.reason === 'NotFound') return undefined;
    throw error;
  }
}

export function patchForRestore(client: RestoreClient, path: string, body: object): Promise<ComparedObject> {
  return client.json({ method: 'PATCH', path, query: restoreQuery, contentType: 'application/merge-patch+json', body });
}
