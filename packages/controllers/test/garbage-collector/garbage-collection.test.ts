import { describe, expect, test } from 'vitest';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { condition, namespace } from '../../../../test/support/controllers/fixtures.ts';
import { RunningWorkloads } from '../../../../test/support/controllers/running-workloads.ts';
import type { OwnerIsGone } from '../../src/controller.ts';
import { blocksOwnerDeletion, isOwnerGone } from '../../src/garbage-collector/assumptions.ts';
import { garbageCollector } from '../../src/garbage-collector/garbage-collector.ts';
import { namespaceController } from '../../src/namespace/namespace-controller.ts';
import { deleted } from '../support/given-cluster.ts';

const owner = (name: string, more: object = {}) => ({ apiVersion: 'v1', kind: 'ConfigMap', name, uid: name, ...more });
const blocked = (name: string) => owner(name, { blockOwnerDeletion: true });
const ownedBy = (...ownerReferences: object[]) => ({ ownerReferences });
const foreground = { ...deleted, finalizers: ['foregroundDeletion'] };
const autoscaler = (apiVersion: string) => ownedBy(owner('gone', { apiVersion, kind: 'HorizontalPodAutoscaler' }));

/** The plan for `item`, given the metadata of each ConfigMap. The node n1 exists. */
function planned(objects: Readonly<Record<string, object>>) {
  const cluster = new FakeCluster();
  cluster.create('nodes', { metadata: { name: 'n1', uid: 'n1' } });
  for (const [name, metadata] of Object.entries(objects))
    cluster.create('configmaps', { metadata: { namespace: 'default', name, uid: name, ...metadata } });
  // A new list of kinds, so that no test uses the cached resolver of another.
  const view = Object.assign(cluster, { ownerKinds: () => [...cluster.kinds()] });
  return garbageCollector.reconcile(view, 'configmaps default/item', cluster.now);
}

const child = ownedBy(blocked('item'));
const restored = { ...ownedBy(owner('top')), annotations: { 'berth.dev/restore-owners': 'top' } };
const cycle = { top: { ...foreground, ...child }, child };

test.each<[string, Readonly<Record<string, object>>, readonly string[]]>([
  ['stays while its cluster-scoped owner exists', { item: ownedBy(owner('n1', { kind: 'Node' })) }, []],
  [
    'stays while its owner only has the finalizer',
    { top: { finalizers: foreground.finalizers }, item: ownedBy(owner('top')) },
    [],
  ],
  [
    'stays while another finalizer keeps its owner',
    { top: { ...deleted, finalizers: ['hold'] }, item: ownedBy(owner('top')) },
    [],
  ],
  ['stays until a restore has created its owner', { item: restored }, []],
  ['is deleted with an owner that a restore has created', { top: foreground, item: restored }, ['Background']],
  ['stays if the version of its owner is not served', { item: autoscaler('autoscaling/v9') }, []],
  ['is deleted with an owner of any served version', { item: autoscaler('autoscaling/v1') }, ['Background']],
  [
    'stays if its owner is of a kind with the same name in an unknown group',
    { top: foreground, item: ownedBy(owner('top', { apiVersion: 'example.com/v1' })) },
    [],
  ],
  [
    'orphans its dependents if its finalizer says so',
    { item: { ...ownedBy(owner('gone')), finalizers: ['orphan'] }, child },
    ['Orphan'],
  ],
  [
    'waits for its dependents if its finalizer says so',
    { item: { ...ownedBy(owner('gone')), finalizers: foreground.finalizers } },
    ['Foreground'],
  ],
  ['passes a foreground deletion on', { top: foreground, item: ownedBy(blocked('top')), child }, ['Foreground']],
  ['without dependents is deleted at once', { top: foreground, item: ownedBy(blocked('top')) }, ['Background']],
  [
    'in a cycle stops blocking its owner',
    { ...cycle, item: ownedBy(blocked('top'), owner('gone')) },
    ['update', 'Foreground'],
  ],
  ['in a cycle is not changed if it blocks no owner', { ...cycle, item: ownedBy(owner('top')) }, ['Foreground']],
  [
    'waits for a blocking dependent with a second owner',
    { item: foreground, child: ownedBy(blocked('item'), owner('other')) },
    [],
  ],
  [
    'does not wait for a dependent that blocks another owner',
    { item: foreground, child: ownedBy(owner('item'), blocked('other')) },
    ['update'],
  ],
])('an object %s', (_rule, objects, expected) => {
  expect(planned(objects).writes.map((write) => (write.kind === 'delete' ? write.propagation : write.kind))).toEqual(
    expected,
  );
});

test('the garbage collector removes only its own finalizer', () => {
  const { writes } = planned({ item: { ...deleted, finalizers: ['orphan', 'hold'] } });
  expect(writes).toMatchObject([{ object: { metadata: { finalizers: ['hold'] } } }]);
});

