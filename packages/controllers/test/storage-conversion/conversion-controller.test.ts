import {
  buildVersionAnnotation,
  formatTime,
  localVolumeDriver,
  resources,
  type StorageConversionStatus,
} from '@berth/api';
import { expect, test } from 'vitest';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { Loops } from '../../../../test/support/controllers/loops.ts';
import { copyNamespaceObject } from '../../../../test/support/copy-namespace.ts';
import { healthyServices } from '../../src/storage-conversion/awaited-services.ts';
import { storageConversionController } from '../../src/storage-conversion/conversion-controller.ts';

const { resource } = resources.storageConversions;

function converting(spec: object = { action: 'UseLoopFile', confirmed: true }, version = '0.6.0') {
  const cluster = new FakeCluster();
  const loops = new Loops(cluster, [storageConversionController]);
  cluster.create('nodes', { metadata: { name: 'n1', annotations: { [buildVersionAnnotation]: version } }, spec: {} });
  const setNode = (status: string) => cluster.editStatus('nodes', 'n1', { conditions: [{ type: 'Ready', status }] });
  setNode('True');
  for (const [name, source] of Object.entries({
    local: { csi: { driver: localVolumeDriver, volumeHandle: 'a' } },
    nfs: { nfs: {} },
  })) {
    cluster.create('persistentvolumes', { metadata: { name }, spec: source });
    cluster.create('persistentvolumeclaims', { metadata: { name, namespace: 'shop' }, spec: { volumeName: name } });
  }
  cluster.create(resource, { metadata: { name: 'n1' }, spec });
  const status = () => cluster.at(resource, 'n1').status as StorageConversionStatus;
  const wait = (seconds = 0): StorageConversionStatus => {
    loops.settle();
    for (let second = 0; second < seconds; second += 2) {
      cluster.advance(2_000);
      loops.wakeDue();
      loops.settle();
    }
    return status();
  };
  const setReady = (name: string, value = 'True', offsetMs = 0) =>
    cluster.editStatus('pods', `shop/${name}`, {
      conditions: [{ type: 'Ready', status: value, lastTransitionTime: formatTime(cluster.now.wallMs + offsetMs) }],
    });
  const addPod = (name: string, { claimName = 'local', owner = '', ...more }: Record<string, string> = {}) => {
    const [kind, ownerName] = owner.split('/');
    const ownerReferences = owner === '' ? [] : [{ kind, name: ownerName, uid: owner, controller: true }];
    const metadata = { name, namespace: 'shop', ownerReferences, labels: { 'pod-template-hash': name.split('-')[1] } };
    const volumes = [claimName, 'nfs'].map((each) => ({ name: each, persistentVolumeClaim: { claimName: each } }));
    cluster.create('pods', {
      metadata,
      spec: { nodeName: 'n1', volumes, ...more },
    });
    setReady(name);
  };
  const report = (state: string, message?: string, more: object = {}): StorageConversionStatus => {
    cluster.editStatus(resource, 'n1', { ...wait(), ...more, report: { phase: status().phase, state, message } });
    return wait();
  };
  const switchOver = (offsetMs = 0): StorageConversionStatus => {
    while (wait().phase !== 'Switching') report('Done', undefined, { plan: { target: 'the loop file' } });
    wait(10);
    return report('Done', undefined, { switchedAt: formatTime(cluster.now.wallMs + offsetMs) });
  };
  return { cluster, loops, wait, report, switchOver, addPod, setReady, setNode };
}

test('nothing is copied before the confirmation, and a plan without one expires', () => {
  const { cluster, loops, report, wait } = converting({ action: 'UseLoopFile' });
  expect([wait().phase, report('Done').phase, wait(590).phase]).toEqual(['Planning', 'Planned', 'Planned']);
  expect(wait(12)).toMatchObject({ phase: 'Failed', message: expect.stringContaining('not confirmed') });
  cluster.edit(resource, 'n1', ({ spec }) => ({ spec: { ...spec, confirmed: true } }));
  expect([wait(10).phase, loops.resyncWrites(), loops.hasTimers]).toEqual(['Failed', [], false]);
});

test('each phase waits for its own report, and shows its progress or that the node is down', () => {
  const { report, setNode, wait } = converting();
  expect([report('Done').phase, wait(60).phase]).toEqual(['Copying', 'Copying']);
  expect(report('Running', '1 GiB of 2 GiB')).toMatchObject({ phase: 'Copying', message: '1 GiB of 2 GiB' });
  setNode('Unknown');
  expect(wait(3_600)).toMatchObject({ phase: 'Copying', message: 'waiting for the node n1' });
  expect([report('Done').phase, wait(60).phase]).toEqual(['Switching', 'Switching']);
  expect(report('Failed', 'the disk is full')).toMatchObject({
    phase: 'Failed',
    message: 'the volumes were not moved: the disk is full',
  });
});

