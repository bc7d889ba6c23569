import { formatTime, type Pod } from '@berth/api';
import { repeatedCrashesCondition } from '@berth/api/stack';
import { expect, test } from 'vitest';
import type { RolledOutWorkload } from '../src/cluster/service-state.ts';
import { RolloutProgress, verdictOf } from '../src/releases/rollout-progress.ts';

const workload: RolledOutWorkload = {
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: 'worker' },
  spec: { selector: {}, template: {} },
  status: { replicas: 1, updatedReplicas: 1, availableReplicas: 1 },
};

function runningPod(crashes: string, lastRunSeconds: number): Pod {
  const terminated = {
    exitCode: 1,
    startedAt: formatTime(1_000),
    finishedAt: formatTime(1_000 + lastRunSeconds * 1_000),
  };
  const container = { name: 'worker', image: 'worker', imageID: '', ready: true, restartCount: 7 };
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'worker-1' },
    spec: { containers: [{ name: 'worker' }] },
    status: {
      conditions: [
        { type: 'Ready', status: 'True' },
        { type: repeatedCrashesCondition, status: crashes },
      ],
      containerStatuses: [{ ...container, state: { running: {} }, lastState: { terminated } }],
    },
  };
}

test.each([
  ['False', 6, 0],
  ['True', 2, 10],
  ['True', 6, 12],
  ['True', 500, 30],
])(
  'with repeated crashes %s and a last run of %i s, an available replica succeeds after %i s',
  (crashes, run, wait) => {
    const progress = new RolloutProgress([{ name: 'worker', waitsFor: [], workload }]);
    const pods = [runningPod(crashes, run)];
    const live = { workload, pods, allPods: pods };
    const verdicts = Array.from({ length: 40 }, (_, second) => {
      progress.advance(() => live, second * 1_000);
      return verdictOf(progress.reports);
    });
    expect(verdicts.indexOf('ready')).toBe(wait);
  },
);

test('the wait for an old replica with a long grace period is explained', () => {
  const progress = new RolloutProgress([{ name: 'worker', waitsFor: [], workload }]);
  const old = { ...runningPod('False', 0), metadata: { deletionGracePeriodSeconds: 300 } };
  progress.advance(() => ({ workload: { ...workload, status: {} }, pods: [], allPods: [old] }), 0);
  expect(progress.reports).toMatchObject([{ note: 'waits up to 300 s for the old replica to stop' }]);
});
