import { formatTime } from '@berth/api';
import { describe, expect, test } from 'vitest';
import { condition } from '../../../../test/support/controllers/fixtures.ts';
import { imageOf, type RolledKind, RunningWorkloads } from '../../../../test/support/controllers/running-workloads.ts';
import type { ProbeTimes } from '../../src/controller.ts';

const annotations = { 'berth.dev/auto-rollback': '10s' };
const all = (image: string) => [image, image, image];
const fast: ProbeTimes = { answers: 5, fastestMs: 2, slowestMs: 8, nodeWasBusy: false };
const slow: ProbeTimes = { ...fast, fastestMs: 400, slowestMs: 450 };
const rolledBack = (running: RunningWorkloads) => condition(running.at('web'), 'RolledBack');

function monitored(kind: RolledKind, spec: object = {}): RunningWorkloads {
  const running = new RunningWorkloads(kind);
  running.probes = (pod) => (imageOf(pod) === 'slow' ? slow : fast);
  running.create('web', { annotations, spec });
  return running;
}

describe.each([
  ['Deployment', {}, 3],
  ['StatefulSet', {}, 2],
  ['StatefulSet', { podManagementPolicy: 'Parallel' }, 2],
  ['DaemonSet', {}, 2],
  ['DaemonSet', { updateStrategy: { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } } }, 3],
] as const)('a %s with %j', (kind, spec, least) => {
  const keepsServing = (running: RunningWorkloads) => () =>
    expect(running.serving('web').filter((image) => image === 'v1').length).toBeGreaterThanOrEqual(least);

  test.each([
    ['crashing', 'Crash', 'container c has restarted 2 times'],
    ['unready', 'NeverReady', '1 of 1 new replicas are failing'],
    ['slow', 'ProbeLatency', 'container c took 400 ms or more for each of its last 5 probes, old replicas up to 8 ms'],
  ])('rolls back a revision that is %s for %s, and accepts the next one', (image, reason, detail) => {
    const running = monitored(kind, spec);
    running.release('web', image);
    running.pass(20, keepsServing(running));
    running.wait(600);
    running.pass(20, keepsServing(running));
    expect(running.pods('web').map(imageOf)).toEqual(all('v1'));
    expect(rolledBack(running)).toMatchObject({ reason, message: expect.stringContaining(detail) });
    expect(running.eventMessages('RolledBack')).toEqual([rolledBack(running)?.message]);
    expect(JSON.stringify(running.at('web').status)).not.toMatch(/"updated\w+":[1-9]|Waiting/);
    expect(running.loops.resyncWrites()).toEqual([]);
    running.release('web', 'v2');
    running.pass(60);
    expect([running.serving('web'), rolledBack(running)]).toEqual([all('v2'), undefined]);
    running.release('web', 'crashing');
    running.pass(20);
    expect(running.serving('web')).toEqual(all('v2'));
  });

  test('keeps its old replicas, and writes nothing, while new ones have too few slow probes', () => {
    const running = monitored(kind, spec);
    running.probes = (pod) => (imageOf(pod) === 'v2' ? { ...slow, answers: 2 } : fast);
    running.release('web', 'v2');
    running.pass(20, keepsServing(running));
    const waiting = running.at('web');
    expect(condition(waiting, 'Waiting')?.reason).toBe('ProbeLatency');
    running.pass(20, keepsServing(running));
    expect(running.at('web')).toBe(waiting);
    running.probes = () => fast;
    running.pass(60);
    expect(running.serving('web')).toEqual(all('v2'));
  });

  test('emits an event about the monitoring period and the possible rollback', () => {
    const running = monitored(kind, spec);
    running.release('web', 'v2');
    running.pass(5);
    expect(running.eventMessages('RolloutWaiting').at(-1)).toMatch(
      /1 new replica to stay ready .* since .* by .* is rolled back/,
    );
  });

  test('keeps a revision whose monitoring period is longer than the deadline', () => {
    const running = new RunningWorkloads(kind);
    running.create('web', { annotations: { 'berth.dev/auto-rollback': '15m' }, spec });
    running.wait(900);
    running.release('web', 'v2');
    for (let turn = 0; turn < 9; turn++) {
      running.pass(3);
      running.wait(350);
      expect(condition(running.at('web'), 'Progressing')?.status).not.toBe('False');
    }
    expect(running.serving('web')).toEqual(all('v2'));
  });

  test('does not count the time in which the cluster was down', () => {
    const running = monitored(kind, spec);
    running.release('web', 'unready');
    running.pass(3);
    running.cluster.advance(3_600_000);
    for (const name of ['n1', 'n2', 'n3']) running.cluster.connect(name);
    running.pass(3);
    expect(rolledBack(running)).toBeUndefined();
    expect(condition(running.at('web'), 'Waiting')?.message).toContain('the deadline has passed');
  });
});

