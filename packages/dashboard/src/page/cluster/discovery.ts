import { useSyncExternalStore } from 'react';
import type { ApiKind } from '../model/api-kind.ts';
import type { Known } from '../model/known.ts';
import { apiRequest } from './api-request.ts';
import { SharedQuery } from './shared-query.ts';

const accept = 'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList';
/** Not every user may watch definitions, so new kinds are found by asking again. */
const refreshMs = 15_000;

/** The response of aggregated discovery. The versions of a group are in order of preference. */
interface Discovery {
  readonly items: readonly {
    readonly metadata?: { readonly name?: string };
    readonly versions?: readonly { readonly version: string; readonly resources?: readonly DiscoveredResource[] }[];
  }[];
}

interface DiscoveredResource {
  readonly resource: string;
  readonly responseKind?: { readonly kind?: string };
  readonly scope: string;
  readonly verbs?: readonly string[];
  readonly shortNames?: readonly string[];
  readonly subresources?: readonly { readonly subresource: string }[];
}

function kindsOfDiscovery({ items }: Discovery): readonly ApiKind[] {
  const kinds = new Map<string, ApiKind>();
  for (const { metadata, versions = [] } of items) {
    const group = metadata?.name ?? '';
    for (const { resources = [], version } of versions)
      for (const { resource, responseKind, scope, shortNames = [], subresources = [], verbs = [] } of resources) {
        const id = group === '' ? resource : `${resource}.${group}`;
        if (kinds.has(id) || responseKind?.kind === undefined) continue;
        kinds.set(id, {
          ...{ id, group, version, resource, verbs, shortNames },
          kind: responseKind.kind,
          isNamespaced: scope === 'Namespaced',
          subresources: subresources.map(({ subresource }) => subresource),
        });
      }
  }
  return [...kinds.values()];
}

const discovery = new SharedQuery<readonly ApiKind[]>(async () => {
  const documents = await Promise.all(['/api', '/apis'].map((path) => apiRequest<Discovery>(path, { accept })));
  return documents.flatMap(kindsOfDiscovery);
}, refreshMs);

/** Every kind that the server serves, custom resources included. */
export function useDiscovery(): Known<readonly ApiKind[]> {
  return useSyncExternalStore(discovery.subscribe, discovery.read);
}

/** For links and controls, which are left out while the kinds are unknown. The page's frame reports a failure. */
export function useApiKinds(): readonly ApiKind[] | undefined {
  const kinds = useDiscovery();
  return kinds.state === 'known' ? kinds.value : undefined;
}

/** Asks the server again at once, for example after creating a CustomResourceDefinition. */
export function refreshApiKinds(): Promise<void> {
  return discovery.refresh();
}
