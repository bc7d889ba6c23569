import type { Pod, PodStatus } from '@berth/api';
import { expect, test } from 'vitest';
import { PodFailures } from '../../src/scheduling/pod-failures.ts';

const [before, now] = ['2026-01-01T00:50:00Z', '2026-01-01T01:00:00Z'];
const container = { name: 'main', image: 'web', imageID: '', ready: false, restartCount: 0 };
const ready = (lastTransitionTime: string) => ({ conditions: [{ type: 'Ready', status: 'True', lastTransitionTime }] });
const restarted = (startedAt: string) => ({
  containerStatuses: [
    { ...container, restartCount: 3, lastState: { terminated: { exitCode: 1, startedAt, finishedAt: now } } },
  ],
});
const statuses = {
  good: ready(before),
  fresh: ready(now),
  done: { phase: 'Succeeded' },
  failed: { phase: 'Failed' },
  preempted: { phase: 'Failed', conditions: [{ type: 'DisruptionTarget', status: 'True' }] },
  looping: restarted(now),
  'rarely crashing': restarted('2025-12-01T00:00:00Z'),
  unpulled: { containerStatuses: [{ ...container, state: { waiting: { reason: 'ImagePullBackOff' } } }] },
} satisfies Record<string, PodStatus>;
type State = keyof typeof statuses;

function podOf(nodeName: string, state: State, uid: string, owner = 'web', revision = '1'): Pod {
  const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'StatefulSet', name: owner, uid: owner, controller: true }];
  const labels = { 'controller-revision-hash': revision };
  const metadata = { uid, labels, ownerReferences, creationTimestamp: before };
  return { apiVersion: 'v1', kind: 'Pod', metadata, spec: { nodeName, containers: [] }, status: statuses[state] };
}

function failuresOf(pods: readonly Pod[]): PodFailures {
  const ownedBy = (uid: string) => pods.filter(({ metadata }) => metadata.ownerReferences?.[0]?.uid === uid);
  const cache = { of: () => ({ list: () => pods, ownedBy }), onChange: () => new DisposableStack() };
  return new PodFailures(cache as never, { wallMs: () => Date.parse(now), monotonicMs: () => 0 } as never);
}

test.each<[readonly State[], readonly State[], object | undefined]>([
  [['failed', 'failed'], ['done'], { failed: 2 }],
  [['looping'], ['good'], { 'crash loop': 1 }],
  [['unpulled', 'failed'], ['good'], { 'failed start': 1, failed: 1 }],
  [['failed'], ['done'], undefined],
  [['preempted', 'preempted'], ['good'], undefined],
  [['rarely crashing'], ['good'], undefined],
  [['failed', 'failed', 'done', 'done'], ['done'], undefined],
  [['failed', 'failed'], ['fresh'], undefined],
  [['failed', 'failed'], ['failed', 'failed', 'done'], undefined],
])('pods that are %j on a node and %j on another', (here, elsewhere, causes) => {
  const pods = [
    ...here.map((state, at) => podOf('here', state, `here-${at}`)),
    ...elsewhere.map((state, at) => podOf('elsewhere', state, `elsewhere-${at}`)),
  ];
  expect(failuresOf(pods).avoidedBy(podOf('', 'fresh', 'new'))).toEqual(causes ? [{ node: 'here', causes }] : []);
});

test('another revision neither inherits failures nor proves that the workload runs well', () => {
  const failures = failuresOf([podOf('here', 'looping', 'a'), podOf('elsewhere', 'good', 'b', 'web', '2')]);
  expect(['1', '2'].flatMap((revision) => failures.avoidedBy(podOf('', 'fresh', 'new', 'web', revision)))).toEqual([]);
});

test('only the latest failures and revisions are remembered', () => {
  const many = (count: number, each: (at: number) => readonly Pod[]) =>
    Array.from({ length: count }, (_, at) => each(at)).flat();
  const failures = failuresOf([
    ...many(1_000, (at) => [
      podOf('here', 'looping', `a${at}`, `owner-${at}`),
      podOf('other', 'good', `b${at}`, `owner-${at}`),
    ]),
    ...many(100, (at) => [podOf(`node-${at}`, 'looping', `c${at}`)]),
    podOf('other', 'good', 'd'),
  ]);
  const counts = ['owner-0', 'owner-1', 'web'].map(
    (owner) => failures.avoidedBy(podOf('', 'fresh', 'new', owner)).length,
  );
  expect(counts).toEqual([0, 1, 64]);
});
