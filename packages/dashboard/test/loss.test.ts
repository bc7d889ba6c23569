import type { PlanRun } from '@berth/scenario';
import { expect, test } from 'vitest';
import { unknown } from '../src/page/model/known.ts';
import { lossOutcome, quorumText, zoneChecksText } from '../src/page/model/loss.ts';

const survived = { findings: [], workloads: [], quorum: { longestMs: 0 }, isSettled: true } as unknown as PlanRun;
const unjudged = {
  ...survived,
  unjudgedChecks: [{ kind: 'quorumHolds' }],
  notJudged: ['the quorum'],
} as unknown as PlanRun;

test('a plan that could not judge the quorum promises neither survival nor a quorum', () => {
  expect(lossOutcome(unjudged)).toEqual(unknown('unjudged', 'Not judged: the quorum.'));
  expect(quorumText(unjudged)).toMatch(/^Whether the servers keep their quorum is not judged/);
});

test.each([
  [lossOutcome(survived), '2 of 2 zones checked. The cluster survives the loss of each of them.'],
  [lossOutcome(unjudged), '2 of 2 zones checked. The result for 1 zone is unknown.'],
  [unknown('cancelled', ''), '1 of 2 zones checked. The result for 1 zone is unknown.'],
])('only a judged survival of every zone is an all-clear: %#', (second, text) => {
  expect(zoneChecksText([lossOutcome(survived), second])).toBe(text);
});
