import { required } from '../../schema/field.ts';
import { embedded, flag, int32, int64, list, nested, text } from '../../schema/field-builder.ts';
import { atomicList, permissionBits } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { type LocalObjectReference, localObjectReference } from './object-reference.ts';
import {
  type ClusterTrustBundleProjection,
  clusterTrustBundleProjection,
  type PodCertificateProjection,
  podCertificateProjection,
} from './volume-certificates.ts';
import {
  type DownwardAPIVolumeFile,
  downwardAPIVolumeFile,
  type KeyToPath,
  keyToPath,
} from './volume-configuration.ts';

export interface SecretProjection extends LocalObjectReference {
  readonly items?: readonly KeyToPath[];
  readonly optional?: boolean;
}

const secretProjection: Message<SecretProjection> = message({
  name: 'core.v1.SecretProjection',
  description: 'Keys of a Secret as files of a projected volume.',
  fields: {
    ...embedded(1, localObjectReference),
    items: list(
      2,
      'The keys to mount and their paths. By default, every key is a file of that name.',
      keyToPath,
      atomicList,
    ),
    optional: flag(4, 'Whether the pod starts when the Secret or a key is missing.', { keepZero: true }),
  },
});

export type ConfigMapProjection = SecretProjection;

const configMapProjection: Message<ConfigMapProjection> = message({
  name: 'core.v1.ConfigMapProjection',
  description: 'Keys of a ConfigMap as files of a projected volume.',
  fields: {
    ...secretProjection.fields,
    optional: flag(4, 'Whether the pod starts when the ConfigMap or a key is missing.', { keepZero: true }),
  },
});

export interface DownwardAPIProjection {
  readonly items?: readonly DownwardAPIVolumeFile[];
}

const downwardAPIProjection: Message<DownwardAPIProjection> = message({
  name: 'core.v1.DownwardAPIProjection',
  description: 'Information about the pod as files of a projected volume.',
  fields: {
    items: list(1, 'The files to create.', downwardAPIVolumeFile, atomicList),
  },
});

export interface ServiceAccountTokenProjection {
  readonly audience?: string;
  readonly expirationSeconds?: number;
  readonly path: string;
}

const serviceAccountTokenProjection: Message<ServiceAccountTokenProjection> = message({
  name: 'core.v1.ServiceAccountTokenProjection',
  description: "A token of the pod's service account as a file, renewed before it expires.",
  fields: {
    audience: text(1, 'The audience of the token. Defaults to the API server.'),
    expirationSeconds: int64(2, 'The requested lifetime of the token, in seconds.', {
      keepZero: true,
      default: 3600,
      min: 600,
      max: 4294967296,
    }),
    path: required(text(3, 'Path of the file within the volume; relative, without "..".')),
  },
});

export interface VolumeProjection {
  readonly secret?: SecretProjection;
  readonly downwardAPI?: DownwardAPIProjection;
  readonly configMap?: ConfigMapProjection;
  readonly serviceAccountToken?: ServiceAccountTokenProjection;
  readonly clusterTrustBundle?: ClusterTrustBundleProjection;
  readonly podCertificate?: PodCertificateProjection;
}

const volumeProjection: Message<VolumeProjection> = message({
  name: 'core.v1.VolumeProjection',
  description: 'One source of a projected volume; exactly one must be set.',
  union: true,
  fields: {
    secret: nested(1, 'Keys of a Secret.', secretProjection),
    downwardAPI: nested(2, 'Information about the pod.', downwardAPIProjection),
    configMap: nested(3, 'Keys of a ConfigMap.', configMapProjection),
    serviceAccountToken: nested(4, "A token of the pod's service account.", serviceAccountTokenProjection),
    clusterTrustBundle: nested(5, 'Certificates of trust bundles.', clusterTrustBundleProjection),
    podCertificate: nested(6, 'A certificate for the pod.', podCertificateProjection),
  },
});

export interface ProjectedVolumeSource {
  readonly sources?: readonly VolumeProjection[];
  readonly defaultMode?: number;
}

export const projectedVolumeSource: Message<ProjectedVolumeSource> = message({
  name: 'core.v1.ProjectedVolumeSource',
  description: 'Combines several sources in one directory.',
  fields: {
    sources: list(1, 'The sources to combine.', volumeProjection, atomicList),
    defaultMode: int32(2, 'Permission bits of the files.', { keepZero: true, default: 0o644, ...permissionBits }),
  },
});
