import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { RequestPacing } from '../../src/fairness/request-pacing.ts';

test('a burst is spread over turns, in which users alternate and exempt ones do not wait', async () => {
  let nowMs = 0;
  const pacing = new RequestPacing({ monotonicMs: () => nowMs });
  const [ofMallory, ofAdmin, fresh] = [{}, {}, {}];
  pacing.identified(ofMallory, { name: 'mallory', isExempt: false });
  pacing.identified(ofAdmin, { name: 'admin', isExempt: true });
  expect(pacing.turnOf(ofMallory)).toBeUndefined();
  nowMs += 20;
  const begun: string[] = [];
  const turns = Array.from({ length: 100 }, () => pacing.turnOf(ofMallory)?.then(() => begun.push('mallory')));
  turns.push(pacing.turnOf(fresh)?.then(() => begun.push('fresh')));
  expect(pacing.turnOf(ofAdmin)).toBeUndefined();
  await nextTurn();
  expect([begun.length, begun.indexOf('fresh')]).toEqual([32, 1]);
  await Promise.all(turns);
  expect([begun.length, pacing.turnOf(ofMallory)]).toEqual([101, undefined]);
});
