import { required } from '../../schema/field.ts';
import { embedded, nested, text } from '../../schema/field-builder.ts';
import { notSupported } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { dnsLabel } from '../../schema/text-formats.ts';
import {
  type EphemeralVolumeSource,
  ephemeralVolumeSource,
  type PersistentVolumeClaimVolumeSource,
  persistentVolumeClaimVolumeSource,
} from './volume-claim.ts';
import {
  type AWSElasticBlockStoreVolumeSource,
  type AzureDiskVolumeSource,
  type AzureFileVolumeSource,
  awsElasticBlockStoreVolumeSource,
  azureDiskVolumeSource,
  azureFileVolumeSource,
  type CinderVolumeSource,
  type CSIVolumeSource,
  cinderVolumeSource,
  csiVolumeSource,
  type GCEPersistentDiskVolumeSource,
  gcePersistentDiskVolumeSource,
  type ImageVolumeSource,
  imageVolumeSource,
  type PhotonPersistentDiskVolumeSource,
  photonPersistentDiskVolumeSource,
  type VsphereVirtualDiskVolumeSource,
  vsphereVirtualDiskVolumeSource,
} from './volume-cloud.ts';
import {
  type ConfigMapVolumeSource,
  configMapVolumeSource,
  type DownwardAPIVolumeSource,
  downwardAPIVolumeSource,
  type SecretVolumeSource,
  secretVolumeSource,
} from './volume-configuration.ts';
import { fillVolume } from './volume-defaults.ts';
import {
  type EmptyDirVolumeSource,
  emptyDirVolumeSource,
  type HostPathVolumeSource,
  hostPathVolumeSource,
} from './volume-local.ts';
import {
  type CephFSVolumeSource,
  cephFSVolumeSource,
  type FCVolumeSource,
  type FlexVolumeSource,
  type FlockerVolumeSource,
  fcVolumeSource,
  flexVolumeSource,
  flockerVolumeSource,
  type GitRepoVolumeSource,
  type GlusterfsVolumeSource,
  gitRepoVolumeSource,
  glusterfsVolumeSource,
  type ISCSIVolumeSource,
  iscsiVolumeSource,
  type NFSVolumeSource,
  nfsVolumeSource,
  type PortworxVolumeSource,
  portworxVolumeSource,
  type QuobyteVolumeSource,
  quobyteVolumeSource,
  type RBDVolumeSource,
  rbdVolumeSource,
  type ScaleIOVolumeSource,
  type StorageOSVolumeSource,
  scaleIOVolumeSource,
  storageOSVolumeSource,
} from './volume-network.ts';
import { type ProjectedVolumeSource, projectedVolumeSource } from './volume-projected.ts';
import { checkVolume, warnOfVolume } from './volume-validation.ts';

export interface VolumeSource {
  readonly hostPath?: HostPathVolumeSource;
  readonly emptyDir?: EmptyDirVolumeSource;
  readonly gcePersistentDisk?: GCEPersistentDiskVolumeSource;
  readonly awsElasticBlockStore?: AWSElasticBlockStoreVolumeSource;
  readonly gitRepo?: GitRepoVolumeSource;
  readonly secret?: SecretVolumeSource;
  readonly nfs?: NFSVolumeSource;
  readonly iscsi?: ISCSIVolumeSource;
  readonly glusterfs?: GlusterfsVolumeSource;
  readonly persistentVolumeClaim?: PersistentVolumeClaimVolumeSource;
  readonly rbd?: RBDVolumeSource;
  readonly flexVolume?: FlexVolumeSource;
  readonly cinder?: CinderVolumeSource;
  readonly cephfs?: CephFSVolumeSource;
  readonly flocker?: FlockerVolumeSource;
  readonly downwardAPI?: DownwardAPIVolumeSource;
  readonly fc?: FCVolumeSource;
  readonly azureFile?: AzureFileVolumeSource;
  readonly configMap?: ConfigMapVolumeSource;
  readonly vsphereVolume?: VsphereVirtualDiskVolumeSource;
  readonly quobyte?: QuobyteVolumeSource;
  readonly azureDisk?: AzureDiskVolumeSource;
  readonly photonPersistentDisk?: PhotonPersistentDiskVolumeSource;
  readonly portworxVolume?: PortworxVolumeSource;
  readonly scaleIO?: ScaleIOVolumeSource;
  readonly projected?: ProjectedVolumeSource;
  readonly storageos?: StorageOSVolumeSource;
  readonly csi?: CSIVolumeSource;
  readonly ephemeral?: EphemeralVolumeSource;
  readonly image?: ImageVolumeSource;
}

