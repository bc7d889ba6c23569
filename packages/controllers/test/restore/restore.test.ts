import { directoryRoles, type PersistentVolume, resources, withVolumeHistory } from '@berth/api';
import { restoredAnnotation, restoreFromAnnotation, restoringAnnotation } from '@berth/api/backup';
import { withVolumeCopies } from '@berth/api/volume-copy';
import { beforeEach, describe, expect, test } from 'vitest';
import { restoreController } from '../../src/restore/restore-controller.ts';
import { newLocalVolume } from '../../src/volume/local-provisioning.ts';
import { RestoringCluster } from '../support/restoring-cluster.ts';

const restores = resources.restores.resource;
const unchanged = ['present present'];
const replaced = ['present present', 'saved saved'];
let cluster: RestoringCluster;

beforeEach(() => {
  cluster = new RestoringCluster();
});

const contents = (): string => cluster.contents();

function setMoving(name: string, isMoving: boolean): void {
  const move = {
    phase: 'Verifying',
    target: { nodeName: 'b', directory: 'd' },
    attempt: { id: 'm', startedMs: 0 },
    startedMs: 0,
  };
  cluster.edit('persistentvolumes', name, (volume) => withVolumeCopies(volume, (isMoving ? { move } : {}) as never));
}

describe('a Restore', () => {
  test('restarts the pod once with all its claims replaced, and then plans nothing', () => {
    cluster.start();
    cluster.run();
    expect([cluster.starts, cluster.status()?.phase]).toEqual([replaced, 'Completed']);
    expect(cluster.at('persistentvolumeclaims', 'default/data').metadata.annotations).toEqual({});
    expect(restoreController.reconcile(cluster, 'default', cluster.now).writes).toEqual([]);
  });

  test('changes nothing if one claim cannot be staged', () => {
    cluster.stalled.add('stage log');
    cluster.start();
    cluster.run();
    cluster.stalled.clear();
    cluster.failing.add('stage log');
    cluster.run();
    expect([cluster.starts, cluster.locked(), cluster.staged.size]).toEqual([unchanged, [], 0]);
    expect(cluster.status()).toMatchObject({
      phase: 'Failed',
      message: 'no data was changed, because claim log cannot be restored: node a: the disk is full',
    });
  });

  test('is reconciled when a node becomes unreachable or is removed, but not for its other changes', () => {
    cluster.stalled.add('stage log');
    cluster.start();
    cluster.run();
    const watch = restoreController.watches.find(({ resource }) => resource === 'nodes') ?? expect.unreachable();
    const node = (status: string) => ({
      ...cluster.at('nodes', 'a'),
      status: { conditions: [{ type: 'Ready', status }] },
    });
    const keys = [node('Unknown'), undefined, node('False')].map((other) =>
      watch.keys(node('True'), cluster, 'nodes', other),
    );
    expect(keys).toEqual([['default'], ['default'], []]);
  });

  test('replaces all claims or none, whenever it is deleted', () => {
    const results = new Set<string>();
    for (let seconds = 0; seconds < 35; seconds += 1) {
      cluster = new RestoringCluster();
      cluster.start();
      cluster.run(seconds);
      cluster.delete(restores, 'default/saved');
      cluster.run(40);
      expect([cluster.locked(), cluster.all(restores), cluster.staged.size]).toEqual([[], [], 0]);
      for (const found of [...cluster.starts, contents()]) results.add(found);
    }
    expect([...results]).toEqual(replaced);
  });

  test.each([
    [
      'its annotation is removed',
      () => cluster.annotate('persistentvolumeclaims', 'default/log', { [restoreFromAnnotation]: undefined }),
    ],
    [
      'a claim is deleted',
      () =>
        cluster.edit('persistentvolumeclaims', 'default/log', ({ metadata }) => ({
          metadata: { ...metadata, finalizers: ['f'], deletionTimestamp: metadata.creationTimestamp },
        })),
    ],
    ['a volume starts to move', () => setMoving('log', true)],
  ])('waits for a pod that has mounted a volume without starting, and fails if %s', (_title, disturb) => {
    cluster.editStatus('pods', 'default/db', { phase: 'Pending', containerStatuses: [] });
    cluster.podsStop = false;
    cluster.start();
    cluster.run();
    expect(cluster.status()).toMatchObject({ phase: 'Stopping', message: 'stopping the pods db' });
    disturb();
    cluster.podsStop = true;
    cluster.run();
    expect([contents(), cluster.status()?.phase, cluster.locked()]).toEqual([...unchanged, 'Failed', []]);
  });

  test('fails if its volume turns out to be outdated, and does not replace the adopted data', () => {
    cluster.stalled.add('stage log');
    cluster.start();
    cluster.run();
    cluster.stalled.clear();
    for (const history of [{ generation: 0, conflict: { generation: 1 } }, { generation: 2 }]) {
      cluster.edit('persistentvolumes', 'log', (volume) => withVolumeHistory(volume, history));
      cluster.run();
    }
    expect([contents(), cluster.status()?.phase, cluster.locked()]).toEqual([...unchanged, 'Failed', []]);
    expect(cluster.status()?.message).toContain('may not have its latest data');
  });

  test('waits for a move, and restores into the new directory', () => {
    setMoving('log', true);
    cluster.start();
    cluster.run();
    expect([cluster.locked(), cluster.status()?.message]).toEqual([[], expect.stringContaining('moving to node b')]);
    cluster.relocate('log', 'moved');
    setMoving('log', false);
    cluster.run();
    expect([contents(), cluster.disk.get('log')]).toEqual(['saved saved', 'present']);
  });

  test('waits for an earlier one of the same claims', () => {
    cluster.stalled.add('stage log');
    cluster.start();
    cluster.run();
    cluster.start('other');
    cluster.run();
    expect(cluster.status('other')?.message).toBe('waiting for the restore saved');
    cluster.stalled.clear();
    cluster.run(90);
    expect(cluster.starts).toEqual([...replaced, 'other other']);
  });
});

