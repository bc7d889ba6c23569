// What a copy needs to know of objects that its author may not read.

import { isNodeReady, localVolumeLocation, resources, setAsideDirectory } from '@berth/api';
import { acmeObjectNames } from '@berth/api/ingress';
import type { ObjectCache } from '@berth/registry';
import type { ClaimPlace, PreviewCertificates } from '@berth/stack';
import { hasAcme, hasSharedWildcard } from '../acme/https-offer.ts';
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

export function previewCertificates(cache: Cache, host: string, nowMs: number): PreviewCertificates {
  if (hasSharedWildcard(cache, host)) return { kind: 'wildcard' };
  if (!hasAcme(cache)) return { kind: 'none' };
  const orders = cache.of(resources.configMaps).get(`kube-system/${acmeObjectNames.orders}`);
  const history = parseHistory(orders?.data?.[previewHistoryKey], nowMs);
  return { kind: 'ordered', nextOrderMs: previewLimitEndMs(history) };
}