describe('container restarts', () => {
  const since = ({ cluster }: RunningWorkloads) => ({ running: { startedAt: formatTime(cluster.now.wallMs) } });
  const report = (running: RunningWorkloads, image: string, status: object): void => {
    for (const { metadata } of running.pods('web').filter((pod) => imageOf(pod) === image))
      running.cluster.editStatus('pods', `default/${metadata.name}`, status);
  };
  const unready = ({ cluster }: RunningWorkloads) => [
    { type: 'Ready', status: 'False', lastTransitionTime: formatTime(cluster.now.wallMs) },
  ];

  test.each([
    ['before the rollout do not prevent a rollback', false, 'Crash'],
    ['during the rollout prevent a rollback', true, undefined],
  ])('restarts of old replicas %s', (_when, endAgain, signal) => {
    const running = monitored('Deployment');
    const restart = () =>
      report(running, 'v1', { containerStatuses: [{ name: 'c', restartCount: 2, state: since(running) }] });
    restart();
    running.pass(5);
    running.release('web', 'unready');
    running.pass(3);
    if (endAgain) restart();
    report(running, 'unready', { containerStatuses: [{ name: 'c', restartCount: 2, state: since(running) }] });
    running.pass(3);
    expect(rolledBack(running)?.reason).toBe(signal);
  });

  test('a replica that loses readiness in its monitoring period gets one more period, not the whole deadline', () => {
    const running = monitored('Deployment');
    running.release('web', 'v2');
    running.pass(7);
    report(running, 'v2', { conditions: unready(running) });
    running.pass(8);
    expect(rolledBack(running)).toBeUndefined();
    running.pass(5);
    expect(rolledBack(running)?.reason).toBe('LostReadiness');
  });

  test('a replica that restarts, for example after a reboot, gets the whole deadline again', () => {
    const running = monitored('Deployment');
    running.release('web', 'unready');
    running.pass(40);
    const [lost] = unready(running);
    report(running, 'unready', { conditions: [{ ...lost, status: 'True' }] });
    running.pass(3);
    const containerStatuses = [{ name: 'c', restartCount: 1, state: since(running) }];
    report(running, 'unready', { conditions: unready(running), containerStatuses });
    running.pass(40);
    expect(rolledBack(running)).toBeUndefined();
    running.wait(600);
    expect(rolledBack(running)?.reason).toBe('LostReadiness');
  });
});

test.each([
  [2, 'containerStatuses', 'Crash'],
  [2, 'initContainerStatuses', 'Crash'],
  [3, 'containerStatuses', undefined],
])(
  'half of the new replicas decide: when one of %i keeps crashing in its %s, the signal is %s',
  (maxSurge, part, signal) => {
    const strategy = { type: 'RollingUpdate', rollingUpdate: { maxSurge, maxUnavailable: 0 } };
    const running = monitored('Deployment', { strategy });
    running.release('web', 'unready');
    running.pass(3);
    const name = running.pods('web').find((pod) => imageOf(pod) === 'unready')?.metadata.name;
    running.cluster.editStatus('pods', `default/${name}`, { [part]: [{ name: 'c', restartCount: 2 }] });
    running.pass(3);
    expect(rolledBack(running)?.reason).toBe(signal);
  },
);

