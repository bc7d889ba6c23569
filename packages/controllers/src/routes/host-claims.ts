import type { HostPattern } from '@berth/api';
import { ingressWildcardOf } from './host-patterns.ts';
import { type RouteView, systemConfigMap } from './route-inputs.ts';

/**
 * The ConfigMap in `kube-system` that records which namespace owns each Ingress host. The age of an Ingress cannot
 * decide that alone, because an old Ingress can be changed to name any host.
 */
export const hostClaimsName = 'berth-ingress-hosts';

export interface HostClaimant {
  readonly namespace: string;
  readonly hosts: readonly HostPattern[];
  /** The namespaces that may use these hosts too. `*` means all. */
  readonly sharedWith: readonly string[];
}

export interface HostClaims {
  /** The data of the ConfigMap. */
  readonly record: Readonly<Record<string, string>>;
  owns(namespace: string, host: HostPattern): boolean;
  mayUse(namespace: string, host: HostPattern): boolean;
}

/** A namespace keeps a host while one of its Ingresses names it. A free host goes to the first of `claimants`. */
export function hostClaims(view: RouteView, claimants: readonly HostClaimant[]): HostClaims {
  const recorded = new Map(Object.entries(systemConfigMap(view, hostClaimsName)?.data ?? {}));
  const claims = claimants.flatMap(({ hosts, ...claimant }) => hosts.map((host) => ({ ...claimant, host })));
  const owners = new Map<HostPattern, string>();
  const shares = new Set(
    claims.flatMap(({ host, namespace, sharedWith }) => sharedWith.map((guest) => `${host} ${namespace} ${guest}`)),
  );
  const isOpenTo = (namespace: string, host: HostPattern | undefined): boolean => {
    const owner = owners.get(host ?? '') ?? namespace;
    return owner === namespace || shares.has(`${host} ${owner} ${namespace}`) || shares.has(`${host} ${owner} *`);
  };
  for (const { host, namespace } of claims)
    if (recorded.get(recordKey(host)) === namespace) owners.set(host, namespace);
  // An exact name would take traffic from the wildcard that covers it.
  for (const { host, namespace } of claims)
    if (!owners.has(host) && isOpenTo(namespace, ingressWildcardOf(host))) owners.set(host, namespace);
  return {
    record: Object.fromEntries([...owners].map(([host, namespace]) => [recordKey(host), namespace])),
    owns: (namespace, host) => owners.get(host) === namespace,
    mayUse: (namespace, host) => owners.has(host) && isOpenTo(namespace, host),
  };
}

/** A ConfigMap key cannot contain `*`, and a host name cannot contain `_`. */
function recordKey(host: HostPattern): string {
  return host.replace('*', '_');
}
