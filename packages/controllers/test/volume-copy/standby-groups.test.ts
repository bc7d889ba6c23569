import { type Kind, switchReason, volumeAccess } from '@berth/api';
import { restoringAnnotation } from '@berth/api/backup';
import { inspectStandbys } from '@berth/api/health';
import { volumeCopiesOf } from '@berth/api/volume-copy';
import { describe, expect, test } from 'vitest';
import { CopyingCluster } from '../support/copying-cluster.ts';

type Annotations = Readonly<Record<string, string>>;

const manual = { 'standby-interval': '20s', 'standby-pause': '5s' };
const automatic = { ...manual, 'failover-after': '30s' };
const places = (cluster: CopyingCluster) => cluster.claims.map((name) => cluster.nodeOf(name)).join();
const standby = (cluster: CopyingCluster, name = 'data') => volumeCopiesOf(cluster.volume(name)).standby;

function problems(cluster: CopyingCluster): string {
  return inspectStandbys(((kind: Kind) => cluster.of(kind).list()) as never, cluster.now.wallMs)
    .problems.map(({ code, message }) => `${code}: ${message}`)
    .join('\n');
}

function database(data: Annotations, wal = data, resultOf: CopyingCluster['resultOf'] = () => ({})): CopyingCluster {
  const cluster = new CopyingCluster(['data', 'wal']);
  cluster.resultOf = resultOf;
  cluster.annotate(data);
  cluster.annotate(wal, 'wal');
  cluster.run(6);
  return cluster;
}

/** Node b1 checks its copies, which a failover to it waits for. */
function checkCopies(cluster: CopyingCluster): void {
  cluster.runAgent('b1');
  cluster.recordReports('b1');
  cluster.loops.settle();
}

/** Returns the contents of the volumes before the new pod has written. */
function failOver(cluster: CopyingCluster, claim = 'data'): readonly unknown[] {
  cluster.switchOff('a1');
  cluster.advance(1_000);
  cluster.annotate({ 'failover-from': 'a1' }, claim);
  cluster.loops.settle();
  checkCopies(cluster);
  cluster.advance(1_000);
  cluster.loops.wakeDue();
  cluster.loops.settle();
  checkCopies(cluster);
  return cluster.contents();
}

