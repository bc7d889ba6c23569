import type { HostPattern } from '@berth/api';
import { acmeObjectNames, acmeSettingsOf } from '@berth/api/ingress';
import type { AnyObject } from '../../controller.ts';
import { everyHost, ingressWildcardOf, isWildcard } from '../inputs/host-patterns.ts';
import { dnsZone, type RouteView, systemConfigMap } from '../inputs/route-inputs.ts';

/** A certificate that ACME is to keep in a Secret, in the namespace of `about`. */
export interface CertificateRequest {
  /** The Ingress, Gateway or ListenerSet. */
  readonly about: AnyObject;
  readonly secretName: string;
  readonly hosts: readonly string[];
  /** Requested too, and left out of `hosts` because one of its wildcards covers them. */
  readonly coveredHosts?: readonly string[];
  /** `namespace/name` of the Gateway that answers the challenges. Absent for an Ingress. */
  readonly gateway?: string;
  /** The Gateway has no HTTP listener on port 80, so only DNS-01 can work. */
  readonly lacksHttp?: true;
}

/** Why no certificate can be ordered for a host, if that is known beforehand. */
export function orderObstacle(view: RouteView, host: HostPattern): string | undefined {
  if (host === everyHost) return 'ACME cannot issue a certificate for all hosts; name the hosts';
  if (isWildcard(host) && dnsZone(view) === undefined)
    return `ACME with HTTP-01 cannot issue a certificate for the wildcard ${host}; an administrator can turn on DNS-01 with "berth network dns"`;
  if (acmeSettingsOf(systemConfigMap(view, acmeObjectNames.settings)) !== undefined) return undefined;
  return 'automatic HTTPS is off; an administrator can turn it on with "berth network acme"';
}

/** Joins the requests for one Secret. Requests through another Gateway than the first one are left out. */
export function mergedRequests(requests: readonly CertificateRequest[]): readonly CertificateRequest[] {
  const bySecret = Map.groupBy(requests, ({ about, secretName }) => `${about.metadata.namespace}/${secretName}`);
  return [...bySecret.values()].flatMap((group) =>
    group.slice(0, 1).map((first) => {
      const hosts = group.filter(({ gateway }) => gateway === first.gateway).flatMap((request) => request.hosts);
      const all = new Set(hosts);
      // Let's Encrypt rejects an order with a host that one of its wildcards covers.
      const { covered, listed = [] } = Object.groupBy([...all].sort(), (host) =>
        all.has(ingressWildcardOf(host) ?? '') ? 'covered' : 'listed',
      );
      return { ...first, hosts: listed, ...(covered && { coveredHosts: covered }) };
    }),
  );
}
