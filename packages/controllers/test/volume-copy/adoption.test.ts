import { localVolumeLocation, moveToAnnotation, resources, volumeHistoryOf, withVolumeHistory } from '@berth/api';
import { expect, test } from 'vitest';
import { adoptionController } from '../../src/volume-copy/adoption-controller.ts';
import { deleted, GivenCluster, type GivenVolume, type Parts } from '../support/given-cluster.ts';

const present = { nodeName: 'a', directory: 'data' };
const adoption = { nodeName: 'b', directory: 'copy' };
const conflict = { generation: 5 };

/** The result of one plan for the volume `data`. */
function planned(history: object, pod?: Parts, given: GivenVolume = {}) {
  const cluster = new GivenCluster();
  cluster.addVolume('data', given);
  cluster.addVolume('other', { claim: null, spec: { claimRef: { namespace: 'default', name: 'data', uid: 'data' } } });
  cluster.edit('persistentvolumes', 'data', (volume) => withVolumeHistory(volume, { generation: 1, ...history }));
  if (pod !== undefined) cluster.addPod('db', pod, ['data']);
  const plan = adoptionController.reconcile(cluster, 'data', cluster.now);
  cluster.apply(plan);
  const volume = cluster.volume() ?? expect.unreachable();
  return {
    writes: plan.writes.map(({ kind }) => kind),
    location: localVolumeLocation(volume),
    history: volumeHistoryOf(volume),
    copies: cluster.copies(),
    claim: cluster.of(resources.persistentVolumeClaims).get('default/data'),
  };
}

test.each<[string, ...Parameters<typeof planned>]>([
  ['without a conflict or an adoption', {}, {}],
  ['until a directory is chosen', { conflict }],
  ['while a pod is terminating', { adoption }, { metadata: deleted }],
  ['without a claim', { adoption }, undefined, { claim: null }],
  ['if the claim has another volume', { adoption }, {}, { claim: { spec: { volumeName: 'other' } } }],
])('nothing changes %s', (_title, ...given) => {
  expect(planned(...given).writes).toEqual([]);
});

test('nothing is planned for a deleted volume', () => {
  const cluster = new GivenCluster();
  expect(adoptionController.reconcile(cluster, 'data', cluster.now)).toEqual({ writes: [] });
});

test('only a pod that has a node is stopped before the switch', () => {
  expect(planned({ adoption }, {})).toMatchObject({ writes: ['delete'], location: present });
  expect(planned({ adoption }, { spec: { nodeName: undefined } }).location).toEqual(adoption);
});

test('an adoption on a removed node is dropped, and the conflict stays', () => {
  const { history, location } = planned({ conflict, adoption: { ...adoption, nodeName: 'gone' } });
  expect([history, location]).toEqual([{ generation: 1, conflict }, present]);
});

test('the copies are discarded, except the adopted one', () => {
  const standby = { nodeName: 'b', spare: 'spare', complete: { directory: 'copy', asOfMs: 0 } };
  const { copies } = planned({ adoption }, undefined, { copies: { standby } });
  expect(copies).toEqual({ obsolete: [{ nodeName: 'b', directory: 'spare' }] });
});

test('the complete standby copy stays as an orphan, because it may be the only one with the latest data', () => {
  const standby = { nodeName: 'b', spare: 'copy', complete: { directory: 'latest', asOfMs: 0 } };
  expect(planned({ adoption }, undefined, { copies: { standby } }).copies).toEqual({});
});

test.each([true, false])('the previous directory expires only after the adoption of a restore: %s', (isRestore) => {
  const { history } = planned({ adoption: { ...adoption, isRestore } });
  expect(history).toMatchObject({ isCopy: false, former: [{ ...present, isReplaced: isRestore }] });
});

test('an adoption on another node ends the request for a move', () => {
  const metadata = { annotations: { [moveToAnnotation]: 'b' } };
  const { claim } = planned({ adoption }, undefined, { claim: { metadata } });
  expect(claim?.status?.conditions).toMatchObject([{ reason: 'Superseded' }]);
});
