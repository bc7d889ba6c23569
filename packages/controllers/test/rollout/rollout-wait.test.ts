import { formatTime } from '@berth/api';
import { describe, expect, test } from 'vitest';
import { condition } from '../../../../test/support/controllers/fixtures.ts';
import { Rollout } from '../support/rollout.ts';

function waitOf(rollout: Rollout): string | undefined {
  return condition(rollout.deployment, 'Waiting')?.message;
}

test('a rollout says what it waits for, since when, until when, and what happens then', () => {
  const rollout = new Rollout(4);
  rollout.settle();
  const startedAt = formatTime(rollout.cluster.now.wallMs);
  const deadline = formatTime(rollout.cluster.now.wallMs + 600_000);
  expect(waitOf(rollout)).toBe(
    `for 4 new replicas to become ready, since ${startedAt}; if there is no progress by ${deadline}, the rollout counts as failed`,
  );
  rollout.makeReady(3);
  rollout.settle();
  expect(waitOf(rollout)).toContain('for 1 new replica to become ready');
  rollout.complete();
  expect(condition(rollout.deployment, 'Waiting')).toBeUndefined();
});

describe('what blocks a rollout is reported as soon as it is known, also in the events that `kubectl describe` shows', () => {
  const eventMessages = (rollout: Rollout) =>
    rollout.cluster.events.filter(({ reason }) => reason === 'RolloutWaiting').map(({ message }) => message);

  test('a replica is unschedulable', () => {
    const rollout = new Rollout(1);
    rollout.settle();
    expect(eventMessages(rollout)).toEqual([]);
    const conditions = [
      { type: 'PodScheduled', status: 'False', reason: 'Unschedulable', message: 'Insufficient cpu' },
    ];
    rollout.cluster.editStatus('pods', `default/${rollout.pods[0]?.metadata.name}`, { conditions });
    rollout.settle();
    expect(waitOf(rollout)).toContain('for a node for 1 new replica: `berth explain` shows why no node fits');
    expect(eventMessages(rollout)).toEqual([`The rollout is waiting ${waitOf(rollout)}`]);
  });

  test('a replica has an unavailable dependency', () => {
    const rollout = new Rollout(1);
    rollout.settle();
    const key = `default/${rollout.pods[0]?.metadata.name}`;
    const schedulingGates = [{ name: 'berth.dev/depends-on' }];
    rollout.cluster.edit('pods', key, ({ spec }) => ({ spec: { ...spec, schedulingGates } }));
    const message = 'waiting for dependencies: deployment/db does not exist';
    rollout.cluster.editStatus('pods', key, {
      conditions: [{ type: 'berth.dev/DependenciesReady', status: 'False', message }],
    });
    rollout.settle();
    expect(eventMessages(rollout)).toEqual([expect.stringContaining(message)]);
  });
});

test('the replica with the most severe problem is named, with the details from its node', () => {
  const rollout = new Rollout(2);
  rollout.complete();
  rollout.setImage('web:typo');
  rollout.settle();
  const [pod] = rollout.pods.filter(({ spec }) => spec.containers?.[0]?.image === 'web:typo');
  const name = pod?.metadata.name ?? '';
  const waiting = { reason: 'ImagePullBackOff', message: 'Back-off pulling image "web:typo"' };
  rollout.cluster.editStatus('pods', `default/${name}`, {
    phase: 'Pending',
    startTime: formatTime(rollout.cluster.now.wallMs),
    containerStatuses: [{ name: 'web', restartCount: 0, state: { waiting } }],
  });
  rollout.settle();
  expect(condition(rollout.deployment, 'Waiting')).toMatchObject({ status: 'True', reason: 'ImagePull' });
  expect(waitOf(rollout)).toContain(`(${name}: ImagePullBackOff: Back-off pulling image "web:typo")`);
});

test('a paused rollout waits to be resumed', () => {
  const rollout = new Rollout(1);
  rollout.complete();
  rollout.edit({ paused: true });
  rollout.setImage('web:2');
  rollout.settle();
  expect(waitOf(rollout)).toContain('for `kubectl rollout resume`');
});

test('replicas that fail long after a rollout completed are not given its deadline', () => {
  const rollout = new Rollout(1);
  rollout.complete();
  rollout.cluster.advance(3_600_000);
  rollout.cluster.editStatus('pods', `default/${rollout.pods[0]?.metadata.name}`, { conditions: [] });
  rollout.settle();
  expect(waitOf(rollout)).toBe(
    `for 1 new replica to become ready, since ${formatTime(rollout.cluster.now.wallMs)}; there is no deadline`,
  );
});
