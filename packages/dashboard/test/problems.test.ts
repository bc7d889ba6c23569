import { expect, test } from 'vitest';
import { known } from '../src/page/model/known.ts';
import { verdictTable } from '../src/page/model/placement.ts';
import { podProblemText } from '../src/page/model/pod-problem.ts';
import { pastProblems, presentProblems, problemTarget } from '../src/page/model/problems.ts';
import { pod, unplaced } from './objects.ts';

test('at a past time, pods of one controller with the same problem are one entry that leads to the first pod', () => {
  const owner = pod('maker');
  const message = '0/2 nodes are available: 2 Insufficient memory.';
  const pods = [unplaced('b', message, { owner }), unplaced('a', message, { owner }), pod('healthy')];
  const problems = pastProblems([], pods, 0);
  expect(problems).toMatchObject([
    { code: 'PodUnschedulable', message: `pod b cannot be scheduled: ${message} (and 1 more with this problem)` },
  ]);
  expect(problems.map(problemTarget)).toEqual([{ view: 'why', chosen: ['shop', 'b'] }]);
});

test('a problem of a workload links to that workload', () => {
  const [problem] = pastProblems([], [unplaced('a', 'no nodes available')], 0);
  const { pod: _pod, ...rest } = problem as NonNullable<typeof problem>;
  const subject = { kind: 'StatefulSet', namespace: 'shop', name: 'db' };
  expect(problemTarget({ ...rest, subject })).toEqual({ view: 'applications', chosen: ['statefulsets', 'shop', 'db'] });
});

test('a crash-looping container is described by its last termination', () => {
  const message = 'back-off 20s restarting failed container=main pod=web_shop(uid-1)';
  const crashing = pod('web', { waits: { reason: 'CrashLoopBackOff', message } });
  const containerStatuses = (crashing.status?.containerStatuses ?? []).map((each) => ({
    ...each,
    lastState: { terminated: { exitCode: 3, reason: 'Error' } },
  }));
  expect(podProblemText({ ...crashing, status: { ...crashing.status, containerStatuses } })).toBe(
    'CrashLoopBackOff: main terminated with exit code 3 and restarts after 20s',
  );
});

test('nodes with the same rule results share one row, with the fewest rejections first', () => {
  const cpu = { rule: 'NodeResourcesFit', reasons: ['Insufficient cpu'] };
  const taint = { rule: 'TaintToleration', reasons: ['node had untolerated taint'] };
  const { groups, rules } = verdictTable([
    { node: 'n1', refusals: [cpu, taint] },
    { node: 'n2', refusals: [cpu] },
    { node: 'n3', refusals: [cpu, taint] },
  ]);
  expect(rules).toEqual(['NodeResourcesFit', 'TaintToleration']);
  expect(groups.map(({ nodes }) => nodes)).toEqual([['n2'], ['n1', 'n3']]);
});

test('a pod of another scheduler names it', () => {
  const waiting = unplaced('other', '');
  expect(
    podProblemText({ ...waiting, spec: { ...waiting.spec, schedulerName: 'volcano' }, status: { phase: 'Pending' } }),
  ).toMatch(/^The scheduler volcano has not handled this pod/);
});

test('a check that could not read the pods has not found the namespace free of problems', () => {
  expect(presentProblems(known({ problems: [], hidden: ['pods'] }), 'bank')).toMatchObject({ cause: 'forbidden' });
  expect(presentProblems(known({ problems: [], hidden: ['nodes'] }), 'shop')).toEqual(known([]));
});
