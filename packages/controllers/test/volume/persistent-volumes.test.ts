import { formatTime, localVolumeDriver, localVolumeFinalizer, volumeFinalizer } from '@berth/api';
import { beforeEach, describe, expect, test } from 'vitest';
import { namespace, node, pod } from '../../../../test/support/controllers/fixtures.ts';
import { runTwice } from '../../../../test/support/controllers/loops.ts';
import { defaultClassController } from '../../src/volume/default-class.ts';
import { claim, storageClass, VolumeCluster, volume } from '../support/claims.ts';

let cluster: VolumeCluster;
beforeEach(() => {
  cluster = new VolumeCluster();
});

const using = (name: string, nodeName?: string) =>
  pod('p', {
    spec: {
      volumes: [{ name: 'v', persistentVolumeClaim: { claimName: name } }],
      ...(nodeName === undefined ? {} : { nodeName }),
    },
  });

const localVolume = (name: string, spec: object = {}) =>
  volume(
    name,
    {
      csi: { driver: localVolumeDriver, volumeHandle: name, volumeAttributes: { node: 'n1' } },
      hostPath: undefined,
      persistentVolumeReclaimPolicy: 'Delete',
      ...spec,
    },
    { finalizers: [volumeFinalizer, localVolumeFinalizer] },
  );

test('a claim is bound to the smallest matching volume, and both report it', () => {
  cluster.have(volume('ample', { capacity: { storage: '5Gi' } }), volume('fits', { capacity: { storage: '2Gi' } }));
  expect(cluster.volume('fits')).toBe('Available');
  cluster.have(volume('small', { capacity: { storage: '1Mi' } }), claim('data'));
  expect(cluster.claim('data')).toBe('Bound fits');
  expect(cluster.volume('fits')).toBe('Bound data');
  expect(cluster.at('persistentvolumeclaims', 'default/data').status).toEqual({
    phase: 'Bound',
    accessModes: ['ReadWriteOnce'],
    capacity: { storage: '2Gi' },
  });
});

test.each([
  ['another class', { storageClassName: 'fast' }, {}],
  ['another access mode', { accessModes: ['ReadWriteMany'] }, {}],
  ['a second access mode', { accessModes: ['ReadWriteOnce', 'ReadOnlyMany'] }, {}],
  ['a block device', { volumeMode: 'Block' }, {}],
  ['labels that it lacks', { selector: { matchLabels: { disk: 'ssd' } } }, {}],
  ['a volume that is reserved for another claim', {}, { claimRef: { namespace: 'default', name: 'other' } }],
])('a claim that asks for %s waits until there is such a volume', (_what, requested, given) => {
  cluster.have(volume('v', given), storageClass('fast'), claim('data', requested));
  expect(cluster.claim('data')).toBe('Pending');
  expect(cluster.why('data')).toMatch(/^FailedBinding: no persistent volumes available for this claim/);
  expect(cluster.events).toHaveLength(1);
  cluster.have(volume('w', { ...requested, selector: undefined }, { labels: { disk: 'ssd' } }));
  expect(cluster.claim('data')).toBe('Bound w');
});

test('a reserved volume waits for its claim, and is preferred to a smaller one', () => {
  const claimRef = { namespace: 'default', name: 'data' };
  cluster.have(volume('kept', { capacity: { storage: '9Gi' }, claimRef }), volume('smaller'));
  expect(cluster.volume('kept')).toBe('Available data');
  cluster.have(claim('data'));
  expect(cluster.claim('data')).toBe('Bound kept');
});

test('a reserved volume is bound to its claim regardless of the class, if it is large enough', () => {
  const reservedFor = (name: string) => ({ claimRef: { namespace: 'default', name } });
  const ofDefault = { storageClassName: 'standard' };
  cluster.have(storageClass('standard', { provisioner: localVolumeDriver, volumeBindingMode: 'WaitForFirstConsumer' }));
  cluster.have(
    volume('saved', reservedFor('data')),
    volume('tiny', { ...reservedFor('logs'), capacity: { storage: '1Mi' } }),
  );
  cluster.have(claim('data', ofDefault), claim('logs', ofDefault));
  expect([cluster.claim('data'), cluster.claim('logs')]).toEqual(['Bound saved', 'Pending']);
});

