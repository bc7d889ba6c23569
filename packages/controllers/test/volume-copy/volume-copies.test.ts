import { type Kind, resources, switchReason, volumeAccess, volumeTasks, withTaskReports } from '@berth/api';
import { inspectStandbys } from '@berth/api/health';
import { volumeCopiesOf } from '@berth/api/volume-copy';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { CopyingCluster, nodeNames } from '../support/copying-cluster.ts';

const podNode = (cluster: CopyingCluster) => cluster.of(resources.pods).get('default/db')?.spec.nodeName;

function started(annotations: Readonly<Record<string, string>>, claims = ['data']): CopyingCluster {
  const cluster = new CopyingCluster(claims);
  cluster.run(2);
  cluster.annotate(annotations);
  return cluster;
}

describe('moving a volume', () => {
  test('the pod runs during the first copy and then on the target, and the old directory is removed', () => {
    const cluster = started({ 'move-to': 'b1' });
    cluster.run(2);
    expect(cluster.condition('Moving')).toBe('Copying: copying to node b1: 1.0 MiB, 50 %');
    expect(podNode(cluster)).toBe('a1');
    cluster.run(10);
    expect(cluster.condition('Moving')).toBe('Moved: the volume is on node b1');
    expect([podNode(cluster), cluster.directoryCount(), volumeCopiesOf(cluster.volume())]).toEqual(['b1', 1, {}]);
    expect(cluster.volume().metadata.finalizers).toEqual([]);
    expect(cluster.loops.resyncWrites()).toEqual([]);
  });

  test('the volumes of one pod move together, to a node in the same zone if none is named', () => {
    const cluster = started({ 'move-from': 'a1' }, ['data', 'logs']);
    cluster.run(12);
    expect([cluster.nodeOf('data'), cluster.nodeOf('logs'), podNode(cluster)]).toEqual(['a2', 'a2', 'a2']);
  });

  test('the pod keeps running until its disruption budget allows the move', () => {
    const cluster = started({ 'move-to': 'b1' });
    const budgets = 'poddisruptionbudgets.policy';
    cluster.create(budgets, {
      metadata: { name: 'db', namespace: 'default' },
      spec: { minAvailable: 1, selector: { matchLabels: { app: 'db' } } },
    });
    cluster.run(20);
    expect(cluster.condition('Moving')).toBe(
      'Waiting: the disruption budget db allows 0 disruptions, and the move needs 1',
    );
    expect([podNode(cluster), switchReason(volumeAccess(cluster.volume()))]).toEqual(['a1', undefined]);
    cluster.edit(budgets, 'default/db', ({ spec }) => ({ spec: { ...spec, minAvailable: 0 } }));
    cluster.run(10);
    expect(podNode(cluster)).toBe('b1');
  });

  test.each([
    [{ spec: { nodeSelector: { disk: 'ssd' } } }, 'pod db cannot run on node b1: its nodeSelector does not match'],
    [
      { spec: { containers: [{ resources: { requests: { cpu: '1' } } }] } },
      'node b1 has too little free cpu for pod db',
    ],
    [
      { metadata: { ownerReferences: [] } },
      'pod db has no controller that would recreate it: delete it, and create it again',
    ],
  ])(
    'a pod that would not start on the target is not stopped: %j',
    (change: { spec?: object; metadata?: object }, message) => {
      const cluster = started({ 'move-to': 'b1' });
      cluster.edit('pods', 'default/db', ({ metadata, spec }) => ({
        metadata: { ...metadata, ...change.metadata },
        spec: { ...spec, ...change.spec },
      }));
      cluster.run(10);
      expect([cluster.condition('Moving'), podNode(cluster)]).toEqual([`Waiting: ${message}`, 'a1']);
    },
  );

  test('after three failed verifications the move is given up, and the pod runs where it was', () => {
    const cluster = started({ 'move-to': 'b1' });
    cluster.failing = 'final';
    cluster.run(40);
    expect(cluster.condition('Moving')).toBe('Failed: the final copy failed 3 times: no space left on device');
    expect([podNode(cluster), cluster.directoryCount()]).toEqual(['a1', 1]);
  });

  test('an unknown node is rejected', () => {
    const cluster = started({ 'move-to': 'z9' });
    cluster.run(1);
    expect(cluster.condition('Moving')).toBe('Rejected: there is no node z9');
  });

  test("a node cannot report another node's task", () => {
    const cluster = started({ 'move-to': 'b1' });
    cluster.run(1);
    const reports = new Map(volumeTasks(cluster.volume()).map(({ id }) => [id, { state: 'done' } as const]));
    expect(withTaskReports(cluster.volume(), 'c1', reports, 0)).toBeUndefined();
    expect(withTaskReports(cluster.volume(), 'b1', reports, 0)).toBeDefined();
  });
});

