import { type BasicCondition, formatTime } from '@berth/api';
import { withCondition } from '../conditions.ts';
import type { ExtensionContent, ExtensionRemainder, Now } from '../controller.ts';
import { compareText } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import type { Remainder } from './namespace-content.ts';

/** Never fails here; clients wait for all five conditions. */
const parsed: BasicCondition = {
  type: 'NamespaceDeletionGroupVersionParsingFailure',
  status: 'False',
  reason: 'ParsedGroupVersions',
  message: 'All legacy kube types successfully parsed',
};

/** What a namespace that is being deleted still waits for, in Kubernetes' words. */
export function deletionConditions(
  before: readonly BasicCondition[] | undefined,
  own: readonly Remainder[],
  elsewhere: ExtensionContent | undefined,
  now: Now,
): readonly BasicCondition[] {
  const { failures = [], remaining = [], unavailable = [] } = elsewhere ?? {};
  const content = [...own.map(counted), ...remaining];
  return [
    discovery(unavailable),
    parsed,
    deletion(failures),
    remainingContent(content),
    remainingFinalizers(content),
  ].reduce<readonly BasicCondition[]>((conditions, next) => {
    const known = conditions.find(({ type }) => type === next.type);
    if (known?.status === next.status && known.reason === next.reason && known.message === next.message) {
      return conditions;
    }
    return withCondition(conditions, { ...next, lastTransitionTime: formatTime(now.wallMs) });
  }, before ?? []);
}

function counted({ kind, objects }: Remainder): ExtensionRemainder {
  const finalizers = objects.filter(isDeleting).flatMap(({ metadata }) => metadata.finalizers ?? []);
  return { resource: kind.resource, count: objects.length, finalizers };
}

function discovery(unavailable: readonly string[]): BasicCondition {
  const type = 'NamespaceDeletionDiscoveryFailure';
  if (unavailable.length === 0)
    return { type, status: 'False', reason: 'ResourcesDiscovered', message: 'All resources successfully discovered' };
  const failing = `Discovery failed for some groups, ${unavailable.length} failing: ${unavailable.join(', ')}`;
  const message = `${failing}; restore the extension API server, or delete its APIService`;
  return { type, status: 'True', reason: 'DiscoveryFailed', message };
}

function deletion(failures: readonly string[]): BasicCondition {
  const type = 'NamespaceDeletionContentFailure';
  if (failures.length === 0) {
    const message = 'All content successfully deleted, may be waiting on finalization';
    return { type, status: 'False', reason: 'ContentDeleted', message };
  }
  const message = `Failed to delete all resource types, ${failures.length} remaining: ${failures.join(', ')}`;
  return { type, status: 'True', reason: 'ContentDeletionFailed', message };
}

function remainingContent(content: readonly ExtensionRemainder[]): BasicCondition {
  const type = 'NamespaceContentRemaining';
  if (content.length === 0) {
    return { type, status: 'False', reason: 'ContentRemoved', message: 'All content successfully removed' };
  }
  const counts = content.map(({ count, resource }) => `${resource} has ${count} resource instances`);
  return {
    type,
    status: 'True',
    reason: 'SomeResourcesRemain',
    message: `Some resources are remaining: ${counts.join(', ')}`,
  };
}

function remainingFinalizers(content: readonly ExtensionRemainder[]): BasicCondition {
  const type = 'NamespaceFinalizersRemaining';
  const counts = countFinalizers(content);
  if (counts.size === 0) {
    return {
      type,
      status: 'False',
      reason: 'ContentHasNoFinalizers',
      message: 'All content-preserving finalizers finished',
    };
  }
  const parts = [...counts]
    .sort(([left], [right]) => compareText(left, right))
    .map(([finalizer, count]) => `${finalizer} in ${count} resource instances`);
  return {
    type,
    status: 'True',
    reason: 'SomeFinalizersRemain',
    message: `Some content in the namespace has finalizers remaining: ${parts.join(', ')}`,
  };
}

function countFinalizers(content: readonly ExtensionRemainder[]): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const { finalizers } of content)
    for (const finalizer of finalizers) counts.set(finalizer, (counts.get(finalizer) ?? 0) + 1);
  return counts;
}