test('a refused plan says that nothing was changed, and a deleted conversion needs no work', () => {
  const { cluster, loops, report } = converting();
  expect(report('Failed', 'no space').message).toBe('nothing was changed: no space');
  cluster.delete(resource, 'n1');
  loops.settle();
  expect(loops.hasTimers).toBe(false);
});

test.each([
  [10, 'shop/db-9 has'],
  [11, 'shop/db-8 and more has'],
])('the message about %i services names ten', (count, end) => {
  const { addPod, switchOver } = converting();
  for (let at = 0; at < count; at += 1) addPod(`db-${at}`);
  expect(switchOver().message).toContain(end);
});

test('a node that is missing fails the conversion', () => {
  const { cluster, wait } = converting();
  wait();
  cluster.delete('nodes', 'n1');
  expect(wait()).toMatchObject({ phase: 'Failed', message: 'the cluster has no node n1' });
});

test('only the healthy services with local volumes on the node are waited for', () => {
  const { addPod, cluster, report, setReady, switchOver, wait } = converting();
  addPod('web-1-a', { owner: 'ReplicaSet/web-1' });
  addPod('db-0', { owner: 'StatefulSet/db' });
  addPod('shared', { claimName: 'nfs' });
  addPod('unbound', { claimName: 'missing' });
  addPod('elsewhere', { nodeName: 'n2' });
  addPod('job', { restartPolicy: 'Never' });
  addPod('broken');
  setReady('broken', 'False');
  addPod('deleted');
  cluster.delete('pods', 'shop/deleted');
  report('Done');
  expect(wait(2).services).toBeUndefined();
  expect(report('Done').services).toEqual(['shop/db-0', 'shop/web']);
  setReady('db-0', 'False');
  addPod('late');
  wait(2);
  setReady('late', 'False');
  expect(switchOver().services).toEqual(['shop/db-0', 'shop/late', 'shop/web']);
});

test('the old data stays until every service has become healthy after the switch, and has stayed so', () => {
  const { addPod, cluster, report, setReady, switchOver, wait } = converting();
  addPod('web-1-a', { owner: 'ReplicaSet/web-1' });
  addPod('db');
  expect(switchOver().conditions).toMatchObject([{ type: 'Switched', status: 'True' }]);
  // The node has not reported yet that they were stopped.
  expect(wait(60)).toMatchObject({ phase: 'Starting', services: ['shop/db', 'shop/web'] });
  cluster.delete('pods', 'shop/web-1-a');
  addPod('web-2-a', { owner: 'ReplicaSet/web-2' });
  for (let crash = 0; crash < 5; crash += 1) {
    setReady('db');
    wait(28);
    setReady('db', 'False');
    wait(2);
  }
  expect(wait()).toMatchObject({ services: ['shop/db'], conditions: [{ type: 'Switched' }] });
  const stalled = wait(100);
  expect(stalled.conditions?.[1]).toMatchObject({ type: 'ServicesHealthy', status: 'False' });
  expect(stalled.message).toMatch(
    /^the old data stays, because shop\/db is not healthy again.*storage n1 --return.*--remove-old-data/,
  );
  setReady('db');
  expect([wait(28).phase, wait(2).phase]).toEqual(['Starting', 'RemovingOldData']);
  expect(report('Done', 'it was removed')).toMatchObject({ phase: 'Completed', message: 'it was removed' });
});

test("a node whose clock is behind does not shorten the services' time", () => {
  const { addPod, setReady, switchOver, wait } = converting();
  addPod('db');
  setReady('db', 'True', -200_000);
  switchOver(-100_000);
  setReady('db', 'True', -100_000);
  expect([wait(28).phase, wait(2).phase]).toEqual(['Starting', 'RemovingOldData']);
});

test("without services, or at the user's request, the old data is removed at once", () => {
  expect(converting().switchOver().phase).toBe('RemovingOldData');
  const { addPod, report } = converting({ action: 'RemoveOldData', confirmed: true });
  addPod('db');
  expect(report('Done').phase).toBe('RemovingOldData');
  expect(report('Failed', 'not mounted').message).toBe('the old data stays: not mounted');
});

test('a conversion does not wait for the services of a copy', () => {
  const { addPod, cluster } = converting();
  addPod('db');
  expect(healthyServices('n1', cluster)).toEqual(['shop/db']);
  cluster.create('namespaces', { metadata: { ...copyNamespaceObject().metadata, name: 'shop' } });
  expect(healthyServices('n1', cluster)).toEqual([]);
});
