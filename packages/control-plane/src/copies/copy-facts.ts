// What a copy needs to know of objects that its author may not read.

import { isNodeReady, localVolumeLocation, resources } from '@berth/api';
import { acmeObjectNames, acmeSettingsOf } from '@berth/api/ingress';
import { setAsideDirectory } from '@berth/api/internal';
import type { ClaimPlace, PreviewCertificates } from '@berth/compose/internal';
import type { ObjectCache } from '@berth/registry';
import { parseHistory, previewHistoryKey, previewLimitEndMs } from '../acme/order-history.ts';

type Cache = Pick<ObjectCache, 'of'>;

export function claimPlaces(cache: Cache, namespace: string): ReadonlyMap<string, ClaimPlace> {
  const entries = cache
    .of(resources.persistentVolumeClaims)
    .list(namespace)
    .flatMap(({ metadata, spec }) => {
      const volume = cache.of(resources.persistentVolumes).get(spec?.volumeName ?? '');
      const location = volume && localVolumeLocation(volume);
      if (volume === undefined || location === undefined) return [];
      const former = setAsideDirectory(volume);
      const node = cache.of(resources.nodes).get(former?.nodeName ?? '');
      const setAside = former && {
        atMs: former.generation,
        nodeName: former.nodeName,
        isNodeReady: node !== undefined && isNodeReady(node),
      };
      return [[metadata.name, { nodeName: location.nodeName, ...(setAside && { setAside }) }] as const];
    });
  return new Map(entries);
}

/** The proxy uses a wildcard certificate of `kube-system` for every namespace, so such a preview needs no order. */
export function previewCertificates(cache: Cache, host: string, nowMs: number): PreviewCertificates {
  const system = (name: string | undefined): string => `kube-system/${name}`;
  const hasWildcard = cache
    .of(resources.ingresses)
    .list('kube-system')
    .flatMap(({ spec }) => spec?.tls ?? [])
    .some(
      ({ hosts, secretName }) =>
        hosts?.includes(host.replace(/^[^.]+/, '*')) && cache.of(resources.secrets).get(system(secretName)),
    );
  if (hasWildcard) return { kind: 'wildcard' };
  const configMap = (name: string) => cache.of(resources.configMaps).get(system(name));
  if (acmeSettingsOf(configMap(acmeObjectNames.settings)) === undefined) return { kind: 'none' };
  const history = parseHistory(configMap(acmeObjectNames.orders)?.data?.[previewHistoryKey], nowMs);
  return { kind: 'ordered', nextOrderMs: previewLimitEndMs(history) };
}
