import { formatTime } from '@berth/api';
import { expect, test } from 'vitest';
import type { Loose } from '../../../../test/support/controllers/fake-cluster.ts';
import { condition } from '../../../../test/support/controllers/fixtures.ts';
import { Rollout } from '../support/rollout.ts';

const key = 'default/web';

/** A fully rolled out Deployment of `web:1` with automatic rollback. */
function monitored(replicas: number, spec: object = {}): Rollout {
  const rollout = new Rollout(replicas, spec);
  annotate(rollout, { 'berth.dev/auto-rollback': '10s' });
  simulate(rollout, 5);
  return rollout;
}

function annotate({ cluster }: Rollout, annotations: Readonly<Record<string, string>>): void {
  cluster.edit('deployments.apps', key, ({ metadata }) => ({
    metadata: { ...metadata, annotations: { ...metadata.annotations, ...annotations } },
  }));
}

/**
 * Simulates ten seconds in each round: deleted pods terminate, and new pods become ready or, with a bad image, crash.
 */
function simulate(rollout: Rollout, rounds: number): void {
  const { cluster } = rollout;
  for (let round = 0; round < rounds; round++) {
    rollout.settle();
    rollout.endDeleted();
    for (const pod of rollout.pods) if (imageOf(pod).startsWith('bad')) crash(rollout, pod);
    for (const { metadata, status } of rollout.pods.filter((pod) => !imageOf(pod).startsWith('bad')))
      if (status?.phase !== 'Running') ready(rollout, metadata.name);
    rollout.settle();
    cluster.advance(11_000);
    rollout.loops.wakeDue();
  }
  rollout.settle();
}

function imageOf({ spec }: Loose): string {
  return spec.containers?.[0]?.image ?? '';
}

function ready({ cluster }: Rollout, name: string): void {
  const now = formatTime(cluster.now.wallMs);
  cluster.editStatus('pods', `default/${name}`, {
    phase: 'Running',
    startTime: now,
    conditions: [{ type: 'Ready', status: 'True', lastTransitionTime: now }],
  });
}

function crash({ cluster }: Rollout, { metadata, status }: Loose): void {
  cluster.editStatus('pods', `default/${metadata.name}`, {
    phase: 'Running',
    startTime: status?.startTime ?? formatTime(cluster.now.wallMs),
    conditions: [{ type: 'Ready', status: 'False', lastTransitionTime: formatTime(cluster.now.wallMs) }],
    containerStatuses: [{ name: 'web', restartCount: 5, state: { waiting: { reason: 'CrashLoopBackOff' } } }],
  });
}

const rolledBack = (rollout: Rollout) => condition(rollout.deployment, 'RolledBack');
const uids = (rollout: Rollout) => rollout.pods.map(({ metadata }) => metadata.uid).sort();

test('a failed rollout is rolled back once, and its template stays in the Deployment', () => {
  const rollout = monitored(4);
  const served = uids(rollout);
  rollout.setImage('bad:1');
  simulate(rollout, 6);
  expect(rollout.images).toEqual({ 'web:1': 4 });
  expect(uids(rollout).filter((uid) => served.includes(uid)).length).toBeGreaterThanOrEqual(3);
  expect(rolledBack(rollout)).toMatchObject({ status: 'True', reason: 'Crash' });
  expect(rollout.deployment.spec.template?.spec?.containers[0]?.image).toBe('bad:1');
  expect(rollout.cluster.events.filter(({ reason }) => reason === 'RolledBack')).toHaveLength(1);
  expect(rollout.loops.resyncWrites()).toEqual([]);
  expect(rollout.deployment.status).toMatchObject({ updatedReplicas: 0, availableReplicas: 4 });
});

test('`kubectl rollout undo` restores the template of the serving revision without touching a pod', () => {
  const rollout = monitored(3);
  rollout.setImage('bad:1');
  simulate(rollout, 6);
  const served = uids(rollout);
  rollout.setImage('web:1');
  simulate(rollout, 3);
  expect(uids(rollout)).toEqual(served);
  expect(rolledBack(rollout)).toBeUndefined();
  expect(condition(rollout.deployment, 'Progressing')?.reason).toBe('NewReplicaSetAvailable');
});

test.each([
  ['a successful revision', 'web:1', 'bad:2', { 'web:1': 2 }],
  ['a rolled-back revision', 'bad:1', 'web:2', { 'web:2': 2 }],
])(
  'the annotations of %s, which `kubectl rollout undo` copies, are not passed to the next revision',
  (_which, image, next, left) => {
    const rollout = monitored(2);
    rollout.setImage('bad:1');
    simulate(rollout, 6);
    const set = rollout.cluster
      .all('replicasets.apps')
      .find(({ spec }) => spec.template?.spec?.containers[0]?.image === image);
    const marks = Object.entries(set?.metadata.annotations ?? {}).filter(([name]) => name.startsWith('berth.dev/'));
    annotate(rollout, Object.fromEntries(marks));
    rollout.setImage(next);
    simulate(rollout, 6);
    expect(rollout.images).toEqual(left);
  },
);

test('it can be scaled while the last good revision serves', () => {
  const rollout = monitored(2);
  rollout.setImage('bad:1');
  simulate(rollout, 6);
  rollout.edit({ replicas: 5 });
  simulate(rollout, 3);
  expect(rollout.images).toEqual({ 'web:1': 5 });
});

test('removing the annotation forces the rollout of the failed revision', () => {
  const rollout = monitored(2);
  rollout.setImage('bad:1');
  simulate(rollout, 6);
  annotate(rollout, { 'berth.dev/auto-rollback': 'false' });
  simulate(rollout, 3);
  expect(rollout.images['bad:1']).toBeGreaterThan(0);
  expect(rolledBack(rollout)).toBeUndefined();
});

test('the same revision can be tried again after another one', () => {
  const rollout = monitored(2);
  rollout.setImage('bad:1');
  simulate(rollout, 6);
  rollout.setImage('web:2');
  simulate(rollout, 6);
  expect(rollout.images).toEqual({ 'web:2': 2 });
  rollout.setImage('bad:1');
  rollout.settle();
  expect(rollout.images['bad:1']).toBeGreaterThan(0);
  simulate(rollout, 6);
  expect(rollout.images).toEqual({ 'web:2': 2 });
});

test('the last good revision is also restored with Recreate', () => {
  const rollout = monitored(2, { strategy: { type: 'Recreate' } });
  rollout.setImage('bad:1');
  simulate(rollout, 8);
  expect(rollout.images).toEqual({ 'web:1': 2 });
});

test('there is no rollback if the old replicas fail too, or if there is no good revision yet', () => {
  const rollout = monitored(4);
  rollout.setImage('web:2');
  rollout.settle();
  for (const pod of rollout.pods) crash(rollout, pod);
  rollout.settle();
  expect(rolledBack(rollout)).toBeUndefined();
  const first = new Rollout(1);
  annotate(first, { 'berth.dev/auto-rollback': 'true' });
  first.setImage('bad:1');
  simulate(first, 8);
  expect(rolledBack(first)).toBeUndefined();
});

test('failures after a completed rollout cause no rollback', () => {
  const rollout = monitored(3);
  rollout.setImage('web:2');
  simulate(rollout, 6);
  expect(rollout.images).toEqual({ 'web:2': 3 });
  for (const pod of rollout.pods) crash(rollout, pod);
  simulate(rollout, 3);
  expect(rolledBack(rollout)).toBeUndefined();
  expect(rollout.images).toEqual({ 'web:2': 3 });
});
