import { until } from '@berth/testing';
import { expect, test } from 'vitest';
import type { Loose } from '../../../../test/support/controllers/fake-cluster.ts';
import { runTwice } from '../../../../test/support/controllers/loops.ts';
import { formatIndexes, parseIndexes } from '../../src/job/completion-indexes.ts';
import { jobController } from '../../src/job/job-controller.ts';
import {
  change,
  conditionsOf,
  create,
  end,
  indexesOf,
  indexOf,
  job,
  key,
  keyOf,
  resource,
  type World,
} from '../support/job-world.ts';

test('runs as many pods as its parallelism allows until enough have succeeded', () => {
  const world = job({ completions: 3, parallelism: 2 });
  expect(world.pods()).toHaveLength(2);
  end(world, world.pods()[0], 'Succeeded');
  expect(world.pods()).toHaveLength(2);
  end(world, world.pods()[0], 'Succeeded');
  expect(world.pods()).toHaveLength(1);
  end(world, world.pods()[0], 'Succeeded');
  expect(world.pods()).toHaveLength(0);
  expect(world.status()).toMatchObject({ succeeded: 3, uncountedTerminatedPods: {} });
  expect(conditionsOf(world)).toContain('Complete CompletionsReached');
  expect(runTwice(world.cluster, jobController, key).writes).toEqual([]);
});

test('counts each pod once, even one that is deleted as soon as its finalizer is removed', () => {
  const world = job({ completions: 2 });
  const [first] = world.pods();
  end(world, first, 'Succeeded');
  expect(world.cluster.at('pods', `default/${first?.metadata.name}`).metadata.finalizers).toBeUndefined();
  world.cluster.delete('pods', `default/${first?.metadata.name}`);
  world.loops.settle();
  expect(world.status()).toMatchObject({ succeeded: 1, active: 1 });
});

test('backs off longer after each failure, and fails at the backoff limit', () => {
  const world = job({ backoffLimit: 1 });
  end(world, world.pods()[0], 'Failed');
  expect(world.pods()).toHaveLength(0);
  expect(jobController.reconcile(world.cluster, key, world.cluster.now).requeueAfterMs).toBeGreaterThan(5_000);
  world.cluster.advance(10_000);
  world.loops.wakeAll(jobController, key);
  world.loops.settle();
  end(world, world.pods()[0], 'Failed');
  expect(conditionsOf(world)).toContain('Failed BackoffLimitExceeded');
  expect(world.status()['failed']).toBe(2);
});

test('a success resets the backoff', () => {
  const world = job({ completions: 9, parallelism: 2, backoffLimit: 9 });
  const pauseMs = () => jobController.reconcile(world.cluster, key, world.cluster.now).requeueAfterMs ?? 0;
  const next = (phase: 'Succeeded' | 'Failed') => {
    world.cluster.advance(60_000);
    world.loops.wakeAll(jobController, key);
    world.loops.settle();
    end(world, world.pods()[0], phase);
  };
  for (const phase of ['Failed', 'Failed', 'Failed'] as const) next(phase);
  expect(pauseMs()).toBeGreaterThan(30_000);
  next('Succeeded');
  next('Failed');
  expect(pauseMs()).toBeLessThanOrEqual(10_000);
});

test('with backoffLimitPerIndex, only the failed index backs off', () => {
  const world = job({ completions: 3, parallelism: 1, completionMode: 'Indexed', backoffLimitPerIndex: 2 });
  end(world, world.pods()[0], 'Failed');
  expect(indexesOf(world)).toEqual(['1']);
});

test('fails when container restarts reach the backoff limit', () => {
  const spec = { containers: [{ name: 'c' }], restartPolicy: 'OnFailure' };
  const world = job({ backoffLimit: 3, template: { metadata: { labels: { app: 'sums' } }, spec } });
  const restart = (restartCount: number) => {
    const name = world.pods()[0]?.metadata.name;
    world.cluster.editStatus('pods', `default/${name}`, {
      phase: 'Running',
      containerStatuses: [{ name: 'c', restartCount }],
    });
    world.loops.settle();
  };
  restart(2);
  expect(conditionsOf(world)).toEqual([]);
  restart(3);
  expect(conditionsOf(world)).toContain('Failed BackoffLimitExceeded');
});

