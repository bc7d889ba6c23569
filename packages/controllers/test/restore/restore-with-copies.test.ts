import { type Kind, resources, switchReason, volumeAccess } from '@berth/api';
import { type RestoreStatus, restoreTaskSource, type TaskReport } from '@berth/api/backup';
import { inspectStandbys } from '@berth/api/health';
import { volumeCopiesOf } from '@berth/api/volume-copy';
import { describe, expect, test } from 'vitest';
import { Loops } from '../../../../test/support/controllers/loops.ts';
import { restoreController } from '../../src/restore/restore-controller.ts';
import { CopyingCluster } from '../support/copying-cluster.ts';

const restores = resources.restores.resource;
const automatic = { 'standby-interval': '1h', 'standby-pause': '5s', 'failover-after': '30s' };
/** The number of writes in the backup. No volume reaches it by itself. */
const saved = 1_000;

/** Adds Restores to the model of a database with standby copies. */
class RestoredDatabase extends CopyingCluster {
  readonly restoring = new Loops(this, [restoreController]);
  stageError: string | undefined;
  /** Whether the backup knows that the claims share a pod. */
  hadPod = true;
  /** Called between the report of a commit and the next plan. */
  afterCommit: () => void = () => undefined;

  constructor(annotations: Readonly<Record<string, string>> = {}) {
    super(['data', 'wal']);
    for (const name of this.claims) this.annotate(annotations, name);
    this.pass(8);
  }

  get status(): RestoreStatus | undefined {
    return this.of(resources.restores).list().at(-1)?.status;
  }

  get places(): string {
    return this.claims.map((name) => this.nodeOf(name)).join();
  }

  restore(names: readonly string[] = this.claims): void {
    const id = `r${this.all(restores).length}`;
    const claims = names.map((name) => {
      const replaces = this.at('persistentvolumeclaims', `default/${name}`).metadata.uid;
      const backup = { target: 't', backup: 'b', backupUid: 'b', namespace: 'default', directory: 'd', snapshot: 's' };
      const usedWith = this.claims.filter((other) => this.hadPod && other !== name);
      const source = { ...backup, id: `${id}-${name}`, bytes: 1, replaces, signature: '', usedWith };
      return { name, source: JSON.stringify(source) };
    });
    this.create(restores, { metadata: { namespace: 'default', name: id }, spec: { claims } });
  }

  override removeNode(name: string): void {
    this.switchOff(name);
    super.removeNode(name);
    if (this.get('pods', 'default/db') !== undefined) this.delete('pods', 'default/db', { gracePeriodSeconds: 0 });
  }

  override runPod(): void {
    const isLocked = this.claims.some((name) => this.volume(name).metadata.annotations?.['berth.dev/restoring']);
    if (!isLocked || this.of(resources.pods).get('default/db')?.spec.nodeName !== undefined) super.runPod();
  }

  /** A restore replaces what was written. */
  override check(): void {}

  pass(seconds: number): void {
    for (let second = 0; second < seconds; second += 1) {
      this.run(1);
      this.restoring.wakeDue();
      this.restoring.settle();
      for (const restore of this.of(resources.restores).list()) {
        const tasks = restoreTaskSource.tasks(restore);
        const reports = tasks.map(({ id, nodeName, task }): [string, TaskReport] => {
          const node = this.nodes.get(nodeName);
          const error = node?.lostSinceMs === undefined ? task.kind === 'stage' && this.stageError : 'unreachable';
          if (task.kind === 'commit' && !error) node?.disk.set(task.directory, saved);
          return [id, error ? { state: 'failed', error } : { state: 'done' }];
        });
        const { status } = restoreTaskSource.withReports(restore, '', new Map(reports), this.now.wallMs) ?? {};
        if (status !== undefined) this.editStatus(restores, `default/${restore.metadata.name}`, status);
        if (tasks.some(({ task }) => task.kind === 'commit')) this.afterCommit();
      }
    }
  }

  hasRestoredData(): boolean {
    return this.contents().every((writes) => Number(writes) >= saved);
  }

  problems(): readonly string[] {
    return inspectStandbys(((kind: Kind) => this.of(kind).list()) as never, this.now.wallMs).problems.map(
      ({ code }) => code,
    );
  }
}