test('a claim that names its volume gets this one or none', () => {
  cluster.have(volume('a'), claim('data', { volumeName: 'b' }));
  expect(cluster.why('data')).toBe('FailedBinding: volume "b" not found');
  cluster.have(volume('b', { capacity: { storage: '1Mi' } }));
  expect(cluster.why('data')).toBe('VolumeMismatch: Cannot bind to requested volume "b": requested PV is too small');
  cluster.edit('persistentvolumes', 'b', ({ spec }) => ({ spec: { ...spec, capacity: { storage: '1Gi' } } }));
  cluster.settle();
  expect(cluster.claim('data')).toBe('Bound b');
  cluster.have(claim('late', { volumeName: 'b' }));
  expect(cluster.why('late')).toBe('FailedBinding: volume "b" already bound to a different claim.');
});

test('a WaitForFirstConsumer claim is not bound yet, unless a volume is reserved for it', () => {
  const waits = { volumeBindingMode: 'WaitForFirstConsumer' };
  const claimRef = { namespace: 'default', name: 'kept' };
  const spec = { storageClassName: 'local' };
  cluster.have(storageClass('local', waits), volume('a', spec), volume('b', { ...spec, claimRef }));
  cluster.have(claim('data', spec), claim('kept', spec));
  expect(cluster.why('data')).toBe('WaitForFirstConsumer: waiting for first consumer to be created before binding');
  expect(cluster.claim('kept')).toBe('Bound b');
});

test('claims are annotated for their external provisioner', () => {
  cluster.have(storageClass('disk', { provisioner: 'disk.example.com' }), claim('data', { storageClassName: 'disk' }));
  expect(cluster.at('persistentvolumeclaims', 'default/data').metadata.annotations).toMatchObject({
    'volume.kubernetes.io/storage-provisioner': 'disk.example.com',
  });
  expect(cluster.why('data')).toMatch(/^ExternalProvisioning: Waiting for a volume/);
});

test('a local volume cannot be provisioned before its node is known', () => {
  cluster.have(storageClass('early', { provisioner: localVolumeDriver }), claim('data', { storageClassName: 'early' }));
  expect(cluster.why('data')).toMatch(/volumeBindingMode of the class must be WaitForFirstConsumer, found Immediate$/);
});

test('a claim that named no class gets the default one as soon as there is one', () => {
  cluster.have(claim('data', { storageClassName: undefined }));
  expect(cluster.why('data')).toMatch(/no storage class is set$/);
  const annotations = { 'storageclass.kubernetes.io/is-default-class': 'true' };
  cluster.have({ ...storageClass('late'), metadata: { name: 'late', annotations } });
  expect(cluster.why('data')).toMatch(/class late does not provision volumes$/);
});

test('of several default classes the newest counts, and of those of one second the first by name', () => {
  const annotations = { 'storageclass.kubernetes.io/is-default-class': 'true' };
  const named = (name: string) => ({ ...storageClass(name), metadata: { name, annotations } });
  cluster.have(named('a'));
  cluster.advance(1_000);
  cluster.have(named('c'), named('b'), named('d'), claim('data', { storageClassName: undefined }));
  expect(cluster.why('data')).toMatch(/class b does not provision volumes$/);
});

test('a deleted claim is kept while a pod uses it, then its volume is released and retained', () => {
  cluster.have(volume('v'), claim('data'), using('data', 'n1'));
  cluster.delete('persistentvolumeclaims', 'default/data');
  cluster.settle();
  expect(cluster.claim('data')).toBe('Terminating v');
  expect(cluster.volume('v')).toBe('Bound data');
  cluster.delete('pods', 'default/p');
  cluster.finishDeletion('default/p');
  cluster.settle();
  expect(cluster.claim('data')).toBe('gone');
  expect(cluster.volume('v')).toBe('Released data');
  // A new claim of the name is another one: it must not find the data of the old.
  cluster.have(claim('data'));
  expect(cluster.claim('data')).toBe('Pending');
});

test('an unscheduled pod does not block the deletion of a claim', () => {
  cluster.have(claim('data'), using('data'));
  cluster.delete('persistentvolumeclaims', 'default/data');
  cluster.settle();
  expect(cluster.claim('data')).toBe('gone');
});

test('a deleted volume is kept while it is bound', () => {
  cluster.have(volume('v'), claim('data'));
  cluster.delete('persistentvolumes', 'v');
  cluster.settle();
  expect(cluster.volume('v')).toBe('Terminating data');
  cluster.delete('persistentvolumeclaims', 'default/data');
  cluster.settle();
  expect(cluster.volume('v')).toBe('gone');
});

test('a local volume is deleted with its claim, after the agent has removed the data', () => {
  cluster.have(node('n1'), localVolume('f'), claim('data'));
  expect(cluster.claim('data')).toBe('Bound f');
  cluster.delete('persistentvolumeclaims', 'default/data');
  cluster.settle();
  expect(cluster.volume('f')).toBe('Terminating data');
  expect(cluster.at('persistentvolumes', 'f').metadata.finalizers).toEqual([localVolumeFinalizer]);
});