test('the backoff starts at the most recent failure of any pod', () => {
  for (const order of [0, -1]) {
    const world = job({ completions: 2, parallelism: 2 });
    end(world, world.pods().at(order), 'Failed');
    world.cluster.advance(5_000);
    end(world, world.pods()[0], 'Failed');
    expect(jobController.reconcile(world.cluster, key, world.cluster.now).requeueAfterMs).toBe(20_000);
  }
});

test('terminates its pods when its deadline passes', () => {
  const world = job({ activeDeadlineSeconds: 60 });
  world.cluster.advance(61_000);
  world.loops.wakeAll(jobController, key);
  world.loops.settle();
  expect(conditionsOf(world)).toContain('Failed DeadlineExceeded');
  expect(world.pods()).toHaveLength(0);
});

/** Schedules the pods, so that they terminate gracefully. */
function place({ cluster, pods }: World): readonly Loose[] {
  for (const { metadata } of pods())
    cluster.edit('pods', `default/${metadata.name}`, ({ spec }) => ({ spec: { ...spec, nodeName: 'n1' } }));
  return pods();
}

test.each(['TerminatingOrFailed', 'Failed'])(
  'becomes Failed only when its pods have terminated, and counts them: %s',
  (podReplacementPolicy) => {
    const world = job({ activeDeadlineSeconds: 60, podReplacementPolicy });
    const [pod] = place(world);
    world.cluster.advance(61_000);
    world.loops.wakeAll(jobController, key);
    world.loops.settle();
    expect([conditionsOf(world), world.status()['terminating']]).toEqual([['FailureTarget DeadlineExceeded'], 1]);
    expect(jobController.reconcile(world.cluster, key, world.cluster.now)).toEqual({ writes: [] });
    change(world, { activeDeadlineSeconds: 600 });
    end(world, pod, 'Failed');
    expect(conditionsOf(world)).toContain('Failed DeadlineExceeded');
    expect(world.status()).toMatchObject({ failed: 1, terminating: 0 });
    expect(world.cluster.events.filter(({ reason }) => reason === 'DeadlineExceeded')).toHaveLength(1);
  },
);

test('completes by its success policy only when the other pods have terminated, and does not count them as failed', () => {
  const successPolicy = { rules: [{ succeededCount: 1 }] };
  const world = job({ completions: 2, parallelism: 2, completionMode: 'Indexed', successPolicy });
  const [first, second] = place(world);
  end(world, first, 'Succeeded');
  expect(conditionsOf(world)).toEqual(['SuccessCriteriaMet SuccessPolicy']);
  end(world, second, 'Failed');
  expect(conditionsOf(world)).toContain('Complete SuccessPolicy');
  expect(world.status()['failed']).toBeUndefined();
});

test('is complete without waiting for a pod that was deleted on a lost node', () => {
  const world = job({});
  const lost = `default/${place(world)[0]?.metadata.name}`;
  world.cluster.editStatus('pods', lost, { conditions: [{ type: 'berth.dev/Disconnected', status: 'True' }] });
  world.cluster.delete('pods', lost);
  world.loops.settle();
  end(world, world.pods()[0], 'Succeeded');
  expect(conditionsOf(world)).toContain('Complete CompletionsReached');
});

test('reports why a pod could not be created', () => {
  const { cluster, pods } = job({});
  const [object] = pods();
  if (object === undefined) throw new Error('a pod was expected');
  const write = { kind: 'create', resource: 'pods', object } as const;
  const plan = jobController.rejected?.(cluster, key, cluster.now, { write, reason: 'Forbidden', message: 'no quota' });
  expect(plan?.writes).toMatchObject([
    { type: 'Warning', reason: 'FailedCreate', message: 'Error creating: no quota' },
  ]);
});

