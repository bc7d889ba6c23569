import { findObject } from '@berth/client';
import type { ApiClient } from './api-client.ts';

/** Creates the object at `path`, or replaces everything but its metadata. */
export async function save(
  client: ApiClient,
  path: string,
  object: object,
  query: Readonly<Record<string, string>> = {},
): Promise<void> {
  const present = await findObject(client, path);
  await (present === undefined
    ? client.json({ method: 'POST', path: path.slice(0, path.lastIndexOf('/')), query, body: object })
    : client.json({ method: 'PUT', path, query, body: { ...object, metadata: present.metadata } }));
}
