import { expect, test } from 'vitest';
import { change, conditionsOf, end, indexesOf, indexOf, job, keyOf } from '../support/job-world.ts';

const indexed = (completions: number, spec: object = {}) =>
  job({ completionMode: 'Indexed', completions, parallelism: completions, ...spec });

test('tolerates maxFailedIndexes failed indexes, and not one more', () => {
  const world = indexed(3, { backoffLimitPerIndex: 0, maxFailedIndexes: 1 });
  end(world, world.pods()[0], 'Failed');
  expect([conditionsOf(world), world.status()['failedIndexes']]).toEqual([[], '0']);
  end(world, world.pods()[0], 'Failed');
  expect(conditionsOf(world)).toContain('Failed MaxFailedIndexesExceeded');
});

test('does not fail an index for a pod that it deleted itself', () => {
  const world = indexed(1, { backoffLimitPerIndex: 0 });
  const [pod] = world.pods();
  world.cluster.edit('pods', keyOf(pod), ({ spec }) => ({ spec: { ...spec, nodeName: 'n1' } }));
  change(world, { suspend: true });
  end(world, pod, 'Failed', 143);
  expect([conditionsOf(world), world.status()['failedIndexes']]).toEqual([['Suspended JobSuspended'], '']);
});

test('counts a pod that a user deletes as a failure of its index', () => {
  const world = indexed(2, { backoffLimitPerIndex: 0 });
  world.cluster.delete('pods', keyOf(world.pods()[0]));
  world.loops.settle();
  expect([indexesOf(world), world.status()['failedIndexes']]).toEqual([['1'], '0']);
});

test('with podReplacementPolicy Failed never has two pods for one index', () => {
  const world = indexed(3, { parallelism: 2, podReplacementPolicy: 'Failed' });
  const [first, second] = world.pods();
  world.cluster.delete('pods', keyOf(first));
  end(world, second, 'Succeeded');
  expect(indexesOf(world)).toEqual(['2']);
});

test('drops the indexes that are out of range after a scale-down, completed or not', () => {
  const world = indexed(12);
  for (const pod of world.pods().filter((each) => ['4', '5', '6'].includes(indexOf(each) ?? '')))
    end(world, pod, 'Succeeded');
  change(world, { completions: 3, parallelism: 3 });
  expect([indexesOf(world), conditionsOf(world)]).toEqual([['0', '1', '2'], []]);
  expect(world.status()['completedIndexes']).toBeUndefined();
});

test('remembers the failures of an index whose pod is deleted before the next one is created', () => {
  const world = indexed(1, { backoffLimitPerIndex: 1 });
  const [first] = world.pods();
  end(world, first, 'Failed');
  world.cluster.delete('pods', keyOf(first));
  world.loops.settle();
  expect(world.pods()).toEqual([]);
  world.cluster.advance(10_000);
  world.loops.wakeDue();
  world.loops.settle();
  expect([world.cluster.all('pods').length, world.status()['failed']]).toEqual([1, 1]);
  end(world, world.pods()[0], 'Failed');
  expect([conditionsOf(world).at(-1), world.status()['failed']]).toEqual(['Failed FailedIndexes', 2]);
});

test('counts the failure of an index that is waiting for its next pod when the Job finishes', () => {
  const world = indexed(2, { backoffLimitPerIndex: 1, successPolicy: { rules: [{ succeededCount: 1 }] } });
  end(world, world.pods()[0], 'Failed');
  end(world, world.pods()[0], 'Succeeded');
  expect([conditionsOf(world).at(-1), world.status()['failed']]).toEqual(['Complete SuccessPolicy', 1]);
  expect(world.cluster.all('pods').flatMap(({ metadata }) => metadata.finalizers ?? [])).toEqual([]);
});
