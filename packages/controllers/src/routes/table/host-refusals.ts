import type { HostPattern, PersistentMap } from '@berth/api';
import { isInZone, isReservedName } from '@berth/api/ingress';
import { type HostOwner, hasRight, hostRecordNames } from '../inputs/host-claims.ts';
import { ingressWildcardOf, isWildcard } from '../inputs/host-patterns.ts';
import { systemNamespace } from '../inputs/route-inputs.ts';

/** The owners of hosts, and what ACME and public DNS refuse because of them. */
export interface HostRefusals {
  readonly byHost: PersistentMap<HostOwner>;
  /** The hosts for which `refusal` may differ from that of an earlier result. */
  changedHosts(earlier: HostRefusals | undefined): readonly HostPattern[];
  /** Why the namespace gets no certificate for the host. Every request for a certificate passes this function. */
  refusal(namespace: string, host: HostPattern): string | undefined;
  /** The zone of public DNS. */
  readonly zone: string | undefined;
  /** Why a host in that zone does not lead to the namespace's routes. */
  dnsRefusal(namespace: string, host: HostPattern): string | undefined;
}

const records = `the ConfigMaps ${hostRecordNames.ingress} and ${hostRecordNames.listener} in kube-system`;
const ownerAdvice = `an administrator can change the owner in ${records}`;

export function hostRefusals(byHost: PersistentMap<HostOwner>, zone: string | undefined): HostRefusals {
  const reservation = (host: HostPattern): string | undefined =>
    zone !== undefined && isReservedName(zone, host)
      ? `host ${host} is reserved for public DNS; choose a name outside ns.${zone} and sites.${zone}`
      : undefined;
  let byWildcard: ReadonlyMap<HostPattern | undefined, readonly HostPattern[]> | undefined;
  // The wildcard certificates of administrators may serve every host.
  const coversOthers = (namespace: string, host: HostPattern): boolean => {
    if (zone === undefined || !isWildcard(host) || namespace === systemNamespace) return false;
    byWildcard ??= Map.groupBy(byHost.keys(), ingressWildcardOf);
    return byWildcard.get(host)?.some((covered) => !hasRight(byHost, namespace, 'certify', covered)) === true;
  };
  return {
    zone,
    byHost,
    changedHosts(earlier) {
      const changed = [...(earlier?.zone === zone ? [] : byHost.keys()), ...byHost.changedKeys(earlier?.byHost)];
      return zone === undefined
        ? changed
        : [...changed, ...new Set(changed.flatMap((host) => ingressWildcardOf(host) ?? []))];
    },
    refusal(namespace, host) {
      if (!hasRight(byHost, namespace, 'certify', host))
        return `host ${host} belongs to another namespace, so ACME orders no certificate for it; ${ownerAdvice}`;
      if (!coversOthers(namespace, host)) return reservation(host);
      return `host ${host} covers a host of another namespace, so ACME neither orders nor renews its certificate; list exact hosts, or ask an administrator to remove the other namespace's hosts below it from ${records}`;
    },
    dnsRefusal(namespace, host) {
      if (zone === undefined || !isInZone(zone, host)) return undefined;
      if (hasRight(byHost, namespace, 'route', host)) return reservation(host);
      return `host ${host} belongs to another namespace, to which public DNS leads; ${ownerAdvice}`;
    },
  };
}
