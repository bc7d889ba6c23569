import { bucketOf, PersistentMap, resources } from '@berth/api';
import { type CompiledRoute, routeResources } from '../gateway/gateway-routes.ts';
import { comparedByValue, incremental, isIdentical, type Step, type StepView } from '../inputs/step-cache.ts';
import { type NamespaceFragment, namespaceFragment } from './namespace-fragment.ts';

/** The namespaces are read in groups, so that a change checks one group and the list of groups. */
const groups = Array.from({ length: 32 }, (_, at) => `${at}`);

const namespaceGroups = comparedByValue((view) => {
  const all = [resources.ingresses.resource, ...routeResources].flatMap((resource) => view.namespacesWith(resource));
  return Object.groupBy([...new Set(all)].sort(), (namespace): string => `${bucketOf(namespace, groups.length)}`);
});

function namespacesIn(view: StepView, group: string): readonly string[] {
  return view.result(namespaceGroups)[group] ?? [];
}

function fragmentsIn(view: StepView, group: string): ReadonlyMap<string, NamespaceFragment> {
  return new Map(view.result(namespacesIn, group).map((each) => [each, view.result(namespaceFragment, each)]));
}

interface Fragments {
  readonly groups: readonly ReadonlyMap<string, NamespaceFragment>[];
  readonly byNamespace: PersistentMap<NamespaceFragment>;
}

export const allFragments: Step<Fragments> = incremental((view, previous) => {
  const current = groups.map((group) => view.result(fragmentsIn, group));
  const changes = current.flatMap((group, at) => {
    const before = previous?.groups[at];
    return group === before
      ? []
      : [...group.keys(), ...(before?.keys() ?? [])].map((key) => [key, group.get(key)] as const);
  });
  return {
    groups: current,
    byNamespace: (previous?.byNamespace ?? new PersistentMap<NamespaceFragment>()).with(changes),
  };
});

const routesOf = comparedByValue((view, namespace) => view.result(namespaceFragment, namespace).routes, isIdentical);

function routesIn(view: StepView, group: string): readonly CompiledRoute[] {
  return view.result(namespacesIn, group).flatMap((each) => view.result(routesOf, each));
}

/** Its result stays the same while the routes of each namespace do. */
export function allRoutes(view: StepView): readonly CompiledRoute[] {
  return groups.flatMap((group) => view.result(routesIn, group));
}
