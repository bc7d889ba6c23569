import type { JsonClient } from '@berth/api';
import { ApiFailure } from '@berth/api/basics';

/** Undefined if the object does not exist. */
export async function found<T>(client: JsonClient, path: string): Promise<T | undefined> {
  try {
    return await client.json<T>({ path });
  } catch (error) {
    if (error instanceof ApiFailure && error.code === 404) return undefined;
    throw error;
  }
}