describe('the claims of a pod', () => {
  test.each(['data', 'wal'])('fail over together, to the same instant, if %s is named', (claim) => {
    const cluster = database(manual, { 'standby-interval': '10m' });
    cluster.run(40);
    expect([cluster.condition('Standby', 'wal'), problems(cluster)]).toEqual([
      expect.stringMatching(/^Consistent/),
      '',
    ]);
    const [data, wal] = failOver(cluster, claim);
    expect([places(cluster), wal]).toEqual(['b1,b1', data]);
    expect(data).toBeGreaterThan(26);
    expect(cluster.loops.resyncWrites()).toEqual([]);
  });

  test('stay where they are if one has no copy, which is reported beforehand', () => {
    const cluster = database(automatic, {});
    expect(problems(cluster)).toBe(
      'StandbyIncomplete: the claims data, wal are used together and cannot fail over: claim wal lacks the annotation berth.dev/standby-interval',
    );
    expect([cluster.condition('Standby').includes('automatic'), standby(cluster)?.fence]).toEqual([false, undefined]);
    failOver(cluster);
    cluster.run(60);
    expect(places(cluster)).toBe('a1,a1');
    expect(cluster.condition('Moving')).toMatch(/^Rejected: claim wal lacks .* To continue without a claim, delete it/);
    cluster.delete('persistentvolumeclaims', 'default/wal');
    failOver(cluster);
    expect(cluster.condition('Moving')).toBe('Moved: the volume is on node b1');
  });

  test('fail over only by command unless all ask for automatic failover', () => {
    const cluster = database(automatic, manual);
    expect(problems(cluster)).toContain('only by command: claim wal lacks the annotation berth.dev/failover-after');
    cluster.switchOff('a1');
    cluster.run(60);
    expect(places(cluster)).toBe('a1,a1');
  });

  test.each([
    [manual, 'b1,b1'],
    [{}, 'a1,a1'],
  ])('remain a group while the pod is absent: %j', (wal, expected) => {
    const cluster = database(manual, wal);
    cluster.finishDeletion('default/db');
    failOver(cluster);
    expect(places(cluster)).toBe(expected);
  });

  test('no longer include a claim without a copy that was removed from the pod', () => {
    const cluster = database(manual, {});
    const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }];
    cluster.edit('pods', 'default/db', ({ spec }) => ({ spec: { ...spec, volumes } }));
    cluster.run(3);
    expect(problems(cluster)).toBe('');
  });

  test('of a stack include another claim of their volume group only while something mounts it', () => {
    const group = { 'volume-placement': '{"group":"shop.db"}' };
    const cluster = database({ ...manual, ...group }, group);
    const mounting = (claimName: string) => ({ volumes: [{ name: 'data', persistentVolumeClaim: { claimName } }] });
    const template = { spec: { containers: [], ...mounting('wal') } };
    cluster.create('deployments.apps', {
      kind: 'Deployment',
      metadata: { name: 'other', namespace: 'default' },
      spec: { template },
    });
    cluster.edit('pods', 'default/db', ({ spec }) => ({ spec: { ...spec, ...mounting('data') } }));
    cluster.podSpec = undefined;
    cluster.run(3);
    expect(problems(cluster)).toContain('claim wal lacks');
    cluster.delete('deployments.apps', 'default/other');
    cluster.run(3);
    expect(problems(cluster)).toBe('');
    failOver(cluster);
    expect(places(cluster)).toBe('b1,a1');
  });

  test.each([0, 1, 2, 3, 4, 5, 6])(
    'match if the leader changes after %i writes of a refresh and a failover',
    (writes) => {
      const cluster = database(manual);
      while (standby(cluster)?.attempt === undefined) cluster.run(1);
      cluster.run(1);
      cluster.runAgent('b1');
      cluster.recordReports('b1');
      cluster.switchOff('a1');
      cluster.advance(1_000);
      cluster.annotate({ 'failover-from': 'a1' });
      for (let count = 0; count < writes; count += 1) cluster.reconcileStandby(1);
      cluster.loops.restart();
      cluster.loops.settle();
      checkCopies(cluster);
      expect([places(cluster), new Set(cluster.contents()).size]).toEqual(['b1,b1', 1]);
    },
  );

  test('get no complete copy while one of them is still being copied', () => {
    const cluster = new CopyingCluster(['data', 'wal']);
    for (const name of cluster.claims) cluster.annotate(manual, name);
    cluster.run(2);
    cluster.nodes.get('b1')?.tasks.delete(standby(cluster, 'wal')?.attempt?.id ?? '');
    cluster.run(1);
    expect(cluster.condition('Standby')).toMatch(/^Copying/);
    cluster.run(1);
    expect(cluster.condition('Standby')).toMatch(/^Consistent/);
  });

  test('do not fail over to copies on different nodes', () => {
    const cluster = database(manual);
    const elsewhere = { standby: { spare: '', ...standby(cluster, 'wal'), nodeName: 'c1' } };
    cluster.record(elsewhere, 'wal');
    failOver(cluster);
    expect(cluster.condition('Moving')).toMatch(/^Rejected: the standby copies are on different nodes: b1, c1/);
  });

  test('are not called consistent if an agent of an earlier release copies them separately', () => {
    const cluster = database(manual, manual, () => ({ captureId: undefined }));
    expect(problems(cluster)).toMatch(
      /^StandbyInconsistent: .* not copied at the same instant, which needs the current/,
    );
    cluster.run(60);
    expect(problems(cluster)).not.toContain('StandbyStale');
  });

  test('can fail over to the copies of an earlier release, which are not called consistent', () => {
    const cluster = database(manual);
    cluster.switchOff('a1');
    for (const name of cluster.claims) {
      const { complete, nodeName, spare } = standby(cluster, name) ?? {};
      const old: object = { standby: { nodeName, spare, complete: { ...complete, generation: undefined } } };
      cluster.record(old, name);
    }
    cluster.run(1);
    expect(cluster.condition('Standby')).toMatch(/^FilesChanged: .* not copied at the same instant/);
    failOver(cluster);
    expect(places(cluster)).toBe('b1,b1');
  });
});

describe('the last consistent copy', () => {
  test.each<[string, CopyingCluster['resultOf']]>([
    [
      'the pause was too short',
      ({ volume }) => ({ isConsistent: volume === 'pv-data', inconsistency: 'the pause was too short' }),
    ],
    ['node a1 lost their capture', ({ volume }) => ({ captureId: volume })],
  ])('is kept and used if %s', (cause, resultOf) => {
    const cluster = database(manual);
    cluster.resultOf = resultOf;
    cluster.run(80);
    expect(problems(cluster)).toMatch(new RegExp(`^StandbyStale: .* a newer copy was not consistent: .*${cause}`));
    expect(failOver(cluster)).toEqual([2, 2]);
  });

  test('is replaced by newer data if the claim allows no pause', () => {
    const cluster = new CopyingCluster();
    cluster.annotate({ 'standby-interval': '20s' });
    cluster.run(6);
    cluster.resultOf = () => ({ isConsistent: false });
    cluster.run(60);
    expect([cluster.condition('Standby'), problems(cluster)]).toEqual([expect.stringMatching(/^FilesChanged/), '']);
  });

  test('stays on its node until the copy in another zone is complete', () => {
    const [lost, finished] = [database(manual), database(manual)];
    for (const cluster of [lost, finished]) {
      cluster.failing = 'standby';
      cluster.annotate({ 'standby-zone': 'c' });
      cluster.run(20);
      cluster.failing = undefined;
    }
    expect([failOver(lost), places(lost)]).toEqual([[2, 2], 'b1,b1']);
    finished.run(20);
    expect(finished.condition('Standby', 'wal')).toMatch(/^Consistent: the copy on node c1/);
    expect([finished.nodes.get('b1')?.disk.size, finished.orphans()]).toEqual([0, []]);
  });

  test("is not deleted with its annotation while the volume's disk is missing", () => {
    const cluster = database(manual);
    cluster.setFault('a1', 'disk');
    cluster.annotate({ 'standby-interval': undefined });
    cluster.run(5);
    expect(standby(cluster)?.complete).toBeDefined();
  });
});

