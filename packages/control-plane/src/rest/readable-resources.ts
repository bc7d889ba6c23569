import { type Kind, resources, storedKinds } from '@berth/api';
import type { Requester } from '@berth/registry';
import type { Revision } from '@berth/store';
import { grantsOf } from '../authz/role-grants.ts';
import type { HandlerDependencies } from './handler-dependencies.ts';
import type { Visibility } from './visibility.ts';

const { events, namespaces } = resources;

/**
 * For each stored resource except Events, where the user may list it: now, or as it was at a revision. It does not
 * depend on which objects exist.
 */
export async function readableResources(
  { cache, registry }: Pick<HandlerDependencies, 'cache' | 'registry'>,
  visibility: Visibility,
  requester: Requester,
  at: Revision | undefined,
): Promise<ReadonlyMap<string, 'all' | readonly string[]>> {
  const mayList = async ({ resource }: Kind, namespace?: string): Promise<boolean> => {
    const scope = await visibility.scopeOf(resource, namespace === undefined ? {} : { namespace });
    return scope !== undefined && (at === undefined || (await scope.limitAfter(at)) === undefined);
  };
  const readable = new Map<string, 'all' | readonly string[]>();
  let bound: readonly string[] | undefined;
  for (const kind of storedKinds(registry.kinds.all)) {
    if (kind.resource === events.resource || !kind.verbs.includes('watch')) continue;
    if (await mayList(kind)) {
      readable.set(kind.resource, 'all');
      continue;
    }
    bound ??= cache
      .of(namespaces)
      .list()
      .map(({ metadata }) => metadata.name)
      .filter((name) => grantsOf(cache, requester, name).some(({ isEverywhere }) => !isEverywhere));
    const allowed: string[] = [];
    for (const namespace of kind.namespaced ? bound : []) if (await mayList(kind, namespace)) allowed.push(namespace);
    readable.set(kind.resource, allowed);
  }
  return readable;
}
