import type { PersistentVolume, PersistentVolumeClaim } from '@berth/api';
import type { VolumeUse } from '../../src/volume/csi/driver-mounter.ts';
import { driverName } from './storage-driver.ts';

/** A CSI inline volume. */
export function inline(uid = 'a'): VolumeUse {
  const pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { uid },
    spec: { containers: [], nodeName: 'n1', securityContext: { fsGroup: 7 } },
  };
  return { pod, volume: { name: 'data', csi: { driver: driverName } }, claimed: undefined };
}

/** A claim of 1Gi on a volume of 2Gi. */
export function claimed(
  more: PersistentVolumeClaim['status'] = {},
  spec: PersistentVolume['spec'] = {},
  uid = 'a',
): VolumeUse {
  const { accessModes = ['ReadWriteOnce'] } = spec;
  const csi = {
    driver: driverName,
    volumeHandle: 'vol-1',
    fsType: 'ext4',
    nodeExpandSecretRef: { name: 'key', namespace: 'ops' },
  };
  const metadata = { name: 'data', namespace: 'default', uid: 'c' };
  const claim = {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata,
    spec: { accessModes },
    status: { capacity: { storage: '1Gi' }, ...more },
  };
  const volume = {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name: 'v' },
    spec: { accessModes, csi, capacity: { storage: '2Gi' }, ...spec },
  };
  return { ...inline(uid), volume: { name: 'data' }, claimed: { claim, volume } };
}
