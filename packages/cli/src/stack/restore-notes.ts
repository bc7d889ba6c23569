import { hasUnwrittenObjects, isRestoreFinished, type Restore, restoreCommandOf } from '@berth/api/backup';
import { restoresPath } from '@berth/client';
import { claimsIn, type LiveService, podSpecsOf } from '@berth/stack';
import { ifStatus, itemsOf } from '../volume/volume-access.ts';
import type { StackContext } from './stack-context.ts';

/** Empty if the user may not list them. */
export async function visibleRestores({ client, namespace }: StackContext): Promise<readonly Restore[]> {
  return (await itemsOf<Restore>(client, restoresPath(namespace)).catch(ifStatus(403)).catch(ifStatus(404))) ?? [];
}

/** Describes the unfinished rollbacks, restores and imports of the services' volumes. */
export function restoreNotes(
  { namespace, stack }: StackContext,
  restores: readonly Restore[],
  services: readonly LiveService[],
  release: { readonly isActive: boolean },
): readonly string[] {
  const claims = podSpecsOf(services.map(({ workload }) => workload)).flatMap(claimsIn);
  return restores
    .filter((restore) => !isRestoreFinished(restore))
    .filter(({ spec }) => spec.objects?.stack === stack || spec.claims.some(({ name }) => claims.includes(name)))
    .map((restore) => {
      const { metadata, spec, status } = restore;
      const subject = `restore/${metadata.name} is replacing the data of this stack`;
      return spec.objects && hasUnwrittenObjects(restore) && !release.isActive
        ? `${subject}, and its services wait for that. If the command was interrupted, run "${restoreCommandOf(spec.objects, namespace)}"`
        : `${subject}: ${status?.message ?? 'waiting'}`;
    });
}
