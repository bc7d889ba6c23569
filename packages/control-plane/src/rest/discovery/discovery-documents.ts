import { createHash } from 'node:crypto';
import { compareVersions, type GroupVersionKind, type Kind, type Subresource, storedKind } from '@berth/api';
import type { ExtensionApi } from '../../aggregation/extension-apis.ts';
import {
  type GroupDiscovery,
  type GroupEntry,
  withExtensionDiscovery,
  withExtensionGroups,
} from '../../aggregation/extension-discovery.ts';

/** The discovery documents for the served kinds, in the legacy and the two aggregated formats. */
export interface DiscoveryDocuments {
  /** Aggregated discovery for `/api` or `/apis`, which kubectl uses since 1.26. */
  aggregated(root: 'api' | 'apis', version: 'v2' | 'v2beta1'): unknown;
  apiVersions(serverAddress: string): unknown;
  groupList(): unknown;
  /** Returns undefined if the group is not served, as does `resourceList`. */
  group(name: string): unknown;
  resourceList(group: string, version: string): unknown;
}

/** `extensions` returns the aggregated APIs. */
export function discoveryDocuments(
  kinds: readonly Kind[],
  extensions: () => readonly ExtensionApi[] = () => [],
): DiscoveryDocuments {
  const groups = Map.groupBy(kinds, (kind) => kind.group);
  const named = [...groups].filter(([name]) => name !== '').sort(([a], [b]) => (a < b ? -1 : 1));
  const groupEntries = (): readonly GroupEntry[] =>
    withExtensionGroups(
      named.map(([name, members]) => groupEntry(name, members)),
      extensions(),
    );
  return {
    aggregated: (root, version) => ({
      kind: 'APIGroupDiscoveryList',
      apiVersion: `apidiscovery.k8s.io/${version}`,
      metadata: {},
      items:
        root === 'api'
          ? [groupDiscovery('', groups.get('') ?? [])]
          : withExtensionDiscovery(
              named.map(([name, members]) => groupDiscovery(name, members)),
              extensions(),
            ),
    }),
    apiVersions: (serverAddress) => ({
      kind: 'APIVersions',
      versions: versionsOf(groups.get('') ?? []),
      serverAddressByClientCIDRs: [{ clientCIDR: '0.0.0.0/0', serverAddress }],
    }),
    groupList: () => ({
      kind: 'APIGroupList',
      apiVersion: 'v1',
      groups: groupEntries(),
    }),
    group(name) {
      const entry = groupEntries().find((group) => group.name === name);
      return entry === undefined ? undefined : { kind: 'APIGroup', apiVersion: 'v1', ...entry };
    },
    resourceList(group, version) {
      const members = (groups.get(group) ?? []).filter((kind) => kind.version === version);
      return members.length === 0 ? undefined : resourceList(members);
    },
  };
}

function versionsOf(members: readonly Kind[]): readonly string[] {
  return [...new Set(members.map((kind) => kind.version))].sort(compareVersions);
}

function groupDiscovery(name: string, members: readonly Kind[]): GroupDiscovery {
  return {
    metadata: { name, creationTimestamp: null },
    versions: versionsOf(members).map((version) => ({
      version,
      resources: members.filter((kind) => kind.version === version).map(resourceDiscovery),
      freshness: 'Current',
    })),
  };
}

function resourceDiscovery(kind: Kind): unknown {
  return {
    resource: kind.plural,
    responseKind: typeOf(kind),
    scope: kind.namespaced ? 'Namespaced' : 'Cluster',
    singularResource: kind.singular,
    verbs: kind.verbs,
    ...(kind.shortNames.length === 0 ? {} : { shortNames: kind.shortNames }),
    ...(kind.categories.length === 0 ? {} : { categories: kind.categories }),
    ...(kind.subresources.length === 0
      ? {}
      : { subresources: kind.subresources.map((subresource) => subresourceDiscovery(kind, subresource)) }),
  };
}

function subresourceDiscovery(kind: Kind, { name, body, verbs }: Subresource): unknown {
  return { subresource: name, responseKind: typeOf(body ?? kind), verbs };
}

function typeOf({ group, version, kind }: GroupVersionKind): GroupVersionKind {
  return { group, version, kind };
}

function groupEntry(name: string, members: readonly Kind[]): GroupEntry {
  const versions = versionsOf(members).map((version) => ({ groupVersion: `${name}/${version}`, version }));
  return { name, versions, preferredVersion: versions[0] };
}

function resourceList(members: readonly Kind[]): unknown {
  return {
    kind: 'APIResourceList',
    apiVersion: 'v1',
    groupVersion: members[0]?.apiVersion,
    resources: members.flatMap((kind) => [resourceEntry(kind), ...kind.subresources.map((sub) => subEntry(kind, sub))]),
  };
}

function resourceEntry(kind: Kind): unknown {
  return {
    name: kind.plural,
    singularName: kind.singular,
    namespaced: kind.namespaced,
    kind: kind.kind,
    verbs: kind.verbs,
    ...(kind.shortNames.length === 0 ? {} : { shortNames: kind.shortNames }),
    ...(kind.categories.length === 0 ? {} : { categories: kind.categories }),
    storageVersionHash: storageVersionHash(kind),
  };
}

/** Lets clients detect a change of the storage version. Computed as in Kubernetes. */
function storageVersionHash(kind: Kind): string {
  const { group, kind: name, version } = storedKind(kind);
  return createHash('sha256').update(`${group}/${version}/${name}`).digest().subarray(0, 8).toString('base64');
}

/**
 * `kubectl drain` looks up the group and version of `pods/eviction` here. Without them, it deletes pods and ignores
 * disruption budgets.
 */
function subEntry(kind: Kind, { name, body, verbs }: Subresource): unknown {
  return {
    name: `${kind.plural}/${name}`,
    singularName: '',
    namespaced: kind.namespaced,
    ...(body === undefined ? {} : { group: body.group, version: body.version }),
    kind: (body ?? kind).kind,
    verbs,
  };
}
