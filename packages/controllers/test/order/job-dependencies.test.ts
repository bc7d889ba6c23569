import { describe, expect, test } from 'vitest';
import { Loops } from '../../../../test/support/controllers/loops.ts';
import {
  type RolledKind,
  RunningWorkloads,
  rolledKinds,
} from '../../../../test/support/controllers/running-workloads.ts';
import { podDependencyController } from '../../src/order/pod-dependency.ts';

const monitored = { annotations: { 'berth.dev/auto-rollback': '5s' } };

/** v1 of `web` serves. The Job `migrate` then gets this state, and new pods are gated as admission does. */
function afterMigration(kind: RolledKind, state: string, options: object = {}) {
  const running = new RunningWorkloads(kind);
  const { cluster } = running;
  running.create('web', { dependsOn: 'job/migrate', ...options });
  if (state !== 'missing') {
    const metadata = { name: 'migrate', namespace: 'default' };
    cluster.create('jobs.batch', { apiVersion: 'batch/v1', kind: 'Job', metadata, spec: {} });
    const conditions = state === 'failed' ? [{ type: 'Failed', status: 'True' }] : [];
    cluster.editStatus('jobs.batch', 'default/migrate', { conditions });
  }
  const gates = new Loops(cluster, [podDependencyController]);
  const schedulingGates = [{ name: 'berth.dev/depends-on' }];
  cluster.onChange((resource, before, after) => {
    if (resource === 'pods' && before === undefined)
      cluster.edit('pods', `default/${after?.metadata.name}`, ({ spec }) => ({ spec: { ...spec, schedulingGates } }));
  });
  const servingAfterLoss = (count: number, seconds = 20): readonly string[] => {
    for (const { metadata } of running.pods('web').slice(0, count)) cluster.delete('pods', `default/${metadata.name}`);
    running.wait(0);
    gates.settle();
    running.pass(seconds, () => gates.settle());
    return running.serving('web');
  };
  return { running, servingAfterLoss };
}

describe.each(rolledKinds)('a %s that depends on a Job', (kind) => {
  test.each([
    ['failed', 3],
    ['missing', 3],
    ['running', 2],
  ])('and loses a pod while the Job is %s has %i replicas', (state, count) => {
    expect(afterMigration(kind, state).servingAfterLoss(1)).toHaveLength(count);
  });

  test('starts its proven revision without any pod, although the Job has failed', () => {
    expect(afterMigration(kind, 'failed', monitored).servingAfterLoss(3)).toHaveLength(3);
  });

  test.each(['failed', 'missing'])('starts no new revision while the Job is %s', (state) => {
    const { running, servingAfterLoss } = afterMigration(kind, state, monitored);
    running.release('web', 'v2');
    expect(new Set(servingAfterLoss(0))).toEqual(new Set(['v1']));
  });
});

test('the only pod of a recreated Deployment is replaced after a failed migration', () => {
  const spec = { replicas: 1, strategy: { type: 'Recreate' } };
  const { running, servingAfterLoss } = afterMigration('Deployment', 'failed', { spec });
  running.release('web', 'v2');
  running.pass(5);
  expect(servingAfterLoss(1)).toEqual(['v1']);
});

test.each([
  ['failed', ['v1']],
  ['running', []],
  ['missing', []],
])('a stopped Deployment that starts while the Job of its new template is %s runs %j', (state, expected) => {
  const spec = { replicas: 1, strategy: { type: 'Recreate' } };
  const { running, servingAfterLoss } = afterMigration('Deployment', state, { ...monitored, spec });
  running.release('web', 'v2');
  for (const replicas of [0, 1]) {
    running.cluster.edit('deployments.apps', 'default/web', (before) => ({ spec: { ...before.spec, replicas } }));
    running.pass(5);
  }
  expect(servingAfterLoss(0)).toEqual(expected);
});

describe.each(['StatefulSet', 'DaemonSet'] as const)('the rollout of a %s', (kind) => {
  test.each([
    ['running', 0, monitored],
    ['failed', 1, {}],
    ['failed', 3, {}],
    ['failed', 3, monitored],
  ])('waits while the Job is %s, replaces %i lost pods, and begins when it completes', (state, lost, options) => {
    const { running, servingAfterLoss } = afterMigration(kind, state, options);
    running.release('web', 'v2');
    running.wait(3_600);
    expect(servingAfterLoss(lost)).toEqual(['v1', 'v1', 'v1']);
    running.cluster.editStatus('jobs.batch', 'default/migrate', { conditions: [{ type: 'Complete', status: 'True' }] });
    servingAfterLoss(0);
    expect(servingAfterLoss(0)).toEqual(['v2', 'v2', 'v2']);
  });
});

test('a recreated Deployment returns to an earlier revision although the Job has failed', () => {
  const spec = { replicas: 1, strategy: { type: 'Recreate' } };
  const { running, servingAfterLoss } = afterMigration('Deployment', 'running', { spec });
  for (const [type, image] of Object.entries({ Complete: 'v2', Failed: 'v1' })) {
    running.cluster.editStatus('jobs.batch', 'default/migrate', { conditions: [{ type, status: 'True' }] });
    running.release('web', image);
    expect(servingAfterLoss(0)).toEqual([image]);
  }
});