const volumeSource: Message<VolumeSource> = message({
  name: 'core.v1.VolumeSource',
  description: 'The source of a volume. Exactly one field must be set.',
  fields: {
    hostPath: nested(1, 'A file or directory on the node.', hostPathVolumeSource),
    emptyDir: nested(2, 'A temporary directory that is deleted with the pod.', emptyDirVolumeSource),
    gcePersistentDisk: nested(3, 'A Google Compute Engine persistent disk.', gcePersistentDiskVolumeSource, {
      unsupported: notSupported('cloud volumes'),
    }),
    awsElasticBlockStore: nested(4, 'An AWS Elastic Block Store volume.', awsElasticBlockStoreVolumeSource, {
      unsupported: notSupported('cloud volumes'),
    }),
    gitRepo: nested(5, 'A clone of a git repository.', gitRepoVolumeSource, {
      unsupported: notSupported('gitRepo volumes'),
    }),
    secret: nested(6, 'Keys of a Secret as files.', secretVolumeSource),
    nfs: nested(7, 'A directory exported by an NFS server.', nfsVolumeSource),
    iscsi: nested(8, 'An iSCSI disk.', iscsiVolumeSource, { unsupported: notSupported('network volumes') }),
    glusterfs: nested(9, 'A Gluster volume.', glusterfsVolumeSource, { unsupported: notSupported('network volumes') }),
    persistentVolumeClaim: nested(
      10,
      'The volume that is bound to a PersistentVolumeClaim.',
      persistentVolumeClaimVolumeSource,
    ),
    rbd: nested(11, 'A Ceph RBD block device.', rbdVolumeSource, { unsupported: notSupported('network volumes') }),
    flexVolume: nested(12, 'A volume provided by a FlexVolume driver.', flexVolumeSource, {
      unsupported: notSupported('flex volumes'),
    }),
    cinder: nested(13, 'An OpenStack Cinder volume.', cinderVolumeSource, {
      unsupported: notSupported('cloud volumes'),
    }),
    cephfs: nested(14, 'A directory in a CephFS file system.', cephFSVolumeSource, {
      unsupported: notSupported('network volumes'),
    }),
    flocker: nested(15, 'A Flocker dataset.', flockerVolumeSource, { unsupported: notSupported('network volumes') }),
    downwardAPI: nested(16, 'Information about the pod as files.', downwardAPIVolumeSource),
    fc: nested(17, 'A Fibre Channel disk.', fcVolumeSource, { unsupported: notSupported('network volumes') }),
    azureFile: nested(18, 'An Azure Files share.', azureFileVolumeSource, {
      unsupported: notSupported('cloud volumes'),
    }),
    configMap: nested(19, 'Keys of a ConfigMap as files.', configMapVolumeSource),
    vsphereVolume: nested(20, 'A vSphere virtual disk.', vsphereVirtualDiskVolumeSource, {
      unsupported: notSupported('cloud volumes'),
    }),
    quobyte: nested(21, 'A Quobyte volume.', quobyteVolumeSource, { unsupported: notSupported('network volumes') }),
    azureDisk: nested(22, 'An Azure data disk.', azureDiskVolumeSource, {
      unsupported: notSupported('cloud volumes'),
    }),
    photonPersistentDisk: nested(23, 'A Photon Controller persistent disk.', photonPersistentDiskVolumeSource, {
      unsupported: notSupported('cloud volumes'),
    }),
    portworxVolume: nested(24, 'A Portworx volume.', portworxVolumeSource, {
      unsupported: notSupported('network volumes'),
    }),
    scaleIO: nested(25, 'A ScaleIO volume.', scaleIOVolumeSource, { unsupported: notSupported('network volumes') }),
    projected: nested(26, 'Combines several sources in one directory.', projectedVolumeSource),
    storageos: nested(27, 'A StorageOS volume.', storageOSVolumeSource, {
      unsupported: notSupported('network volumes'),
    }),
    csi: nested(28, 'An ephemeral volume provided by a CSI driver.', csiVolumeSource),
    ephemeral: nested(29, 'A volume whose claim is created and deleted with the pod.', ephemeralVolumeSource),
    image: nested(30, 'The contents of a container image, mounted read-only.', imageVolumeSource),
  },
});

export interface Volume extends VolumeSource {
  readonly name: string;
}

export const volume: Message<Volume> = message({
  name: 'core.v1.Volume',
  description: 'A named volume that the containers of a pod can mount.',
  fields: {
    name: required(text(1, 'The name of the volume, unique within the pod.', { format: dnsLabel })),
    ...embedded(2, volumeSource),
  },
  union: true,
  fill: fillVolume,
  check: checkVolume,
  warn: warnOfVolume,
});
