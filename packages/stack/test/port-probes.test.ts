import { type Deployment, type Pod, withLastApplied } from '@berth/api';
import { healthCheckCondition } from '@berth/api/stack';
import { templateOf } from '@berth/compose';
import { expect, test } from 'vitest';
import { convert } from '../../../test/support/compose/converted.ts';
import type { Workload } from '../../compose/src/convert/workloads.ts';
import { podProblem } from '../src/cluster/pod-problem.ts';
import { withDeployedPortProbes } from '../src/planning/port-probes.ts';

const hosts = (...ports: number[]) => ({ 'x-berth-host': ports.map((port) => ({ host: `h${port}.test`, port })) });

function workloadOf(service: object): Workload {
  const file = JSON.stringify({ services: { web: { image: 'web', restart: 'always', ...service } } });
  return convert(file).find<Deployment>('Deployment', 'web') as Workload;
}

function podWith(status: object): Pod {
  return { apiVersion: 'v1', kind: 'Pod', metadata: {}, spec: templateOf(workloadOf(hosts(80))).spec, status } as Pod;
}

const closed = podWith({
  conditions: [
    { type: healthCheckCondition, status: 'Unknown', message: 'web accepts no connection on port 80: refused' },
  ],
  containerStatuses: [{ name: 'web', state: { running: {} } }],
});

test.each([
  { change: 'the first host', before: {}, after: hosts(80), isKept: true },
  { change: 'the removal of the host', before: hosts(80), after: {}, isKept: true },
  { change: 'another host', before: hosts(80), after: hosts(90, 80), isKept: true },
  { change: 'a host and an image', before: {}, after: { ...hosts(80), image: 'other' }, isKept: false },
  {
    change: 'a start period',
    before: hosts(80),
    after: { ...hosts(80), healthcheck: { start_period: '5m' } },
    isKept: false,
  },
  { change: 'the removal of a closed port', before: hosts(80), after: {}, pods: [closed], isKept: false },
  { change: 'a removal after a rollback', before: hosts(80), after: {}, reason: 'NeverReady', isKept: false },
])('the pod template stays after $change: $isKept', ({ after, before, isKept, pods = [], reason }) => {
  const status = { conditions: reason === undefined ? [] : [{ type: 'RolledBack', status: 'True', reason }] };
  const workload = { ...withLastApplied(workloadOf(before), undefined), status } as Workload;
  const { spec } = withDeployedPortProbes(workloadOf(after), { workload, pods, allPods: pods });
  expect(templateOf({ spec })).toEqual(templateOf(workloadOf(isKept ? before : after) as Workload));
});

test('a deploy names a port that is not open yet, and a kill for lack of memory', () => {
  expect(podProblem(closed)).toMatchObject({
    note: 'waiting for web to listen on port 80',
    isPermanent: false,
    failingContainer: { closedPort: 80 },
  });
  const killed = { name: 'web', restartCount: 1, lastState: { terminated: { exitCode: 137, reason: 'OOMKilled' } } };
  expect(podProblem(podWith({ containerStatuses: [killed] }))?.note).toContain('web was killed for lack of memory');
});

test('a deploy mentions scheduling gates only while the pod has one', () => {
  const condition = { type: 'PodScheduled', status: 'False', reason: 'SchedulingGated', message: 'it has gates' };
  const released = podWith({ conditions: [condition] });
  const gated = { ...released, spec: { ...released.spec, schedulingGates: [{ name: 'example.com/quota' }] } };
  expect([gated, released].map((pod) => podProblem(pod)?.note)).toEqual(['it has gates', undefined]);
});
