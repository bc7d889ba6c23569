import {
  type ClusterTrustBundleProjection,
  type ConfigMap,
  type DownwardAPIVolumeFile,
  type Pod,
  type PodCertificateProjection,
  type Secret,
  selectsBundle,
  trustAnchors,
  type Volume,
  type VolumeProjection,
} from '@berth/api';
import type { ConfigView } from '../pod-spec/config-store.ts';
import { type DownwardApiValues, fieldValue, resourceFieldValue } from '../pod-spec/downward-value.ts';
import { namedContainer } from '../pod-spec/environment.ts';
import type { VolumeCertificates } from './pod-certificate-manager.ts';
import type { VolumeTokens } from './token-manager.ts';
import { keyedPayload, mountError, type Payload, type PayloadFile, safePath } from './volume-payload.ts';

export interface PayloadSources {
  readonly config: ConfigView;
  readonly facts: DownwardApiValues;
  /** The service account tokens for this volume. */
  readonly tokens: VolumeTokens;
  readonly certificates: VolumeCertificates;
}

const modeDefault = 0o644;

/** The files of a configMap, secret, downwardAPI or projected volume; undefined for volumes of other kinds. */
export function volumePayload(pod: Pod, volume: Volume, sources: PayloadSources): Payload | undefined {
  const { name, configMap, secret, downwardAPI, projected } = volume;
  if (configMap !== undefined) {
    return objectPayload('ConfigMap', pod, name, configMap, configMap.defaultMode ?? modeDefault, sources);
  }
  if (secret !== undefined) {
    const { secretName, ...rest } = secret;
    const reference = { ...rest, ...(secretName === undefined ? {} : { name: secretName }) };
    return objectPayload('Secret', pod, name, reference, secret.defaultMode ?? modeDefault, sources);
  }
  if (downwardAPI !== undefined) {
    return downwardPayload(pod, name, downwardAPI.items ?? [], downwardAPI.defaultMode ?? modeDefault, sources);
  }
  if (projected === undefined) return undefined;
  const mode = projected.defaultMode ?? modeDefault;
  return new Map((projected.sources ?? []).flatMap((source) => [...projection(pod, name, source, mode, sources)]));
}

function projection(
  pod: Pod,
  volume: string,
  { configMap, secret, downwardAPI, serviceAccountToken, clusterTrustBundle, podCertificate }: VolumeProjection,
  mode: number,
  sources: PayloadSources,
): Payload {
  if (configMap !== undefined) return objectPayload('ConfigMap', pod, volume, configMap, mode, sources);
  if (secret !== undefined) return objectPayload('Secret', pod, volume, secret, mode, sources);
  if (downwardAPI !== undefined) return downwardPayload(pod, volume, downwardAPI.items ?? [], mode, sources);
  if (clusterTrustBundle !== undefined) return bundlePayload(volume, clusterTrustBundle, mode, sources);
  if (podCertificate !== undefined) return certificatePayload(volume, podCertificate, mode, sources);
  if (serviceAccountToken === undefined) return new Map();
  const bytes = Buffer.from(sources.tokens.get(serviceAccountToken) ?? '', 'utf8');
  return new Map([[safePath(volume, serviceAccountToken.path), { bytes, mode }]]);
}

function bundlePayload(
  volume: string,
  wanted: ClusterTrustBundleProjection,
  mode: number,
  { config }: PayloadSources,
): Payload {
  const bundles = config.all('ClusterTrustBundle').filter((bundle) => selectsBundle(wanted, bundle));
  if (bundles.length === 0 && wanted.optional !== true) {
    const { name, signerName } = wanted;
    const what = name === undefined ? `of the signer "${signerName}" with these labels` : `"${name}"`;
    throw mountError(volume, `clustertrustbundle ${what} not found`);
  }
  return new Map([[safePath(volume, wanted.path), { bytes: Buffer.from(trustAnchors(bundles), 'utf8'), mode }]]);
}

function certificatePayload(
  volume: string,
  wanted: PodCertificateProjection,
  mode: number,
  { certificates }: PayloadSources,
): Payload {
  const { chain = '', privateKey = '' } = certificates.get(wanted) ?? {};
  const files = [
    [wanted.credentialBundlePath, privateKey + chain],
    [wanted.keyPath, privateKey],
    [wanted.certificateChainPath, chain],
  ] as const;
  return new Map(
    files.flatMap(([path = '', text]): readonly [string, PayloadFile][] =>
      path === '' ? [] : [[safePath(volume, path), { bytes: Buffer.from(text, 'utf8'), mode }]],
    ),
  );
}

interface ObjectSource {
  readonly name?: string;
  readonly items?: Parameters<typeof keyedPayload>[1]['items'];
  readonly optional?: boolean;
}

function objectPayload(
  kind: 'ConfigMap' | 'Secret',
  pod: Pod,
  volume: string,
  source: ObjectSource,
  mode: number,
  { config }: PayloadSources,
): Payload {
  const found = config.get(kind, pod.metadata.namespace ?? '', source.name ?? '');
  return keyedPayload(volume, {
    what: `${kind.toLowerCase()} "${source.name}"`,
    data: found && (kind === 'Secret' ? secretData(found) : configMapData(found)),
    items: source.items,
    optional: source.optional === true,
    defaultMode: mode,
  });
}

function configMapData({ data, binaryData }: ConfigMap): ReadonlyMap<string, Uint8Array> {
  return new Map([
    ...Object.entries(data ?? {}).map(([key, text]) => [key, Buffer.from(text, 'utf8')] as const),
    ...Object.entries(binaryData ?? {}).map(([key, text]) => [key, Buffer.from(text, 'base64')] as const),
  ]);
}

function secretData({ data }: Secret): ReadonlyMap<string, Uint8Array> {
  return new Map(Object.entries(data ?? {}).map(([key, text]) => [key, Buffer.from(text, 'base64')]));
}

function downwardPayload(
  pod: Pod,
  volume: string,
  items: readonly DownwardAPIVolumeFile[],
  defaultMode: number,
  { facts }: PayloadSources,
): Payload {
  return new Map(
    items.map((item): [string, PayloadFile] => {
      const bytes = Buffer.from(downwardText(pod, volume, item, facts), 'utf8');
      return [safePath(volume, item.path), { bytes, mode: item.mode ?? defaultMode }];
    }),
  );
}

function downwardText(pod: Pod, volume: string, item: DownwardAPIVolumeFile, facts: DownwardApiValues): string {
  if (item.fieldRef !== undefined) return fieldValue(pod, item.fieldRef.fieldPath, facts);
  const container = namedContainer(pod, item.resourceFieldRef?.containerName);
  if (item.resourceFieldRef === undefined || container === undefined) {
    throw mountError(volume, `${item.path}: neither a fieldRef nor a resourceFieldRef of a container of this pod`);
  }
  return resourceFieldValue(container, item.resourceFieldRef, facts);
}