test('a cluster-scoped object is deleted with its cluster-scoped owner', () => {
  const cluster = new FakeCluster();
  cluster.create('nodes', { metadata: { name: 'n1', ...ownedBy(owner('gone', { kind: 'Namespace' })) } });
  expect(garbageCollector.reconcile(cluster, 'nodes n1', cluster.now).writes).toMatchObject([{ kind: 'delete' }]);
});

describe('the cache may be outdated, so', () => {
  test('a deletion holds only if the store confirms that each owner is gone', () => {
    const { assumptions } = planned({ item: ownedBy(owner('top'), owner('n2', { kind: 'Node' })) });
    const [top, node] = assumptions as readonly [OwnerIsGone, OwnerIsGone];
    expect([top.place, node.place]).toEqual([{ namespace: 'default', name: 'top' }, { name: 'n2' }]);
    const found = [undefined, { uid: 'new' }, { uid: 'top', ...foreground }, { uid: 'top' }];
    expect(found.map((metadata) => isOwnerGone(top, metadata && ({ metadata } as never)))).toEqual([
      true,
      true,
      true,
      false,
    ]);
  });

  test('an owner that orphans its dependents waits for any that the store still has', () => {
    const [assumption] = planned({ item: { ...deleted, finalizers: ['orphan'] } }).assumptions ?? [];
    expect(blocksOwnerDeletion(assumption as never, { metadata: ownedBy(owner('item')) } as never)).toBe(true);
  });
});

test('an object whose name has a space is collected', () => {
  const [cluster, roles] = [new FakeCluster(), 'roles.rbac.authorization.k8s.io'];
  cluster.create(roles, { metadata: { namespace: 'default', name: 'a b', ownerReferences: [owner('gone')] } });
  const { writes } = garbageCollector.reconcile(cluster, `${roles} default/a b`, cluster.now);
  expect(writes).toMatchObject([{ kind: 'delete' }]);
});

describe('while web depends on db', () => {
  function withoutDb(): FakeCluster {
    const running = new RunningWorkloads('StatefulSet');
    running.create('db');
    running.create('web', { dependsOn: 'db' });
    running.cluster.delete(running.resource, 'default/db');
    return running.cluster;
  }
  const collected = (cluster: FakeCluster, key = 'pods default/db-0') =>
    garbageCollector.reconcile(cluster, key, cluster.now);

  test('the garbage collector postpones the deletion of a pod of db, and of no other kind', () => {
    const cluster = withoutDb();
    expect(collected(cluster)).toMatchObject({ writes: [{ kind: 'updateStatus' }], requeueAfterMs: 1_000 });
    const { metadata, spec } = cluster.at('pods', 'default/db-0');
    cluster.create('widgets.example.com', { metadata: { ...metadata, uid: 'widget' }, spec });
    expect(collected(cluster, 'widgets.example.com default/db-0').writes).toMatchObject([{ kind: 'delete' }]);
  });

  test('a pod of db also waits if it is part of an ownership cycle', () => {
    const cluster = withoutDb();
    const { ownerReferences = [], uid } = cluster.at('pods', 'default/db-0').metadata;
    const top = { namespace: 'default', name: 'top', uid: 'top', ...foreground };
    cluster.create('configmaps', { metadata: { ...top, ownerReferences: [owner('db-0', { kind: 'Pod', uid })] } });
    cluster.edit('pods', 'default/db-0', ({ metadata }) => ({
      metadata: { ...metadata, ownerReferences: [...ownerReferences, blocked('top')] },
    }));
    expect(collected(cluster).writes).toMatchObject([{ kind: 'updateStatus' }]);
  });

  test('a pod of db that is already terminating does not wait', () => {
    const cluster = withoutDb();
    cluster.delete('pods', 'default/db-0');
    expect(collected(cluster)).toEqual({ writes: [] });
  });

  test('the deletion of the namespace starts with web, and checks db again', () => {
    const { requeueAfterMs, writes } = namespaceDeletion(withoutDb());
    const keys = writes.flatMap((write) => (write.kind === 'delete' ? write.key.replace(/-\d+$/, '') : []));
    expect([new Set(keys), requeueAfterMs]).toEqual([new Set(['default/web']), 1_000]);
  });
});

function namespaceDeletion(cluster: FakeCluster) {
  cluster.create('namespaces', namespace('default'));
  cluster.delete('namespaces', 'default');
  return namespaceController.reconcile(cluster, 'default', cluster.now);
}

test('a terminating namespace reports its kinds in alphabetical order, and does not poll for them', () => {
  const cluster = new FakeCluster();
  for (const resource of ['services', 'configmaps', 'secrets', 'deployments.apps'])
    cluster.create(resource, { metadata: { namespace: 'default', name: 'a' } });
  const plan = namespaceDeletion(cluster);
  cluster.apply(plan);
  expect(plan.requeueAfterMs).toBeUndefined();
  expect(condition(cluster.at('namespaces', 'default'), 'NamespaceContentRemaining')?.message).toMatch(
    /configmaps.*deployments.*secrets.*services/,
  );
});