test('a volume that is created again from a backup keeps its data although its claim is missing', () => {
  cluster.have(
    node('n1'),
    localVolume('f', { claimRef: { namespace: 'default', name: 'data', uid: 'of-the-backup' } }),
  );
  expect(cluster.volume('f')).toBe('Failed data');
});

test('the data of a local volume is kept with the policy Retain, even if its object is deleted', () => {
  cluster.have(node('n1'), localVolume('f', { persistentVolumeReclaimPolicy: 'Retain' }));
  cluster.delete('persistentvolumes', 'f');
  cluster.settle();
  expect(cluster.volume('f')).toBe('gone');
});

test('the local volumes of a removed node are not waited for indefinitely', () => {
  cluster.have(localVolume('f'));
  cluster.delete('persistentvolumes', 'f');
  cluster.settle();
  expect(cluster.volume('f')).toBe('Terminating');
  cluster.advance(60_000);
  cluster.loops.wakeDue();
  cluster.settle();
  expect(cluster.volume('f')).toBe('gone');
});

test('a deleted volume whose node does not remove the directory is finalized when that node is removed', () => {
  cluster.have(node('n1'), localVolume('f'));
  cluster.delete('persistentvolumes', 'f');
  cluster.settle();
  cluster.advance(3_600_000);
  cluster.loops.wakeDue();
  cluster.settle();
  expect(cluster.volume('f')).toBe('Terminating');
  cluster.delete('nodes', 'n1');
  cluster.settle();
  expect(cluster.volume('f')).toBe('gone');
});

test('a local volume is expanded when its claim requests more', () => {
  cluster.have(node('n1'), localVolume('f'), claim('data'));
  cluster.edit('persistentvolumeclaims', 'default/data', ({ spec }) => ({
    spec: { ...spec, resources: { requests: { storage: '3Gi' } } },
  }));
  cluster.settle();
  expect(cluster.at('persistentvolumes', 'f').spec).toMatchObject({ capacity: { storage: '3Gi' } });
  expect(cluster.at('persistentvolumeclaims', 'default/data').status).toMatchObject({ capacity: { storage: '3Gi' } });
  expect(cluster.events.at(-1)?.message).toBe('the volume was expanded from 1Gi to 3Gi');
});

describe('a bound claim reports what it waits for, since when, until when, and what happens next', () => {
  const waits = (): string | undefined =>
    cluster.at('persistentvolumeclaims', 'default/data').status?.conditions?.find(({ type }) => type === 'Waiting')
      ?.message;
  const silence = (status: string): void => {
    cluster.edit('nodes', 'n1', () => ({ status: { conditions: [{ type: 'Ready', status }] } }));
    cluster.settle();
  };
  const now = () => formatTime(cluster.now.wallMs);

  test('while the node with its data is unreachable, and after that node is removed', () => {
    cluster.have(node('n1'), localVolume('f'), claim('data'));
    expect(waits()).toBeUndefined();
    silence('Unknown');
    const since = now();
    cluster.advance(60_000);
    cluster.settle();
    expect(waits()).toBe(
      `for node n1, which stores the volume's data, since ${since}; there is no timeout: if the node is permanently lost, run \`berth node remove n1\`, and restore or delete the claim`,
    );
    silence('True');
    expect(waits()).toBeUndefined();
    cluster.delete('nodes', 'n1');
    cluster.settle();
    expect(waits()).toMatch(
      /was deleted or removed.*`berth token create --role agent`.*restore the claim from a backup/,
    );
  });

  test('while an unreachable node may still be writing to a volume that other nodes could use', () => {
    cluster.have(node('n1'), volume('v'), claim('data'), using('data', 'n1'));
    silence('Unknown');
    expect(waits()).toBe(
      `for node n1, where pod p may still be writing, since ${now()}; there is no timeout: if the node is permanently lost, \`berth node remove n1\` frees the claim`,
    );
    silence('True');
    expect(waits()).toBeUndefined();
  });

  test('while it is deleted and a pod uses it', () => {
    cluster.have(node('n1'), localVolume('f'), claim('data'), using('data', 'n1'));
    cluster.delete('persistentvolumeclaims', 'default/data');
    cluster.settle();
    expect(waits()).toBe(`for pod p to terminate, since ${now()}; then the claim is deleted, together with its data`);
  });
});

