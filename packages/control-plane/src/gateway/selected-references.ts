import {
  bundleProjections,
  type ConfigKind,
  type ConfigReference,
  isSealed,
  type Pod,
  resources,
  type Stored,
  selectsBundle,
  wantsCertificate,
} from '@berth/api';
import type { ObjectCache } from '@berth/registry';

/** Whether pods can select objects of this kind by a rule, and not only by name. */
export function isSelected(kind: ConfigKind): boolean {
  return kind === 'ClusterTrustBundle' || kind === 'PodCertificateRequest';
}

/** The trust bundles that the pod's volumes currently select by signer, its certificate requests, and its namespace if that is sealed. */
export function selectedReferences(pod: Stored<Pod>, source: Pick<ObjectCache, 'of'>): readonly ConfigReference[] {
  const wanted = bundleProjections(pod).filter(({ name }) => name === undefined);
  const bundles = wanted.length === 0 ? [] : source.of(resources.clusterTrustBundles).list();
  const requests = wantsCertificate(pod) ? source.of(resources.podCertificateRequests).by('pod', pod.metadata.uid) : [];
  const { namespace: own = '' } = pod.metadata;
  return [
    ...(isSealed(source.of(resources.namespaces).get(own))
      ? [{ kind: 'Namespace', namespace: '', name: own } as const]
      : []),
    ...bundles
      .filter((bundle) => wanted.some((each) => selectsBundle(each, bundle)))
      .map(({ metadata }) => ({ kind: 'ClusterTrustBundle', namespace: '', name: metadata.name }) as const),
    ...requests
      .filter(({ metadata }) => metadata.namespace === pod.metadata.namespace)
      .map(({ metadata: { name, namespace = '' } }) => ({ kind: 'PodCertificateRequest', namespace, name }) as const),
  ];
}
