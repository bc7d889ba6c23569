import { required } from '../../schema/field.ts';
import { nested, text } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { type ObjectReference, objectReference } from './object-reference.ts';
import { type SecretReference, secretReference } from './secret-reference.ts';
import {
  type AzureFileVolumeSource,
  azureFileVolumeSource,
  type CinderVolumeSource,
  cinderVolumeSource,
} from './volume-cloud.ts';
import {
  type CephFSVolumeSource,
  cephFSVolumeSource,
  type FlexVolumeSource,
  flexVolumeSource,
  type GlusterfsVolumeSource,
  glusterfsVolumeSource,
  type RBDVolumeSource,
  rbdVolumeSource,
  type ScaleIOVolumeSource,
  type StorageOSVolumeSource,
  scaleIOVolumeSource,
  storageOSVolumeSource,
} from './volume-network.ts';

export interface GlusterfsPersistentVolumeSource extends GlusterfsVolumeSource {
  readonly endpointsNamespace?: string;
}

export const glusterfsPersistentVolumeSource: Message<GlusterfsPersistentVolumeSource> = message({
  name: 'core.v1.GlusterfsPersistentVolumeSource',
  description: 'A GlusterFS volume.',
  fields: {
    ...glusterfsVolumeSource.fields,
    endpointsNamespace: text(4, 'The namespace of the Endpoints object.', { keepZero: true }),
  },
});

export interface RBDPersistentVolumeSource extends Omit<RBDVolumeSource, 'secretRef'> {
  readonly secretRef?: SecretReference;
}

export const rbdPersistentVolumeSource: Message<RBDPersistentVolumeSource> = message({
  name: 'core.v1.RBDPersistentVolumeSource',
  description: 'A Ceph RBD block device.',
  fields: {
    ...rbdVolumeSource.fields,
    secretRef: nested(7, 'The Secret that holds the authentication key.', secretReference),
  },
});

export interface CephFSPersistentVolumeSource extends Omit<CephFSVolumeSource, 'secretRef'> {
  readonly secretRef?: SecretReference;
}

export const cephFSPersistentVolumeSource: Message<CephFSPersistentVolumeSource> = message({
  name: 'core.v1.CephFSPersistentVolumeSource',
  description: 'A CephFS file system.',
  fields: {
    ...cephFSVolumeSource.fields,
    secretRef: nested(5, 'The Secret that holds the authentication key.', secretReference),
  },
});

export interface CinderPersistentVolumeSource extends Omit<CinderVolumeSource, 'secretRef'> {
  readonly secretRef?: SecretReference;
}

export const cinderPersistentVolumeSource: Message<CinderPersistentVolumeSource> = message({
  name: 'core.v1.CinderPersistentVolumeSource',
  description: 'An OpenStack Cinder volume.',
  fields: {
    ...cinderVolumeSource.fields,
    secretRef: nested(4, 'The Secret that holds the OpenStack credentials.', secretReference),
  },
});

export interface FlexPersistentVolumeSource extends Omit<FlexVolumeSource, 'secretRef'> {
  readonly secretRef?: SecretReference;
}

export const flexPersistentVolumeSource: Message<FlexPersistentVolumeSource> = message({
  name: 'core.v1.FlexPersistentVolumeSource',
  description: 'A volume provided by a FlexVolume driver.',
  fields: {
    ...flexVolumeSource.fields,
    secretRef: nested(3, 'The Secret that is passed to the driver.', secretReference),
  },
});

export interface AzureFilePersistentVolumeSource extends AzureFileVolumeSource {
  readonly secretNamespace?: string;
}

export const azureFilePersistentVolumeSource: Message<AzureFilePersistentVolumeSource> = message({
  name: 'core.v1.AzureFilePersistentVolumeSource',
  description: 'An Azure Files share.',
  fields: {
    ...azureFileVolumeSource.fields,
    secretNamespace: text(4, 'The namespace of the Secret.', { keepZero: true }),
  },
});

export interface ScaleIOPersistentVolumeSource extends Omit<ScaleIOVolumeSource, 'secretRef'> {
  readonly secretRef: SecretReference;
}

export const scaleIOPersistentVolumeSource: Message<ScaleIOPersistentVolumeSource> = message({
  name: 'core.v1.ScaleIOPersistentVolumeSource',
  description: 'A ScaleIO volume.',
  fields: {
    ...scaleIOVolumeSource.fields,
    secretRef: required(nested(3, 'The Secret that holds the credentials.', secretReference)),
  },
});

export interface StorageOSPersistentVolumeSource extends Omit<StorageOSVolumeSource, 'secretRef'> {
  readonly secretRef?: ObjectReference;
}

export const storageOSPersistentVolumeSource: Message<StorageOSPersistentVolumeSource> = message({
  name: 'core.v1.StorageOSPersistentVolumeSource',
  description: 'A StorageOS volume.',
  fields: {
    ...storageOSVolumeSource.fields,
    secretRef: nested(5, 'The Secret that holds the credentials.', objectReference),
  },
});