test('a claim that loses its volume says so, and gets no other', () => {
  cluster.have(volume('v'), claim('data'));
  cluster.edit('persistentvolumes', 'v', ({ metadata }) => ({ metadata: { ...metadata, finalizers: [] } }));
  cluster.delete('persistentvolumes', 'v');
  cluster.have(volume('w'));
  expect(cluster.claim('data')).toBe('Lost v');
  expect(cluster.events.at(-1)?.reason).toBe('ClaimLost');
});

test.each([
  ['Recycle', 'the reclaim policy Recycle is not supported: empty the volume, then remove its spec.claimRef'],
  ['Delete', 'no provisioner can delete a volume of this type: remove its data, then delete the volume'],
])('a released, manually created volume is not touched with the policy %s', (policy, message) => {
  cluster.have(volume('v', { persistentVolumeReclaimPolicy: policy }), claim('data'));
  cluster.delete('persistentvolumeclaims', 'default/data');
  cluster.settle();
  expect(cluster.at('persistentvolumes', 'v').status).toMatchObject({ phase: 'Failed', message });
});

test('a pod with an ephemeral volume gets a claim that it owns', () => {
  const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
  const template = { metadata: { labels: { of: 'p' } }, spec };
  cluster.have(pod('p', { spec: { volumes: [{ name: 'scratch', ephemeral: { volumeClaimTemplate: template } }] } }));
  const made = cluster.at('persistentvolumeclaims', 'default/p-scratch');
  expect(made).toMatchObject({ metadata: { labels: { of: 'p' } }, spec });
  expect(made.metadata.ownerReferences).toMatchObject([{ kind: 'Pod', name: 'p', controller: true }]);
});

test('a pod with two ephemeral volumes gets a claim from each template', () => {
  const sized = (storage: string) => ({ resources: { requests: { storage } } });
  const volumes = Object.entries({ a: '1Gi', b: '2Gi' }).map(([name, storage]) => ({
    name,
    ephemeral: { volumeClaimTemplate: { spec: sized(storage) } },
  }));
  cluster.have(pod('p', { spec: { volumes } }));
  expect(cluster.all('persistentvolumeclaims')).toMatchObject([
    { metadata: { name: 'p-a' }, spec: sized('1Gi') },
    { metadata: { name: 'p-b' }, spec: sized('2Gi') },
  ]);
});

test('a default class exists from the start, until a user deletes it', () => {
  cluster.create('namespaces', namespace('kube-system'));
  runTwice(cluster, defaultClassController, 'kube-system');
  expect(cluster.at('storageclasses.storage.k8s.io', 'standard')).toMatchObject({
    metadata: { annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' } },
    provisioner: localVolumeDriver,
    volumeBindingMode: 'WaitForFirstConsumer',
  });
  cluster.delete('storageclasses.storage.k8s.io', 'standard');
  expect(runTwice(cluster, defaultClassController, 'kube-system').writes).toEqual([]);
});

test('a default class that a user has created stays the default', () => {
  const annotations = { 'storageclass.kubernetes.io/is-default-class': 'true' };
  cluster.have({ ...storageClass('mine'), metadata: { name: 'mine', annotations } });
  cluster.create('namespaces', namespace('kube-system'));
  runTwice(cluster, defaultClassController, 'kube-system');
  expect(cluster.at('storageclasses.storage.k8s.io', 'standard').metadata.annotations).toMatchObject({
    'storageclass.kubernetes.io/is-default-class': 'false',
  });
});

test.each<[string, object, object]>([
  ['is too small', { capacity: { storage: '1023Mi' } }, {}],
  ['is of another class', { storageClassName: 'fast' }, {}],
  ['is a block device', { volumeMode: 'Block' }, {}],
  ['lacks one of the access modes', { accessModes: ['ReadWriteOnce'] }, {}],
  ['has other labels', {}, { labels: { tier: 'silver' } }],
  [
    'is reserved for a claim of the same name in another namespace',
    { claimRef: { namespace: 'shop', name: 'data' } },
    {},
  ],
  ['is being deleted', {}, { finalizers: [volumeFinalizer, 'example.com/hold'] }],
])('a claim skips a volume that %s, and takes a larger one', (what, spec, metadata) => {
  const accessModes = ['ReadWriteOnce', 'ReadOnlyMany'];
  const labels = { tier: 'gold' };
  cluster.have(
    volume('unfit', { accessModes, ...spec }, { labels, ...metadata }),
    volume('larger', { accessModes, capacity: { storage: '2Gi' } }, { labels }),
  );
  if (what === 'is being deleted') cluster.delete('persistentvolumes', 'unfit');
  cluster.have(claim('data', { accessModes, selector: { matchLabels: labels } }));
  expect(cluster.claim('data')).toBe('Bound larger');
});
