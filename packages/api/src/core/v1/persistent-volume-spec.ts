import type { FaultList } from '../../errors/fault-list.ts';
import { embedded, nested, quantityMap, text, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-facts.ts';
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
  description: 'The nodes that can reach a volume.',
  fields: {
    required: nested(1, 'Conditions on the nodes.', nodeSelector),
  },
  check(affinity, faults) {
    if (affinity.required === undefined) faults.required('required', 'must specify required node constraints');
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
  description: 'Where a volume is; one of them.',
  fields: {
    gcePersistentDisk: nested(1, "A disk of Google's cloud.", gcePersistentDiskVolumeSource),
    awsElasticBlockStore: nested(2, "A disk of Amazon's cloud.", awsElasticBlockStoreVolumeSource),
    hostPath: nested(3, 'A folder of the node, for tries on a single node.', hostPathVolumeSource),
    glusterfs: nested(4, 'A volume of GlusterFS.', glusterfsPersistentVolumeSource),
    nfs: nested(5, 'A folder of an NFS server.', nfsVolumeSource),
    rbd: nested(6, 'A block device of Ceph.', rbdPersistentVolumeSource),
    iscsi: nested(7, 'A disk over iSCSI.', iscsiPersistentVolumeSource),
    cinder: nested(8, 'A disk of OpenStack.', cinderPersistentVolumeSource),
    cephfs: nested(9, 'A file system of Ceph.', cephFSPersistentVolumeSource),
    fc: nested(10, 'A disk over Fibre Channel.', fcVolumeSource),
    flocker: nested(11, 'A volume of Flocker.', flockerVolumeSource),
    flexVolume: nested(12, 'A volume of a driver that is a program.', flexPersistentVolumeSource),
    azureFile: nested(13, "A share of Microsoft's cloud.", azureFilePersistentVolumeSource),
    vsphereVolume: nested(14, 'A disk of vSphere.', vsphereVirtualDiskVolumeSource),
    quobyte: nested(15, 'A volume of Quobyte.', quobyteVolumeSource),
    azureDisk: nested(16, "A disk of Microsoft's cloud.", azureDiskVolumeSource),
    photonPersistentDisk: nested(17, 'A disk of Photon.', photonPersistentDiskVolumeSource),
    portworxVolume: nested(18, 'A volume of Portworx.', portworxVolumeSource),
    scaleIO: nested(19, 'A volume of ScaleIO.', scaleIOPersistentVolumeSource),
    local: nested(20, 'A folder or disk of one node.', localVolumeSource),
    storageos: nested(21, 'A volume of StorageOS.', storageOSPersistentVolumeSource),
    csi: nested(22, 'A volume of a storage driver.', csiPersistentVolumeSource),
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
  description: 'A volume, and who may use it.',
  fields: {
    capacity: quantityMap(1, 'How large it is.'),
    ...embedded(2, persistentVolumeSource),
    accessModes: texts(3, 'How it can be mounted.', atomicList),
    claimRef: nested(4, 'The claim that it is bound to.', objectReference),
    persistentVolumeReclaimPolicy: text(5, 'What becomes of it when its claim is gone.', {
      default: 'Retain',
      values: ['Delete', 'Recycle', 'Retain'],
    }),
    storageClassName: text(6, 'The class that claims must name to get it.'),
    mountOptions: texts(7, 'Options for mounting it.', atomicList),
    volumeMode: text(8, 'File system or block device.', {
      keepZero: true,
      default: 'Filesystem',
      values: ['Block', 'Filesystem'],
      immutable: true,
    }),
    nodeAffinity: nested(9, 'The nodes that can reach it.', volumeNodeAffinity),
    volumeAttributesClassName: text(10, 'The class of its changeable attributes.', { keepZero: true }),
  },
  check: checkSource,
  warn: warnOfSource,
});

/** Where a volume is, without all else that its specification says. */
export function volumeSourceOf(spec: PersistentVolumeSpec): object {
  const names = Object.keys(persistentVolumeSource.fields);
  return Object.fromEntries(Object.entries(spec).filter(([name]) => names.includes(name)));
}

/** The order in which Kubernetes looks at them. */
const sourceOrder = (
  'hostPath gcePersistentDisk awsElasticBlockStore glusterfs flocker nfs rbd quobyte cephfs iscsi cinder fc flexVolume azureFile ' +
  'vsphereVolume photonPersistentDisk portworxVolume azureDisk scaleIO local storageos csi'
).split(' ') as readonly (keyof PersistentVolumeSource)[];

function checkSource(source: PersistentVolumeSource, faults: FaultList): void {
  if (firstAlternative(source, sourceOrder, 'may not specify more than 1 volume type', faults) === undefined)
    faults.required('', 'must specify a volume type');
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
