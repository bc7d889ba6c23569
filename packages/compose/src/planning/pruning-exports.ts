// Exports of 0.2.0. New code uses `stackSurplus`.
import type { ApiObject } from '@berth/api';
import { isContent, isVersion } from '../cluster/content-versions.ts';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { stackMembers } from '../cluster/stack-kinds.ts';
import type { StackObject } from '../cluster/stack-objects.ts';
import type { Stack } from '../convert/stack.ts';
import { planRemoval, surplusObjects as surplusMembers } from './stack-pruning.ts';

/** The objects of the stack that the file no longer has, except volumes. */
export async function surplusObjects(context: DeployContext, stack: Stack): Promise<readonly StackObject[]> {
  return surplusMembers(context, stack, await stackMembers(context));
}

/** What a deploy would delete and report. */
export async function removals(context: DeployContext, stack: Stack): Promise<readonly StackObject[]> {
  return (await prunable(context, await surplusObjects(context, stack))).filter((object) => !isVersion(object));
}

/** The ConfigMaps and Secrets among `objects` that no pod and no retained revision needs. */
export function unusedContents<T extends ApiObject>(
  context: DeployContext,
  objects: readonly T[],
): Promise<readonly T[]> {
  return prunable(
    context,
    objects.filter((object) => isContent(object)),
  );
}

async function prunable<T extends ApiObject>(context: DeployContext, objects: readonly T[]): Promise<readonly T[]> {
  const decisions = await planRemoval(context, objects as readonly (T & StackObject)[], 'succeeded');
  const pruned = new Set(decisions.filter(({ action }) => action === 'prune').map(({ object }) => object));
  return objects.filter((object) => pruned.has(object));
}