test('gives its pods indexes, and recreates those that fail', () => {
  const world = job({ completions: 3, parallelism: 3, completionMode: 'Indexed' });
  expect(world.pods().map(indexOf)).toEqual(['0', '1', '2']);
  end(world, world.pods()[1], 'Succeeded');
  end(world, world.pods()[0], 'Failed');
  expect(world.status()).toMatchObject({ completedIndexes: '1', failed: 1 });
  world.cluster.advance(10_000);
  world.loops.wakeAll(jobController, key);
  world.loops.settle();
  expect(world.pods().map(indexOf).sort()).toEqual(['0', '2']);
});

test('a FailJob rule fails it immediately', () => {
  const rules = [{ action: 'FailJob', onExitCodes: { operator: 'In', values: [42] } }];
  const world = job({ podFailurePolicy: { rules } });
  end(world, world.pods()[0], 'Failed', 42);
  expect(conditionsOf(world)).toContain('Failed PodFailurePolicy');
});

test.each([
  ['c', ['FailureTarget PodFailurePolicy', 'Failed PodFailurePolicy']],
  ['helper', []],
])('a rule about the container %s, when c has failed, leads to %j', (containerName, conditions) => {
  const rules = [{ action: 'FailJob', onExitCodes: { containerName, operator: 'In', values: [42] } }];
  const world = job({ podFailurePolicy: { rules } });
  end(world, world.pods()[0], 'Failed', 42);
  expect(conditionsOf(world)).toEqual(conditions);
});

test.each([
  ['In', { init: 0, c: 42 }, true],
  ['In', { init: 0, c: 1 }, false],
  ['In', { init: 42 }, true],
  ['NotIn', { init: 0, c: 42 }, false],
  ['NotIn', { init: 0, c: 1 }, true],
  ['NotIn', { init: 0, c: 42, helper: 1 }, true],
])('a rule about codes %s [42] checks every failed container, and no other: %j', (operator, codes, isFatal) => {
  const world = job({
    podFailurePolicy: { rules: [{ action: 'FailJob', onExitCodes: { operator, values: [42] } }] },
  });
  const [init, ...containerStatuses] = Object.entries(codes).map(([name, exitCode]) => ({
    name,
    state: { terminated: { exitCode } },
  }));
  const status = { phase: 'Failed', initContainerStatuses: [init], containerStatuses };
  world.cluster.editStatus('pods', keyOf(world.pods()[0]), status);
  world.loops.settle();
  expect(conditionsOf(world).includes('Failed PodFailurePolicy')).toBe(isFatal);
});

test.each([
  [['Count', 'FailJob'], 1],
  [['Ignore', 'FailJob'], undefined],
])('of the rules %j, which both match, the first decides', (actions, failed) => {
  const rules = actions.map((action) => ({ action, onExitCodes: { operator: 'In', values: [42] } }));
  const world = job({ podFailurePolicy: { rules } });
  end(world, world.pods()[0], 'Failed', 42);
  expect([conditionsOf(world), world.status()['failed']]).toEqual([[], failed]);
});

test('an ignored failure is not counted, even if the leader changes in the middle of a plan', async () => {
  const rules = [{ action: 'Ignore', onPodConditions: [{ type: 'DisruptionTarget', status: 'True' }] }];
  const world = job({ backoffLimit: 0, podFailurePolicy: { rules } });
  const drained = keyOf(world.pods()[0]);
  const conditions = [{ type: 'DisruptionTarget', status: 'True' }];
  world.cluster.editStatus('pods', drained, { phase: 'Failed', conditions });
  await until(
    () => world.cluster.at('pods', drained).metadata.finalizers === undefined,
    () => world.loops.step(0, 2),
  );
  world.cluster.delete('pods', drained);
  world.loops.settle();
  expect([conditionsOf(world), world.status()['failed'], world.pods().length]).toEqual([[], undefined, 1]);
});

test('with a parallelism of 0 it runs no pods and does not fail', () => {
  const world = job({ backoffLimit: 0 });
  change(world, { parallelism: 0 });
  expect([world.pods(), conditionsOf(world)]).toEqual([[], []]);
});

test.each([
  ['kubernetes.io/job-controller', 1],
  ['example.com/queue', 0],
])('managed by %s it has %i pods from the cluster', (managedBy, count) => {
  expect(job({ managedBy }).pods()).toHaveLength(count);
});