test('the status names the other claims of the pod before any data is replaced', () => {
  const cluster = new RestoredDatabase();
  cluster.restore(['data']);
  cluster.pass(1);
  const warnings = [expect.stringContaining('claim data is restored without claim wal')];
  expect(cluster.status).toMatchObject({ phase: 'Staging', warnings });
  cluster.pass(10);
  expect(cluster.status).toMatchObject({ phase: 'Completed', warnings });
  cluster.restore();
  cluster.pass(10);
  expect([cluster.status?.phase, cluster.status?.warnings]).toEqual(['Completed', undefined]);
});

describe('after a restore', () => {
  test('the standby is refreshed at once, and a failover has the restored data', () => {
    const cluster = new RestoredDatabase(automatic);
    cluster.restore();
    cluster.pass(15);
    expect([cluster.condition('Standby'), cluster.problems()]).toEqual([expect.stringMatching(/^Consistent/), []]);
    cluster.switchOff('a1');
    cluster.pass(40);
    expect([cluster.places, cluster.hasRestoredData()]).toEqual(['b1,b1', true]);
  });

  test.each(['switchOff', 'removeNode'] as const)('the older copy is used only by command (%s)', (lose) => {
    const cluster = new RestoredDatabase(automatic);
    cluster.failing = 'standby';
    cluster.restore(['data']);
    cluster.pass(15);
    expect(cluster.condition('Standby', 'wal')).toMatch(/^OlderThanRestore: .* no automatic failover/);
    expect(cluster.problems()).toEqual(['StandbyStale', 'StandbyStale']);
    cluster[lose]('a1');
    cluster.pass(90);
    expect(cluster.places).toBe('a1,a1');
    cluster.annotate({ 'failover-from': 'a1' });
    cluster.pass(5);
    expect(cluster.places).toBe('b1,b1');
  });

  test('a refresh that began before it does not count', () => {
    const cluster = new RestoredDatabase(automatic);
    cluster.advance(3_000_000);
    cluster.pass(2);
    cluster.forcedReports.set('copy', { state: 'running' });
    const attemptId = () => volumeCopiesOf(cluster.volume()).standby?.attempt?.id;
    const before = attemptId();
    cluster.restore();
    cluster.pass(15);
    expect([typeof before, attemptId() === before]).toEqual(['string', false]);
    cluster.forcedReports.clear();
    cluster.pass(5);
    cluster.switchOff('a1');
    cluster.pass(40);
    expect([cluster.places, cluster.hasRestoredData()]).toEqual(['b1,b1', true]);
  });
});

test('a failover that begins just after the commits does not undo the restore', () => {
  const cluster = new RestoredDatabase(automatic);
  cluster.afterCommit = () => {
    cluster.afterCommit = () => undefined;
    cluster.switchOff('a1');
    cluster.advance(40_000);
    cluster.annotate({ 'failover-from': 'a1' });
    const hasBegun = () => switchReason(volumeAccess(cluster.volume())) !== undefined;
    for (let round = 0; round < 10 && !hasBegun(); round += 1) {
      cluster.runAgent('b1');
      cluster.recordReports('b1');
      cluster.reconcileStandby(1);
    }
    expect([hasBegun(), cluster.places]).toEqual([true, 'a1,a1']);
    cluster.restoring.settle();
  };
  cluster.restore();
  cluster.pass(30);
  expect([cluster.status?.phase, cluster.places, cluster.hasRestoredData()]).toEqual(['Completed', 'b1,b1', true]);
});

