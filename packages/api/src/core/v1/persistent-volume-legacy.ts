import { required } from '../../schema/field.ts';
import { flag, nested, text, textMap, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { type ObjectReference, objectReference } from './object-reference.ts';
import { type SecretReference, secretReference } from './secret-reference.ts';

export interface GlusterfsPersistentVolumeSource {
  readonly endpoints: string;
  readonly path: string;
  readonly readOnly?: boolean;
  readonly endpointsNamespace?: string;
}

export const glusterfsPersistentVolumeSource: Message<GlusterfsPersistentVolumeSource> = message({
  name: 'core.v1.GlusterfsPersistentVolumeSource',
  description: 'A GlusterFS volume.',
  fields: {
    endpoints: required(text(1, 'The name of the Endpoints object that lists the GlusterFS servers.')),
    path: required(text(2, 'The name of the volume.')),
    readOnly: flag(3, 'Whether the volume is mounted read-only.'),
    endpointsNamespace: text(4, 'The namespace of the Endpoints object.', { keepZero: true }),
  },
});

export interface RBDPersistentVolumeSource {
  readonly monitors: readonly string[];
  readonly image: string;
  readonly fsType?: string;
  readonly pool?: string;
  readonly user?: string;
  readonly keyring?: string;
  readonly secretRef?: SecretReference;
  readonly readOnly?: boolean;
}

export const rbdPersistentVolumeSource: Message<RBDPersistentVolumeSource> = message({
  name: 'core.v1.RBDPersistentVolumeSource',
  description: 'A Ceph RBD block device.',
  fields: {
    monitors: required(texts(1, 'The addresses of the Ceph monitors.', atomicList)),
    image: required(text(2, 'The name of the RBD image.')),
    fsType: text(3, 'The file system type, e.g. ext4.'),
    pool: text(4, 'The name of the storage pool.', { default: 'rbd' }),
    user: text(5, 'The user name for authentication.', { default: 'admin' }),
    keyring: text(6, 'The path of the key file.', { default: '/etc/ceph/keyring' }),
    secretRef: nested(7, 'The Secret that holds the authentication key.', secretReference),
    readOnly: flag(8, 'Whether the volume is mounted read-only.'),
  },
});

export interface CephFSPersistentVolumeSource {
  readonly monitors: readonly string[];
  readonly path?: string;
  readonly user?: string;
  readonly secretFile?: string;
  readonly secretRef?: SecretReference;
  readonly readOnly?: boolean;
}

export const cephFSPersistentVolumeSource: Message<CephFSPersistentVolumeSource> = message({
  name: 'core.v1.CephFSPersistentVolumeSource',
  description: 'A CephFS file system.',
  fields: {
    monitors: required(texts(1, 'The addresses of the Ceph monitors.', atomicList)),
    path: text(2, 'The directory to mount.'),
    user: text(3, 'The user name for authentication.'),
    secretFile: text(4, 'The path of the key file.'),
    secretRef: nested(5, 'The Secret that holds the authentication key.', secretReference),
    readOnly: flag(6, 'Whether the volume is mounted read-only.'),
  },
});

export interface CinderPersistentVolumeSource {
  readonly volumeID: string;
  readonly fsType?: string;
  readonly readOnly?: boolean;
  readonly secretRef?: SecretReference;
}

export const cinderPersistentVolumeSource: Message<CinderPersistentVolumeSource> = message({
  name: 'core.v1.CinderPersistentVolumeSource',
  description: 'An OpenStack Cinder volume.',
  fields: {
    volumeID: required(text(1, 'The ID of the disk.')),
    fsType: text(2, 'The file system type, e.g. ext4.'),
    readOnly: flag(3, 'Whether the volume is mounted read-only.'),
    secretRef: nested(4, 'The Secret that holds the OpenStack credentials.', secretReference),
  },
});

export interface FlexPersistentVolumeSource {
  readonly driver: string;
  readonly fsType?: string;
  readonly secretRef?: SecretReference;
  readonly readOnly?: boolean;
  readonly options?: Readonly<Record<string, string>>;
}

export const flexPersistentVolumeSource: Message<FlexPersistentVolumeSource> = message({
  name: 'core.v1.FlexPersistentVolumeSource',
  description: 'A volume provided by a FlexVolume driver.',
  fields: {
    driver: required(text(1, 'The name of the driver.')),
    fsType: text(2, 'The file system type, e.g. ext4.'),
    secretRef: nested(3, 'The Secret that is passed to the driver.', secretReference),
    readOnly: flag(4, 'Whether the volume is mounted read-only.'),
    options: textMap(5, 'Options that are passed to the driver.'),
  },
});

export interface AzureFilePersistentVolumeSource {
  readonly secretName: string;
  readonly shareName: string;
  readonly readOnly?: boolean;
  readonly secretNamespace?: string;
}

export const azureFilePersistentVolumeSource: Message<AzureFilePersistentVolumeSource> = message({
  name: 'core.v1.AzureFilePersistentVolumeSource',
  description: 'An Azure Files share.',
  fields: {
    secretName: required(text(1, 'The Secret that holds the storage account name and key.')),
    shareName: required(text(2, 'The name of the share.')),
    readOnly: flag(3, 'Whether the volume is mounted read-only.'),
    secretNamespace: text(4, 'The namespace of the Secret.', { keepZero: true }),
  },
});

export interface ScaleIOPersistentVolumeSource {
  readonly gateway: string;
  readonly system: string;
  readonly secretRef: SecretReference;
  readonly sslEnabled?: boolean;
  readonly protectionDomain?: string;
  readonly storagePool?: string;
  readonly storageMode?: string;
  readonly volumeName?: string;
  readonly fsType?: string;
  readonly readOnly?: boolean;
}

export const scaleIOPersistentVolumeSource: Message<ScaleIOPersistentVolumeSource> = message({
  name: 'core.v1.ScaleIOPersistentVolumeSource',
  description: 'A ScaleIO volume.',
  fields: {
    gateway: required(text(1, 'Address of the gateway.')),
    system: required(text(2, 'The storage system.')),
    secretRef: required(nested(3, 'The Secret that holds the credentials.', secretReference)),
    sslEnabled: flag(4, 'Whether to connect to the gateway over TLS.'),
    protectionDomain: text(5, 'The protection domain.'),
    storagePool: text(6, 'The name of the storage pool.'),
    storageMode: text(7, 'ThickProvisioned or ThinProvisioned.', { default: 'ThinProvisioned' }),
    volumeName: text(8, 'The name of the volume.'),
    fsType: text(9, 'The file system type, e.g. ext4.', { default: 'xfs' }),
    readOnly: flag(10, 'Whether the volume is mounted read-only.'),
  },
});

export interface StorageOSPersistentVolumeSource {
  readonly volumeName?: string;
  readonly volumeNamespace?: string;
  readonly fsType?: string;
  readonly readOnly?: boolean;
  readonly secretRef?: ObjectReference;
}

export const storageOSPersistentVolumeSource: Message<StorageOSPersistentVolumeSource> = message({
  name: 'core.v1.StorageOSPersistentVolumeSource',
  description: 'A StorageOS volume.',
  fields: {
    volumeName: text(1, 'The name of the volume.'),
    volumeNamespace: text(2, 'The StorageOS namespace of the volume.'),
    fsType: text(3, 'The file system type, e.g. ext4.'),
    readOnly: flag(4, 'Whether the volume is mounted read-only.'),
    secretRef: nested(5, 'The Secret that holds the credentials.', objectReference),
  },
});
