import { resources } from '@berth/api';
import { expect, test } from 'vitest';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { claimsToBackUp, sharingPods } from '../../src/backup/backup-claims.ts';

const claims = ['data-db-0', 'data-db-1', 'wal-db-0', 'wal-db-1'];
const volumes = ['data-db-0', 'wal-db-0'].map((name) => ({ name, persistentVolumeClaim: { claimName: name } }));
const template = { spec: { containers: [], volumes } };

/** The claims that are captured together, in a namespace with one object. */
function groupsWith(resource: string, object: object, claimMetadata: object = {}): readonly string[] {
  const cluster = new FakeCluster();
  for (const name of claims) {
    const claim = cluster.create('persistentvolumeclaims', {
      metadata: { name, namespace: 'shop', ...claimMetadata },
      spec: { volumeName: name },
    });
    const csi = { driver: 'folder.berth.dev', volumeHandle: name, volumeAttributes: { node: 'n1' } };
    cluster.create('persistentvolumes', {
      metadata: { name, annotations: { 'folder.berth.dev/made': '2026-01-01T00:00:00Z' } },
      spec: { claimRef: { uid: claim.metadata.uid }, csi },
    });
  }
  cluster.create(resource, { metadata: { name: 'db', namespace: 'shop' }, ...object });
  return sharingPods(cluster, claimsToBackUp(cluster, 'shop'))
    .filter(({ length }) => length > 1)
    .map((group) => group.map(({ claim }) => claim.metadata.name).join(' '));
}

test('the claims of an evicted pod are captured together, but not those of a completed one', () => {
  expect(groupsWith('pods', { ...template, status: { phase: 'Failed' } })).toEqual(['data-db-0 wal-db-0']);
  expect(groupsWith('pods', { ...template, status: { phase: 'Succeeded' } })).toEqual([]);
});

test.each([resources.deployments, resources.statefulSets])(
  'the claims in the template of a $kind without a pod are captured together',
  ({ resource }) => {
    expect(groupsWith(resource, { spec: { template } })).toEqual(['data-db-0 wal-db-0']);
  },
);

test('the claims of each ordinal are captured together while its pod is absent', () => {
  const volumeClaimTemplates = ['data', 'wal'].map((name) => ({ metadata: { name } }));
  const spec = { template: { spec: { containers: [] } }, volumeClaimTemplates };
  expect(groupsWith(resources.statefulSets.resource, { spec })).toEqual(['data-db-0 wal-db-0', 'data-db-1 wal-db-1']);
});

test('deleted claims are captured only while a pod keeps using them', () => {
  const deleted = { deletionTimestamp: '2026-01-01T00:00:00Z', finalizers: ['kubernetes.io/pvc-protection'] };
  const spec = { ...template.spec, nodeName: 'n1' };
  const metadata = { name: 'db', namespace: 'shop', ...deleted };
  expect(groupsWith('pods', { spec }, deleted)).toEqual(['data-db-0 wal-db-0']);
  for (const pod of [template, { spec, metadata }, { spec, status: { phase: 'Failed' } }])
    expect(groupsWith('pods', pod, deleted)).toEqual([]);
});
