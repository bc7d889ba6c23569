// Servers and agents up to 0647f38 have no images of a namespace and report no version. They respond with 404 or 403.
import { ApiFailure } from '@berth/api';

const codeOf = (error: unknown) => (error instanceof ApiFailure ? error.code : undefined);

/** Handles the failure of a request for a namespace's images with `request`, which needs an administrator's permissions. */
export async function retryForCluster<T>(error: unknown, request: () => Promise<T>, node?: string): Promise<T> {
  if (codeOf(error) !== 404 && codeOf(error) !== 403) throw error;
  return await request().catch((second: unknown) => {
    if (codeOf(second) === 403 && codeOf(error) === 403) throw error;
    if (codeOf(second) !== 403 || node === undefined) throw second;
    throw new Error(`the agent of ${node} or the server is too old to load images for a namespace: upgrade it first`);
  });
}
