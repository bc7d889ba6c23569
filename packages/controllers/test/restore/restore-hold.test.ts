import { oneOffLabel } from '@berth/api';
import { objectsWrittenAnnotation } from '@berth/api/backup';
import { expect, test } from 'vitest';
import { restoreHold } from '../../src/restore/restore-hold.ts';
import { GivenCluster } from '../support/given-cluster.ts';
import { RestoringCluster } from '../support/restoring-cluster.ts';

const restores = 'restores.berth.dev';
const both = ['data', 'log'];

function begin(cluster: RestoringCluster, name: string, listed = both): RestoringCluster {
  const claims = listed.map((claim) => ({ name: claim, source: cluster.source(claim, name) }));
  const objects = { backup: name, target: 't', namespace: 'default' };
  cluster.create(restores, { metadata: { namespace: 'default', name }, spec: { claims, objects } });
  cluster.run();
  return cluster;
}

function writeObjects(cluster: RestoringCluster, name: string): void {
  cluster.annotate(restores, `default/${name}`, { [objectsWrittenAnnotation]: 'true' });
  cluster.run();
}

test('the volumes stay locked until the objects are written, even if the Restore is deleted', () => {
  const cluster = begin(new RestoringCluster(), 'saved');
  cluster.delete(restores, 'default/saved');
  cluster.run();
  expect([cluster.locked(), cluster.starts]).toEqual([both, ['present present']]);
  writeObjects(cluster, 'saved');
  expect(cluster.starts.at(-1)).toBe('saved saved');
});

test('they stay locked while a pod of a deleted revision runs', () => {
  const cluster = begin(new RestoringCluster(), 'saved');
  const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'bad', uid: 'bad', controller: true }];
  cluster.create('pods', {
    metadata: { namespace: 'default', name: 'web', ownerReferences },
    spec: { containers: [] },
  });
  writeObjects(cluster, 'saved');
  expect([cluster.locked(), cluster.status()?.message]).toEqual([both, 'stopping what is not in the backup: web']);
});

test('a one-off pod is deleted before the volumes are unlocked', () => {
  const cluster = begin(new RestoringCluster(), 'saved');
  cluster.create('pods', {
    metadata: { namespace: 'default', name: 'run', labels: { [oneOffLabel]: 'true' } },
    spec: { containers: [] },
  });
  writeObjects(cluster, 'saved');
  expect(cluster.all('pods').map(({ metadata }) => metadata.name)).not.toContain('run');
  expect(cluster.locked()).toEqual([]);
});

test('another backup takes over from an interrupted restore only when it is staged', () => {
  const cluster = begin(new RestoringCluster(), 'saved');
  cluster.failing.add('stage log');
  begin(cluster, 'damaged');
  cluster.failing.clear();
  cluster.run();
  expect([cluster.status('damaged')?.phase, cluster.status()?.phase, cluster.locked()]).toEqual([
    'Failed',
    'Committing',
    both,
  ]);
  writeObjects(begin(cluster, 'older'), 'older');
  expect([cluster.status()?.phase, cluster.starts]).toEqual(['Failed', ['present present', 'older older']]);
});

test.each(['completed', 'deleted'])('other Restores wait until one without claims is %s', (end) => {
  const cluster = begin(new RestoringCluster(), 'holder', []);
  cluster.start();
  cluster.run();
  expect([cluster.locked(), cluster.status()?.message]).toEqual([both, 'waiting for the restore holder']);
  if (end === 'completed') writeObjects(cluster, 'holder');
  else cluster.delete(restores, 'default/holder');
  cluster.run();
  expect(cluster.starts.at(-1)).toBe('saved saved');
});

test('the rollback of a stack waits for its release', () => {
  const rollback = { metadata: {}, spec: { claims: [], objects: { stack: 'shop' } } };
  expect(restoreHold(rollback as never, 1, new GivenCluster())?.message).toBe('waiting for the objects of the release');
});
