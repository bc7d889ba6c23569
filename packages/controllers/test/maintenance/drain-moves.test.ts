import { claimFinalizer, resources, withVolumeHistory } from '@berth/api';
import { expect, test } from 'vitest';
import { Loops } from '../../../../test/support/controllers/loops.ts';
import { nodeMaintenanceController } from '../../src/index.ts';
import { moves } from '../../src/maintenance/drain-moves.ts';
import { CopyingCluster } from '../support/copying-cluster.ts';
import { GivenCluster } from '../support/given-cluster.ts';

const { nodeMaintenances } = resources;

function drainWithVolumes() {
  const cluster = new CopyingCluster(['data', 'wal']);
  cluster.run(2);
  const loops = new Loops(cluster, [nodeMaintenanceController]);
  const spec = { nodeName: 'a1', requester: 'User', action: 'Drain', drain: { moveVolumes: true } };
  cluster.create(nodeMaintenances.resource, { metadata: { name: 'drain' }, spec });
  const run = (seconds: number): void => {
    for (let second = 0; second < seconds; second++) {
      loops.wakeDue();
      loops.settle();
      cluster.run(1);
    }
  };
  return { cluster, loops, run, status: () => cluster.of(nodeMaintenances).get('drain')?.status };
}

test('an admitted drain does nothing before its node is cordoned', () => {
  const { cluster } = drainWithVolumes();
  const planOf = (key: string) => nodeMaintenanceController.reconcile(cluster, key, cluster.now);
  cluster.apply(planOf('slots'));
  expect(planOf('drain/drain').writes).toEqual([]);
  cluster.apply(planOf('cordon/a1'));
  expect(planOf('drain/drain').writes).not.toEqual([]);
});

test('a drain moves the volumes, and then plans nothing', () => {
  const { cluster, loops, run, status } = drainWithVolumes();
  run(30);
  expect(status()).toMatchObject({ phase: 'Drained', claims: [{ state: 'Moved' }, { state: 'Moved' }] });
  expect([cluster.nodeOf('data'), cluster.nodeOf('wal'), loops.resyncWrites()]).toEqual(['a2', 'a2', []]);
});

test('the pod keeps running while its volume is copied, and after the move is cancelled', () => {
  const { cluster, run, status } = drainWithVolumes();
  const pod = cluster.at('pods', 'default/db');
  cluster.failing = 'first';
  run(10);
  expect(status()).toMatchObject({ phase: 'Draining', claims: [{ state: 'Moving' }, { state: 'Pending' }] });
  cluster.annotate({ 'move-from': undefined });
  cluster.failing = undefined;
  run(30);
  expect(status()).toMatchObject({ phase: 'Failed', message: 'claim default/data: the request was cancelled' });
  expect(cluster.at('pods', 'default/db')).toEqual(pod);
});

test('a volume whose pod a budget protects moves after the others', () => {
  const { cluster, run, status } = drainWithVolumes();
  const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }];
  cluster.edit('pods', 'default/db', ({ spec }) => ({ spec: { ...spec, volumes } }));
  cluster.create('poddisruptionbudgets.policy', {
    metadata: { name: 'primary', namespace: 'default' },
    spec: { minAvailable: 1, selector: { matchLabels: { app: 'db' } } },
  });
  cluster.failing = 'first';
  run(5);
  expect(status()?.claims).toMatchObject([
    { name: 'data', state: 'Pending' },
    { name: 'wal', state: 'Moving' },
  ]);
});

test('a deleted claim that a pod still uses fails the drain before that pod is evicted', () => {
  const { cluster, run, status } = drainWithVolumes();
  const pod = cluster.at('pods', 'default/db');
  cluster.edit('persistentvolumeclaims', 'default/wal', ({ metadata }) => ({
    metadata: { ...metadata, deletionTimestamp: metadata.creationTimestamp, finalizers: [claimFinalizer] },
  }));
  run(30);
  expect(status()).toMatchObject({ phase: 'Failed', message: expect.stringContaining('berth restore pvc/wal') });
  expect(cluster.at('pods', 'default/db')).toEqual(pod);
});

test.each<[string, string, readonly (readonly [string, string])[], string]>([
  ['was restored on another node', 'b', [['a', 'restore']], 'failed'],
  [
    'has returned after an earlier restore',
    'a',
    [
      ['a', 'restore'],
      ['b', 'move'],
    ],
    'moving',
  ],
  [
    'has moved after an earlier restore',
    'b',
    [
      ['a', 'restore'],
      ['b', 'move'],
      ['a', 'move'],
    ],
    'done',
  ],
  [
    'has moved, and was then restored elsewhere',
    'c',
    [
      ['a', 'move'],
      ['b', 'restore'],
    ],
    'done',
  ],
])('only the last departure from the drained node counts: a volume that %s', (_title, nodeName, departures, kind) => {
  const cluster = new GivenCluster();
  cluster.addVolume('data', { nodeName });
  const former = departures.map(([from, cause], generation) => ({
    nodeName: from,
    directory: 'old',
    generation,
    request: { kind: cause },
  }));
  cluster.edit('persistentvolumes', 'data', (volume) => withVolumeHistory(volume, { generation: 9, former } as never));
  const maintenance = {
    metadata: { name: 'drain' },
    spec: { nodeName: 'a', action: 'Drain', drain: { moveVolumes: true } },
    status: { phase: 'Draining', claims: [{ namespace: 'default', name: 'data', state: 'Pending' }] },
  };
  expect(moves(maintenance as never, cluster, cluster.now).kind).toBe(kind);
});
