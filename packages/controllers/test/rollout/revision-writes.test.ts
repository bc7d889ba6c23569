import { marksOf, type RevisionMarks, revisionNumber, rolesOfRevisions, withMarks } from '@berth/api/rollout';
import { expect, test } from 'vitest';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { recordWrites } from '../../src/rollout/revision-writes.ts';
import type { Revision, Rollout } from '../../src/rollout/rollout.ts';

type Given = Readonly<Record<string, Partial<RevisionMarks> & { readonly number?: number }>>;

const templateOf = (image: string) => ({ spec: { containers: [{ name: 'web', image }] } });

/** The revisions that are written while `next` is rolled out. Each has a ready pod, and they are numbered in order. */
function written(given: Given, phase = {}, { autoRollback = 'true', nodeName = 'a' } = {}) {
  const revisions = Object.entries(given).map(([name, marks], at) =>
    withMarks(
      { metadata: { name }, revision: marks.number ?? at + 1, data: { spec: { template: templateOf(name) } } },
      marks,
    ),
  ) as unknown as Revision[];
  const pods = Object.keys(given).map((name) => ({
    metadata: { labels: { 'controller-revision-hash': name } },
    spec: { nodeName },
    status: { conditions: [{ type: 'Ready', status: 'True' }] },
  }));
  const metadata = { name: 'web', annotations: { 'berth.dev/auto-rollback': autoRollback } };
  const workload = { kind: 'StatefulSet', metadata, spec: { template: templateOf('next') } };
  const serving = rolesOfRevisions(workload, revisions, pods as never);
  const rollout = {
    workload,
    revisions,
    serving,
    newest: serving.current,
    view: new FakeCluster(),
    now: { wallMs: 9_000 },
    podsOf: () => [...pods, { spec: {} }],
    renumbered: (revision: Revision, number: bigint) => ({ ...revision, revision: Number(number) }),
  };
  return recordWrites(rollout as unknown as Rollout, { kind: 'rolling', ...phase }).map((write) => {
    const { object } = write as unknown as { object: Revision };
    return { name: object.metadata.name, number: Number(revisionNumber(object)), ...marksOf(object) };
  });
}

const good = { proof: 'last' } as const;
const bad = { verdict: { signal: 'Crash', reason: 'why' } };
const failing = { failure: { signal: 'Crash', why: 'why' } };
const attempt = { admission: 'passed', isUnanswered: true, unavailableSinceMs: 1_000 } as const;
const cleared = { admission: undefined, isUnanswered: false, unavailableSinceMs: undefined };
const step = { step: 1, percent: 0, pods: 0, weight: 0, beganMs: 0, countedUntilMs: 0, traffic: [] };
const canary = { ...step, phase: 'steps', stable: 'good' } as const;
const unavailable = { isUnavailable: true };

test.each<[string, Given, object[], object?]>([
  [
    'only the candidate keeps the marks of an attempt',
    { good, old: attempt, next: attempt },
    [{ name: 'old', ...cleared }],
    unavailable,
  ],
  ['an available replica ends the deadline', { good, next: attempt }, [{ ...attempt, unavailableSinceMs: undefined }]],
  ['the revision that serves becomes the target of a rollback', { old: {}, next: {} }, [{ name: 'old', ...good }]],
  ['it does not if another one was proven last', { old: {}, other: { ...good, ...bad }, next: {} }, []],
  ['the first revision is not proven before it completes', { next: {} }, []],
  ['a healthy rollout renumbers nothing', { good, bad, next: {} }, []],
  ['nor does one that replaces an unfinished rollout', { good, old: {} }, []],
  ['a rollout after a rollback moves the stable revision up', { good, bad }, [{ name: 'good', number: 3 }]],
  ['so does a failure', { good, old: {}, next: {} }, [{ name: 'good', number: 4 }], failing],
  ['the rejected revision then gets the highest number', { next: bad, good }, [{ name: 'next', number: 3 }]],
  ['so does one that shares its number', { good, next: { ...bad, number: 1 } }, [{ name: 'next', number: 2 }]],
  ['a stable revision with the highest number stays', { good, bad: { ...bad, number: 1 } }, []],
  ['a canary step is not marked as unanswered', { good, next: { canary } }, [], { isUnanswered: true }],
  ['that order stays', { good, next: bad }, []],
  ['a return to the stable revision leaves its number to the controller', { next: good, bad }, []],
])('%s', (_rule, given, expected, phase = {}) => {
  expect(written(given, phase)).toMatchObject(expected);
});

test('without automatic rollback, no revision is proven or keeps the marks of an attempt', () => {
  const found = written({ old: {}, next: attempt }, unavailable, { autoRollback: 'false' });
  expect(found).toMatchObject([{ name: 'next', ...cleared }]);
});

test('a verdict refers to the logs only if a pod has reached a node', () => {
  const reasons = ['a', ''].map((nodeName) => written({ good, next: {} }, failing, { nodeName })[0]?.verdict?.reason);
  expect(reasons.map((reason) => reason?.includes('berth logs'))).toEqual([true, false]);
});
