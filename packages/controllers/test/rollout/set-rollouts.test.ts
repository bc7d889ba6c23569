import { describe, expect, test } from 'vitest';
import { condition } from '../../../../test/support/controllers/fixtures.ts';
import { imageOf, RunningWorkloads } from '../../../../test/support/controllers/running-workloads.ts';
import { daemonSetController } from '../../src/daemon-set/daemon-set-controller.ts';
import { statefulSetController } from '../../src/stateful-set/stateful-set-controller.ts';

const waitOf = (running: RunningWorkloads) => condition(running.at('web'), 'Waiting')?.message;

describe.each([
  ['StatefulSet', statefulSetController],
  ['DaemonSet', daemonSetController],
] as const)('a %s', (kind, controller) => {
  test('reports at each step what it waits for, and emits an event for what blocks it', () => {
    const running = new RunningWorkloads(kind);
    running.create('web');
    expect(waitOf(running)).toBeUndefined();
    running.release('web', 'unready');
    running.wait(0);
    expect(waitOf(running)).toBe('for 3 old replicas to terminate, since 2023-11-14T22:13:35Z; there is no deadline');
    running.pass(3);
    expect(waitOf(running)).toMatch(/^for 1 new replica to become ready \(web-/);
    expect(running.eventMessages('RolloutWaiting')).toEqual([]);
    running.pass(30);
    expect(running.eventMessages('RolloutWaiting')).toEqual([`The rollout is waiting ${waitOf(running)}`]);
    running.release('web', 'v2');
    running.pass(15);
    expect(waitOf(running)).toBeUndefined();
  });

  test('with OnDelete waits for the user', () => {
    const running = new RunningWorkloads(kind);
    running.create('web', { spec: { updateStrategy: { type: 'OnDelete' } } });
    running.release('web', 'v2');
    running.pass(3);
    expect(waitOf(running)).toContain('for the user to delete 3 old replicas');
  });

  test('reports once that its pods are rejected', () => {
    const running = new RunningWorkloads(kind);
    const { cluster } = running;
    running.create('web');
    cluster.finishDeletion(`default/${running.pods('web')[0]?.metadata.name}`);
    for (const message of ['exceeded quota', 'exceeded quota again'])
      for (const write of controller.reconcile(cluster, 'default/web', cluster.now).writes)
        cluster.apply(
          controller.rejected?.(cluster, 'default/web', cluster.now, { write, reason: 'Forbidden', message }) ?? {
            writes: [],
          },
        );
    expect(waitOf(running)).toContain('for pod creation to be allowed: exceeded quota, since');
    expect(running.eventMessages('FailedCreate')).toHaveLength(2);
  });

  test('that is deleted without its pods and created again adopts them and its history', () => {
    const running = new RunningWorkloads(kind);
    const uids = () => running.pods('web').map(({ metadata }) => metadata.uid);
    const annotations = { 'kubernetes.io/change-cause': 'first' };
    running.create('web', { annotations });
    const before = uids();
    running.cluster.delete(running.resource, 'default/web', { propagation: 'Orphan' });
    running.pass(1);
    running.create('web');
    expect(uids()).toEqual(before);
    const ownerReferences = [{ uid: running.at('web').metadata.uid }];
    expect(running.cluster.all('controllerrevisions.apps')).toMatchObject([
      { metadata: { annotations, ownerReferences } },
    ]);
  });

  test('that is restored after a rollback keeps its starting pods, whose volumes Velero fills', () => {
    const running = new RunningWorkloads(kind);
    const { cluster } = running;
    running.create('web', { annotations: { 'berth.dev/auto-rollback': '10s' } });
    running.release('web', 'crashing');
    running.pass(120);
    const pods = () =>
      running.pods('web').map((pod) => [imageOf(pod), pod.metadata.uid, pod.metadata.deletionTimestamp]);
    const before = pods();
    expect(before.map(([image]) => image)).toEqual(['v1', 'v1', 'v1']);
    for (const resource of ['controllerrevisions.apps', 'pods'] as const)
      for (const { metadata } of cluster.all(resource))
        cluster.edit(resource, `default/${metadata.name}`, () => ({ metadata: { ...metadata, ownerReferences: [] } }));
    for (const { metadata } of cluster.all('pods'))
      cluster.editStatus('pods', `default/${metadata.name}`, { phase: 'Pending', conditions: [] });
    for (let round = 0; round < 3; round++) cluster.apply(controller.reconcile(cluster, 'default/web', cluster.now));
    expect(pods()).toEqual(before);
  });

  test('adopts the rest of its history after an adoption was interrupted', () => {
    const running = new RunningWorkloads(kind);
    const revisions = () => running.cluster.all('controllerrevisions.apps').map(({ metadata }) => metadata);
    running.create('web');
    const first = `default/${revisions()[0]?.name}`;
    running.release('web', 'v2');
    running.pass(15);
    running.cluster.edit('controllerrevisions.apps', first, ({ metadata }) => ({
      metadata: { ...metadata, ownerReferences: [] },
    }));
    running.cluster.apply(controller.reconcile(running.cluster, 'default/web', running.cluster.now));
    const ownerReferences = [{ uid: running.at('web').metadata.uid }];
    expect(revisions()).toMatchObject([{ ownerReferences }, { ownerReferences }]);
  });
});

test('a partition counts from the first ordinal, and is named as what the rollout waits for', () => {
  const running = new RunningWorkloads('StatefulSet');
  running.create('web', { spec: { ordinals: { start: 5 }, updateStrategy: { rollingUpdate: { partition: 2 } } } });
  running.release('web', 'v2');
  running.pass(15);
  expect(running.pods('web').map(imageOf)).toEqual(['v1', 'v1', 'v2']);
  expect(waitOf(running)).toContain('for a lower partition: it keeps 2 old replicas');
});

test.each(['Deployment', 'StatefulSet', 'DaemonSet'] as const)(
  'deleting a new pod of a %s causes no rollback',
  (kind) => {
    const running = new RunningWorkloads(kind);
    const { cluster } = running;
    running.create('web', { annotations: { 'berth.dev/auto-rollback': '10s' } });
    running.release('web', 'v2');
    running.pass(5);
    const key = `default/${running.pods('web').find((pod) => imageOf(pod) === 'v2')?.metadata.name}`;
    cluster.delete('pods', key);
    cluster.editStatus('pods', key, { phase: 'Failed' });
    running.wait(0);
    running.pass(90);
    expect(running.pods('web').map(imageOf)).toEqual(['v2', 'v2', 'v2']);
  },
);
