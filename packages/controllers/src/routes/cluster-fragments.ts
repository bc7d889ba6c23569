import { bucketOf, deepEqual, PersistentMap, resources } from '@berth/api';
import type { AnyObject } from '../controller.ts';
import { type CompiledRoute, routeResources } from './gateway-routes.ts';
import { type HostClaims, hostClaims } from './host-claims.ts';
import { type NamespaceFragment, namespaceFragment } from './namespace-fragment.ts';
import { comparePrecedence } from './route-inputs.ts';
import { comparedByValue, incremental, isIdentical, type Step, type StepView } from './step-cache.ts';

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

/** A step that joins a list from each namespace. Its result stays the same while each list equals the last one. */
function joined<T>(
  listOf: (fragment: NamespaceFragment) => readonly T[],
  isEqual: typeof isIdentical,
): Step<readonly T[]> {
  const ofNamespace = comparedByValue((view, namespace) => listOf(view.result(namespaceFragment, namespace)), isEqual);
  const ofGroup: Step<readonly T[]> = (view, group) =>
    view.result(namespacesIn, group).flatMap((each) => view.result(ofNamespace, each));
  return (view) => groups.flatMap((group) => view.result(ofGroup, group));
}

export const allRoutes: Step<readonly CompiledRoute[]> = joined(({ routes }) => routes, isIdentical);

const allClaimants = joined(
  ({ ingresses }) =>
    ingresses.map(({ hosts, ingress: { metadata }, namespace, parts, sharedWith }) => ({
      identity: {
        metadata: { namespace, name: metadata.name, creationTimestamp: metadata.creationTimestamp },
      } as AnyObject,
      namespace,
      hosts,
      parts: parts.map(({ host, isRouted }) => ({ host, isRouted })),
      guests: [...sharedWith],
    })),
  deepEqual,
);

/** It runs again only if the hosts of an Ingress, its guests or the record of the owners change. */
export function ingressClaims(view: StepView): HostClaims {
  const claimants = view
    .result(allClaimants)
    .toSorted((left, right) => comparePrecedence(left.identity, right.identity));
  return hostClaims(
    view,
    claimants.map(({ guests, hosts, namespace, parts }) => ({ hosts, namespace, parts, sharedWith: new Set(guests) })),
  );
}
