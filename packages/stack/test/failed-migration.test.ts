import type { Job, Pod } from '@berth/api';
import { releaseProblem } from '@berth/api/health';
import { expect, test } from 'vitest';
import { RolloutProgress, serviceState } from '../src/index.ts';

const metadata = { name: 'migrate', uid: 'job', labels: { 'berth.dev/stack': 'shop' } };
const conditions = [{ type: 'Failed', status: 'True', reason: 'BackoffLimitExceeded', message: 'backoff limit' }];
const running = { apiVersion: 'batch/v1', kind: 'Job', metadata, spec: { template: {} } } as Job & { kind: 'Job' };
const failed = { ...running, status: { conditions } } as typeof running;
const podWith = (terminated: object) =>
  ({
    metadata: { name: 'p', ownerReferences: [{ uid: 'job' }] },
    spec: { containers: [] },
    status: { containerStatuses: [{ name: 'migrate', state: { terminated } }] },
  }) as unknown as Pod;

test.each([
  [{ exitCode: 3 }, 'failed: exited with code 3'],
  [{ exitCode: 137, reason: 'OOMKilled' }, 'failed: killed for lack of memory (exit code 137)'],
])('a Job of a stack fails with its exit: %j', (ended, note) => {
  expect(serviceState(failed, [podWith(ended)]).note).toBe(note);
});

test('a rollout remembers the exit code of a Job that has deleted its pod', () => {
  const progress = new RolloutProgress([{ name: 'migrate', waitsFor: [], workload: running }]);
  const pods = [podWith({ exitCode: 4 })];
  progress.advance(() => ({ workload: running, pods, allPods: pods }), 0);
  progress.advance(() => ({ workload: failed, pods: [], allPods: [] }), 1);
  expect(progress.reports).toMatchObject([{ step: 'failed', note: 'failed: exited with code 4' }]);
});

test('the alert has the last line', () => {
  const status = { phase: 'Failed', message: 'migrate: failed: exited with code 3', lastLine: 'no such table' };
  const problem = releaseProblem({ metadata: {}, spec: { stack: 'shop' }, status } as never);
  expect(problem?.message).toMatch(/exited with code 3; its last line: no such table$/);
});
