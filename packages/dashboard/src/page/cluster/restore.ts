import { ApiFailure } from '@berth/api';
import {
  type ComparedObject,
  earlierRestoreWarning,
  findObject,
  lacksObjectRestores,
  planRestoration,
  type Restoration,
  type RestoreClient,
  restoreObstacle,
  writeRestoration,
} from '@berth/api/backup';
import { jsonClient } from './json-client.ts';

export function clientAt(at?: string): RestoreClient {
  return { asOf: clientAt, json: (request) => jsonClient().json({ ...request, query: { ...request.query, at } }) };
}

/** What `berth restore --at REVISION` would write to the object at an API path. Throws if it cannot be restored. */
export async function planRestore(path: string, revision: number): Promise<Restoration> {
  const client = clientAt();
  const past = await client.asOf(String(revision)).json<ComparedObject>({ path });
  const present = await findObject(client, path);
  const obstacle = restoreObstacle(past, present);
  if (obstacle !== undefined) throw new Error(`${past.metadata.name} ${obstacle}.`);
  const plan = await planRestoration(client, { path, past, present }, { at: String(revision) });
  if (!(await lacksObjectRestores(client))) return plan;
  return { ...plan, note: [plan.note ?? [], earlierRestoreWarning].flat().join('; ') };
}

export type RestoreResult =
  /** The outcome, such as `restored`, includes anything that could not be restored. */
  | { readonly kind: 'written'; readonly outcome: string }
  /** Nothing was written, because the user has not seen the object's present state. */
  | { readonly kind: 'changed'; readonly plan: Restoration };

export async function applyRestore(shown: Restoration, revision: number): Promise<RestoreResult> {
  const source = (await lacksObjectRestores(clientAt())) ? undefined : { restoreAt: String(revision) };
  try {
    const { outcome, written } = await writeRestoration(clientAt(), shown, source);
    const rest = await shown
      .complete?.(written)
      .then((failure) => failure ?? shown.settle?.())
      .catch((error: Error) => `not completely: ${error.message}`);
    return { kind: 'written', outcome: rest === undefined ? outcome : `${outcome}, but ${rest}` };
  } catch (error) {
    if (!(error instanceof ApiFailure) || error.code !== 409) throw error;
    return { kind: 'changed', plan: await planRestore(shown.path, revision) };
  }
}
