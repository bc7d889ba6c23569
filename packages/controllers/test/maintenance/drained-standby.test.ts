import { resources } from '@berth/api';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { Loops } from '../../../../test/support/controllers/loops.ts';
import { nodeMaintenanceController } from '../../src/index.ts';
import { CopyingCluster, nodeNames } from '../support/copying-cluster.ts';

const automatic = { 'standby-interval': '1h', 'failover-after': '30s' };

/** Adds drains of the database's node to the model of standby copies. */
class DrainedDatabase extends CopyingCluster {
  toleratesCordon = false;
  readonly #maintenance = new Loops(this, [nodeMaintenanceController]);

  constructor(annotations: Readonly<Record<string, string>>, claims: readonly string[] = ['data']) {
    super(claims);
    const release = { 'berth.dev/version': '0.3.0' };
    for (const name of nodeNames)
      this.edit('nodes', name, ({ metadata }) => ({ metadata: { ...metadata, annotations: release } }));
    for (const name of claims) this.annotate(annotations, name);
    this.run(8);
  }

  get status() {
    return this.of(resources.nodeMaintenances).get('drain')?.status;
  }

  override runPod(): void {
    const isWaiting = this.of(resources.pods).get('default/db')?.spec.nodeName === undefined;
    if (!isWaiting || this.toleratesCordon || this.of(resources.nodes).get(this.nodeOf())?.spec?.unschedulable !== true)
      super.runPod();
  }

  beginDrain(nodeName = 'a1', name = 'drain', drain = {}): void {
    const spec = { drain, nodeName, requester: 'User', action: 'Drain' };
    this.create(resources.nodeMaintenances.resource, { metadata: { name }, spec });
  }

  /** Changes the action as the command does, and reconciles the key at `first` before the others. */
  setAction(action: 'Cordon' | 'Drain', first = 0): void {
    this.edit(resources.nodeMaintenances.resource, 'drain', ({ spec }) => ({ spec: { ...spec, action } }));
    this.#maintenance.step(first);
    this.#maintenance.settle();
  }

  setCordon(unschedulable: boolean): void {
    this.edit('nodes', 'a1', ({ spec }) => ({ spec: { ...spec, unschedulable } }));
  }

  /** Like `kubectl drain`, which creates no maintenance. */
  drainDirectly(): void {
    this.setCordon(true);
    this.delete('pods', 'default/db');
    this.run(10);
  }

  expectFailoverWithoutLoss(): void {
    const written = this.contents();
    this.podSpec = undefined;
    this.switchOff('a1');
    this.run(40);
    expect([this.nodeOf(), this.contents()]).toEqual(['b1', written]);
  }

  /** Returns early when the node is drained. */
  pass(seconds: number): void {
    for (let second = 0; second < seconds; second++) {
      this.#maintenance.wakeDue();
      this.#maintenance.settle();
      if (this.status?.phase === 'Drained') return;
      this.run(1);
    }
  }
}

test('a node that is switched off directly after its drain loses no write in the automatic failover', async () => {
  const cases = fc.record({
    claims: fc.constantFrom(['data'], ['data', 'wal']),
    interval: fc.constantFrom('10s', '1h'),
    pause: fc.constantFrom({}, { 'standby-pause': '5s' }),
    startSeconds: fc.nat(10),
    failingSeconds: fc.nat(8),
    earlier: fc.constantFrom('none', 'drain', 'kubectl'),
    repeats: fc.array(fc.nat(2), { maxLength: 2 }),
  });
  await fc.assert(
    fc.property(cases, ({ claims, earlier, failingSeconds, interval, pause, repeats, startSeconds }) => {
      const cluster = new DrainedDatabase({ ...automatic, ...pause, 'standby-interval': interval }, claims);
      if (earlier === 'kubectl') {
        cluster.drainDirectly();
        cluster.setCordon(false);
        cluster.run(2);
      }
      if (earlier === 'drain') {
        cluster.beginDrain();
        cluster.pass(20);
        cluster.delete(resources.nodeMaintenances.resource, 'drain');
        cluster.pass(5);
      }
      cluster.run(startSeconds);
      cluster.beginDrain();
      cluster.failing = 'standby';
      cluster.pass(failingSeconds);
      for (const first of repeats) {
        cluster.setAction('Cordon');
        cluster.setAction('Drain', first);
      }
      cluster.failing = undefined;
      cluster.pass(90);
      expect(cluster.status?.phase).toBe('Drained');
      cluster.expectFailoverWithoutLoss();
    }),
    { numRuns: 60 },
  );
});

