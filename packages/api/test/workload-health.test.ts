import { expect, test } from 'vitest';
import { healthCheckCondition, repeatedCrashesCondition, startLimitReason } from '../src/entry/stack.ts';
import type { ListObjects } from '../src/health/health-problem.ts';
import { inspectWorkloads } from '../src/health/workload-health.ts';
import { dependencyGate, formatTime, localVolumeDriver } from '../src/index.ts';

const metadata = { name: 'web', namespace: 'shop', uid: 'web', creationTimestamp: '1970-01-01T00:00:00Z' };
const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'StatefulSet', name: 'web', uid: 'web', controller: true }];

test.each([
  [dependencyGate, 4, []],
  [dependencyGate, 6, ['WorkloadUnavailable']],
  ['example.com/queue', 6, []],
])('a workload whose only pod has the gate %s for %i minutes has the problems %j', (name, minutes, codes) => {
  const pod = {
    metadata: { ...metadata, name: 'web-0', uid: 'web-0', ownerReferences },
    spec: { containers: [], schedulingGates: [{ name }] },
    status: { phase: 'Pending', conditions: [{ type: 'PodScheduled', status: 'False', reason: 'SchedulingGated' }] },
  };
  const objects: Readonly<Record<string, readonly object[]>> = { StatefulSet: [{ metadata, spec: {} }], Pod: [pod] };
  const list = ({ kind }: { readonly kind: string }) => objects[kind] ?? [];
  expect(inspectWorkloads(list as ListObjects, minutes * 60_000).problems.map(({ code }) => code)).toEqual(codes);
});

const crashLoop = { type: repeatedCrashesCondition, status: 'True', reason: startLimitReason };
const failedCheck = { type: healthCheckCondition, status: 'False', message: 'the health check of web fails: no curl' };
const ready = { type: 'Ready', status: 'True' };

test.each([
  {
    conditions: [ready, crashLoop],
    exitCode: 1,
    seconds: 70,
    found: 'keeps crashing: container web exited with code 1',
  },
  { conditions: [ready, crashLoop], exitCode: 1, seconds: 80 },
  { conditions: [ready, crashLoop], exitCode: 0, seconds: 70 },
  { conditions: [ready, { ...crashLoop, reason: 'Restarting' }], exitCode: 1, seconds: 70 },
  { conditions: [{ ...failedCheck, reason: 'Unhealthy' }], exitCode: 0, seconds: 30 },
  { conditions: [{ ...failedCheck, reason: startLimitReason }], exitCode: 0, seconds: 60, found: failedCheck.message },
])(
  'a running replica of a stack is reported with $found after $seconds s',
  ({ conditions, exitCode, found, seconds }) => {
    const terminated = { exitCode, startedAt: formatTime(0), finishedAt: formatTime(15_000) };
    const containerStatuses = [{ name: 'web', state: { running: {} }, lastState: { terminated } }];
    const pod = { metadata, spec: { containers: [] }, status: { phase: 'Running', conditions, containerStatuses } };
    const list = ({ kind }: { readonly kind: string }): readonly object[] => (kind === 'Pod' ? [pod] : []);
    const { problems } = inspectWorkloads(list as ListObjects, seconds * 1_000);
    expect(problems.map((problem) => JSON.stringify(problem))).toEqual(found ? [expect.stringContaining(found)] : []);
  },
);

const at = (seconds: number) => formatTime(seconds * 1_000);

/** The problems of a StatefulSet that was created at second 0, with a pod that has been unready since `unreadyAt`. */
function problemsAt(seconds: number, { createdAt = 0, unreadyAt = 0 }, events: readonly object[] = []) {
  const pod = {
    metadata: { ...metadata, name: 'web-0', uid: 'web-0', creationTimestamp: at(createdAt), ownerReferences },
    spec: { containers: [] },
    status: {
      phase: 'Running',
      startTime: at(createdAt),
      conditions: [{ type: 'Ready', status: 'False', lastTransitionTime: at(unreadyAt) }],
    },
  };
  const involvedObject = { kind: 'Pod', namespace: 'shop', uid: 'web-0' };
  const objects: Readonly<Record<string, readonly object[]>> = {
    StatefulSet: [{ metadata, spec: {} }],
    Pod: [pod],
    Event: events.map((event) => ({ metadata, involvedObject, type: 'Warning', ...event })),
  };
  const list = ({ kind }: { readonly kind: string }) => objects[kind] ?? [];
  return inspectWorkloads(list as ListObjects, seconds * 1_000).problems;
}

test.each([
  ['has turned unready', { unreadyAt: 1_000 }, 1_030],
  ['is a slow replacement', { createdAt: 1_000, unreadyAt: 1_000 }, 1_030],
  ['is in its first start', {}, 120],
])('a workload whose only pod %s is critical, with the cause', (_, times, seconds) => {
  const events = [{ reason: 'Unhealthy', message: 'no database' }];
  expect(problemsAt(seconds - 1, times, events)).toEqual([]);
  expect(problemsAt(seconds, times, events)[0]).toMatchObject({
    severity: 'Critical',
    message: '0 of 1 replicas are ready: pod web-0 is not ready: Unhealthy: no database',
  });
});

test('a kill for lack of memory is a problem for 15 minutes, also after a later crash', () => {
  const events = [
    { reason: 'OOMKilled', message: 'container web was killed', lastTimestamp: at(100) },
    { reason: 'BackOff', message: 'it crashed', lastTimestamp: at(110) },
  ];
  const messagesAt = (seconds: number) =>
    problemsAt(seconds, { unreadyAt: seconds }, events).map(({ message }) => message);
  expect([messagesAt(999), messagesAt(1_000)]).toEqual([['in pod web-0, container web was killed'], []]);
});

test.each([
  ['False', 'cannot start, because its data is on node n1, which is not ready'],
  ['True', 'cannot be scheduled: Insufficient cpu'],
])('a pod that fits nowhere, whose data is on a node with Ready=%s, %s', (status, text) => {
  const pod = {
    metadata: { ...metadata, name: 'web-0', uid: 'web-0', ownerReferences },
    spec: { containers: [], volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'web' } }] },
    status: { phase: 'Pending', conditions: [{ type: 'PodScheduled', status: 'False', message: 'Insufficient cpu' }] },
  };
  const csi = { driver: localVolumeDriver, volumeHandle: 'a', volumeAttributes: { node: 'n1' } };
  const own = {
    StatefulSet: [{ metadata, spec: {} }],
    Pod: [pod],
    PersistentVolumeClaim: [{ metadata, spec: { volumeName: 'a' } }],
  };
  const hidden = {
    Node: [{ metadata: { name: 'n1' }, status: { conditions: [{ type: 'Ready', status }] } }],
    PersistentVolume: [{ metadata: { name: 'a' }, spec: { csi } }],
  };
  const listOf = (objects: object) => (({ kind }) => objects[kind as never] ?? []) as ListObjects;
  const { problems } = inspectWorkloads(listOf(own), 0, undefined, listOf(hidden));
  expect(problems.map(({ message }) => message)).toEqual([
    `0 of 1 replicas are ready: pod web-0 ${text}`,
    `pod web-0 ${text}`,
  ]);
});
