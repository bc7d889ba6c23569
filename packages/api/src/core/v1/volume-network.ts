import { required } from '../../schema/field.ts';
import { flag, int32, nested, text, textMap, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { absolutePath } from '../../schema/text-formats.ts';
import { type LocalObjectReference, localObjectReference } from './object-reference.ts';

export interface NFSVolumeSource {
  readonly server: string;
  readonly path: string;
  readonly readOnly?: boolean;
}

export const nfsVolumeSource: Message<NFSVolumeSource> = message({
  name: 'core.v1.NFSVolumeSource',
  description: 'A directory exported by an NFS server.',
  fields: {
    server: required(text(1, 'Name or address of the server.')),
    path: required(text(2, 'Path on the server.', { format: absolutePath })),
    readOnly: flag(3, 'Whether the volume is mounted read-only.'),
  },
});

export interface ISCSIVolumeSource {
  readonly targetPortal: string;
  readonly iqn: string;
  readonly lun: number;
  readonly iscsiInterface?: string;
  readonly fsType?: string;
  readonly readOnly?: boolean;
  readonly portals?: readonly string[];
  readonly chapAuthDiscovery?: boolean;
  readonly secretRef?: LocalObjectReference;
  readonly chapAuthSession?: boolean;
  readonly initiatorName?: string;
}

export const iscsiVolumeSource: Message<ISCSIVolumeSource> = message({
  name: 'core.v1.ISCSIVolumeSource',
  description: 'An iSCSI disk.',
  fields: {
    targetPortal: required(text(1, 'The address of the iSCSI target portal.')),
    iqn: required(text(2, 'The iSCSI qualified name of the target.')),
    lun: required(int32(3, 'The logical unit number (LUN).')),
    iscsiInterface: text(4, 'The name of the iSCSI interface.', { default: 'default' }),
    fsType: text(5, 'The file system type, e.g. ext4.'),
    readOnly: flag(6, 'Whether the volume is mounted read-only.'),
    portals: texts(7, 'Additional target portals.', atomicList),
    chapAuthDiscovery: flag(8, 'Whether target discovery uses CHAP authentication.'),
    secretRef: nested(10, 'The Secret that holds the credentials.', localObjectReference),
    chapAuthSession: flag(11, 'Whether the session uses CHAP authentication.'),
    initiatorName: text(12, 'Name of the initiator.', { keepZero: true }),
  },
});

export interface GlusterfsVolumeSource {
  readonly endpoints: string;
  readonly path: string;
  readonly readOnly?: boolean;
}

export const glusterfsVolumeSource: Message<GlusterfsVolumeSource> = message({
  name: 'core.v1.GlusterfsVolumeSource',
  description: 'A Gluster volume.',
  fields: {
    endpoints: required(text(1, 'The name of the Endpoints object that lists the GlusterFS servers.')),
    path: required(text(2, 'Name of the volume.')),
    readOnly: flag(3, 'Whether the volume is mounted read-only.'),
  },
});

export interface RBDVolumeSource {
  readonly monitors: readonly string[];
  readonly image: string;
  readonly fsType?: string;
  readonly pool?: string;
  readonly user?: string;
  readonly keyring?: string;
  readonly secretRef?: LocalObjectReference;
  readonly readOnly?: boolean;
}

export const rbdVolumeSource: Message<RBDVolumeSource> = message({
  name: 'core.v1.RBDVolumeSource',
  description: 'A Ceph RBD block device.',
  fields: {
    monitors: required(texts(1, 'The addresses of the Ceph monitors.', atomicList)),
    image: required(text(2, 'Name of the image.')),
    fsType: text(3, 'The file system type, e.g. ext4.'),
    pool: text(4, 'The name of the storage pool.', { default: 'rbd' }),
    user: text(5, 'The user name for authentication.', { default: 'admin' }),
    keyring: text(6, 'The path of the key file.', { default: '/etc/ceph/keyring' }),
    secretRef: nested(7, 'The Secret that holds the authentication key.', localObjectReference),
    readOnly: flag(8, 'Whether the volume is mounted read-only.'),
  },
});

export interface CephFSVolumeSource {
  readonly monitors: readonly string[];
  readonly path?: string;
  readonly user?: string;
  readonly secretFile?: string;
  readonly secretRef?: LocalObjectReference;
  readonly readOnly?: boolean;
}

export const cephFSVolumeSource: Message<CephFSVolumeSource> = message({
  name: 'core.v1.CephFSVolumeSource',
  description: 'A directory in a CephFS file system.',
  fields: {
    monitors: required(texts(1, 'The addresses of the Ceph monitors.', atomicList)),
    path: text(2, 'Path in the file system.'),
    user: text(3, 'The user name for authentication.'),
    secretFile: text(4, 'The path of the key file.'),
    secretRef: nested(5, 'The Secret that holds the authentication key.', localObjectReference),
    readOnly: flag(6, 'Whether the volume is mounted read-only.'),
  },
});

export interface FCVolumeSource {
  readonly targetWWNs?: readonly string[];
  readonly lun?: number;
  readonly fsType?: string;
  readonly readOnly?: boolean;
  readonly wwids?: readonly string[];
}

export const fcVolumeSource: Message<FCVolumeSource> = message({
  name: 'core.v1.FCVolumeSource',
  description: 'A Fibre Channel disk.',
  fields: {
    targetWWNs: texts(1, 'The worldwide names (WWNs) of the targets.', atomicList),
    lun: int32(2, 'The logical unit number (LUN).', { keepZero: true }),
    fsType: text(3, 'The file system type, e.g. ext4.'),
    readOnly: flag(4, 'Whether the volume is mounted read-only.'),
    wwids: texts(5, 'The worldwide identifiers of the volume, instead of targetWWNs and lun.', atomicList),
  },
});

export interface FlockerVolumeSource {
  readonly datasetName?: string;
  readonly datasetUUID?: string;
}

export const flockerVolumeSource: Message<FlockerVolumeSource> = message({
  name: 'core.v1.FlockerVolumeSource',
  description: 'A Flocker dataset.',
  fields: {
    datasetName: text(1, 'Name of the dataset.'),
    datasetUUID: text(2, 'The UUID of the dataset.'),
  },
});

export interface QuobyteVolumeSource {
  readonly registry: string;
  readonly volume: string;
  readonly readOnly?: boolean;
  readonly user?: string;
  readonly group?: string;
  readonly tenant?: string;
}

export const quobyteVolumeSource: Message<QuobyteVolumeSource> = message({
  name: 'core.v1.QuobyteVolumeSource',
  description: 'A Quobyte volume.',
  fields: {
    registry: required(text(1, 'Addresses of the registry.')),
    volume: required(text(2, 'Name of the volume.')),
    readOnly: flag(3, 'Whether the volume is mounted read-only.'),
    user: text(4, 'The user name for authentication.'),
    group: text(5, 'The group for accessing the volume.'),
    tenant: text(6, 'The tenant that owns the volume.'),
  },
});

export interface PortworxVolumeSource {
  readonly volumeID: string;
  readonly fsType?: string;
  readonly readOnly?: boolean;
}

export const portworxVolumeSource: Message<PortworxVolumeSource> = message({
  name: 'core.v1.PortworxVolumeSource',
  description: 'A Portworx volume.',
  fields: {
    volumeID: required(text(1, 'The ID of the volume.')),
    fsType: text(2, 'The file system type, e.g. ext4.'),
    readOnly: flag(3, 'Whether the volume is mounted read-only.'),
  },
});

export interface ScaleIOVolumeSource {
  readonly gateway: string;
  readonly system: string;
  readonly secretRef: LocalObjectReference;
  readonly sslEnabled?: boolean;
  readonly protectionDomain?: string;
  readonly storagePool?: string;
  readonly storageMode?: string;
  readonly volumeName?: string;
  readonly fsType?: string;
  readonly readOnly?: boolean;
}

export const scaleIOVolumeSource: Message<ScaleIOVolumeSource> = message({
  name: 'core.v1.ScaleIOVolumeSource',
  description: 'A ScaleIO volume.',
  fields: {
    gateway: required(text(1, 'Address of the gateway.')),
    system: required(text(2, 'Name of the system.')),
    secretRef: required(nested(3, 'The Secret that holds the credentials.', localObjectReference)),
    sslEnabled: flag(4, 'Whether TLS is used.'),
    protectionDomain: text(5, 'The protection domain.'),
    storagePool: text(6, 'The name of the storage pool.'),
    storageMode: text(7, 'ThickProvisioned or ThinProvisioned.', { default: 'ThinProvisioned' }),
    volumeName: text(8, 'Name of the volume.'),
    fsType: text(9, 'The file system type, e.g. ext4.', { default: 'xfs' }),
    readOnly: flag(10, 'Whether the volume is mounted read-only.'),
  },
});

export interface StorageOSVolumeSource {
  readonly volumeName?: string;
  readonly volumeNamespace?: string;
  readonly fsType?: string;
  readonly readOnly?: boolean;
  readonly secretRef?: LocalObjectReference;
}

export const storageOSVolumeSource: Message<StorageOSVolumeSource> = message({
  name: 'core.v1.StorageOSVolumeSource',
  description: 'A StorageOS volume.',
  fields: {
    volumeName: text(1, 'Name of the volume.'),
    volumeNamespace: text(2, 'Namespace of the volume.'),
    fsType: text(3, 'The file system type, e.g. ext4.'),
    readOnly: flag(4, 'Whether the volume is mounted read-only.'),
    secretRef: nested(5, 'The Secret that holds the credentials.', localObjectReference),
  },
});

export interface FlexVolumeSource {
  readonly driver: string;
  readonly fsType?: string;
  readonly secretRef?: LocalObjectReference;
  readonly readOnly?: boolean;
  readonly options?: Readonly<Record<string, string>>;
}

export const flexVolumeSource: Message<FlexVolumeSource> = message({
  name: 'core.v1.FlexVolumeSource',
  description: 'A volume provided by a FlexVolume driver.',
  fields: {
    driver: required(text(1, 'Name of the driver.')),
    fsType: text(2, 'The file system type, e.g. ext4.'),
    secretRef: nested(3, 'The Secret that is passed to the driver.', localObjectReference),
    readOnly: flag(4, 'Whether the volume is mounted read-only.'),
    options: textMap(5, 'Options that are passed to the driver.'),
  },
});

export interface GitRepoVolumeSource {
  readonly repository: string;
  readonly revision?: string;
  readonly directory?: string;
}

export const gitRepoVolumeSource: Message<GitRepoVolumeSource> = message({
  name: 'core.v1.GitRepoVolumeSource',
  description: 'A clone of a git repository.',
  fields: {
    repository: required(text(1, 'Address of the repository.')),
    revision: text(2, 'The commit.'),
    directory: text(3, 'Directory of the clone.'),
  },
});
