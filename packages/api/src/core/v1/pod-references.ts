import type { Container } from './container.ts';
import type { EnvFromSource, EnvVar } from './environment.ts';
import { imageNamespace } from './namespace-images.ts';
import type { Pod } from './pod.ts';
import { podClaims } from './pod-claims.ts';
import type { PodSpec } from './pod-spec.ts';
import type { Volume } from './volume.ts';
import type { ClusterTrustBundleProjection } from './volume-certificates.ts';
import type { VolumeProjection } from './volume-projected.ts';

/** Kinds that an agent receives because a pod on its node refers to them, directly or through a claim. */
export type ConfigKind =
  | 'ClusterTrustBundle'
  | 'ConfigMap'
  | 'CSIDriver'
  | 'Namespace'
  | 'PersistentVolume'
  | 'PersistentVolumeClaim'
  | 'PodCertificateRequest'
  | 'RuntimeClass'
  | 'Secret'
  | 'ServiceAccount'
  | 'VolumeAttachment';

export interface ConfigReference {
  readonly kind: ConfigKind;
  /** Empty for cluster-scoped kinds. */
  readonly namespace: string;
  readonly name: string;
}

/** `ConfigMap/default/web`. */
export function configKey(reference: ConfigReference): string {
  return `${reference.kind}/${reference.namespace}/${reference.name}`;
}

/**
 * Lists the objects that a pod refers to by name, without duplicates. This also limits what its node may read: an agent
 * gets no other objects of these kinds, except the volumes of these claims, the trust bundles that its volumes select,
 * and its own certificate requests. If `withOptional` is false, optional references are omitted.
 */
export function podReferences(
  pod: Pod,
  { withOptional = true }: { readonly withOptional?: boolean } = {},
): readonly ConfigReference[] {
  const namespace = pod.metadata.namespace ?? '';
  const found = new Map<string, ConfigReference>();
  const add: Add = (kind, { name, optional = false } = {}) => {
    if (name === undefined || name === '' || (optional && !withOptional)) return;
    const reference: ConfigReference = { kind, namespace, name };
    found.set(configKey(reference), reference);
  };
  const { spec } = pod;
  add('ServiceAccount', { name: spec.serviceAccountName ?? 'default' });
  for (const secret of spec.imagePullSecrets ?? []) add('Secret', { name: secret.name, optional: true });
  for (const container of containersOf(pod)) {
    for (const source of container.envFrom ?? []) addEnvFrom(source, add);
    for (const variable of container.env ?? []) addEnv(variable, add);
  }
  for (const volume of spec.volumes ?? []) addVolume(volume, add);
  for (const claim of podClaims(pod)) add('PersistentVolumeClaim', { name: claim.name });
  for (const { name } of bundleProjections(pod))
    if (name !== undefined) addClusterScoped(found, 'ClusterTrustBundle', name);
  for (const { csi } of spec.volumes ?? []) if (csi !== undefined) addClusterScoped(found, 'CSIDriver', csi.driver);
  if ((spec.runtimeClassName ?? '') !== '') addClusterScoped(found, 'RuntimeClass', spec.runtimeClassName ?? '');
  // The agent uses the UID to distinguish this namespace's images and files from those of an earlier one with the same name.
  if (usesNamespaceImages(pod) || hasProjectFiles(pod)) addClusterScoped(found, 'Namespace', namespace);
  return [...found.values()];
}

/** Whether a namespace image is used by a container, a volume, or a volume seed or handover annotation. */
function usesNamespaceImages(pod: Pod): boolean {
  const isLocal = (image = ''): boolean => imageNamespace(image) !== undefined;
  const annotations = Object.values(pod.metadata.annotations ?? {});
  return (
    containersOf(pod).some(({ image }) => isLocal(image)) ||
    pod.spec.volumes?.some(({ image }) => isLocal(image?.reference)) ||
    annotations.some((text) => text.includes('"berth.local/'))
  );
}

function hasProjectFiles({ metadata }: Pod): boolean {
  return Object.entries(metadata.annotations ?? {}).some(
    ([key, text]) => key.startsWith('engine.berth.dev/') && text.includes('"files"'),
  );
}

export function bundleProjections({ spec }: Pod): readonly ClusterTrustBundleProjection[] {
  return projectionsOf(spec).flatMap(({ clusterTrustBundle: wanted }) => (wanted === undefined ? [] : [wanted]));
}

export function wantsCertificate({ spec }: Pod): boolean {
  return projectionsOf(spec).some(({ podCertificate }) => podCertificate !== undefined);
}

function projectionsOf({ volumes = [] }: PodSpec): readonly VolumeProjection[] {
  return volumes.flatMap(({ projected }) => projected?.sources ?? []);
}

/** Whether a change to this object can affect the pod's files, because the pod names it or may select it. */
export function mayAffectPod(pod: Pod, reference: ConfigReference): boolean {
  const { kind, name, namespace } = reference;
  if (namespace !== '' && pod.metadata.namespace !== namespace) return false;
  if (kind === 'PodCertificateRequest') return wantsCertificate(pod);
  if (kind === 'ClusterTrustBundle')
    return bundleProjections(pod).some((wanted) => wanted.name === undefined || wanted.name === name);
  return podReferences(pod).some((known) => known.kind === kind && known.name === name);
}

/** Adds a reference to a cluster-scoped object. */
function addClusterScoped(found: Map<string, ConfigReference>, kind: ConfigKind, name: string): void {
  const reference: ConfigReference = { kind, namespace: '', name };
  found.set(configKey(reference), reference);
}

type Add = (
  kind: ConfigKind,
  source: { readonly name?: string | undefined; readonly optional?: boolean | undefined } | undefined,
) => void;

function containersOf(pod: Pod): readonly Container[] {
  return (pod.spec.initContainers ?? []).concat(pod.spec.containers, pod.spec.ephemeralContainers ?? []);
}

function addEnvFrom(source: EnvFromSource, add: Add): void {
  add('ConfigMap', source.configMapRef);
  add('Secret', source.secretRef);
}

function addEnv(variable: EnvVar, add: Add): void {
  add('ConfigMap', variable.valueFrom?.configMapKeyRef);
  add('Secret', variable.valueFrom?.secretKeyRef);
}

function addVolume(volume: Volume, add: Add): void {
  add('ConfigMap', volume.configMap);
  add('Secret', { name: volume.secret?.secretName, optional: volume.secret?.optional });
  add('Secret', volume.csi?.nodePublishSecretRef);
  for (const source of volume.projected?.sources ?? []) {
    add('ConfigMap', source.configMap);
    add('Secret', source.secret);
    // The agent mounts the cluster's CA beside the token.
    if (source.serviceAccountToken !== undefined) add('ConfigMap', { name: 'kube-root-ca.crt' });
  }
}
