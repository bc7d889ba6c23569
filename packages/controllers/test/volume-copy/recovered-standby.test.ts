import { volumeTasks, withDirectoryFinding } from '@berth/api';
import { type VolumeStandby, volumeCopiesOf, withStandbyInventory, withVolumeCopies } from '@berth/api/volume-copy';
import { expect, test } from 'vitest';
import { CopyingCluster } from '../support/copying-cluster.ts';

/** The times of a claim's copies, relative to the stored one. */
type Found = { readonly complete?: number; readonly spare?: number };

/** A new epoch, in which the standby's node has not listed its copies yet. */
function recovered(changes: Partial<VolumeStandby> = {}) {
  const cluster = new CopyingCluster(['data', 'wal']);
  for (const name of cluster.claims) cluster.annotate({ 'standby-interval': '1h', 'standby-pause': '5s' }, name);
  cluster.run(8);
  const stored = (name = 'data') => volumeCopiesOf(cluster.volume(name)).standby as Required<VolumeStandby>;
  for (const name of cluster.claims) {
    const standby = { ...stored(name), ...changes };
    cluster.nodes.get('b1')?.disk.set(standby.spare, 1);
    cluster.edit('persistentvolumes', `pv-${name}`, (volume) =>
      withStandbyInventory(withVolumeCopies(volume, { standby }), cluster.now.wallMs),
    );
  }
  cluster.forcedReports.set('check', { state: 'running' });
  const answer = (found: Readonly<Record<string, Found>>): void => {
    const copies = Object.entries(found).flatMap(([name, times]) =>
      Object.entries(times).map(([role, ms]) => {
        const { complete, spare } = stored(name);
        const taskId = `standby-${(complete.asOfMs + ms).toString(36)}-1`;
        const result = { isConsistent: true, captureId: taskId };
        return [role === 'spare' ? spare : complete.directory, { taskId, result }];
      }),
    );
    cluster.forcedReports.set('check', { state: 'done', result: { copies: Object.fromEntries(copies) } });
    cluster.run(8);
  };
  const tasks = (kind: string) => volumeTasks(cluster.volume()).flatMap(({ task }) => (task.kind === kind ? task : []));
  return { answer, cluster, stored, tasks, ...stored() };
}

test.each<[Found, Found, readonly (keyof Found)[], string]>([
  [{ complete: 0, spare: -1 }, { complete: 0, spare: -1 }, [], 'b1'],
  [{ complete: 0, spare: 1 }, { complete: 0, spare: 1 }, [], 'b1'],
  [{ complete: 0, spare: 1 }, { complete: 0 }, ['spare'], 'b1'],
  [{ complete: 2, spare: 1 }, { spare: 1 }, ['complete'], 'b1'],
  [{ complete: 2, spare: 1 }, { complete: 0 }, ['complete', 'spare'], 'a1'],
])('with the copies %j and %j, a failover leaves the orphans %j, and the volume on %s', (data, wal, kept, node) => {
  const { answer, cluster, complete, spare } = recovered();
  cluster.switchOff('a1');
  cluster.annotate({ 'failover-from': 'a1' });
  answer({ data, wal });
  const paths = kept.map((role) => `b1/${role === 'spare' ? spare : complete.directory}`);
  expect([cluster.orphans().filter((path) => path.startsWith('b1/')), cluster.nodeOf()]).toEqual([paths, node]);
});

test('a failover waits for the list although the stored copy is already reported as lost', () => {
  const { answer, cluster, complete } = recovered();
  const finding = { ...complete, volume: cluster.volume().metadata.uid, state: 'lost' } as const;
  cluster.edit('persistentvolumes', 'pv-data', () => withDirectoryFinding(cluster.volume(), 'b1', finding));
  cluster.switchOff('a1');
  cluster.annotate({ 'failover-from': 'a1' });
  cluster.run(3);
  answer({ data: { spare: 1 }, wal: { spare: 1 } });
  expect(cluster.nodeOf()).toBe('b1');
});

test('the claim states a time and a consistency only once the node has listed its copies', () => {
  const { answer, cluster } = recovered();
  cluster.run(3);
  expect(cluster.condition('Standby')).toMatch(/^Unavailable: node b1 has not listed/);
  answer({ data: { complete: 0 }, wal: { complete: 0 } });
  expect(cluster.condition('Standby')).toMatch(/^Consistent/);
});

test.each([{ 'standby-interval': undefined }, { 'standby-zone': 'c' }])(
  'after the change %o, the node keeps the later copies that it has not listed',
  (change) => {
    const { cluster, complete, tasks } = recovered();
    cluster.forcedReports.set('remove', { state: 'running' });
    for (const name of cluster.claims) cluster.annotate(change, name);
    cluster.run(8);
    expect(tasks('remove')).toMatchObject([{ knownMs: complete.asOfMs }, { knownMs: complete.asOfMs }]);
  },
);

test('a refresh that starts before the list overwrites no later copy', () => {
  const { cluster, complete, stored, tasks } = recovered();
  const standby = { ...stored(), attempt: { id: 'early', startedMs: 0 } };
  cluster.edit('persistentvolumes', 'pv-data', (volume) => withVolumeCopies(volume, { standby }));
  expect(tasks('copy')).toMatchObject([{ knownMs: complete.asOfMs }]);
});

test('a copy on the next node of the standby is kept if it was completed', () => {
  const { replacement, tasks } = recovered({ replacement: { nodeName: 'c1', directory: 'next' } });
  expect([replacement, tasks('remove')]).toMatchObject([undefined, [{ directory: 'next', knownMs: 0 }]]);
});

test('a failover waits for the last list of a group, but not for a node that is off', () => {
  const { cluster, stored } = recovered();
  const { inventory: _, ...standby } = stored('wal');
  cluster.edit('persistentvolumes', 'pv-wal', (volume) => withVolumeCopies(volume, { standby }));
  cluster.switchOff('a1');
  cluster.annotate({ 'failover-from': 'a1' });
  cluster.run(3);
  expect(cluster.condition('Moving')).toContain('to list its copies');
  cluster.switchOff('b1');
  cluster.run(3);
  expect(cluster.condition('Moving')).toMatch(/^Rejected/);
});
