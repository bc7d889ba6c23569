import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { embedded, nested, quantityMap, text, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import type { WarningList } from '../../schema/field-warnings.ts';
import { type Message, message } from '../../schema/message.ts';
import { firstAlternative } from '../../schema/one-of.ts';
import { type NodeSelector, nodeSelector } from './node-affinity.ts';
import { type ObjectReference, objectReference } from './object-reference.ts';
import {
  type AzureFilePersistentVolumeSource,
  azureFilePersistentVolumeSource,
  type CephFSPersistentVolumeSource,
  type CinderPersistentVolumeSource,
  cephFSPersistentVolumeSource,
  cinderPersistentVolumeSource,
  type FlexPersistentVolumeSource,
  flexPersistentVolumeSource,
  type GlusterfsPersistentVolumeSource,
  glusterfsPersistentVolumeSource,
  type RBDPersistentVolumeSource,
  rbdPersistentVolumeSource,
  type ScaleIOPersistentVolumeSource,
  type StorageOSPersistentVolumeSource,
  scaleIOPersistentVolumeSource,
  storageOSPersistentVolumeSource,
} from './persistent-volume-legacy.ts';
import {
  type CSIPersistentVolumeSource,
  csiPersistentVolumeSource,
  type ISCSIPersistentVolumeSource,
  iscsiPersistentVolumeSource,
  type LocalVolumeSource,
  localVolumeSource,
} from './persistent-volume-source.ts';
import {
  type AWSElasticBlockStoreVolumeSource,
  type AzureDiskVolumeSource,
  awsElasticBlockStoreVolumeSource,
  azureDiskVolumeSource,
  type GCEPersistentDiskVolumeSource,
  gcePersistentDiskVolumeSource,
  type PhotonPersistentDiskVolumeSource,
  photonPersistentDiskVolumeSource,
  type VsphereVirtualDiskVolumeSource,
  vsphereVirtualDiskVolumeSource,
} from './volume-cloud.ts';
import { type HostPathVolumeSource, hostPathVolumeSource } from './volume-local.ts';
import {
  type FCVolumeSource,
  type FlockerVolumeSource,
  fcVolumeSource,
  flockerVolumeSource,
  type NFSVolumeSource,
  nfsVolumeSource,
  type PortworxVolumeSource,
  portworxVolumeSource,
  type QuobyteVolumeSource,
  quobyteVolumeSource,
} from './volume-network.ts';

export interface VolumeNodeAffinity {
  readonly required?: NodeSelector;
}

const volumeNodeAffinity: Message<VolumeNodeAffinity> = message({
  name: 'core.v1.VolumeNodeAffinity',
  description: 'Restricts the nodes that can access a volume.',
  fields: {
    required: nested(1, 'Selects the nodes that can access the volume.', nodeSelector),
  },
  check(affinity, errors) {
    if (affinity.required === undefined) errors.required('required', 'must specify required node constraints');
  },
});

export interface PersistentVolumeSource {
  readonly gcePersistentDisk?: GCEPersistentDiskVolumeSource;
  readonly awsElasticBlockStore?: AWSElasticBlockStoreVolumeSource;
  readonly hostPath?: HostPathVolumeSource;
  readonly glusterfs?: GlusterfsPersistentVolumeSource;
  readonly nfs?: NFSVolumeSource;
  readonly rbd?: RBDPersistentVolumeSource;
  readonly iscsi?: ISCSIPersistentVolumeSource;
  readonly cinder?: CinderPersistentVolumeSource;
  readonly cephfs?: CephFSPersistentVolumeSource;
  readonly fc?: FCVolumeSource;
  readonly flocker?: FlockerVolumeSource;
  readonly flexVolume?: FlexPersistentVolumeSource;
  readonly azureFile?: AzureFilePersistentVolumeSource;
  readonly vsphereVolume?: VsphereVirtualDiskVolumeSource;
  readonly quobyte?: QuobyteVolumeSource;
  readonly azureDisk?: AzureDiskVolumeSource;
  readonly photonPersistentDisk?: PhotonPersistentDiskVolumeSource;
  readonly portworxVolume?: PortworxVolumeSource;
  readonly scaleIO?: ScaleIOPersistentVolumeSource;
  readonly local?: LocalVolumeSource;
  readonly storageos?: StorageOSPersistentVolumeSource;
  readonly csi?: CSIPersistentVolumeSource;
}

const persistentVolumeSource: Message<PersistentVolumeSource> = message({
  name: 'core.v1.PersistentVolumeSource',
  description: 'The storage that backs a volume. Exactly one field must be set.',
  fields: {
    gcePersistentDisk: nested(1, 'A Google Compute Engine persistent disk.', gcePersistentDiskVolumeSource),
    awsElasticBlockStore: nested(2, 'An AWS Elastic Block Store volume.', awsElasticBlockStoreVolumeSource),
    hostPath: nested(3, 'A directory on the node. Only for testing on a single node.', hostPathVolumeSource),
    glusterfs: nested(4, 'A GlusterFS volume.', glusterfsPersistentVolumeSource),
    nfs: nested(5, 'A directory exported by an NFS server.', nfsVolumeSource),
    rbd: nested(6, 'A Ceph RBD block device.', rbdPersistentVolumeSource),
    iscsi: nested(7, 'An iSCSI disk.', iscsiPersistentVolumeSource),
    cinder: nested(8, 'An OpenStack Cinder volume.', cinderPersistentVolumeSource),
    cephfs: nested(9, 'A CephFS file system.', cephFSPersistentVolumeSource),
    fc: nested(10, 'A Fibre Channel disk.', fcVolumeSource),
    flocker: nested(11, 'A Flocker volume.', flockerVolumeSource),
    flexVolume: nested(12, 'A volume provided by a FlexVolume driver.', flexPersistentVolumeSource),
    azureFile: nested(13, 'An Azure Files share.', azureFilePersistentVolumeSource),
    vsphereVolume: nested(14, 'A vSphere virtual disk.', vsphereVirtualDiskVolumeSource),
    quobyte: nested(15, 'A Quobyte volume.', quobyteVolumeSource),
    azureDisk: nested(16, 'An Azure data disk.', azureDiskVolumeSource),
    photonPersistentDisk: nested(17, 'A Photon Controller persistent disk.', photonPersistentDiskVolumeSource),
    portworxVolume: nested(18, 'A Portworx volume.', portworxVolumeSource),
    scaleIO: nested(19, 'A ScaleIO volume.', scaleIOPersistentVolumeSource),
    local: nested(20, 'A directory or disk on one node.', localVolumeSource),
    storageos: nested(21, 'A StorageOS volume.', storageOSPersistentVolumeSource),
    csi: nested(22, 'A volume provided by a CSI driver.', csiPersistentVolumeSource),
  },
});

export interface PersistentVolumeSpec extends PersistentVolumeSource {
  readonly capacity?: Readonly<Record<string, string>>;
  readonly accessModes?: readonly string[];
  readonly claimRef?: ObjectReference;
  readonly persistentVolumeReclaimPolicy?: string;
  readonly storageClassName?: string;
  readonly mountOptions?: readonly string[];
  readonly volumeMode?: string;
  readonly nodeAffinity?: VolumeNodeAffinity;
  readonly volumeAttributesClassName?: string;
}

export const persistentVolumeSpec: Message<PersistentVolumeSpec> = message({
  name: 'core.v1.PersistentVolumeSpec',
  description: 'The storage, capacity and binding of a PersistentVolume.',
  fields: {
    capacity: quantityMap(1, 'The capacity of the volume.'),
    ...embedded(2, persistentVolumeSource),
    accessModes: texts(3, 'The access modes of the volume.', atomicList),
    claimRef: nested(4, 'The PersistentVolumeClaim that the volume is bound to.', objectReference),
    persistentVolumeReclaimPolicy: text(5, 'What happens to the volume after its claim is deleted.', {
      default: 'Retain',
      values: ['Delete', 'Recycle', 'Retain'],
    }),
    storageClassName: text(6, 'The StorageClass. Only claims of this class can bind the volume.'),
    mountOptions: texts(7, 'The mount options of the volume.', atomicList),
    volumeMode: text(8, 'Whether the volume is a file system or a raw block device.', {
      keepZero: true,
      default: 'Filesystem',
      values: ['Block', 'Filesystem'],
      immutable: true,
    }),
    nodeAffinity: nested(9, 'The nodes that can access the volume.', volumeNodeAffinity),
    volumeAttributesClassName: text(10, 'The name of the VolumeAttributesClass.', {
      keepZero: true,
      noEffect: 'is not supported yet and has no effect',
    }),
  },
  check: checkSource,
  warn: warnOfSource,
});

/** Returns only the volume source fields of a spec. */
export function volumeSourceOf(spec: PersistentVolumeSpec): object {
  const names = Object.keys(persistentVolumeSource.fields);
  return Object.fromEntries(Object.entries(spec).filter(([name]) => names.includes(name)));
}

/** In the order in which Kubernetes validates them. */
const sourceOrder = (
  'hostPath gcePersistentDisk awsElasticBlockStore glusterfs flocker nfs rbd quobyte cephfs iscsi cinder fc flexVolume azureFile ' +
  'vsphereVolume photonPersistentDisk portworxVolume azureDisk scaleIO local storageos csi'
).split(' ') as readonly (keyof PersistentVolumeSource)[];

function checkSource(source: PersistentVolumeSource, errors: FieldErrorList): void {
  if (firstAlternative(source, sourceOrder, 'may not specify more than 1 volume type', errors) === undefined)
    errors.required('', 'must specify a volume type');
}

const removedSources = ['cephfs', 'glusterfs', 'photonPersistentDisk', 'rbd', 'scaleIO', 'storageos'] as const;

function warnOfSource(spec: PersistentVolumeSpec, warnings: WarningList): void {
  for (const source of removedSources)
    if (spec[source] !== undefined) warnings.add(source, 'deprecated and non-functional; use a CSI driver instead');
  if (spec.persistentVolumeReclaimPolicy === 'Recycle')
    warnings.add(
      'persistentVolumeReclaimPolicy',
      'The Recycle reclaim policy is deprecated; use dynamic provisioning instead',
    );
}
