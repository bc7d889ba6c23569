import { required } from '../../schema/field.ts';
import { flag, int32, nested, text, textMap } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { driverName } from '../../schema/text-formats.ts';
import { type LocalObjectReference, localObjectReference } from './object-reference.ts';

export interface AWSElasticBlockStoreVolumeSource {
  readonly volumeID: string;
  readonly fsType?: string;
  readonly partition?: number;
  readonly readOnly?: boolean;
}

export const awsElasticBlockStoreVolumeSource: Message<AWSElasticBlockStoreVolumeSource> = message({
  name: 'core.v1.AWSElasticBlockStoreVolumeSource',
  description: 'An AWS Elastic Block Store volume.',
  fields: {
    volumeID: required(text(1, 'The ID of the disk.')),
    fsType: text(2, 'The file system type, e.g. ext4.'),
    partition: int32(3, 'The partition to mount.'),
    readOnly: flag(4, 'Whether the volume is mounted read-only.'),
  },
});

export interface GCEPersistentDiskVolumeSource {
  readonly pdName: string;
  readonly fsType?: string;
  readonly partition?: number;
  readonly readOnly?: boolean;
}

export const gcePersistentDiskVolumeSource: Message<GCEPersistentDiskVolumeSource> = message({
  name: 'core.v1.GCEPersistentDiskVolumeSource',
  description: 'A Google Compute Engine persistent disk.',
  fields: {
    pdName: required(text(1, 'Name of the disk.')),
    fsType: text(2, 'The file system type, e.g. ext4.'),
    partition: int32(3, 'The partition to mount.'),
    readOnly: flag(4, 'Whether the volume is mounted read-only.'),
  },
});

export interface AzureDiskVolumeSource {
  readonly diskName: string;
  readonly diskURI: string;
  readonly cachingMode?: string;
  readonly fsType?: string;
  readonly readOnly?: boolean;
  readonly kind?: string;
}

export const azureDiskVolumeSource: Message<AzureDiskVolumeSource> = message({
  name: 'core.v1.AzureDiskVolumeSource',
  description: 'An Azure data disk.',
  fields: {
    diskName: required(text(1, 'Name of the disk.')),
    diskURI: required(text(2, 'The URI of the disk.')),
    cachingMode: text(3, 'The host caching mode.', {
      keepZero: true,
      default: 'ReadWrite',
      values: ['None', 'ReadOnly', 'ReadWrite'],
    }),
    fsType: text(4, 'The file system type, e.g. ext4.', { keepZero: true, default: 'ext4' }),
    readOnly: flag(5, 'Whether the volume is mounted read-only.', { keepZero: true, default: false }),
    kind: text(6, 'The kind of Azure disk.', {
      keepZero: true,
      default: 'Shared',
      values: ['Dedicated', 'Managed', 'Shared'],
    }),
  },
});

export interface AzureFileVolumeSource {
  readonly secretName: string;
  readonly shareName: string;
  readonly readOnly?: boolean;
}

export const azureFileVolumeSource: Message<AzureFileVolumeSource> = message({
  name: 'core.v1.AzureFileVolumeSource',
  description: 'An Azure Files share.',
  fields: {
    secretName: required(text(1, 'The Secret that holds the storage account name and key.')),
    shareName: required(text(2, 'Name of the share.')),
    readOnly: flag(3, 'Whether the volume is mounted read-only.'),
  },
});

export interface CinderVolumeSource {
  readonly volumeID: string;
  readonly fsType?: string;
  readonly readOnly?: boolean;
  readonly secretRef?: LocalObjectReference;
}

export const cinderVolumeSource: Message<CinderVolumeSource> = message({
  name: 'core.v1.CinderVolumeSource',
  description: 'An OpenStack Cinder volume.',
  fields: {
    volumeID: required(text(1, 'The ID of the volume.')),
    fsType: text(2, 'The file system type, e.g. ext4.'),
    readOnly: flag(3, 'Whether the volume is mounted read-only.'),
    secretRef: nested(4, 'The Secret that holds the credentials.', localObjectReference),
  },
});

export interface VsphereVirtualDiskVolumeSource {
  readonly volumePath: string;
  readonly fsType?: string;
  readonly storagePolicyName?: string;
  readonly storagePolicyID?: string;
}

export const vsphereVirtualDiskVolumeSource: Message<VsphereVirtualDiskVolumeSource> = message({
  name: 'core.v1.VsphereVirtualDiskVolumeSource',
  description: 'A vSphere virtual disk.',
  fields: {
    volumePath: required(text(1, 'Path of the disk.')),
    fsType: text(2, 'The file system type, e.g. ext4.'),
    storagePolicyName: text(3, 'Name of its storage policy.'),
    storagePolicyID: text(4, 'ID of its storage policy.'),
  },
});

export interface PhotonPersistentDiskVolumeSource {
  readonly pdID: string;
  readonly fsType?: string;
}

export const photonPersistentDiskVolumeSource: Message<PhotonPersistentDiskVolumeSource> = message({
  name: 'core.v1.PhotonPersistentDiskVolumeSource',
  description: 'A Photon Controller persistent disk.',
  fields: {
    pdID: required(text(1, 'The ID of the disk.')),
    fsType: text(2, 'The file system type, e.g. ext4.'),
  },
});

export interface CSIVolumeSource {
  readonly driver: string;
  readonly readOnly?: boolean;
  readonly fsType?: string;
  readonly volumeAttributes?: Readonly<Record<string, string>>;
  readonly nodePublishSecretRef?: LocalObjectReference;
}

export const csiVolumeSource: Message<CSIVolumeSource> = message({
  name: 'core.v1.CSIVolumeSource',
  description: 'An ephemeral volume provided by a CSI driver.',
  fields: {
    driver: required(text(1, 'Name of the driver.', { format: driverName })),
    readOnly: flag(2, 'Whether the volume is mounted read-only.', { keepZero: true }),
    fsType: text(3, 'The file system type, e.g. ext4.', { keepZero: true }),
    volumeAttributes: textMap(4, 'Options that are passed to the driver.'),
    nodePublishSecretRef: nested(5, 'The Secret that is passed to the driver.', localObjectReference),
  },
});

export interface ImageVolumeSource {
  readonly reference?: string;
  readonly pullPolicy?: string;
}

export const imageVolumeSource: Message<ImageVolumeSource> = message({
  name: 'core.v1.ImageVolumeSource',
  description: 'The contents of a container image, mounted read-only.',
  fields: {
    reference: text(1, 'The image reference.'),
    pullPolicy: text(2, 'When to pull the image.', { values: ['Always', 'IfNotPresent', 'Never'] }),
  },
});