describe('probe latencies', () => {
  const busy = { ...slow, nodeWasBusy: true };
  test.each([
    ['one response of the new replicas was fast', { ...slow, fastestMs: 5 }, fast, 'n1', 'v2'],
    ['one response of the old replicas was as slow', slow, { ...fast, slowestMs: 300 }, 'n1', 'v2'],
    ['latency is ten times as high, but by only milliseconds', { ...slow, fastestMs: 80 }, fast, 'n1', 'v2'],
    ['the agents of the new replicas report nothing', undefined, fast, 'n2', 'v2'],
    ['the agents of the old replicas report nothing', slow, undefined, 'n2', 'v2'],
    ['the node of the new replicas is busy', busy, fast, 'n2', 'v2'],
    ['old replicas on the same busy node are fast', busy, fast, 'n1', 'v1'],
    ['new replicas are slow on a separate node that is not busy', slow, fast, 'n2', 'v1'],
  ])('where %s', (_case, fresh, old, nodeName, stays) => {
    const running = monitored('Deployment');
    running.nodeOf = () => nodeName;
    running.probes = (pod) => (imageOf(pod) === 'v2' ? fresh : old);
    running.release('web', 'v2');
    running.pass(180);
    expect(running.serving('web')).toEqual(all(stays));
  });

  test('may be high while a replica warms up, and for one replica of two', () => {
    const running = monitored('StatefulSet');
    running.release('web', 'slow');
    running.pass(8);
    running.probes = (pod) => (pod.metadata.name === 'web-1' && imageOf(pod) === 'slow' ? slow : fast);
    running.pass(60);
    expect(running.serving('web')).toEqual(all('slow'));
  });

  test('are waited for while one slow probe of the old replicas hides a slow revision', () => {
    const running = monitored('Deployment');
    const { probes } = running;
    running.probes = (pod) => (imageOf(pod) === 'slow' ? slow : { ...fast, slowestMs: 300 });
    running.release('web', 'slow');
    running.pass(50);
    running.probes = probes;
    running.pass(5);
    expect(running.serving('web')).toEqual(all('v1'));
  });

  test('are ignored when the revision changes the probe', () => {
    const running = monitored('Deployment');
    running.release('web', 'slow', { readinessProbe: { httpGet: { path: '/thorough', port: 80 } } });
    running.pass(60);
    expect(running.serving('web')).toEqual(all('slow'));
  });
});

test('a single StatefulSet replica is rolled back when the annotation and the bad revision arrive together, without any history', () => {
  const running = new RunningWorkloads('StatefulSet');
  const annotate = (value: object) =>
    running.cluster.edit(running.resource, 'default/web', ({ metadata }) => ({
      metadata: { ...metadata, annotations: value },
    }));
  running.create('web', { spec: { replicas: 1, revisionHistoryLimit: 0 } });
  annotate(annotations);
  running.release('web', 'crashing');
  running.pass(10);
  expect(running.serving('web')).toEqual(['v1']);
  annotate({});
  running.pass(10);
  expect([running.pods('web').map(imageOf), rolledBack(running)]).toEqual([['crashing'], undefined]);
});

test.each([
  ['before its node has connected again', true, undefined],
  ['on a connected node', false, 'Crash'],
])('a canary that was killed twice %s', (_name, isNodeFailure, reason) => {
  const running = new RunningWorkloads('Deployment');
  const { cluster } = running;
  cluster.connect('n1');
  running.create('web', { annotations: { 'berth.dev/canary': '5%:manual' } });
  running.release('web', 'v2');
  running.pass(60);
  const finishedAt = formatTime(cluster.now.wallMs);
  running.wait(5);
  if (isNodeFailure) cluster.connect('n1');
  const state = { running: { startedAt: formatTime(cluster.now.wallMs) } };
  const killed = { name: 'c', restartCount: 2, state, lastState: { terminated: { exitCode: 137, finishedAt } } };
  const canary = running.pods('web').find((pod) => imageOf(pod) === 'v2');
  cluster.editStatus('pods', `default/${canary?.metadata.name}`, { containerStatuses: [killed] });
  running.pass(10);
  expect(rolledBack(running)?.reason).toBe(reason);
});
