import { type HostPattern, isInZone, isReservedName } from '@berth/api';
import { claimRecord } from '../../claim-record.ts';
import { type HostClaims, hostClaimsName, recordKey } from '../inputs/host-claims.ts';
import { ingressWildcardOf, isWildcard } from '../inputs/host-patterns.ts';
import { dnsZone, type RouteView, systemConfigMap, systemNamespace } from '../inputs/route-inputs.ts';
import type { GatewayHost } from './gateway-hosts.ts';

/**
 * The ConfigMap in `kube-system` with the hosts that a listener named before any Ingress of another namespace did.
 * Without it, a new Ingress could stop the renewal of another namespace's certificate.
 */
export const listenerClaimsName = 'berth-listener-hosts';

export interface CertificateOwners {
  /** The data of the ConfigMap. */
  readonly record: Readonly<Record<string, string>>;
  readonly ofIngresses: HostClaims['owners'];
  readonly ofListeners: ReadonlyMap<HostPattern, string>;
  /** The hosts for which `refusal` may differ from that of an earlier result. */
  changedHosts(earlier: CertificateOwners | undefined): readonly HostPattern[];
  /** Why the namespace gets no certificate for the host. Every request for a certificate passes this function. */
  refusal(namespace: string, host: HostPattern): string | undefined;
  /** The zone of public DNS. */
  readonly zone: string | undefined;
  /** Why a host in that zone does not lead to the namespace's routes. */
  dnsRefusal(namespace: string, host: HostPattern): string | undefined;
}

const ownerAdvice = `an administrator can change the owner in the ConfigMap kube-system/${listenerClaimsName}`;

export function certificateOwners(
  view: RouteView,
  ingressHosts: HostClaims,
  claims: readonly GatewayHost[],
): CertificateOwners {
  const [owners, zone] = [listenerOwners(view, ingressHosts, claims), dnsZone(view)];
  const mayUse = (namespace: string, host: HostPattern): boolean => {
    const owner = owners.get(host);
    const followsIngresses = owner === undefined || ingressHosts.owns(owner, host);
    return owner === namespace || (followsIngresses && ingressHosts.mayUse(namespace, host));
  };
  const reservation = (host: HostPattern): string | undefined =>
    zone !== undefined && isReservedName(zone, host)
      ? `host ${host} is reserved for public DNS; choose a name outside ns.${zone} and sites.${zone}`
      : undefined;
  const allHosts = () => [...ingressHosts.owners.keys(), ...owners.keys()];
  let byWildcard: ReadonlyMap<HostPattern | undefined, readonly HostPattern[]> | undefined;
  // The wildcard certificates of administrators may serve every host.
  const coversOthers = (namespace: string, host: HostPattern): boolean => {
    if (zone === undefined || !isWildcard(host) || namespace === systemNamespace) return false;
    byWildcard ??= Map.groupBy(allHosts(), ingressWildcardOf);
    return byWildcard.get(host)?.some((covered) => !mayUse(namespace, covered)) === true;
  };
  return {
    zone,
    record: claimRecord([...owners].map(([host, namespace]) => [recordKey(host), namespace])),
    ofIngresses: ingressHosts.owners,
    ofListeners: owners,
    changedHosts(earlier) {
      const listened =
        earlier?.ofListeners === owners ? [] : [...owners.keys(), ...(earlier?.ofListeners.keys() ?? [])];
      const changed = [
        ...(earlier?.zone === zone ? [] : allHosts()),
        ...ingressHosts.owners.changedKeys(earlier?.ofIngresses),
        ...listened.filter((host) => owners.get(host) !== earlier?.ofListeners.get(host)),
      ];
      return zone === undefined
        ? changed
        : [...changed, ...new Set(changed.flatMap((host) => ingressWildcardOf(host) ?? []))];
    },
    refusal(namespace, host) {
      if (!mayUse(namespace, host))
        return `host ${host} belongs to another namespace, so ACME orders no certificate for it; ${ownerAdvice}`;
      if (!coversOthers(namespace, host)) return reservation(host);
      return `host ${host} covers a host of another namespace, so ACME neither orders nor renews its certificate; list exact hosts, or give an Ingress a rule for the wildcard and ask an administrator to remove the other namespace's hosts below it from the ConfigMaps ${hostClaimsName} and ${listenerClaimsName} in kube-system`;
    },
    dnsRefusal(namespace, host) {
      if (zone === undefined || !isInZone(zone, host)) return undefined;
      if (mayUse(namespace, host)) return reservation(host);
      return `host ${host} belongs to another namespace, to which public DNS leads; ${ownerAdvice}`;
    },
  };
}

function listenerOwners(
  view: RouteView,
  ingressHosts: HostClaims,
  claims: readonly GatewayHost[],
): ReadonlyMap<HostPattern, string> {
  const recorded = systemConfigMap(view, listenerClaimsName)?.data ?? {};
  const owners = new Map<HostPattern, string>();
  for (const { host, namespace } of claims) if (recorded[recordKey(host)] === namespace) owners.set(host, namespace);
  for (const { host, namespace } of claims)
    if (!owners.has(host) && (ingressHosts.owns(namespace, host) || ingressHosts.isFreeFor(namespace, host)))
      owners.set(host, namespace);
  return owners;
}
