import { localVolumeLocation, resources, withVolumeHistory } from '@berth/api';
import { volumeCopiesOf, withStandbyInventory } from '@berth/api/volume-copy';
import { expect, test } from 'vitest';
import { adoptionController } from '../../src/volume-copy/adoption-controller.ts';
import { CopyingCluster } from '../support/copying-cluster.ts';
import { RestoringCluster } from '../support/restoring-cluster.ts';

test('an adoption ends a restore that keeps failing', () => {
  const cluster = new RestoringCluster();
  const record = (history: object) =>
    cluster.edit('persistentvolumes', 'data', (volume) => withVolumeHistory(volume, { generation: 0, ...history }));
  cluster.failing.add('commit data');
  cluster.start('saved', ['data']);
  cluster.run();
  record({ conflict: { generation: 1 } });
  cluster.run();
  expect(cluster.status()).toMatchObject({ phase: 'Committing', message: expect.stringContaining('latest data') });
  cluster.disk.set('chosen', 'latest');
  cluster.delete('pods', 'default/db');
  cluster.finishDeletion('default/db');
  record({ adoption: { nodeName: 'a', directory: 'chosen' } });
  cluster.apply(adoptionController.reconcile(cluster, 'data', cluster.now));
  cluster.run();
  expect([cluster.disk.get('chosen'), cluster.locked()]).toEqual(['latest', []]);
  expect(cluster.of(resources.restores).list()).toMatchObject([
    { status: { phase: 'Failed', message: 'claim data keeps its adopted directory' } },
  ]);
});

/** The time of a copy relative to the stored one. Without it, the directory is incomplete. */
type Found = { readonly complete?: number; readonly spare?: number; readonly isSpareConsistent?: boolean };

test.each<[string, 'complete' | 'spare', Found, Found?]>([
  ['nothing has changed', 'complete', { complete: 0, spare: -1 }],
  ['the spare is newer', 'spare', { complete: 0, spare: 1 }],
  ['both were refreshed', 'complete', { complete: 2, spare: 1 }],
  ['the stored copy was being overwritten', 'spare', { spare: 1 }],
  ['only one claim has a newer spare', 'complete', { complete: 0, spare: 1 }, { complete: 0 }],
  ['only one claim has the second refresh', 'spare', { complete: 2, spare: 1 }, { spare: 1 }],
  ['the newer spare is not consistent', 'complete', { complete: 0, spare: 1, isSpareConsistent: false }],
  ['the agent lists no copies', 'complete', {}],
])('in a new epoch in which %s, a failover uses the directory that was %s', (_title, expected, data, wal = data) => {
  const cluster = new CopyingCluster(['data', 'wal']);
  for (const name of cluster.claims) cluster.annotate({ 'standby-interval': '1h', 'standby-pause': '5s' }, name);
  cluster.run(8);
  cluster.switchOff('a1');
  const copies: Record<string, object> = {};
  const wanted = Object.entries({ data, wal }).map(([name, found]) => {
    const { complete, spare = '' } = volumeCopiesOf(cluster.volume(name)).standby ?? {};
    const directories = { complete: complete?.directory ?? '', spare };
    for (const role of ['complete', 'spare'] as const) {
      const taskId = `standby-${(Number(complete?.asOfMs) + Number(found[role])).toString(36)}-1`;
      const result = { isConsistent: role === 'complete' || found.isSpareConsistent !== false, captureId: taskId };
      if (role in found) copies[directories[role]] = { taskId, result };
    }
    cluster.nodes.get('b1')?.disk.set(spare, 1);
    cluster.edit('persistentvolumes', `pv-${name}`, (volume) => withStandbyInventory(volume, cluster.now.wallMs));
    return { nodeName: 'b1', directory: directories[expected] };
  });
  cluster.forcedReports.set('check', { state: 'running' });
  cluster.annotate({ 'failover-from': 'a1' });
  cluster.run(5);
  expect(cluster.condition('Moving')).toBe('Waiting: waiting for node b1 to list its copies');
  cluster.forcedReports.set('check', { state: 'done', result: { copies } });
  cluster.runAgent('b1');
  cluster.recordReports('b1');
  cluster.reconcileStandby(1);
  cluster.run(5);
  expect(cluster.claims.map((name) => localVolumeLocation(cluster.volume(name)))).toEqual(wanted);
});