test.each([
  [5, 0],
  [6, 3],
])('after %i restarts of its Job, a revision without pods starts %i', (restartCount, count) => {
  const { running, servingAfterLoss } = afterMigration('Deployment', 'running');
  const { cluster } = running;
  const { uid } = cluster.at('jobs.batch', 'default/migrate').metadata;
  const ownerReferences = [{ apiVersion: 'batch/v1', kind: 'Job', name: 'migrate', uid, controller: true }];
  const metadata = { name: 'migrate', namespace: 'default', ownerReferences };
  cluster.create('pods', { apiVersion: 'v1', kind: 'Pod', metadata, spec: { nodeName: 'n1', containers: [] } });
  cluster.editStatus('pods', 'default/migrate', { containerStatuses: [{ name: 'c', restartCount }] });
  expect(servingAfterLoss(3)).toHaveLength(count);
});

describe.each<[RolledKind, object]>([
  ...rolledKinds.flatMap((kind): [RolledKind, object][] => [
    [kind, monitored],
    [kind, {}],
  ]),
  ['Deployment', { spec: { strategy: { type: 'Recreate' } } }],
])('a %s with %j that returns to an earlier revision while its Job runs', (kind, options) => {
  function returning() {
    const { running, servingAfterLoss } = afterMigration(kind, 'running', options);
    const serving = (type: string, image?: string): string => {
      if (type === 'Deleted') running.cluster.delete('jobs.batch', 'default/migrate');
      else running.cluster.editStatus('jobs.batch', 'default/migrate', { conditions: [{ type, status: 'True' }] });
      if (image !== undefined) running.release('web', image);
      servingAfterLoss(0);
      return String(servingAfterLoss(0));
    };
    serving('Complete', 'v2');
    serving('Running', 'v1');
    return { running, serving, servingAfterLoss };
  }

  test('keeps the stable one when the Job fails and is deleted', () => {
    const { serving } = returning();
    expect([serving('Failed'), serving('Deleted')]).toEqual(['v2,v2,v2', 'v2,v2,v2']);
  });

  test('completes after the Job, and then outlasts its failure', () => {
    const { serving, servingAfterLoss } = returning();
    expect(serving('Complete')).toBe('v1,v1,v1');
    serving('Failed');
    expect(String(servingAfterLoss(3))).toBe('v1,v1,v1');
  });

  test.each([
    ['Running', 'v2,v2,v2'],
    ['Failed', 'v2,v2,v2'],
    ['Complete', 'v1,v1,v1'],
    [undefined, 'v1,v1,v1'],
  ])('gives a missing Job time to be created: %s', (type, expected) => {
    const { running, serving, servingAfterLoss } = returning();
    serving('Deleted', 'v2');
    running.release('web', 'v1');
    servingAfterLoss(0, 2);
    if (type !== undefined) {
      running.cluster.create('jobs.batch', { kind: 'Job', metadata: { namespace: 'default', name: 'migrate' } });
      serving(type);
    }
    expect(String(servingAfterLoss(0, 40))).toBe(expected);
  });

  test('can be cancelled, and then repeated despite the failure', () => {
    const { serving } = returning();
    expect([serving('Failed', 'v2'), serving('Failed', 'v1')]).toEqual(['v2,v2,v2', 'v1,v1,v1']);
  });
});

test.each<[RolledKind, object]>([
  ...rolledKinds.map((kind): [RolledKind, object] => [kind, {}]),
  ['Deployment', { strategy: { type: 'Recreate' } }],
])('a rolled-back %s with %j serves while its Job runs, and restarts although it fails', (kind, spec) => {
  const annotations = { ...monitored.annotations, 'berth.dev/follow-config': 'true' };
  const { running, servingAfterLoss } = afterMigration(kind, 'running', { annotations, spec });
  const { cluster } = running;
  cluster.editStatus('jobs.batch', 'default/migrate', { conditions: [{ type: 'Complete', status: 'True' }] });
  running.release('web', 'crashing');
  servingAfterLoss(0);
  cluster.editStatus('jobs.batch', 'default/migrate', { conditions: [] });
  cluster.edit(running.resource, 'default/web', ({ metadata }) => ({
    metadata: { ...metadata, annotations: { ...metadata.annotations, 'berth.dev/stable-config-hash': 'b' } },
  }));
  expect(servingAfterLoss(0)).toEqual(['v1', 'v1', 'v1']);
  cluster.editStatus('jobs.batch', 'default/migrate', { conditions: [{ type: 'Failed', status: 'True' }] });
  servingAfterLoss(0);
  expect(servingAfterLoss(0)).toEqual(['v1', 'v1', 'v1']);
  const hashes = running.pods('web').map(({ metadata }) => metadata.annotations?.['berth.dev/config-hash']);
  expect(hashes).toEqual(['b', 'b', 'b']);
});
