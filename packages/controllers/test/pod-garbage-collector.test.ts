import { clientSeenAnnotation, formatTime, oneOffLabel } from '@berth/api';
import { beforeEach, expect, test } from 'vitest';
import { FakeCluster } from '../../../test/support/controllers/fake-cluster.ts';
import { namesOf, node, pod, settings } from '../../../test/support/controllers/fixtures.ts';
import { Loops, runTwice } from '../../../test/support/controllers/loops.ts';
import { podGarbageCollector } from '../src/pod-garbage-collector.ts';
import { claim } from './support/claims.ts';

const controller = podGarbageCollector({ ...settings, terminatedPodsMax: 2 });
let cluster: FakeCluster;
let loops: Loops;

beforeEach(() => {
  cluster = new FakeCluster();
  loops = new Loops(cluster, [controller]);
  cluster.create('nodes', node('n1'));
});

test('pods of a node that was deleted are removed at once', () => {
  cluster.create('pods', pod('here', { spec: { nodeName: 'n1' } }));
  cluster.create(
    'pods',
    pod('going', { spec: { nodeName: 'n1' }, metadata: { deletionTimestamp: '2026-01-01T00:00:00Z' } }),
  );
  loops.settle();
  expect(cluster.all('pods')).toHaveLength(2);
  cluster.delete('nodes', 'n1');
  loops.settle();
  expect(cluster.all('pods')).toEqual([]);
});

test('a pod bound to a node that does not exist is removed', () => {
  cluster.create('pods', pod('stray', { spec: { nodeName: 'n9' } }));
  loops.settle();
  expect(cluster.all('pods')).toEqual([]);
});

test('a pod that never had a node and is being deleted is removed; one that waits for a node is not', () => {
  cluster.create('pods', pod('pending'));
  cluster.create('pods', pod('cancelled', { metadata: { deletionTimestamp: '2026-01-01T00:00:00Z' } }));
  loops.settle();
  expect(namesOf(cluster.all('pods'))).toEqual(['pending']);
});

test('a pod whose node stays away is removed after ten minutes', () => {
  const lost = {
    type: 'berth.dev/Disconnected',
    status: 'True',
    reason: 'NodeLost',
    lastTransitionTime: formatTime(cluster.now.wallMs),
  };
  cluster.create('pods', pod('lost', { spec: { nodeName: 'n1' }, status: { phase: 'Running', conditions: [lost] } }));
  expect(runTwice(cluster, controller, 'default/lost').requeueAfterMs).toBe(600_000);
  cluster.advance(600_000);
  runTwice(cluster, controller, 'default/lost');
  expect(cluster.all('pods')).toEqual([]);
});

test('an overdue lost pod is kept when its node has just returned', () => {
  const lost = { type: 'berth.dev/Disconnected', status: 'True', lastTransitionTime: formatTime(cluster.now.wallMs) };
  cluster.create('pods', pod('lost', { spec: { nodeName: 'n1' }, status: { phase: 'Running', conditions: [lost] } }));
  cluster.advance(600_000);
  cluster.connect('n1');
  expect(runTwice(cluster, controller, 'default/lost')).toEqual({ writes: [], requeueAfterMs: 10_000 });
});

test('a lost pod is kept while no node is connected, and for ten minutes after that', () => {
  const conditions = [
    {
      type: 'berth.dev/Disconnected',
      status: 'True',
      reason: 'NodeLost',
      lastTransitionTime: formatTime(cluster.now.wallMs),
    },
  ];
  cluster.create('pods', pod('lost', { spec: { nodeName: 'n1' }, status: { phase: 'Running', conditions } }));
  cluster.connectedSinceMs = undefined;
  cluster.advance(86_400_000);
  expect(runTwice(cluster, controller, 'default/lost').writes).toEqual([]);
  cluster.connectedSinceMs = cluster.now.monotonicMs;
  expect(runTwice(cluster, controller, 'default/lost').requeueAfterMs).toBe(600_000);
  cluster.advance(600_000);
  runTwice(cluster, controller, 'default/lost');
  expect(cluster.all('pods')).toEqual([]);
});

function addLostPod(spec: object, metadata: object = {}): void {
  const lost = { type: 'berth.dev/Disconnected', status: 'True', lastTransitionTime: formatTime(cluster.now.wallMs) };
  cluster.create(
    'pods',
    pod('db', { metadata, spec: { nodeName: 'n1', ...spec }, status: { phase: 'Running', conditions: [lost] } }),
  );
  cluster.advance(86_400_000);
}

const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }];

test.each([
  ['may be writing to an exclusive volume', { volumes }],
  ['tolerates every failure', { tolerations: [{ operator: 'Exists' }] }],
])('a lost pod that %s is kept until its node returns or is removed', (_what, spec) => {
  cluster.create('persistentvolumeclaims', claim('data'));
  addLostPod(spec);
  expect(runTwice(cluster, controller, 'default/db')).toEqual({ writes: [] });
  cluster.delete('nodes', 'n1');
  expect(runTwice(cluster, controller, 'default/db').writes).toMatchObject([{ kind: 'delete' }]);
  expect(cluster.all('pods')).toEqual([]);
});

