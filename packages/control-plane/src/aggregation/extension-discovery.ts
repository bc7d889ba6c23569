import type { ExtensionApi, ExtensionResource } from './extension-apis.ts';

interface GroupVersion {
  readonly groupVersion: string;
  readonly version: string;
}

/** An entry of an APIGroupList. */
export interface GroupEntry {
  readonly name: string;
  readonly versions: readonly GroupVersion[];
  readonly preferredVersion: GroupVersion | undefined;
}

/** An item of an APIGroupDiscoveryList. */
export interface GroupDiscovery {
  readonly metadata: { readonly name: string; readonly creationTimestamp: null };
  readonly versions: readonly object[];
}

/** Merges built-in and aggregated API groups. A group may have versions of both. */
export function withExtensionGroups(own: readonly GroupEntry[], apis: readonly ExtensionApi[]): readonly GroupEntry[] {
  return joined(
    own,
    apis,
    ({ name }) => name,
    (known, name, versions) => {
      const added = versions.map(({ group, version }) => ({ groupVersion: `${group}/${version}`, version }));
      const all = [...(known?.versions ?? []), ...added];
      return { name, versions: all, preferredVersion: all[0] };
    },
  );
}

/** Like `withExtensionGroups`, for the aggregated discovery format, which includes resources. */
export function withExtensionDiscovery(
  own: readonly GroupDiscovery[],
  apis: readonly ExtensionApi[],
): readonly GroupDiscovery[] {
  return joined(
    own,
    apis,
    ({ metadata }) => metadata.name,
    (known, name, versions) => ({
      metadata: { name, creationTimestamp: null },
      versions: [...(known?.versions ?? []), ...versions.map(versionDiscovery)],
    }),
  );
}

function joined<T>(
  own: readonly T[],
  apis: readonly ExtensionApi[],
  nameOf: (group: T) => string,
  join: (known: T | undefined, name: string, versions: readonly ExtensionApi[]) => T,
): readonly T[] {
  const foreign = Map.groupBy(apis, ({ group }) => group);
  const kept = own.map((group) => {
    const versions = foreign.get(nameOf(group));
    return versions === undefined ? group : join(group, nameOf(group), versions);
  });
  const names = new Set(own.map(nameOf));
  const added = [...foreign].filter(([name]) => !names.has(name));
  return [...kept, ...added.map(([name, versions]) => join(undefined, name, versions))];
}

/** `Stale` signals to clients that the list of resources may be incomplete. */
function versionDiscovery({ availability, group, resources, version }: ExtensionApi): object {
  const responseKind = (entry: ExtensionResource) => ({
    group: entry.group ?? group,
    version: entry.version ?? version,
    kind: entry.kind,
  });
  const subresources = (of: string) =>
    resources
      .filter(({ name }) => name.startsWith(`${of}/`))
      .map((entry) => ({
        subresource: entry.name.slice(of.length + 1),
        responseKind: responseKind(entry),
        verbs: entry.verbs,
      }));
  return {
    version,
    resources: parentsOf(resources).map((entry) => ({
      resource: entry.name,
      responseKind: responseKind(entry),
      scope: entry.namespaced ? 'Namespaced' : 'Cluster',
      singularResource: entry.singularName ?? '',
      verbs: entry.verbs,
      ...(entry.shortNames === undefined ? {} : { shortNames: entry.shortNames }),
      ...(entry.categories === undefined ? {} : { categories: entry.categories }),
      subresources: subresources(entry.name),
    })),
    freshness: availability?.status === 'True' ? 'Current' : 'Stale',
  };
}

/**
 * Metrics adapters list `pods/requests` without `pods`. The missing parent is synthesized with an empty kind, by which
 * clients recognize it.
 */
function parentsOf(resources: readonly ExtensionResource[]): readonly ExtensionResource[] {
  const families = Map.groupBy(resources, ({ name }) => name.split('/', 1)[0] ?? '');
  return [...families].map(([name, family]) => {
    const namespaced = family.some((entry) => entry.namespaced);
    const listed = family.find((entry) => entry.name === name);
    return listed ?? { name, namespaced, group: '', version: '', kind: '', verbs: [] };
  });
}
