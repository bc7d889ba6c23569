import type { JsonClient } from '@berth/api';
import {
  type ComparedObject,
  type DeletedVolume,
  isSameIncarnation,
  managingOwner,
  specOf,
  withSpec,
} from '@berth/api/backup';
import { ApiFailure } from '@berth/api/basics';
import { claimRestoration } from './claim-restoration.ts';
import type { Restoration } from './restoration.ts';
import type { RestoreClient } from './restore-client.ts';

/** `inspect` changes nothing. `attach` does not wait for the switch that it requests. */
type DeletedVolumeAction = 'inspect' | 'attach';

/** A server waits 20 s for pending data. After this many such waits, the restore fails, and its request stays. */
const waitsMax = 15;

export function deletedVolume(
  client: JsonClient,
  { metadata: { name, namespace } }: ComparedObject,
  query: { readonly at: string; readonly action: DeletedVolumeAction },
): Promise<DeletedVolume> {
  return client.json({ method: 'POST', path: `/berth/v1/deleted-volumes/${namespace}/${name}`, query, body: {} });
}

/** Handles the failure of `deletedVolume` on a fork, and for a user who may not write claims. */
function unlessUnserved(error: unknown): undefined {
  if (error instanceof ApiFailure && (error.code === 403 || error.code === 404)) return undefined;
  throw error;
}

/** Restores a claim with the data that it had when it was deleted. `at` is the moment of the past claim. */
export async function claimRestorationWithData(
  client: RestoreClient,
  plain: Restoration,
  at: string,
): Promise<Restoration> {
  const { desired, past, present } = plain;
  if (present?.metadata['deletionTimestamp'] !== undefined) return cancellation(plain);
  if (specOf(past)['volumeName'] === undefined || (present && isSameIncarnation(past, present))) return plain;
  const ask = (action: DeletedVolumeAction) => deletedVolume(client, past, { at, action });
  const { message, state } = (await ask('inspect').catch(unlessUnserved)) ?? {};
  if (state === undefined || state === 'external') return await claimRestoration(client, plain);
  if (state === 'attached') return plain;
  if (state === 'gone' || state === 'unused') {
    const unbound = present ? plain : { ...plain, desired: withSpec(desired, { volumeName: undefined }) };
    if (state === 'unused' || isEphemeral(past)) return unbound;
    const source = specOf(past)['dataSourceRef'] ? 'a new volume from its data source' : 'a new, empty volume';
    const loss = `its data is gone, because ${message}`;
    return {
      ...unbound,
      note: `the claim ${present ? 'stays as it is' : `gets ${source}`}: ${loss}`,
      complete: async () => `${loss}; "berth backup list" shows the backups that may have it`,
    };
  }
  // A new claim names its volume, so no empty one can take its place meanwhile.
  let result: DeletedVolume | undefined;
  const failure = () => (result?.state === 'attached' ? undefined : `its data is not attached: ${result?.message}`);
  return {
    ...plain,
    note: state === 'kept' ? `${message}` : `its data is not available yet: ${message}`,
    async complete() {
      result = await ask('attach');
      return result.state === 'pending' ? undefined : failure();
    },
    async settle() {
      if (result?.state !== 'pending') return undefined;
      for (let waits = 0; waits < waitsMax && ['kept', 'pending'].includes(result.state); waits += 1)
        result = await ask(result.state === 'kept' ? 'attach' : 'inspect');
      return failure();
    },
  };
}

function cancellation(plain: Restoration): Restoration {
  return {
    ...plain,
    note: 'its deletion is cancelled, and it keeps its data',
    complete: async ({ metadata }) =>
      metadata['deletionTimestamp'] === undefined
        ? undefined
        : 'its deletion continues, because its namespace is being deleted. Copy its data while its pod runs, or have an administrator set the reclaim policy of its volume to Retain',
  };
}

/** A pod also owns the claim of a StatefulSet that is scaled down, whose name ends with that of the pod. */
function isEphemeral(claim: ComparedObject): boolean {
  const owner = managingOwner(claim);
  return owner?.kind === 'Pod' && claim.metadata.name.startsWith(`${owner.name}-`);
}
