import { resources } from '@berth/api';
import { acmeObjectNames, acmeSettingsOf, type HttpsOffer } from '@berth/api/ingress';
import type { ObjectCache } from '@berth/registry';

type Cache = Pick<ObjectCache, 'of'>;

export function hasAcme(cache: Cache): boolean {
  return acmeSettingsOf(cache.of(resources.configMaps).get(`kube-system/${acmeObjectNames.settings}`)) !== undefined;
}

/** The proxy uses a wildcard certificate of `kube-system` for every namespace. */
export function hasSharedWildcard(cache: Cache, host: string): boolean {
  return cache
    .of(resources.ingresses)
    .list('kube-system')
    .flatMap(({ spec }) => spec?.tls ?? [])
    .some(
      ({ hosts, secretName }) =>
        hosts?.includes(host.replace(/^[^.]+/, '*')) && cache.of(resources.secrets).get(`kube-system/${secretName}`),
    );
}

/** Any Entrance counts, because the route of the host may not exist yet. */
export function httpsOffer(cache: Cache, host: string): HttpsOffer {
  const canOrder = hasAcme(cache);
  const isGiven = cache
    .of(resources.entrances)
    .list()
    .some(
      ({ spec: { defaultCertificate, https, proxyProtocol, trustedProxies = [] } = {} }) =>
        defaultCertificate !== undefined || (canOrder && https?.acme) || (trustedProxies.length > 0 && !proxyProtocol),
    );
  if (isGiven || hasSharedWildcard(cache, host)) return 'always';
  return canOrder ? 'onRequest' : 'never';
}
