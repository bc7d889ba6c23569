import {
  directoryCreatedAnnotation,
  localVolumeDriver,
  localVolumeLocation,
  type PersistentVolume,
  resources,
  type Stored,
  volumePlacementAnnotation,
} from '@berth/api';
import { localRestoreSource, type Restore } from '@berth/api/backup';
import { expect, test } from 'vitest';
import { node } from '../../../../test/support/controllers/fixtures.ts';
import { planRestore } from '../../src/restore/restore-steps.ts';
import { claim, storageClass } from '../support/claims.ts';
import { GivenCluster } from '../support/given-cluster.ts';

const placed = (placement: object) => ({ annotations: { [volumePlacementAnnotation]: JSON.stringify(placement) } });
const needs = (disk: string) => ({ requirements: [{ key: 'disk', operator: 'In', values: [disk] }] });

test.each<[string, object, object, RegExp]>([
  ['without constraints', {}, {}, /^a$/],
  ['with a node', { node: 'c' }, {}, /^c$/],
  ['of a group', { group: 'db' }, {}, /^b$/],
  ['whose pod has another claim', {}, { placedWith: ['wal'] }, /^b$/],
  ['whose group needs a label', needs('ssd'), {}, /^c$/],
  ['whose pod needs a label', {}, { needs: needs('ssd') }, /^c$/],
  ['that fits no node', needs('tape'), {}, /no node has the labels/],
  ['that was created again', {}, { replaces: 'earlier' }, /no data was changed/],
])('an upload into a claim %s', (_what, placement, fields: { name?: string }, expected) => {
  const cluster = new GivenCluster();
  cluster.create('nodes', { ...node('c'), metadata: { name: 'c', labels: { disk: 'ssd' } } });
  cluster.create(
    resources.storageClasses.resource,
    storageClass('local', { provisioner: localVolumeDriver, volumeBindingMode: 'WaitForFirstConsumer' }),
  );
  cluster.addVolume('wal', { nodeName: 'b', claim: { metadata: placed({ group: 'db' }) } });
  const { uid } = cluster.create(
    'persistentvolumeclaims',
    claim('data', { storageClassName: 'local' }, placed(placement)),
  ).metadata;
  const source = localRestoreSource({ kind: 'upload' }, { id: 'own', replaces: uid, ...fields });
  const restore = { metadata: { namespace: 'default' }, spec: { claims: [{ name: fields.name ?? 'data', source }] } };
  const [write] = planRestore(restore as object as Stored<Restore>, cluster, cluster.now).writes;
  const { object } = write as object as { readonly object: PersistentVolume };
  expect(localVolumeLocation(object)?.nodeName ?? object.status?.message).toMatch(expected);
});

const made = { [directoryCreatedAnnotation]: 'yes' };
test.each<[string, object, object, string | undefined]>([
  ['an upload names the data that it replaces', made, {}, 'data'],
  ['an upload into a new volume replaces no data', {}, {}, undefined],
  ['a restore from a backup keeps the status that earlier servers know', made, { local: undefined }, undefined],
])('%s', (_what, annotations, fields, replaced) => {
  const cluster = new GivenCluster();
  cluster.addVolume('data', { annotations });
  const upload = JSON.parse(localRestoreSource({ kind: 'upload' }, { id: 'own', replaces: 'data' }));
  const claims = [{ name: 'data', source: JSON.stringify({ ...upload, ...fields }) }];
  const restore = { metadata: { namespace: 'default' }, spec: { claims } } as object as Stored<Restore>;
  const { object } = planRestore(restore, cluster, cluster.now).writes.at(-1) as object as { readonly object: Restore };
  expect([object.status?.phase, object.status?.claims?.[0]?.replaced]).toEqual(['Staging', replaced]);
});

test.each<[string, object, number]>([
  ['an import makes the next deploy run the completed Job of its stack again', {}, 0],
  ['a restore from a backup leaves that Job, which may belong to its data', { local: undefined }, 1],
])('%s', (_what, fields, parallelism) => {
  const cluster = new GivenCluster();
  const labels = { 'berth.dev/stack': 'shop' };
  cluster.addVolume('data', { claim: { metadata: { labels } } });
  cluster.create('jobs.batch', {
    metadata: { name: 'migrate', namespace: 'default', labels },
    spec: { parallelism: 1, template: {} },
    status: { completionTime: '2027-01-01T00:00:00Z' },
  });
  const upload = JSON.parse(localRestoreSource({ kind: 'upload' }, { id: 'own', replaces: 'data' }));
  const restore = {
    metadata: { namespace: 'default' },
    spec: { claims: [{ name: 'data', source: JSON.stringify({ ...upload, ...fields }) }] },
    status: { phase: 'Committing', claims: [{ name: 'data', nodeName: 'a', directory: 'data', step: 'Committed' }] },
  } as object as Stored<Restore>;
  // A new leader finds nothing left to do once the volume is unlocked, so the Job comes first.
  cluster.apply({ writes: planRestore(restore, cluster, cluster.now).writes.slice(0, 1) });
  expect(cluster.at('jobs.batch', 'default/migrate').spec).toMatchObject({ parallelism });
});
