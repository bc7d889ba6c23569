import type { HostPattern } from '@berth/api';
import { claimRecord } from '../claim-record.ts';
import type { CompiledGateway } from './gateway-listeners.ts';
import type { HostClaims } from './host-claims.ts';
import { isWildcard } from './host-patterns.ts';
import { namespaceOf, type RouteView, systemConfigMap } from './route-inputs.ts';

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
}

export function certificateOwners(
  view: RouteView,
  ingressHosts: HostClaims,
  gateways: readonly CompiledGateway[],
): CertificateOwners {
  const recorded = systemConfigMap(view, listenerClaimsName)?.data ?? {};
  const claims = gateways
    .flatMap(({ listeners }) => listeners)
    .filter(({ host, rejection }) => rejection === undefined && !isWildcard(host))
    .map(({ host, owner }) => ({ host, namespace: namespaceOf(owner) }));
  const owners = new Map<HostPattern, string>();
  for (const { host, namespace } of claims) if (recorded[host] === namespace) owners.set(host, namespace);
  for (const { host, namespace } of claims)
    if (!owners.has(host) && (ingressHosts.owns(namespace, host) || ingressHosts.isFreeFor(namespace, host)))
      owners.set(host, namespace);
  return {
    record: claimRecord([...owners]),
    ofIngresses: ingressHosts.owners,
    ofListeners: owners,
    changedHosts(earlier) {
      const listened =
        earlier?.ofListeners === owners ? [] : [...owners.keys(), ...(earlier?.ofListeners.keys() ?? [])];
      return [
        ...ingressHosts.owners.changedKeys(earlier?.ofIngresses),
        ...listened.filter((host) => owners.get(host) !== earlier?.ofListeners.get(host)),
      ];
    },
    refusal(namespace, host) {
      const owner = owners.get(host);
      const followsIngresses = owner === undefined || ingressHosts.owns(owner, host);
      if (owner === namespace || (followsIngresses && ingressHosts.mayUse(namespace, host))) return undefined;
      return `host ${host} belongs to another namespace, so ACME orders no certificate for it; an administrator can change the owner in the ConfigMap kube-system/${listenerClaimsName}`;
    },
  };
}