test.each([1, 2])('the standby copy gets the last writes after drain %i of kubectl', (count) => {
  const cluster = new DrainedDatabase(automatic, ['data', 'wal']);
  for (let round = 0; round < count; round++) {
    cluster.setCordon(false);
    cluster.run(5);
    cluster.drainDirectly();
  }
  cluster.expectFailoverWithoutLoss();
});

test('a drain makes another copy after a pod has used the volume in spite of the cordon', () => {
  const cluster = new DrainedDatabase(automatic);
  cluster.beginDrain('a1', 'earlier');
  cluster.pass(20);
  cluster.toleratesCordon = true;
  cluster.run(5);
  cluster.toleratesCordon = false;
  cluster.beginDrain();
  cluster.pass(20);
  cluster.expectFailoverWithoutLoss();
});

test('a pod that stops on a schedulable node causes no early refresh', () => {
  const cluster = new DrainedDatabase(automatic);
  const before = cluster.volume();
  cluster.podSpec = undefined;
  cluster.delete('pods', 'default/db');
  cluster.run(10);
  expect(cluster.volume()).toEqual(before);
});

test.each([
  ['a drain', {}, 0],
  ['a drain for the removal, whose copy fails at first,', { forRemoval: true }, 8],
])('a node that is removed after %s loses no write without an automatic failover', (_, drain, failingSeconds) => {
  const cluster = new DrainedDatabase({ 'standby-interval': '1h' });
  cluster.beginDrain('a1', 'drain', drain);
  cluster.failing = 'standby';
  cluster.pass(failingSeconds);
  cluster.failing = undefined;
  cluster.pass(30);
  cluster.switchOff('a1');
  cluster.removeNode('a1');
  cluster.expectFailoverWithoutLoss();
});

test('the last copy of a drain does not wait for the retry of an earlier one', () => {
  const cluster = new DrainedDatabase({ ...automatic, 'standby-interval': '2m', 'standby-pause': '5s' });
  cluster.failing = 'standby';
  cluster.run(90);
  cluster.failing = undefined;
  cluster.beginDrain();
  cluster.pass(15);
  expect(cluster.status?.phase).toBe('Drained');
});

test('a drain says why the standby copy cannot get the last writes, and ends without the automatic failover', () => {
  const cluster = new DrainedDatabase(automatic);
  cluster.switchOff('b1');
  cluster.beginDrain();
  cluster.pass(20);
  expect(cluster.status?.message).toBe(
    'claim default/data: waiting for its standby copy to get the last writes: node b1 is not ready. To continue without them, remove berth.dev/failover-after',
  );
  cluster.annotate({ 'failover-after': undefined });
  cluster.pass(5);
  expect(cluster.status?.phase).toBe('Drained');
});

test('a drain does not wait for the copy of a node that is not ready', () => {
  const cluster = new DrainedDatabase(automatic);
  cluster.podSpec = undefined;
  cluster.delete('pods', 'default/db');
  cluster.run(3);
  cluster.switchOff('a1');
  cluster.beginDrain();
  cluster.pass(3);
  expect(cluster.status?.phase).toBe('Drained');
});