describe('standby copies', () => {
  const health = (cluster: CopyingCluster) =>
    inspectStandbys(((kind: Kind) => cluster.of(kind).list()) as never, cluster.now.wallMs);

  test('the copy is in another zone and never older than the interval; failing refreshes become a problem', () => {
    const cluster = started({ 'standby-interval': '20s' });
    cluster.run(5);
    expect(cluster.condition('Standby')).toMatch(/^Consistent: the copy on node b1 is from /);
    for (let second = 0; second < 60; second += 1) {
      cluster.run(1);
      expect(health(cluster).standbys[0]?.ageSeconds).toBeLessThanOrEqual(20);
    }
    cluster.failing = 'standby';
    cluster.run(45);
    expect(health(cluster).problems).toMatchObject([
      { code: 'StandbyStale', message: expect.stringContaining('no space left on device') },
    ]);
    cluster.annotate({ 'standby-interval': undefined });
    cluster.run(3);
    expect(cluster.directoryCount()).toBe(1);
  });

  test('without a fencing rule, only a command starts the failover, and the old directory is kept', () => {
    const cluster = started({ 'standby-interval': '10s', 'failover-from': 'a1' });
    cluster.run(10);
    expect(cluster.condition('Moving')).toMatch(/^Rejected/);
    cluster.setReachable('a1', false);
    cluster.nodes.get('a1')?.writers.clear();
    cluster.run(120);
    expect(cluster.nodeOf()).toBe('a1');
    cluster.annotate({ 'failover-from': 'a1' });
    cluster.run(10);
    expect([cluster.nodeOf(), podNode(cluster)]).toEqual(['b1', 'b1']);
    expect(cluster.condition('Standby')).toMatch(/the copy on node a2/);
    expect(cluster.orphans()).toEqual([expect.stringMatching(/^a1\//)]);
  });

  test('with a fencing rule, a node that is cut off has stopped writing before the pod starts on the standby', () => {
    const cluster = started({ 'standby-interval': '10s', 'failover-after': '30s' }, ['data', 'logs']);
    cluster.annotate({ 'standby-interval': '10s', 'failover-after': '30s' }, 'logs');
    cluster.run(10);
    cluster.setReachable('a1', false);
    cluster.annotate({ 'failover-from': 'a1' });
    cluster.run(29);
    expect(cluster.nodeOf()).toBe('a1');
    cluster.run(6);
    expect(podNode(cluster)).toBe('b1');
    cluster.setReachable('a1', true);
    cluster.run(10);
    expect(podNode(cluster)).toBe('b1');
  });

  test('a fencing rule that the node has never confirmed starts no failover', () => {
    const cluster = started({ 'standby-interval': '10s' });
    cluster.run(10);
    cluster.setReachable('a1', false);
    cluster.annotate({ 'failover-after': '30s' });
    cluster.run(120);
    expect(cluster.nodeOf()).toBe('a1');
  });

  test('the copies of a deleted claim are removed', () => {
    const cluster = started({ 'standby-interval': '10s' });
    cluster.run(20);
    cluster.edit('persistentvolumeclaims', 'default/data', ({ metadata }) => ({
      metadata: { ...metadata, finalizers: [] },
    }));
    cluster.delete('persistentvolumeclaims', 'default/data');
    cluster.run(3);
    expect([cluster.directoryCount(), cluster.volume().metadata.finalizers]).toEqual([1, []]);
  });
});

describe('under random interruptions', () => {
  /** Each number selects one event. Plans are cut off after any write, and every party can be late. */
  function interrupt(cluster: CopyingCluster, choice: number): void {
    const [kind, detail] = [choice % 100, Math.floor(choice / 100)];
    const node = nodeNames[detail % nodeNames.length] ?? 'a1';
    if (kind < 36) cluster.loops.step(detail);
    else if (kind < 42) {
      cluster.loops.step(detail, detail % 3);
      cluster.loops.restart();
    } else if (kind < 58) for (const name of nodeNames) cluster.runAgent(name);
    else if (kind < 72) for (const name of nodeNames) cluster.recordReports(name);
    else if (kind < 82) cluster.runPod();
    else if (kind < 88) cluster.write();
    else if (kind < 94) {
      cluster.advance((detail % 8) * 1_000);
      cluster.runPod();
      cluster.loops.wakeDue();
    } else if (kind < 96) cluster.restartAgent(node);
    else if (kind < 97) cluster.setReachable(node, false);
    else if (kind < 98) for (const name of nodeNames) cluster.setReachable(name, true);
    else if (kind < 99) cluster.failing = ([undefined, undefined, 'first', 'final', 'standby'] as const)[detail % 5];
    else
      cluster.annotate(
        { 'move-to': detail % 5 === 0 ? undefined : node },
        cluster.claims[(detail >> 4) % cluster.claims.length],
      );
  }

  test.each([
    ['one volume', ['data'], {}],
    ['two volumes of one pod', ['data', 'logs'], {}],
    ['a volume with automatic failover', ['data'], { 'standby-interval': '10s', 'failover-after': '30s' }],
    [
      'two volumes with automatic failover',
      ['data', 'logs'],
      { 'standby-interval': '10s', 'standby-pause': '5s', 'failover-after': '30s' },
    ],
  ])(
    '%s: one complete copy is valid, there is one writer, and a later move succeeds',
    async (_title, claims, standby) => {
      const choices = fc.array(fc.noBias(fc.nat(99_999)), { minLength: 400, maxLength: 400 });
      await fc.assert(
        fc.property(fc.noShrink(choices), (events) => {
          const cluster = started({ ...standby, 'move-to': 'b1' }, claims);
          for (const name of claims) cluster.annotate(standby, name);
          const lastCopies = new Set<string>();
          const targets = (names: readonly string[]) =>
            names
              .flatMap((name) => volumeCopiesOf(cluster.volume(name)).move?.target ?? [])
              .map(({ directory, nodeName }) => `${nodeName}/${directory}`);
          for (const choice of events) {
            const withoutSource = targets(
              claims.filter((name) => !cluster.nodeSession(cluster.nodeOf(name))?.connected),
            );
            interrupt(cluster, choice);
            // The target of a move stays if the move ends while its source is unreachable.
            for (const path of withoutSource) if (!targets(claims).includes(path)) lastCopies.add(path);
            const obsolete = claims.flatMap((name) => volumeCopiesOf(cluster.volume(name)).obsolete ?? []);
            expect(obsolete.filter((each) => withoutSource.includes(`${each.nodeName}/${each.directory}`))).toEqual([]);
            cluster.check();
          }
          cluster.failing = undefined;
          for (const name of nodeNames) cluster.setReachable(name, true);
          for (const name of claims) cluster.annotate({ 'move-to': undefined }, name);
          cluster.run(8);
          expect(claims.map((name) => cluster.nodeOf(name))).toEqual(claims.map(() => podNode(cluster)));
          expect(new Set(cluster.contents()).size).toBe(1);
          cluster.annotate({ 'move-to': 'c1' });
          cluster.run(14);
          expect(podNode(cluster)).toBe('c1');
          expect(cluster.orphans().filter((path) => !lastCopies.has(path))).toHaveLength(
            cluster.events.filter(({ reason }) => reason === 'VolumeFailedOver').length,
          );
        }),
        { numRuns: 30 },
      );
    },
  );
});
