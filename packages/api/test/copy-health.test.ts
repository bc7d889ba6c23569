import { expect, test } from 'vitest';
import { imageUpdateProblems, proofProblems } from '../src/health/copy-health.ts';
import type { ListObjects } from '../src/health/health-problem.ts';

const listing = (objects: readonly object[]) => (() => objects) as unknown as ListObjects;
const metadata = { namespace: 'shop', name: 'shop' };

/** Each proof has the day of its backup and its phase. They have ended in the order of the list. */
test.each<[string, readonly (readonly [number, string])[], string | undefined]>([
  [
    'a failure after a pass',
    [
      [1, 'Passed'],
      [2, 'Failed'],
    ],
    'the backup day-2 has failed its proof',
  ],
  [
    'a newer backup without a result',
    [
      [1, 'Passed'],
      [2, 'Inconclusive'],
    ],
    'the backup day-2 could not be proven',
  ],
  [
    'a second proof that fails',
    [
      [1, 'Passed'],
      [1, 'Failed'],
    ],
    'the backup day-1 has failed its proof',
  ],
  [
    'a second proof without a result',
    [
      [1, 'Passed'],
      [1, 'Inconclusive'],
    ],
    undefined,
  ],
  [
    'a pass after a failure',
    [
      [1, 'Failed'],
      [2, 'Passed'],
    ],
    undefined,
  ],
  [
    'a failure of an older backup',
    [
      [2, 'Passed'],
      [1, 'Failed'],
    ],
    undefined,
  ],
])('the problem after %s', (_title, proofs, expected) => {
  const copies = proofs.map(([day, phase], index) => ({
    metadata,
    spec: { stack: 'shop', purpose: 'Proof', data: { backup: `day-${day}` } },
    status: { phase, finishedAt: `2027-02-0${index + 1}T00:00:00Z`, backup: { time: `2027-01-0${day}T00:00:00Z` } },
  }));
  expect(proofProblems(listing(copies)).map(({ code, message }) => [code, message.split(':')[0]])).toEqual(
    expected === undefined ? [] : [['BackupNotProven', expected]],
  );
});

test('a watch reports its verdicts, and a check that has failed twice, unless it is suspended', () => {
  const codes = (status: object, spec: object = {}) =>
    imageUpdateProblems(listing([{ metadata, spec, status }])).map(({ code }) => code);
  const inState = (state: string) => ({ updates: [{ image: 'db:1', digest: `sha256:${'a'.repeat(64)}`, state }] });
  expect(['Rehearsing', 'Passed', 'Failed'].map((state) => codes(inState(state)))).toEqual([
    [],
    ['ImageUpdateReady'],
    ['ImageUpdateFailed'],
  ]);
  expect([1, 2].map((failures) => codes({ failures, error: 'unauthorized' }))).toEqual([[], ['ImageCheckFailed']]);
  expect(codes(inState('Failed'), { suspend: true })).toEqual([]);
});
