import { forCreation, kindOf } from '@berth/api/backup';
import { type Restoration, type RestoreClient, writeRestoration } from '@berth/client';
import { type TargetRestoration, titleOf } from '@berth/stack';
import { ApiFailure } from '../client/api-client.ts';

/** The kinds with immutable fields whose deletion deletes no claim. */
const replaceableKinds = /^(?:ConfigMap|DaemonSet|Deployment|Job|RoleBinding|Secret|Service)$/;

/**
 * Throws if the server would refuse to overwrite an object, but would create it. A restore that met such an object
 * after it had stopped the pods would leave them stopped.
 */
export async function checkOverwrites(
  client: RestoreClient,
  restorations: readonly TargetRestoration[],
): Promise<void> {
  const dryRun: RestoreClient = {
    json: (request) => client.json({ ...request, query: { ...request.query, dryRun: 'All' } }),
    asOf: (moment) => client.asOf(moment),
  };
  const refusalOf = async (restoration: Restoration): Promise<ApiFailure | undefined> => {
    try {
      await writeRestoration(dryRun, restoration, undefined);
      return undefined;
    } catch (error) {
      if (!(error instanceof ApiFailure)) throw error;
      return error.reason === 'Invalid' ? error : undefined;
    }
  };
  for (const { desired, past, path, present, target } of restorations) {
    if (present === undefined) continue;
    const refusal = await refusalOf({ desired, past, path, present });
    if (!refusal || (await refusalOf({ desired: forCreation(past), past, path, present: undefined }))) continue;
    const remedy = replaceableKinds.test(kindOf(past))
      ? `Run "berth delete ${titleOf(target)} -n ${target.namespace}", and then the restore again`
      : 'Restore into another namespace with --into and --no-isolate, or only the data with --claim';
    throw new Error(
      `nothing was changed, because ${titleOf(target)} cannot be overwritten: ${refusal.message}. ${remedy}`,
    );
  }
}
