import { resources } from '@berth/api';
import {
  deletionAdvice,
  hasUnwrittenObjects,
  isRestoreFinished,
  type Restore,
  restoreCommandOf,
} from '@berth/api/backup';
import { noneIfForbidden } from '@berth/api/basics';
import { templateOf, type Workload } from '@berth/compose';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { objectsOf, type StackObject } from '../cluster/stack-objects.ts';

/** Replacing a pod would complete the deletion of its claim. */
export function deletedClaimObstacles(
  services: readonly { readonly workload: Workload }[],
  claims: readonly StackObject[],
): readonly string[] {
  const mounted = services
    .flatMap(({ workload }) => templateOf(workload).spec?.volumes ?? [])
    .map(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName);
  return claims
    .filter(({ metadata }) => 'deletionTimestamp' in metadata && mounted.includes(metadata.name))
    .map(
      ({ kind, metadata }) =>
        `claim ${metadata.name} ${deletionAdvice({ kind, metadata: { ...metadata } })}. To complete the deletion, delete the pods that use it`,
    );
}

/** Such a restore keeps the volumes locked, and would overwrite what a deploy writes. */
export async function restoreObstacles(
  context: DeployContext,
  { withData }: { readonly withData?: boolean | undefined } = {},
): Promise<readonly string[]> {
  const restores = await objectsOf<StackObject & Restore>(context, resources.restores).catch(noneIfForbidden);
  return restores
    .filter((each) => hasUnwrittenObjects(each) && !isRestoreFinished(each) && each.status?.phase !== 'Aborting')
    .flatMap(({ metadata, spec: { objects } }) =>
      objects === undefined || (withData && objects.stack === context.stack)
        ? []
        : `restore/${metadata.name} has not written the objects of its ${objects.stack ? 'release' : 'backup'}: unless its command is still running, run "${restoreCommandOf(objects, context.namespace)}"`,
    );
}
