import { randomCases } from '@berth/testing';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { createSession } from '../src/index.ts';
import { decide } from './decisions.ts';
import { node, pod } from './objects.ts';
import { crowdedHistory, history, replicatedHistory, sharedHistory } from './random-cluster.ts';
import { orderOf, ReferenceScheduler } from './reference/reference-scheduler.ts';

const numRuns = randomCases(1_000);

test.each([
  { clusters: 'all kinds of pods', histories: history },
  { clusters: 'many pods of few kinds', histories: replicatedHistory },
  { clusters: 'too little capacity for pods of several priorities', histories: crowdedHistory },
  { clusters: 'namespaces that compete', histories: sharedHistory },
])('$clusters: every decision is the one that the slow reference makes, whatever happens', async ({ histories }) => {
  await fc.assert(
    fc.property(histories, (events) => {
      const reference = new ReferenceScheduler(createSession({ nodeOrder: orderOf }));
      for (const event of events) reference.applyEvent(event);
    }),
    { numRuns },
  );
});

test('the order in which nodes were added does not matter', () => {
  const decisionsOf = (names: readonly string[]): readonly [string, string][] => {
    const session = createSession();
    for (const name of names) session.upsertNode(node(name, { pods: '3' }));
    for (let at = 0; at < 9; at += 1) session.upsertPod(pod(`p${at}`));
    return [...decide(session).placed];
  };
  expect(decisionsOf(['a', 'b', 'c'])).toEqual(decisionsOf(['c', 'a', 'b']));
});
