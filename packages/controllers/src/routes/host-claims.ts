import type { HostPattern } from '@berth/api';
import { claimRecord } from '../claim-record.ts';
import { ingressWildcardOf, isWildcard } from './host-patterns.ts';
import { type RouteView, systemConfigMap } from './route-inputs.ts';

/**
 * The ConfigMap in `kube-system` that records which namespace owns each Ingress host. The age of an Ingress cannot
 * decide that alone, because an old Ingress can be changed to name any host.
 */
export const hostClaimsName = 'berth-ingress-hosts';

export interface HostClaimant {
  readonly namespace: string;
  readonly hosts: readonly HostPattern[];
  /** A wildcard that is not routed names only a certificate, and keeps no name from another namespace. */
  readonly parts: readonly { readonly host: HostPattern; readonly isRouted: boolean }[];
  /** The namespaces that may use these hosts too. `*` means all. */
  readonly sharedWith: ReadonlySet<string>;
}

export interface HostClaims {
  /** The data of the ConfigMap. */
  readonly record: Readonly<Record<string, string>>;
  ownerOf(host: HostPattern): string | undefined;
  owns(namespace: string, host: HostPattern): boolean;
  mayUse(namespace: string, host: HostPattern): boolean;
  /** Whether the host has no owner, and the namespace could take it. */
  isFreeFor(namespace: string, host: HostPattern): boolean;
}

/** A namespace keeps a host while one of its Ingresses names it. A free host goes to the first of `claimants`. */
export function hostClaims(view: RouteView, claimants: readonly HostClaimant[]): HostClaims {
  const recorded = systemConfigMap(view, hostClaimsName)?.data ?? {};
  const owners = new Map<HostPattern, string>();
  const shares = Map.groupBy(
    claimants
      .filter(({ sharedWith }) => sharedWith.size > 0)
      .flatMap(({ hosts, namespace, sharedWith }) =>
        hosts.map((host) => ({ key: `${host} ${namespace}`, sharedWith })),
      ),
    ({ key }) => key,
  );
  const verdicts = new Map<string, boolean>();
  const isOpenTo = (namespace: string, host: HostPattern | undefined): boolean => {
    const owner = owners.get(host ?? '') ?? namespace;
    if (owner === namespace) return true;
    const isShared =
      verdicts.get(`${host} ${namespace}`) ??
      (shares.get(`${host} ${owner}`) ?? []).some(({ sharedWith }) => sharedWith.has(namespace) || sharedWith.has('*'));
    verdicts.set(`${host} ${namespace}`, isShared);
    return isShared;
  };
  const unrouted = new Set<HostPattern | undefined>();
  // An exact name would take traffic from the wildcard that covers it.
  const isFreeFor = (namespace: string, host: HostPattern): boolean =>
    !owners.has(host) && (unrouted.has(ingressWildcardOf(host)) || isOpenTo(namespace, ingressWildcardOf(host)));
  const isRecorded = (namespace: string, host: HostPattern): boolean =>
    !owners.has(host) && recorded[recordKey(host)] === namespace;
  for (const claimsNames of [true, false])
    for (const gets of [isRecorded, isFreeFor])
      for (const { namespace, parts } of claimants)
        for (const { host, isRouted } of parts) {
          if (claimsNames !== (isRouted || !isWildcard(host)) || !gets(namespace, host)) continue;
          owners.set(host, namespace);
          if (!claimsNames) unrouted.add(host);
        }
  return {
    isFreeFor,
    record: claimRecord([...owners].map(([host, namespace]) => [recordKey(host), namespace])),
    ownerOf: (host) => owners.get(host),
    owns: (namespace, host) => owners.get(host) === namespace,
    mayUse: (namespace, host) => owners.has(host) && isOpenTo(namespace, host),
  };
}

/** The namespaces that the record names for these hosts, and for the wildcards that cover them. */
export function recordedOwners(view: RouteView, hosts: readonly HostPattern[]): ReadonlySet<string> {
  const recorded = systemConfigMap(view, hostClaimsName)?.data ?? {};
  const keys = hosts.flatMap((host) => [host, ingressWildcardOf(host) ?? host]).map(recordKey);
  return new Set(keys.filter((key) => Object.hasOwn(recorded, key)).flatMap((key) => recorded[key] ?? []));
}

/** A ConfigMap key cannot contain `*`, and a host name cannot contain `_`. */
function recordKey(host: HostPattern): string {
  return host.replace('*', '_');
}
