import { isDisposable, resources, volumeFinalizer } from '@berth/api';
import { type CloneRecord, cloneRecordOf, withCloneRecord } from '@berth/api/volume-copy';
import { describe, expect, test } from 'vitest';
import { copyNamespaceObject } from '../../../../test/support/copy-namespace.ts';
import { provisionedBy } from '../../src/volume/local-provisioning.ts';
import { volumeController } from '../../src/volume/volume-controller.ts';
import { copyCleanupController } from '../../src/volume-copy/copy-cleanup-controller.ts';
import { deleted, GivenCluster, type GivenVolume } from '../support/given-cluster.ts';

function reconciled(given: GivenVolume, controller = volumeController) {
  const cluster = new GivenCluster();
  cluster.connect('a');
  cluster.addVolume('data', { ...given, metadata: { finalizers: [volumeFinalizer], ...given.metadata } });
  const plan = controller.reconcile(cluster, 'data', cluster.now);
  cluster.apply(plan);
  return { cluster, plan, volume: cluster.volume() };
}

const retain = { persistentVolumeReclaimPolicy: 'Retain' };
const provisioned = { [provisionedBy]: 'example.com' };
const automatic = { 'pv.kubernetes.io/bound-by-controller': 'yes' };
const boundElsewhere = { spec: { volumeName: 'other' } };

test.each<[string, string, GivenVolume]>([
  ['whose claim was created again', 'Released and deleted', { claim: { metadata: { uid: 'new' } } }],
  ['that was released earlier', 'Released and deleted', { claim: null, status: { phase: 'Released' } }],
  ['that is reserved for a future claim', 'Available', { claim: null, spec: { claimRef: { name: 'data', uid: '' } } }],
  [
    'that a user reserved for a claim with another volume',
    'Available',
    { claim: boundElsewhere, annotations: provisioned },
  ],
  [
    'that was provisioned for a claim with another volume',
    'Released and deleted',
    { claim: boundElsewhere, annotations: { ...automatic, ...provisioned } },
  ],
  [
    'of another provisioner, without a claim,',
    'Released',
    { claim: null, annotations: provisioned, spec: { csi: undefined } },
  ],
  ['of a CSI driver, without a claim,', 'Released', { claim: null, spec: { csi: { driver: 'example.com' } } }],
])('a volume %s is %s', (_what, expected, given) => {
  const { volume } = reconciled(given);
  expect(`${volume?.status?.phase}${volume?.metadata.deletionTimestamp ? ' and deleted' : ''}`).toBe(expected);
});

test('a manually created volume is unbound, and not deleted, if its claim got another volume', () => {
  const { plan, volume } = reconciled({ claim: boundElsewhere, annotations: automatic });
  expect([plan.writes.map(({ kind }) => kind), volume?.spec?.claimRef]).toEqual([['update'], undefined]);
});

test('a volume gets the protection finalizer, and keeps its others', () => {
  expect(reconciled({ metadata: { finalizers: ['own'] } }).volume?.metadata.finalizers).toEqual([
    'own',
    volumeFinalizer,
  ]);
});

test('a deleted volume stays only while its claim is bound to it', () => {
  expect(reconciled({ metadata: deleted }).volume).toBeDefined();
  expect(reconciled({ metadata: deleted, claim: boundElsewhere }).volume).toBeUndefined();
});

describe('a clone', () => {
  const clone = (state: string, phase: string): GivenVolume => {
    const record = { id: '1', nodeName: 'a', task: {}, outcome: { state } } as CloneRecord;
    const { metadata } = withCloneRecord({ apiVersion: 'v1', kind: 'PersistentVolume', metadata: {} }, record);
    return { metadata, spec: retain, status: { phase } };
  };

  test.each([
    ['done', 'Bound', undefined],
    ['done', 'Pending', '1'],
    ['failed', 'Bound', '1'],
  ])('keeps its record until it is filled and bound: %s, %s', (state, phase, id) => {
    expect(cloneRecordOf(reconciled(clone(state, phase)).cluster.at('persistentvolumes', 'data'))?.id).toBe(id);
  });

  test.each([
    ['failed', 'Pending', 'Delete'],
    ['done', 'Pending', 'Retain'],
    ['failed', 'Bound', 'Retain'],
  ])('without a claim is retained if it was filled or bound: %s, %s', (state, phase, policy) => {
    expect(reconciled({ ...clone(state, phase), claim: null }).volume?.spec?.persistentVolumeReclaimPolicy).toBe(
      policy,
    );
  });
});

describe('the copies of a volume', () => {
  const copies = { standby: { nodeName: 'b', spare: 'spare', complete: { directory: 'copy' } } };
  const cleaned = (given: GivenVolume) => reconciled(given, copyCleanupController);

  test('stay while its claim exists', () => {
    const { cluster, plan } = cleaned({ copies });
    expect(plan).toEqual({ writes: [] });
    expect(copyCleanupController.reconcile(cluster, 'missing', cluster.now)).toEqual({ writes: [] });
  });

  test.each<[GivenVolume, readonly string[]]>([
    [{ spec: retain, nodeName: 'lost' }, ['spare']],
    [{ spec: retain, nodeName: 'b' }, ['spare']],
    [{ spec: retain }, ['spare', 'copy']],
    [{ nodeName: 'lost' }, ['spare']],
    [{}, ['spare', 'copy']],
  ])('are discarded with its claim, except the last copy of its data: %j', (given, directories) => {
    const obsolete = directories.map((directory) => ({ nodeName: 'b', directory }));
    expect(cleaned({ ...given, copies, claim: null }).cluster.copies()).toEqual({ obsolete });
  });

  test('that are obsolete stay on record until their node is removed', () => {
    const [present, gone] = ['b', 'removed'].map((nodeName) => ({ nodeName, directory: 'old' }));
    expect(cleaned({ copies: { obsolete: [present] }, claim: null }).plan).toEqual({
      writes: [],
      requeueAfterMs: 10_000,
    });
    expect(cleaned({ copies: { obsolete: [present, gone] } }).cluster.copies()).toEqual({ obsolete: [present] });
  });
});

test.each([
  ['for a claim of a copy is deleted despite its policy', 'pvc-1', 'copy-1', true],
  ['for another claim, and bound by a copy, stays', 'pvc-2', 'copy-1', false],
  ['for a claim of production stays', 'pvc-1', 'default', false],
])('a retained volume that was provisioned %s', (_what, name, namespace, isDeleted) => {
  const cluster = new GivenCluster();
  cluster.create('namespaces', { ...copyNamespaceObject() });
  const spec = { ...retain, claimRef: { namespace, name: 'data', uid: '1' } };
  cluster.addVolume(name, {
    claim: null,
    spec,
    metadata: { finalizers: [volumeFinalizer] },
    status: { phase: 'Pending' },
  });
  for (let round = 0; round < 2; round += 1) cluster.apply(volumeController.reconcile(cluster, name, cluster.now));
  const volume = cluster.of(resources.persistentVolumes).get(name) ?? expect.unreachable();
  expect([isDisposable(volume), volume.metadata.deletionTimestamp !== undefined]).toEqual([isDeleted, isDeleted]);
  // An administrator binds it to another claim.
  expect(isDisposable({ ...volume, spec: { claimRef: { uid: '3' } } })).toBe(false);
  expect(isDisposable({ ...volume, spec: {} })).toBe(false);
});