describe('after one of two commits has failed', () => {
  beforeEach(() => {
    cluster.failing.add('commit log');
    cluster.start();
    cluster.run();
  });

  test('both volumes stay locked until a retry succeeds', () => {
    expect([contents(), cluster.locked()]).toEqual(['saved missing', ['data', 'log']]);
    expect(cluster.status()?.message).toContain('log: the restore failed and will be tried again');
    cluster.failing.clear();
    cluster.run();
    expect(cluster.starts).toEqual(replaced);
  });

  test('a Restore of another backup takes over', () => {
    cluster.start('other');
    cluster.run();
    cluster.failing.clear();
    cluster.run();
    expect(cluster.starts).toEqual([...unchanged, 'other other']);
  });

  test('a Restore that takes over and fails unlocks nothing', () => {
    const { spec } = cluster.at(restores, 'default/saved');
    const claims = [
      ...(spec as unknown as { claims: object[] }).claims,
      { name: 'gone', source: cluster.source('log') },
    ];
    cluster.create(restores, { metadata: { namespace: 'default', name: 'other' }, spec: { claims } });
    cluster.run();
    expect([cluster.status('other')?.phase, cluster.starts]).toEqual(['Failed', unchanged]);
    cluster.failing.clear();
    cluster.run();
    expect(cluster.starts).toEqual(replaced);
  });

  test('what an older leader has finished meanwhile is not restored again', () => {
    for (const name of ['data', 'log']) {
      const done = { [restoringAnnotation]: undefined, [restoredAnnotation]: `${name}-saved` };
      cluster.annotate('persistentvolumes', name, done);
      cluster.disk.set(cluster.directoryOf(name), 'later');
    }
    cluster.failing.clear();
    cluster.run();
    expect([contents(), cluster.status()?.phase]).toEqual(['later later', 'Completed']);
  });
});

test('a restore that an older leader began is finished, and its Restore is deleted after a week', () => {
  for (const name of ['data', 'log'])
    cluster.annotate('persistentvolumes', name, { [restoringAnnotation]: cluster.source(name) });
  cluster.run();
  expect([cluster.starts, cluster.all(restores).length]).toEqual([replaced, 1]);
  cluster.advance(7 * 86_400_000);
  cluster.run(1);
  expect(cluster.all(restores)).toEqual([]);
});

test('a pod does not start with a new claim before its other claim is replaced', () => {
  cluster.finishDeletion('default/db');
  const source = cluster.source('log', 'saved', { replaces: '' });
  cluster.annotate('persistentvolumes', 'log', { [restoringAnnotation]: source });
  cluster.stalled.add('stage data');
  cluster.start('saved', ['data']);
  cluster.run();
  cluster.stalled.clear();
  cluster.run();
  expect(cluster.starts).toEqual(replaced);
});

describe('the directories of a volume', () => {
  const roles = () =>
    directoryRoles(cluster.at('persistentvolumes', 'data') as PersistentVolume).map(({ directory, role }) =>
      [cluster.disk.get(directory), role.kind === 'former' && role.isReplaced ? 'expiring' : role.kind].join(' '),
    );

  test('a restore switches to a new directory, and the replaced one expires only after the commit', () => {
    cluster.start();
    for (let seconds = 0; seconds < 60 && roles().length === 1; seconds += 1) cluster.run(1);
    expect(roles()[0]).toBe('present former');
    cluster.run();
    expect([roles(), cluster.status()?.phase]).toEqual([['present expiring', 'saved valid'], 'Completed']);
  });

  test('data that no user asked to replace never expires', () => {
    cluster.annotate('persistentvolumes', 'data', {
      [restoringAnnotation]: cluster.source('data', 'saved', { replaces: '' }),
    });
    cluster.run();
    expect(roles()).toEqual(['present former', 'saved valid']);
  });
});

test('a claim that keeps its UID in the restore of a cluster does not get the name of its earlier directory', () => {
  const directory = () =>
    newLocalVolume(
      cluster.at('persistentvolumeclaims', 'default/data') as never,
      {} as never,
      cluster.at('nodes', 'a') as never,
    ).spec?.csi?.volumeHandle;
  const earlier = directory();
  cluster.annotate('persistentvolumeclaims', 'default/data', { [restoreFromAnnotation]: cluster.source('data') });
  expect(directory()).not.toBe(earlier);
});
