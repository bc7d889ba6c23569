import type { Check, PlanResult, PlanRun } from '@berth/scenario';
import { expect, test } from 'vitest';
import { drillLines, exitCodeOf, gradeOf } from '../src/drill/drill-result.ts';
import { planLines } from '../src/plan/plan-text.ts';

const styles = { style: (_style: unknown, text: string) => text };
const recovered: Check = { kind: 'recovered', severity: 'failure', namespace: 'b', limitMs: 1_000 };
const quorum = { kind: 'quorumHolds', severity: 'failure', holds: true, measuredMs: 0 } as const;
const run: PlanRun = {
  ...{ effects: [], findings: [], services: [], budgets: [], free: [], assumed: [], notSimulated: [] },
  ...{ grade: 'A', isSettled: true, durationMs: 60_000, seed: 1, checks: [quorum], unjudgedChecks: [recovered] },
  quorum: { longestMs: 0 },
  pods: { created: 1, deleted: 1, pending: 1, waiting: 0 },
  workloads: [
    {
      ...{ id: 'statefulset/b/db', namespace: 'b', name: 'db', readyAtStart: 1, lowest: 0, readyAtEnd: 0, desired: 1 },
      ...{ longestMs: 60_000, openSinceMs: 0, causes: [], pending: [], isUnjudged: true },
    },
  ],
};

test('a drill with a check that was not judged has no grade, unless another check fails', () => {
  expect([gradeOf(run), exitCodeOf(run)]).toEqual([undefined, 2]);
  expect([gradeOf({ ...run, grade: 'C' }), exitCodeOf({ ...run, grade: 'C' })]).toEqual(['C', 1]);
  expect(drillLines(styles, { name: 'd', on: 'fork', predicted: run }).join('\n')).toMatch(
    /recovered b +1s +not judged\n.*statefulset\/b\/db +not judged\n\nNo grade/s,
  );
});

test('the measurement of a check stays in its row if its prediction is missing', () => {
  const checks = [{ ...recovered, holds: false, measuredMs: 5_000 }, quorum];
  const measured = { ...run, checks, unjudgedChecks: [] };
  expect(drillLines(styles, { name: 'd', on: 'cluster', grade: 'C', predicted: run, measured }).join('\n')).toMatch(
    /recovered b +1s +not judged +5s FAIL\n.*Grade C \(predicted: none\)/s,
  );
});

test('a plan claims neither recovery nor survival for what it has not judged', () => {
  const source = { clusterId: '', revision: 1, time: '', version: '', nodes: 3, pods: 1, placement: 'none' } as const;
  const textOf = (only: PlanRun): string => {
    const result: PlanResult = { source, plannedBy: '', runs: [only], verdict: 'passed' };
    return planLines(styles, result, 'test').join('\n');
  };
  expect(textOf(run)).toMatch(
    /statefulset\/b\/db .* not judged\n.*No check failed\. Checked: quorum\. Not judged: workloads\.$/s,
  );
  const partly = { ...run, checks: [quorum, { ...quorum, kind: 'scheduled' }] } as const;
  expect(textOf(partly)).toMatch(/Checked: quorum\. Not judged: workloads\.$/);
  expect(textOf({ ...run, zone: 'dc-1' })).toMatch(/dc-1 +not judged +not fully judged\n.*No check failed/s);
});
