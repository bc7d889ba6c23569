import type { Gateway } from '../gateway/gateway-objects.ts';
import { ingressStatusOf } from '../ingress/route-status.ts';
import type { ApiObject } from '../kind/api-object.ts';
import * as resources from '../resources.ts';
import type { ListObjects } from './health-problem.ts';

/** Further namespaces in a list of guests are not read, so their hosts are reported. */
export const guestsMax = 200;

/**
 * The Ingresses for a wildcard or for all hosts that lose a host to another namespace's TLS entry or listener, with a
 * message for each. They served it up to 0.2.0. Their own status must not name the hosts of other namespaces.
 */
export function lostHosts(list: ListObjects, gateways: readonly Gateway[]): ReadonlyMap<ApiObject, string> {
  const served = list(resources.ingresses).filter((each) => ingressStatusOf(each).state?.startsWith('Served'));
  const routers = new Map<string, ApiObject>();
  for (const ingress of served.toSorted((a, b) => createdAt(b).localeCompare(createdAt(a))))
    for (const host of ingress.spec?.rules?.map((rule) => rule.host) ?? ['']) routers.set(host || '*', ingress);
  const wildcardOf = (host: string) => routers.get(host.replace(/^[^.]+/, '*'));
  const lost = new Map<ApiObject, string>();
  const add = (router: ApiObject | undefined, host: string, { kind, metadata }: ApiObject, remedy: string): void => {
    if (router === undefined || router.metadata.namespace === metadata.namespace) return;
    if (routers.has(host) || host.startsWith('*')) return;
    const owner = `${kind} ${metadata.namespace}/${metadata.name}`;
    lost.set(router, `it gets no requests for ${host} while ${owner} owns that host; remove it there, or ${remedy}`);
  };
  for (const ingress of served) {
    const { annotations = {} } = ingress.metadata;
    // An alias routes hosts without a rule.
    if ('nginx.ingress.kubernetes.io/server-alias' in annotations) continue;
    if (ingressStatusOf(ingress).problems.some((text) => text.includes('belongs to another namespace'))) continue;
    for (const host of ingress.spec?.tls?.flatMap(({ hosts = [] }) => hosts) ?? [])
      add(wildcardOf(host) ?? routers.get('*'), host, ingress, 'add a rule for it there');
  }
  for (const gateway of gateways) {
    const { namespace } = gateway.metadata;
    for (const { hostname = '*' } of gateway.spec?.listeners ?? []) {
      const router = hostname.includes('.') ? wildcardOf(hostname) : undefined;
      // A later listener takes a name only as a guest, which the wildcard's owner intends.
      if (router === undefined || lost.has(router) || createdAt(router) < createdAt(gateway)) continue;
      const guests = router.metadata.annotations?.['berth.dev/share-hosts']?.split(',', guestsMax) ?? [];
      if (!guests.some((name) => ['*', namespace].includes(name.trim())))
        add(router, hostname, gateway, `accept this by adding ${namespace} to berth.dev/share-hosts`);
    }
  }
  return lost;
}

function createdAt({ metadata }: ApiObject): string {
  return metadata.creationTimestamp ?? '';
}