test('terminates its pods while it is suspended, and continues when it is resumed', () => {
  const world = job({ suspend: true });
  expect(world.pods()).toHaveLength(0);
  expect(conditionsOf(world)).toEqual(['Suspended JobSuspended']);
  world.cluster.edit(resource, key, ({ spec }) => ({ spec: { ...spec, suspend: false } }));
  world.loops.settle();
  expect(world.pods()).toHaveLength(1);
  expect(conditionsOf(world)).toEqual([]);
});

test('is deleted when its TTL expires', () => {
  const world = job({ ttlSecondsAfterFinished: 30 });
  end(world, world.pods()[0], 'Succeeded');
  expect(jobController.reconcile(world.cluster, key, world.cluster.now)).toEqual({
    writes: [],
    requeueAfterMs: 30_000,
  });
  world.cluster.advance(30_000);
  world.loops.wakeAll(jobController, key);
  world.loops.settle();
  expect(world.cluster.at(resource, key).metadata.deletionTimestamp).toBeDefined();
});

test('is deleted immediately when its TTL is 0', () => {
  const world = job({ ttlSecondsAfterFinished: 0 });
  end(world, world.pods()[0], 'Succeeded');
  expect(world.cluster.at(resource, key).metadata.deletionTimestamp).toBeDefined();
});

test.each([
  [[0, 1, 2, 5], '0-2,5'],
  [[3, 4], '3,4'],
  [[2, 9, 10, 11], '2,9-11'],
  [[], undefined],
])('the indexes %j are formatted as %s', (indexes, text) => {
  expect(formatIndexes(indexes)).toBe(text);
  expect([...parseIndexes(text)]).toEqual(indexes);
});

test('pods of a deleted Job, and released pods, lose the tracking finalizer', () => {
  const world = job({ parallelism: 2, completions: 2 });
  const [first, second] = world.pods();
  const held = (pod: Loose | undefined): unknown =>
    world.cluster.all('pods').find(({ metadata }) => metadata.name === pod?.metadata.name)?.metadata['finalizers'];
  expect(held(first)).toEqual(['batch.kubernetes.io/job-tracking']);
  world.cluster.edit('pods', `default/${first?.metadata.name}`, (pod) => {
    const { ownerReferences: _, labels: __, ...metadata } = pod.metadata;
    return { ...pod, metadata };
  });
  world.loops.settle();
  expect(held(first) ?? []).toEqual([]);
  world.cluster.delete(resource, key);
  world.loops.settle();
  expect(held(second) ?? []).toEqual([]);
});

test('the pods of a deleted Job lose the finalizer even if a new Job immediately takes its name', () => {
  const world = job({});
  const old = keyOf(world.pods()[0]);
  world.cluster.delete(resource, key);
  create(world.cluster, {});
  world.cluster.delete('pods', old);
  world.loops.settle();
  expect(world.cluster.get('pods', old)).toBeUndefined();
  expect(world.pods().map(({ metadata }) => metadata.finalizers)).toEqual([['batch.kubernetes.io/job-tracking']]);
});

test('the pods of a deleted Job lose their finalizer, although a new Job has its name before it is reconciled', () => {
  const { cluster, loops, pods } = job({});
  const [pod] = pods();
  const { apiVersion, kind, metadata, spec } = cluster.at(resource, key);
  cluster.delete(resource, key, { propagation: 'Background' });
  cluster.create(resource, { apiVersion, kind, metadata: { name: metadata.name, namespace: 'default' }, spec });
  loops.settle();
  expect(cluster.at('pods', keyOf(pod)).metadata.finalizers).toBeUndefined();
});

test('a Job with billions of indexes runs, and meets a success policy that names them all', () => {
  const successPolicy = { rules: [{ succeededIndexes: '1-1999999999', succeededCount: 1 }] };
  const world = job({ completionMode: 'Indexed', completions: 2_000_000_000, successPolicy });
  end(world, world.pods()[0], 'Succeeded');
  expect(conditionsOf(world)).toEqual([]);
  end(world, world.pods()[0], 'Succeeded');
  expect(conditionsOf(world)).toContain('Complete SuccessPolicy');
});