test('a removed pod of a lost node has not failed while it may be writing to an exclusive volume', () => {
  cluster.create('persistentvolumeclaims', claim('data'));
  addLostPod(
    { volumes },
    { finalizers: ['example.com/hold'], deletionTimestamp: '2026-01-01T00:00:00Z', deletionGracePeriodSeconds: 0 },
  );
  expect(runTwice(cluster, controller, 'default/db').writes).toEqual([]);
});

test('an overdue lost pod waits for the eviction of its node, which has just failed again', () => {
  addLostPod({});
  const conditions = [{ type: 'Ready', status: 'Unknown', lastTransitionTime: formatTime(cluster.now.wallMs) }];
  cluster.edit('nodes', 'n1', () => ({ status: { conditions } }));
  expect(runTwice(cluster, controller, 'default/db')).toEqual({ writes: [], requeueAfterMs: 600_000 });
});

test('finished pods below the limit are kept, also those that never had a node', () => {
  loops = new Loops(cluster, [podGarbageCollector({ ...settings, terminatedPodsMax: 3 })]);
  for (const name of ['a', 'b']) cluster.create('pods', pod(name, { status: { phase: 'Failed' } }));
  loops.settle();
  expect(namesOf(cluster.all('pods'))).toEqual(['a', 'b']);
});

test('a grace period of zero alone does not count as a removal', () => {
  cluster.create('pods', pod('stray', { spec: { nodeName: 'n9' }, metadata: { deletionGracePeriodSeconds: 0 } }));
  loops.settle();
  expect(cluster.all('pods')).toEqual([]);
});

test('a removed pod that a finalizer holds is not deleted repeatedly', () => {
  cluster.create('pods', pod('held', { spec: { nodeName: 'n9' }, metadata: { finalizers: ['example.com/hold'] } }));
  runTwice(cluster, controller, 'default/held');
  expect(cluster.at('pods', 'default/held').metadata).toMatchObject({ deletionGracePeriodSeconds: 0 });
});

test.each([
  ['its node is gone', 'n9', [], 'DeletionByPodGC'],
  ['its node is lost', 'n1', [{ type: 'berth.dev/Disconnected', status: 'True' }], 'DeletionByPodGC'],
  ['it never had a node', '', [], undefined],
])('a removed pod that a Job waits for has failed when %s', (_, nodeName, conditions, reason) => {
  const metadata = {
    finalizers: ['batch.kubernetes.io/job-tracking'],
    deletionTimestamp: '2026-01-01T00:00:00Z',
    deletionGracePeriodSeconds: 0,
  };
  cluster.create('pods', pod('held', { metadata, spec: { nodeName }, status: { phase: 'Pending', conditions } }));
  cluster.create('pods', pod('cared-for', { metadata, spec: { nodeName: 'n1' }, status: { phase: 'Running' } }));
  loops.settle();
  const { status } = cluster.at('pods', 'default/held');
  expect(status?.phase).toBe('Failed');
  expect(status?.conditions?.find(({ type }) => type === 'DisruptionTarget')?.reason).toBe(reason);
  expect(cluster.at('pods', 'default/cared-for').status?.phase).toBe('Running');
});

test('of the finished pods only the youngest are kept', () => {
  for (const [at, name] of ['c', 'a', 'd', 'b'].entries()) {
    const creationTimestamp = `2023-11-14T22:00:0${at}Z`;
    cluster.create(
      'pods',
      pod(name, { spec: { nodeName: 'n1' }, metadata: { creationTimestamp }, status: { phase: 'Succeeded' } }),
    );
  }
  cluster.create('pods', pod('running', { spec: { nodeName: 'n1' }, status: { phase: 'Running' } }));
  loops.settle();
  expect(namesOf(cluster.all('pods'))).toEqual(['b', 'd', 'running']);
});

test('finished pods are deleted by age, within a minute and across minutes', () => {
  for (const [name, time] of Object.entries({ a: '09:01', b: '05:03', c: '05:02', d: '01:01' })) {
    const metadata = { creationTimestamp: `2020-01-01T00:${time}Z` };
    cluster.create('pods', pod(name, { metadata, status: { phase: 'Succeeded' } }));
  }
  loops.settle();
  expect(namesOf(cluster.all('pods'))).toEqual(['a', 'b']);
});

test('a one-off pod on a removed or lost node is treated like any other pod there', () => {
  const lost = { type: 'berth.dev/Disconnected', status: 'True', lastTransitionTime: formatTime(cluster.now.wallMs) };
  const metadata = { labels: { [oneOffLabel]: 'true' }, annotations: { [clientSeenAnnotation]: '900' } };
  for (const nodeName of ['n1', 'removed'])
    cluster.create('pods', pod(nodeName, { metadata, spec: { nodeName }, status: { conditions: [lost] } }));
  loops.settle();
  expect(namesOf(cluster.all('pods'))).toEqual(['n1']);
  expect(runTwice(cluster, controller, 'default/n1').requeueAfterMs).toBe(600_000);
});