describe('with a connected agent', () => {
  test.each(['disk', 'engine'] as const)('a failed %s leads to a failover after the whole time', (fault) => {
    const cluster = database(automatic);
    for (const state of [fault, undefined, fault]) {
      cluster.setFault('a1', state);
      cluster.run(29);
    }
    expect(places(cluster)).toBe('a1,a1');
    cluster.run(16);
    expect(places(cluster)).toBe('b1,b1');
  });

  test('an evicted pod that the node cannot remove without its engine is removed', () => {
    const cluster = database(manual);
    cluster.setFault('a1', 'engine');
    cluster.annotate({ 'failover-from': 'a1' });
    cluster.run(3);
    cluster.editStatus('pods', 'default/db', { phase: 'Failed', reason: 'Evicted' });
    cluster.runAgent('a1');
    cluster.recordReports('a1');
    for (let round = 0; round < 2; round += 1) cluster.reconcileStandby();
    expect([places(cluster), cluster.get('pods', 'default/db')]).toEqual(['b1,b1', undefined]);
  });

  test('the loss of another volume on the node starts no failover', () => {
    const cluster = database(automatic);
    cluster.forcedReports.set('check', { state: 'done', result: {} });
    cluster.setFault('a1', 'disk');
    cluster.run(100);
    cluster.annotate({ 'failover-from': 'a1' });
    cluster.run(3);
    expect([places(cluster), cluster.condition('Moving')]).toEqual([
      'a1,a1',
      expect.stringContaining('move the volume'),
    ]);
  });

  test('a command waits until the agent has confirmed that nothing writes, also if the agent disconnects', () => {
    const cluster = database(manual);
    cluster.setFault('a1', 'engine');
    cluster.run(60);
    cluster.forcedReports.set('release', { state: 'running' });
    cluster.annotate({ 'failover-from': 'a1' });
    cluster.run(20);
    cluster.setReachable('a1', false);
    cluster.run(60);
    expect(cluster.condition('Moving')).toMatch(/^Stopping: waiting for node a1 to confirm/);
    expect(places(cluster)).toBe('a1,a1');
    cluster.switchOff('a1');
    cluster.delete('nodes', 'a1');
    cluster.run(20);
    expect(places(cluster)).toBe('a1,a1');
    cluster.removeNode('a1');
    cluster.run(3);
    expect(places(cluster)).toBe('b1,b1');
  });

  test.each([{ state: 'failed', error: 'unknown task' }, { state: 'running' }] as const)(
    'nothing is locked if the check is %j',
    (report) => {
      const cluster = database(automatic);
      cluster.forcedReports.set('check', report);
      cluster.setFault('a1', 'disk');
      cluster.annotate({ 'failover-from': 'a1' });
      cluster.run(80);
      expect(cluster.condition('Moving')).toMatch(/^Rejected: .* Otherwise switch the node off/);
      expect(switchReason(volumeAccess(cluster.volume()))).toBeUndefined();
    },
  );

  test('a volume that is being restored does not fail over', () => {
    const cluster = database(automatic);
    cluster.edit('persistentvolumes', 'pv-wal', ({ metadata }) => ({
      metadata: { ...metadata, annotations: { ...metadata.annotations, [restoringAnnotation]: 'backup' } },
    }));
    cluster.setFault('a1', 'disk');
    cluster.run(60);
    expect(places(cluster)).toBe('a1,a1');
  });
});

test('a request that waits for the fence says so', () => {
  const cluster = database(automatic);
  failOver(cluster);
  expect(cluster.condition('Moving')).toBe('Waiting: waiting until node a1 has had no contact to the leader for 30s');
});

test('the result of a move is removed after a minute, and a rejection after an hour', () => {
  const cluster = new CopyingCluster();
  const after = (seconds: number): string => {
    cluster.advance(seconds * 1_000);
    cluster.run(1);
    return cluster.condition('Moving').replace(/:.*/, '');
  };
  cluster.annotate({ 'move-to': 'b1' });
  cluster.run(20);
  expect([after(0), after(60)]).toEqual(['Moved', 'undefined']);
  cluster.annotate({ 'move-to': 'z9' });
  expect([after(0), after(3_500)]).toEqual(['Rejected', 'Rejected']);
  cluster.annotate({ 'failover-from': 'b1' });
  expect([after(0), after(3_500), after(100)]).toEqual(['Rejected', 'Rejected', 'undefined']);
});
