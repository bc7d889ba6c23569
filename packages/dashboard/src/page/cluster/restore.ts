import { type ComparedObject, restoredState } from '@berth/api/backup';
import { ApiFailure } from '@berth/api/basics';
import {
  findObject,
  planRestoration,
  type Restoration,
  type RestoreClient,
  restoreObstacle,
  writeRestoration,
} from '@berth/client';
import { comparedYaml } from '../model/object-yaml.ts';
import { jsonClient } from './json-client.ts';
import { confirmedWrite } from './write-result.ts';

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
  return await planRestoration(client, { path, past, present }, { at: String(revision) });
}

export function restoreDiff(
  { desired, present }: Restoration,
  options: { readonly showSecrets: boolean },
): ReturnType<typeof comparedYaml> {
  return comparedYaml(present && restoredState(present), desired, options);
}

export type RestoreResult =
  /** The outcome, such as `restored`, includes anything that could not be restored. */
  | { readonly kind: 'written'; readonly outcome: string }
  /** Nothing was written, because the user has not seen the object's present state. */
  | { readonly kind: 'changed'; readonly plan: Restoration };

export async function applyRestore(shown: Restoration, revision: number): Promise<RestoreResult> {
  const source = { restoreAt: String(revision) };
  try {
    const { outcome, written } = await confirmedWrite(
      () => writeRestoration(clientAt(), shown, source),
      async () => {
        const now = await planRestore(shown.path, revision);
        const { after, before } = restoreDiff(now, { showSecrets: true });
        return (
          before === after &&
          now.present && { written: now.present, outcome: shown.present ? 'restored' : 'created again' }
        );
      },
    );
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