describe('the claims of a removed node', () => {
  test.each([[[['data', 'wal']]], [[['wal'], ['data']]]])('are restored on one other node (%j)', (steps) => {
    const cluster = new RestoredDatabase();
    cluster.removeNode('a1');
    for (const names of steps) {
      cluster.restore(names);
      cluster.pass(15);
    }
    expect([cluster.status?.phase, cluster.places, cluster.hasRestoredData()]).toEqual(['Completed', 'a2,a2', true]);
    expect(cluster.at('pods', 'default/db').spec?.nodeName).toBe('a2');
  });

  test.each([
    ['deployments.apps', [['data', 'wal']]],
    ['deployments.apps', [['wal'], ['data']]],
    ['cronjobs.batch', [['data', 'wal']]],
  ])('stay together if only the template of one of the %s mounts them (%j)', (resource, steps) => {
    const cluster = Object.assign(new RestoredDatabase(), { hadPod: false, podSpec: undefined });
    const volumes = cluster.claims.map((claimName) => ({ name: claimName, persistentVolumeClaim: { claimName } }));
    const template = { spec: { containers: [], volumes } };
    const spec = { replicas: 0, template, jobTemplate: { spec: { template } } };
    cluster.create(resource, { kind: 'Workload', metadata: { namespace: 'default', name: 'db' }, spec });
    cluster.removeNode('a1');
    for (const names of steps) {
      cluster.restore(names);
      cluster.pass(15);
    }
    expect([cluster.status?.phase, cluster.places]).toEqual(['Completed', 'a2,a2']);
  });

  test('keep their volumes if the files cannot be restored', () => {
    const cluster = new RestoredDatabase();
    cluster.removeNode('a1');
    cluster.stageError = 'damaged';
    cluster.restore();
    cluster.pass(15);
    expect([cluster.status?.phase, cluster.places]).toEqual(['Failed', 'a1,a1']);
  });

  test('are not restored on cordoned nodes', () => {
    const cluster = new RestoredDatabase();
    cluster.removeNode('a1');
    for (const name of ['a2', 'b1', 'c1']) cluster.edit('nodes', name, () => ({ spec: { unschedulable: true } }));
    cluster.restore();
    cluster.pass(5);
    expect(cluster.status?.message).toContain('no node can take its volume: node a2 is cordoned');
  });

  test('fail over first if they can', () => {
    const cluster = new RestoredDatabase({ 'standby-interval': '1h' });
    cluster.removeNode('a1');
    cluster.restore();
    cluster.pass(2);
    expect(cluster.status?.message).toBe('waiting for the failover from the removed node a1');
    cluster.pass(30);
    expect([cluster.status?.phase, cluster.places, cluster.hasRestoredData()]).toEqual(['Completed', 'b1,b1', true]);
  });

  test('are restored elsewhere if the node is removed during the commits', () => {
    const cluster = new RestoredDatabase();
    cluster.afterCommit = () => {
      cluster.afterCommit = () => undefined;
      cluster.removeNode('a1');
    };
    cluster.restore();
    cluster.pass(30);
    expect([cluster.status?.phase, cluster.places, cluster.hasRestoredData()]).toEqual(['Completed', 'a2,a2', true]);
  });
});

test('a restore on an unreachable node names the removal as the remedy', () => {
  const cluster = new RestoredDatabase();
  cluster.switchOff('a1');
  cluster.restore();
  cluster.pass(5);
  expect(cluster.status).toMatchObject({ phase: 'Failed', message: expect.stringContaining('berth node remove a1') });
});

describe('the last copy of the latest data', () => {
  test.each([
    ['disk', {}],
    ['disk', { 'standby-interval': undefined }],
    ['disk', { 'standby-zone': 'c' }],
    [undefined, {}],
  ] as const)('outlasts a restore only if it is the standby copy (fault: %s, then %o)', (fault, change) => {
    const cluster = new RestoredDatabase({ 'standby-interval': '1h' });
    const { directory = '' } = volumeCopiesOf(cluster.volume()).standby?.complete ?? {};
    const content = () => cluster.nodes.get('b1')?.disk.get(directory);
    const before = content();
    if (fault) {
      const conditions = ['Ready', 'VolumesUnavailable'].map((type) => ({ type, status: 'True' }));
      cluster.editStatus('nodes', 'a1', { conditions });
    }
    cluster.afterCommit = () => {
      cluster.setFault('a1', undefined);
      for (const name of cluster.claims) cluster.annotate(change, name);
    };
    cluster.restore();
    cluster.pass(20);
    cluster.advance(3_600_000);
    cluster.pass(10);
    expect([cluster.status?.phase, content() === before]).toEqual(['Completed', fault !== undefined]);
  });

  test.each(['node removal', 'restore', 'failover'])('outlasts a %s if it is the target of a move', (event) => {
    const cluster = new RestoredDatabase(event === 'failover' ? automatic : {});
    const move = () => volumeCopiesOf(cluster.volume()).move;
    cluster.annotate({ 'move-to': 'c1' });
    for (let second = 0; second < 20 && move()?.attempt.endedMs === undefined; second += 1) cluster.pass(1);
    const { directory } = move()?.target ?? {};
    if (event === 'failover') cluster.switchOff('a1');
    else cluster.removeNode('a1');
    if (event === 'restore') cluster.restore();
    cluster.pass(45);
    cluster.annotate({ 'move-to': undefined });
    cluster.pass(5);
    expect(cluster.orphans()).toContain(`c1/${directory}`);
  });
});
