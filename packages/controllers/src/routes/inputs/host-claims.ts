import type { HostPattern, PersistentMap } from '@berth/api';
import { type ClaimRecord, claimRecord } from '../../claim-record.ts';
import { ingressWildcardOf, isWildcard } from './host-patterns.ts';
import { type RouteView, systemConfigMap } from './route-inputs.ts';

/**
 * The ConfigMap in `kube-system` that records which namespace owns each Ingress host. The age of an Ingress cannot
 * decide that alone, because an old Ingress can be changed to name any host.
 */
export const hostClaimsName = 'berth-ingress-hosts';

export interface HostClaimant {
  readonly namespace: string;
  /** A wildcard that is not routed names only a certificate, and keeps no name from another namespace. */
  readonly parts: readonly { readonly host: HostPattern; readonly isRouted: boolean }[];
  /** The namespaces that may use these hosts too. `*` means all. */
  readonly sharedWith: ReadonlySet<string>;
}

export interface HostOwner {
  readonly namespace: string;
  /** The `sharedWith` of its Ingresses for the host. */
  readonly guests: readonly ReadonlySet<string>[];
  /** It names only a certificate for this wildcard. */
  readonly isUnrouted: boolean;
}

export interface HostClaims {
  readonly owners: PersistentMap<HostOwner>;
  /** The data of the ConfigMap. */
  readonly record: Readonly<Record<string, string>>;
  ownerOf(host: HostPattern): string | undefined;
  owns(namespace: string, host: HostPattern): boolean;
  mayUse(namespace: string, host: HostPattern): boolean;
  /** Whether the host has no owner, and the namespace could take it. */
  isFreeFor(namespace: string, host: HostPattern): boolean;
}

type Owners = Pick<ReadonlyMap<HostPattern, HostOwner>, 'get' | 'has'>;

function isOpenTo({ guests, namespace: owner }: HostOwner, namespace: string): boolean {
  return owner === namespace || guests.some((names) => names.has(namespace) || names.has('*'));
}

function isFreeFor(owners: Owners, namespace: string, host: HostPattern): boolean {
  // An exact name would take traffic from the wildcard that covers it.
  const above = owners.get(ingressWildcardOf(host) ?? '');
  return !owners.has(host) && (above === undefined || above.isUnrouted || isOpenTo(above, namespace));
}

export function recordedHosts(view: RouteView): ClaimRecord {
  return systemConfigMap(view, hostClaimsName)?.data ?? {};
}

/**
 * A namespace keeps a host while one of its Ingresses names it. A free host goes to the first of `claimants`. The owner
 * of a host depends only on the claims for that host and for its wildcard.
 */
export function hostOwners(recorded: ClaimRecord, claimants: readonly HostClaimant[]): Map<HostPattern, HostOwner> {
  const owners = new Map<HostPattern, HostOwner>();
  const shares = Map.groupBy(
    claimants
      .filter(({ sharedWith }) => sharedWith.size > 0)
      .flatMap(({ namespace, parts, sharedWith }) =>
        parts.map(({ host }) => ({ key: `${host} ${namespace}`, sharedWith })),
      ),
    ({ key }) => key,
  );
  const isRecorded = (_owners: Owners, namespace: string, host: HostPattern): boolean =>
    !owners.has(host) && recorded[recordKey(host)] === namespace;
  for (const claimsNames of [true, false])
    for (const gets of [isRecorded, isFreeFor])
      for (const { namespace, parts } of claimants)
        for (const { host, isRouted } of parts) {
          if (claimsNames !== (isRouted || !isWildcard(host)) || !gets(owners, namespace, host)) continue;
          const guests = shares.get(`${host} ${namespace}`)?.map(({ sharedWith }) => sharedWith) ?? [];
          owners.set(host, { namespace, guests, isUnrouted: !claimsNames });
        }
  return owners;
}

export function hostClaims(owners: PersistentMap<HostOwner>): HostClaims {
  let record: ClaimRecord | undefined;
  return {
    owners,
    get record() {
      record ??= claimRecord([...owners].map(([host, { namespace }]) => [recordKey(host), namespace]));
      return record;
    },
    ownerOf: (host) => owners.get(host)?.namespace,
    owns: (namespace, host) => owners.get(host)?.namespace === namespace,
    mayUse: (namespace, host) => owners.has(host) && isOpenTo(owners.get(host) as HostOwner, namespace),
    isFreeFor: (namespace, host) => isFreeFor(owners, namespace, host),
  };
}

/** The hosts whose entries differ between two records. */
export function changedHosts(before: ClaimRecord, after: ClaimRecord): readonly HostPattern[] {
  const keys: string[] = [];
  if (before === after) return keys;
  for (const key in after) if (before[key] !== after[key]) keys.push(key);
  for (const key in before) if (!Object.hasOwn(after, key)) keys.push(key);
  return keys.map((key) => key.replace('_', '*'));
}

/** The namespaces that the record names for these hosts, and for the wildcards that cover them. */
export function recordedOwners(view: RouteView, hosts: readonly HostPattern[]): ReadonlySet<string> {
  const recorded = recordedHosts(view);
  const keys = hosts.flatMap((host) => [host, ingressWildcardOf(host) ?? host]).map(recordKey);
  return new Set(keys.filter((key) => Object.hasOwn(recorded, key)).flatMap((key) => recorded[key] ?? []));
}

/** A ConfigMap key cannot contain `*`, and a host name cannot contain `_`. */
export function recordKey(host: HostPattern): string {
  return host.replace('*', '_');
}
