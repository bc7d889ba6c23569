import { formatTime } from '@berth/api';
import {
  dockerBehaviorAnnotation,
  healthCheckCondition,
  repeatedCrashesCondition,
  restartRequestAnnotation,
  startLimitReason,
} from '@berth/api/stack';
import { expect, test } from 'vitest';
import { condition } from '../../../../test/support/controllers/fixtures.ts';
import { imageOf, RunningWorkloads } from '../../../../test/support/controllers/running-workloads.ts';

/** A monitored release whose first new replica has just started. */
function release(image: string, container: object = {}) {
  const running = new RunningWorkloads('Deployment');
  running.create('web', { annotations: { 'berth.dev/auto-rollback': '10s' } });
  running.release('web', image, container);
  running.pass(4);
  const key = `default/${running.pods('web').find((pod) => imageOf(pod) === image)?.metadata.name}`;
  const time = (seconds = 0) => formatTime(running.cluster.now.wallMs + seconds * 1_000);
  const report = (restartCount: number, own: object, lastState: object = {}): void => {
    running.cluster.editStatus('pods', key, {
      conditions: [{ type: 'Ready', status: 'False', lastTransitionTime: time() }, own],
      containerStatuses: [{ name: 'c', restartCount, lastState, state: { running: { startedAt: time(-3) } } }],
    });
  };
  const rollbackAfter = (seconds: number) => {
    running.pass(seconds);
    return condition(running.at('web'), 'RolledBack');
  };
  return { running, key, time, report, rollbackAfter };
}

test('quick restarts cause a rollback only once the crashes have gone on for 10 s', () => {
  const { report, rollbackAfter, time } = release('unready');
  const crashes = (seconds: number) => ({
    type: repeatedCrashesCondition,
    status: 'True',
    lastTransitionTime: time(-seconds),
    lastProbeTime: time(),
  });
  report(10, crashes(9));
  expect(rollbackAfter(6)).toBeUndefined();
  report(11, crashes(10));
  expect(rollbackAfter(6)).toMatchObject({ reason: 'Crash', message: expect.stringContaining('restarted 11 times') });
});

test('a second crash after a run of 10 s causes a rollback', () => {
  const { report, rollbackAfter, time } = release('unready');
  const crashAfter = (seconds: number) =>
    report(
      2,
      { type: repeatedCrashesCondition, status: 'True', lastTransitionTime: time(), lastProbeTime: time() },
      { terminated: { exitCode: 0, startedAt: time(-seconds), finishedAt: time() } },
    );
  crashAfter(9);
  expect(rollbackAfter(6)).toBeUndefined();
  crashAfter(10);
  expect(rollbackAfter(6)).toMatchObject({ reason: 'Crash' });
});

test.each([
  { failureThreshold: 3, reason: 'Unhealthy', seconds: 13 },
  { failureThreshold: 90, reason: startLimitReason, seconds: 0 },
])('a replica that is $reason is rolled back after $seconds s', ({ failureThreshold, reason, seconds }) => {
  const { report, rollbackAfter, time } = release('unready', { startupProbe: { periodSeconds: 1, failureThreshold } });
  const message = 'the health check of c fails: no curl';
  report(0, { type: healthCheckCondition, status: 'False', reason, message, lastTransitionTime: time() });
  if (seconds > 0) expect(rollbackAfter(seconds - 1)).toBeUndefined();
  expect(rollbackAfter(6)).toMatchObject({ reason: 'NeverReady', message: expect.stringContaining(message) });
});

test('a replica that stops for a requested restart causes no rollback', () => {
  const { key, report, rollbackAfter, running } = release('v2');
  const annotations = { [dockerBehaviorAnnotation]: 'true', [restartRequestAnnotation]: 'c=3' };
  running.cluster.edit('pods', key, ({ metadata }) => ({ metadata: { ...metadata, annotations } }));
  report(2, { type: repeatedCrashesCondition, status: 'False' });
  expect(rollbackAfter(30)).toBeUndefined();
});
