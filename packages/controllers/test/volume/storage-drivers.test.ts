import { localVolumeDriver } from '@berth/api';
import { beforeEach, expect, test } from 'vitest';
import { node, pod } from '../../../../test/support/controllers/fixtures.ts';
import { Loops } from '../../../../test/support/controllers/loops.ts';
import { attachmentController } from '../../src/volume/attachment-controller.ts';
import { claim, storageClass, VolumeCluster, volume } from '../support/claims.ts';

const driver = 'disk.example.com';
const disk = { csi: { driver, volumeHandle: 'vol-1' }, hostPath: undefined, storageClassName: 'disk' };
const claimSpec = { storageClassName: 'disk' };

let cluster: VolumeCluster;
let loops: Loops;
beforeEach(() => {
  cluster = new VolumeCluster();
  loops = new Loops(cluster, [attachmentController]);
});

const using = (name: string, nodeName?: string) =>
  pod(name, {
    spec: {
      volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'data' } }],
      ...(nodeName === undefined ? {} : { nodeName }),
    },
  });

function attachments(): readonly string[] {
  loops.settle();
  expect(loops.resyncWrites()).toEqual([]);
  return cluster.all('volumeattachments.storage.k8s.io').map(({ metadata }) => metadata.name);
}

function end(name: string): void {
  cluster.delete('pods', `default/${name}`);
  cluster.finishDeletion(`default/${name}`);
}

test('a volume is attached to the node of the first pod, and detached when the last pod there is gone', () => {
  cluster.have(volume('v', disk), claim('data', claimSpec), using('waiting'));
  expect(attachments()).toEqual([]);
  cluster.have(using('a', 'n1'), using('b', 'n1'));
  expect(attachments()).toEqual(['v.n1']);
  expect(cluster.at('volumeattachments.storage.k8s.io', 'v.n1').spec).toEqual({
    attacher: driver,
    nodeName: 'n1',
    source: { persistentVolumeName: 'v' },
  });
  end('a');
  expect(attachments()).toEqual(['v.n1']);
  end('b');
  expect(attachments()).toEqual([]);
});

test('drivers that need no attachment, and local volumes, are left alone', () => {
  cluster.create('csidrivers.storage.k8s.io', {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'CSIDriver',
    metadata: { name: driver },
    spec: { attachRequired: false },
  });
  cluster.have(volume('v', disk), claim('data', claimSpec), using('a', 'n1'));
  expect(attachments()).toEqual([]);
});

test('a restored local claim with a selected node gets its volume without a pod', () => {
  const local = storageClass('disk', { provisioner: localVolumeDriver, volumeBindingMode: 'WaitForFirstConsumer' });
  const selected = { 'volume.kubernetes.io/selected-node': 'n2' };
  const restored = { annotations: { ...selected, 'berth.dev/restore-from': '{}' } };
  cluster.have(
    local,
    node('n2'),
    claim('data', claimSpec, restored),
    claim('new', claimSpec, { annotations: selected }),
  );
  expect([cluster.claim('data'), cluster.claim('new')]).toEqual([expect.stringMatching(/^Bound/), 'Pending']);
});

test('an external provisioner is given the node of the first pod', () => {
  const late = { provisioner: driver, volumeBindingMode: 'WaitForFirstConsumer' };
  cluster.have(storageClass('disk', late), claim('data', claimSpec), using('a'));
  expect(cluster.at('persistentvolumeclaims', 'default/data').metadata.annotations).toBeUndefined();
  cluster.edit('pods', 'default/a', ({ spec }) => ({ spec: { ...spec, nodeName: 'n2' } }));
  cluster.settle();
  expect(cluster.at('persistentvolumeclaims', 'default/data').metadata.annotations).toMatchObject({
    'volume.kubernetes.io/selected-node': 'n2',
    'volume.kubernetes.io/storage-provisioner': driver,
  });
  cluster.have(volume('made', { ...disk, claimRef: { namespace: 'default', name: 'data' } }));
  expect(cluster.claim('data')).toBe('Bound made');
  expect(attachments()).toEqual(['made.n2']);
});

test('the volume of a finished pod moves to the next node once its own node has unmounted it', () => {
  cluster.have(volume('v', disk), claim('data', claimSpec), using('a', 'n1'));
  cluster.edit('pods', 'default/a', () => ({ status: { phase: 'Succeeded' } }));
  expect(attachments()).toEqual(['v.n1']);
  cluster.have(using('b', 'n2'));
  expect(attachments()).toEqual(['v.n1']);
  const conditions = [{ type: 'berth.dev/VolumesUnmounted', status: 'True' }];
  cluster.edit('pods', 'default/a', () => ({ status: { phase: 'Succeeded', conditions } }));
  expect(attachments()).toEqual(['v.n2']);
});

test.each(['ReadWriteMany', 'ReadOnlyMany'])('a volume that is %s is attached to all nodes that use it', (mode) => {
  const accessModes = [mode];
  cluster.have(volume('v', { ...disk, accessModes }), claim('data', { ...claimSpec, accessModes }), using('a', 'n1'));
  expect(attachments()).toEqual(['v.n1']);
  cluster.have(using('b', 'n2'));
  expect(attachments()).toEqual(['v.n1', 'v.n2']);
});

test('claims of one name in two namespaces have nothing to do with each other', () => {
  const metadata = { namespace: 'other' };
  const volumes = [{ name: 'v', persistentVolumeClaim: { claimName: 'data' } }];
  cluster.have(volume('v', disk), claim('data', claimSpec), using('a', 'n1'));
  expect(attachments()).toEqual(['v.n1']);
  cluster.have(volume('w', disk), claim('data', claimSpec, metadata));
  cluster.have(pod('b', { metadata, spec: { nodeName: 'n1', volumes } }));
  expect(attachments()).toEqual(['v.n1', 'w.n1']);
  end('a');
  expect(attachments()).toEqual(['w.n1']);
});
