import {
  type ComparedObject,
  findObject,
  planRestoration,
  type Restoration,
  type RestoreClient,
  restoreObstacle,
  writeRestoration,
} from '@berth/api';
import { apiRequest } from './api-request.ts';

function clientAt(at?: string): RestoreClient {
  return {
    asOf: clientAt,
    json({ path, query, ...options }) {
      const entries = Object.entries({ ...query, ...(at === undefined ? {} : { at }) });
      return apiRequest(`${path}?${new URLSearchParams(entries.map(([name, value]) => [name, String(value)]))}`, options);
    },
  };
}

/** What `berth restore --at REVISION` would write to the object at an API path. Throws if it cannot be restored. */
export async function planRestore(path: string, revision: number): Promise<Restoration> {
  const client = clientAt();
  const past = await client.asOf(String(revision)).json<ComparedObject>({ path });
  const present = await findObject(client, path);
  const obstacle = restoreObstacle(past, present);
  if (obstacle !== undefined) throw new Error(`${past.metadata.name} ${obstacle}.`);
  return await planRestoration(client, { path, past, present });
}

/** Returns the outcome, such as `restored`, with anything that could not be restored. */
export async function applyRestore(restoration: Restoration): Promise<string> {
  const { outcome, written } = await writeRestoration(clientAt(), restoration);
  const rest = await restoration.complete?.(written).catch((error: Error) => `not completely: ${error.message}`);
  return rest === undefined ? outcome : `${outcome}, but ${rest}`;
}
