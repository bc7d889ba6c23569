import { resources } from '@berth/api';
import { ApiFailure } from '@berth/api/basics';
import { staticAddressesAnnotation, staticAddressesOf } from '@berth/api/stack';
import { pathOf } from '@berth/client/basics';
import type { ClusterFacts, Stack } from '@berth/compose';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { resourceOf } from '../cluster/stack-objects.ts';

/** Finds the static addresses that lie in a range of the cluster. A dry run shows that to a user who cannot read the ranges. */
export async function addressFacts(
  context: DeployContext,
  stack: Stack,
): Promise<Pick<ClusterFacts, 'rejectedAddresses'>> {
  const rejectedAddresses = new Map<string, string>();
  for (const address of stack.shared.flatMap(({ metadata }) => staticAddressesOf(metadata))) {
    const rejection = await rejectionOf(context, address);
    if (rejection !== undefined) rejectedAddresses.set(address, rejection);
  }
  return { rejectedAddresses };
}

async function rejectionOf({ client, namespace }: DeployContext, address: string): Promise<string | undefined> {
  const metadata = { generateName: 'trial-', annotations: { [staticAddressesAnnotation]: address } };
  const body = { apiVersion: 'v1', kind: 'Service', metadata, spec: { clusterIP: 'None' } };
  const path = pathOf(resourceOf(resources.services), namespace);
  try {
    await client.json({ method: 'POST', path, query: { dryRun: 'All' }, body, ignoresWarnings: true });
    return undefined;
  } catch (error) {
    // If another rejection applies to the stack's own Services, their writes report it.
    if (!(error instanceof ApiFailure)) throw error;
    return error.causes.find(({ field }) => field === `metadata.annotations[${staticAddressesAnnotation}]`)?.message;
  }
}
