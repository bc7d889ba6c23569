import { beforeEach, expect, test } from 'vitest';
import { FakeCluster, type Loose } from '../../../../test/support/controllers/fake-cluster.ts';
import { namesOf } from '../../../../test/support/controllers/fixtures.ts';
import { Loops } from '../../../../test/support/controllers/loops.ts';
import { garbageCollector } from '../../src/garbage-collector/garbage-collector.ts';

const controller = garbageCollector;
let cluster: FakeCluster;
let loops: Loops;

beforeEach(() => {
  cluster = new FakeCluster();
  loops = new Loops(cluster, [controller]);
});

interface Ownership {
  readonly name: string;
  readonly block?: boolean;
}

/** ConfigMaps named a, b, c … that own each other; the loop does not care for kinds. */
function configMap(name: string, owners: readonly Ownership[] = [], metadata: object = {}): Loose {
  const ownerReferences = owners.map((owner) => ({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    name: owner.name,
    uid: `uid-of-${owner.name}`,
    ...(owner.block === undefined ? {} : { blockOwnerDeletion: owner.block }),
  }));
  return cluster.create('configmaps', {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: {
      name,
      namespace: 'default',
      uid: `uid-of-${name}`,
      ...(ownerReferences.length === 0 ? {} : { ownerReferences }),
      ...metadata,
    },
  });
}

function left(): readonly string[] {
  return namesOf(cluster.all('configmaps'));
}

function remove(name: string, propagation?: 'Orphan' | 'Background' | 'Foreground'): void {
  cluster.delete('configmaps', `default/${name}`, propagation === undefined ? {} : { propagation });
  loops.settle();
}

test('an object without an owner, or with an existing owner, is kept', () => {
  configMap('a');
  configMap('b', [{ name: 'a' }]);
  loops.settle();
  expect(left()).toEqual(['a', 'b']);
});

test('background deletion removes the owner immediately, then all its descendants', () => {
  configMap('a');
  configMap('b', [{ name: 'a' }]);
  configMap('c', [{ name: 'b' }]);
  remove('a', 'Background');
  expect(left()).toEqual([]);
});

test('foreground deletion waits for blocking dependents', () => {
  configMap('a');
  configMap('b', [{ name: 'a', block: true }], { finalizers: ['example.com/hold'] });
  remove('a', 'Foreground');
  expect(cluster.at('configmaps', 'default/a').metadata.finalizers).toEqual(['foregroundDeletion']);
  expect(cluster.at('configmaps', 'default/b').metadata.deletionTimestamp).toBeDefined();
  cluster.edit('configmaps', 'default/b', ({ metadata: { finalizers: _gone, ...metadata } }) => ({ metadata }));
  loops.settle();
  expect(left()).toEqual([]);
});

test('foreground deletion removes the tree from its leaves up', () => {
  configMap('a');
  configMap('b', [{ name: 'a', block: true }]);
  configMap('c', [{ name: 'b', block: true }]);
  remove('a', 'Foreground');
  expect(left()).toEqual([]);
});

test('a non-blocking dependent does not delay the deletion of its owner', () => {
  configMap('a');
  configMap('b', [{ name: 'a', block: false }], { finalizers: ['example.com/hold'] });
  remove('a', 'Foreground');
  expect(left()).toEqual(['b']);
});

test('orphans lose the reference and stay', () => {
  configMap('a');
  configMap('b', [{ name: 'a' }]);
  configMap('c', [{ name: 'a' }]);
  remove('a', 'Orphan');
  expect(left()).toEqual(['b', 'c']);
  expect(cluster.at('configmaps', 'default/b').metadata.ownerReferences).toBeUndefined();
});

test('a dependent with two owners is kept while one exists, and loses its reference to the other', () => {
  configMap('a');
  configMap('b');
  configMap('c', [{ name: 'a' }, { name: 'b' }]);
  remove('a');
  expect(cluster.at('configmaps', 'default/c').metadata.ownerReferences?.map(({ name }) => name)).toEqual(['b']);
  remove('b');
  expect(left()).toEqual([]);
});

test('a dependent with two owners is released from the one that is deleted in the foreground', () => {
  configMap('a');
  configMap('b');
  configMap('c', [{ name: 'a', block: true }, { name: 'b' }]);
  remove('a', 'Foreground');
  expect(left()).toEqual(['b', 'c']);
  expect(cluster.at('configmaps', 'default/c').metadata.ownerReferences?.map(({ name }) => name)).toEqual(['b']);
});

test.each(['Background', 'Foreground'] as const)('an ownership cycle does not block deletion (%s)', (propagation) => {
  configMap('a', [{ name: 'c', block: true }]);
  configMap('b', [{ name: 'a', block: true }]);
  configMap('c', [{ name: 'b', block: true }]);
  remove('a', propagation);
  expect(left()).toEqual([]);
});

test('an owner of the same name but another uid is not the owner', () => {
  configMap('a');
  configMap('b', [{ name: 'a' }]);
  loops.settle();
  cluster.delete('configmaps', 'default/a');
  cluster.create('configmaps', { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a', namespace: 'default' } });
  loops.settle();
  expect(left()).toEqual(['a']);
});

test('a reference added later to an owner that is gone is noticed', () => {
  configMap('b');
  loops.settle();
  const ownerReferences = [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'never', uid: 'never' }];
  cluster.edit('configmaps', 'default/b', ({ metadata }) => ({ metadata: { ...metadata, ownerReferences } }));
  loops.settle();
  expect(left()).toEqual([]);
});

test('the dependents of an owner of an unknown kind are kept', () => {
  const ownerReferences = [{ apiVersion: 'example.com/v1', kind: 'Widget', name: 'w', uid: 'w' }];
  configMap('b', [], { ownerReferences });
  loops.settle();
  expect(left()).toEqual(['b']);
});

test('a cluster-scoped object cannot have an owner in a namespace, and is not deleted for naming one', () => {
  const ownerReferences = [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'a', uid: 'uid-of-a' }];
  cluster.create('nodes', { apiVersion: 'v1', kind: 'Node', metadata: { name: 'n1', ownerReferences }, spec: {} });
  loops.settle();
  expect(namesOf(cluster.all('nodes'))).toEqual(['n1']);
});

test('an owner of another version of its kind is the same owner', () => {
  const set = cluster.create('replicasets.apps', {
    apiVersion: 'apps/v1',
    kind: 'ReplicaSet',
    metadata: { name: 'web', namespace: 'default' },
    spec: {},
  });
  const ownerReferences = [{ apiVersion: 'apps/v1beta2', kind: 'ReplicaSet', name: 'web', uid: set.metadata.uid }];
  configMap('b', [], { ownerReferences });
  loops.settle();
  expect(left()).toEqual(['b']);
});
