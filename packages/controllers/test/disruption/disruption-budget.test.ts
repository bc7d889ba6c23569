import { beforeEach, expect, test } from 'vitest';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { deployment, makeReady, pod, replicaSet } from '../../../../test/support/controllers/fixtures.ts';
import { Loops, runTwice } from '../../../../test/support/controllers/loops.ts';
import { disruptionBudgetController } from '../../src/disruption/disruption-budget-controller.ts';

const resource = 'poddisruptionbudgets.policy';
const key = 'default/web';

let cluster: FakeCluster;
let loops: Loops;
beforeEach(() => {
  cluster = new FakeCluster();
  loops = new Loops(cluster, [disruptionBudgetController]);
  const { uid } = cluster.create('replicasets.apps', replicaSet('web', 4)).metadata;
  const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'web', uid, controller: true }];
  for (const name of ['a', 'b', 'c']) {
    cluster.create('pods', pod(name, { metadata: { labels: { app: 'web' }, ownerReferences } }));
    makeReady(cluster, name);
  }
});

function allowed(spec: object): unknown {
  const budget = {
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata: { name: 'web', namespace: 'default' },
  };
  cluster.create(resource, { ...budget, spec: { selector: { matchLabels: { app: 'web' } }, ...spec } });
  loops.settle();
  expect(runTwice(cluster, disruptionBudgetController, key).writes).toEqual([]);
  return cluster.at(resource, key).status;
}

test.each([
  [{ minAvailable: 2 }, { disruptionsAllowed: 1, currentHealthy: 3, desiredHealthy: 2, expectedPods: 3 }],
  [{ minAvailable: 0 }, { disruptionsAllowed: 3, desiredHealthy: 0 }],
  [{ maxUnavailable: 0 }, { disruptionsAllowed: 0, desiredHealthy: 4 }],
  [{ minAvailable: '50%' }, { disruptionsAllowed: 1, desiredHealthy: 2, expectedPods: 4 }],
  // Percentages are rounded up, for both minAvailable and maxUnavailable.
  [{ minAvailable: '51%' }, { disruptionsAllowed: 0, desiredHealthy: 3 }],
  [{ maxUnavailable: '26%' }, { disruptionsAllowed: 1, desiredHealthy: 2 }],
  [{ maxUnavailable: 9 }, { disruptionsAllowed: 3, desiredHealthy: 0 }],
  [{ maxUnavailable: 1 }, { disruptionsAllowed: 0, desiredHealthy: 3, expectedPods: 4 }],
  [{ maxUnavailable: '50%' }, { disruptionsAllowed: 1, desiredHealthy: 2, expectedPods: 4 }],
])('of four pods three are ready: %j allows %j', (spec, status) => {
  expect(allowed(spec)).toMatchObject(status);
});

test('a pending eviction counts until its pod is gone or it times out', () => {
  allowed({ minAvailable: 1 });
  const time = new Date(cluster.now.wallMs).toISOString().replace(/\.[0-9]+Z/, 'Z');
  cluster.editStatus(resource, key, { disruptedPods: { a: time } });
  loops.settle();
  expect(cluster.at(resource, key).status).toMatchObject({ disruptionsAllowed: 1, currentHealthy: 2 });
  cluster.advance(100_000);
  expect(disruptionBudgetController.reconcile(cluster, key, cluster.now).requeueAfterMs).toBe(20_000);
  cluster.advance(21_000);
  loops.wakeAll(disruptionBudgetController, key);
  loops.settle();
  expect(cluster.at(resource, key).status).toMatchObject({ disruptionsAllowed: 2, currentHealthy: 3 });
});

test('the expected pods of a Deployment are its replicas, whatever the size of its ReplicaSets during a rollout', () => {
  const { uid } = cluster.create('deployments.apps', deployment(6)).metadata;
  const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'Deployment', name: 'web', uid, controller: true }];
  cluster.edit('replicasets.apps', key, ({ metadata }) => ({ metadata: { ...metadata, ownerReferences } }));
  expect(allowed({ maxUnavailable: 2 })).toMatchObject({ expectedPods: 6, disruptionsAllowed: 0 });
});

test('the expected pods of two workloads are the sum of their replicas', () => {
  const { uid } = cluster.create('replicasets.apps', replicaSet('canary', 2)).metadata;
  const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'canary', uid, controller: true }];
  cluster.create('pods', pod('d', { metadata: { labels: { app: 'web' }, ownerReferences } }));
  expect(allowed({ minAvailable: '50%' })).toMatchObject({ expectedPods: 6, desiredHealthy: 3 });
});