test('a drain does not wait for the copy of a volume on another drained node', () => {
  const cluster = new DrainedDatabase(automatic);
  cluster.switchOff('b1');
  cluster.beginDrain('a1', 'earlier');
  cluster.pass(5);
  cluster.beginDrain('a2');
  cluster.pass(5);
  const earlier = cluster.of(resources.nodeMaintenances).get('earlier')?.status;
  expect([earlier?.phase, cluster.status?.phase]).toEqual(['Draining', 'Drained']);
});

test('a drain suggests no remedy while the last copy runs', () => {
  const cluster = new DrainedDatabase(automatic);
  cluster.beginDrain();
  const messages = Array.from({ length: 10 }, () => {
    cluster.pass(1);
    return cluster.status?.message;
  });
  expect(messages).toContain('claim default/data: waiting for its standby copy to get the last writes');
});

test('a drain reports a terminating pod before it reports the copy', () => {
  const cluster = new DrainedDatabase(automatic);
  const metadata = { name: 'slow', namespace: 'default', finalizers: ['example.com/slow'] };
  cluster.create('pods', { metadata, spec: { nodeName: 'a1', containers: [{ name: 'a', image: 'a:1' }] } });
  cluster.delete('pods', 'default/slow');
  cluster.switchOff('b1');
  cluster.beginDrain();
  cluster.pass(5);
  expect(cluster.status?.message).toBe('1 pod is still terminating');
});

test('a drain names only a claim that has a standby copy', () => {
  const cluster = new DrainedDatabase({}, ['data', 'wal']);
  cluster.annotate({ 'standby-interval': '1h' }, 'wal');
  cluster.run(8);
  cluster.failing = 'standby';
  cluster.beginDrain('a1', 'drain', { forRemoval: true });
  cluster.pass(10);
  // The pending replacement keeps both claims in one group.
  cluster.toleratesCordon = true;
  cluster.runPod();
  cluster.toleratesCordon = false;
  cluster.pass(3);
  expect(cluster.status?.message).toMatch(/^claim default\/wal: .*remove the node without --drain$/);
});

describe('a pod of a DaemonSet that mounts the claim', () => {
  function drainedBeside(source: object, ...mounts: readonly object[]): DrainedDatabase {
    const cluster = new DrainedDatabase(automatic);
    const ownerReferences = [{ kind: 'DaemonSet', name: 'logs', uid: 'logs', controller: true }];
    const volumes = [{ name: 'v', persistentVolumeClaim: { claimName: 'data', ...source } }];
    const volumeMounts = [{ name: 'other' }, ...mounts.map((mount) => ({ name: 'v', ...mount }))];
    const spec = { nodeName: 'a1', volumes, containers: [{ name: 'a', volumeMounts }] };
    cluster.create('pods', { metadata: { name: 'logs', namespace: 'default', ownerReferences }, spec });
    cluster.beginDrain();
    cluster.pass(20);
    return cluster;
  }

  test.each([
    ['volume', { readOnly: true }, {}],
    ['mount', {}, { readOnly: true }],
  ])('does not prevent the last copy if its %s is read-only', (_, source, mount) => {
    const cluster = drainedBeside(source, mount);
    expect(cluster.status?.phase).toBe('Drained');
    cluster.expectFailoverWithoutLoss();
  });

  test('holds the drain while it can write', () => {
    const cluster = drainedBeside({}, { readOnly: true }, {});
    expect(cluster.status?.message).toContain('pod logs stays on the node and can still write');
    cluster.delete('pods', 'default/logs');
    cluster.finishDeletion('default/logs');
    cluster.pass(20);
    cluster.expectFailoverWithoutLoss();
  });
});

test('a drain in a fork does not wait for a standby copy, because its nodes have no disks', () => {
  const phases = [false, true].map((hasModelledNodes) => {
    const cluster = Object.assign(new DrainedDatabase(automatic), { hasModelledNodes });
    cluster.forcedReports.set('copy', { state: 'running' });
    cluster.beginDrain();
    cluster.pass(20);
    return cluster.status?.phase;
  });
  expect(phases).toEqual(['Draining', 'Drained']);
});
