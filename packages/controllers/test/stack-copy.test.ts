import { copySourceOf, formatTime, resources } from '@berth/api';
import { copyNamespace } from '@berth/api/stack';
import { snapshotResources } from '@berth/api/volume-copy';
import { expect, test } from 'vitest';
import { FakeCluster } from '../../../test/support/controllers/fake-cluster.ts';
import { Loops } from '../../../test/support/controllers/loops.ts';
import { stackCopyController } from '../src/stack-copy.ts';

const { resource } = resources.stackCopies;
const dayMs = 86_400_000;

function shop() {
  const cluster = new FakeCluster();
  const loops = new Loops(cluster, [stackCopyController]);
  const labels = { 'pod-security.kubernetes.io/enforce': 'baseline', team: 'a' };
  cluster.create('namespaces', { metadata: { name: 'shop', labels } });
  cluster.create('namespaces', { metadata: { name: 'blog' } });
  const wait = (ms = 0): void => {
    cluster.advance(ms);
    loops.wakeDue();
    loops.settle();
  };
  function begin(name: string, spec: object = {}, namespace = 'shop') {
    const key = `${namespace}/${name}`;
    cluster.create(resource, { metadata: { name, namespace }, spec: { stack: 'shop', ...spec } });
    const { metadata } = cluster.at(resource, key);
    const enter = (phase: string, isEnd = false): void => {
      cluster.editStatus(resource, key, { phase, ...(isEnd && { finishedAt: formatTime(cluster.now.wallMs) }) });
      wait();
    };
    enter('Copying');
    return {
      enter,
      key,
      end: (phase: string) => enter(phase, true),
      namespace: copyNamespace({ metadata }),
      uid: metadata.uid,
    };
  }
  const withData = () =>
    cluster
      .of(resources.namespaces)
      .list()
      .flatMap((each) => (each.metadata.deletionTimestamp ? [] : (copySourceOf(each)?.name ?? [])));
  const names = (kind: string) =>
    cluster
      .of(kind)
      .list()
      .map(({ metadata }) => metadata.name);
  return { begin, cluster, names, wait, withData };
}

test('a copy gets a sealed namespace with the pod security of its source, once', () => {
  const { begin, cluster, wait, withData } = shop();
  const copy = begin('a');
  expect(cluster.at('namespaces', copy.namespace).metadata.labels).toEqual({
    'pod-security.kubernetes.io/enforce': 'baseline',
  });
  copy.enter('Releasing');
  expect(withData()).toEqual(['a']);
  cluster.delete('namespaces', copy.namespace);
  wait();
  expect(withData()).toEqual([]);
});

test.each([
  ['Passed', true, 0],
  ['Failed', false, 15_000],
  ['Failed', true, dayMs],
  ['Releasing', false, dayMs],
])('in the phase %s, with keep: %s, the data stays for %i ms, and the object for a day', (phase, keep, ms) => {
  const { begin, names, wait, withData } = shop();
  const copy = begin('a', { keep });
  if (phase === 'Releasing') copy.enter(phase);
  else copy.end(phase);
  if (ms > 0) wait(ms - 1_000);
  expect(withData()).toEqual(ms > 0 ? ['a'] : []);
  wait(1_000);
  expect([withData(), names(resource)]).toEqual([[], ms === dayMs ? [] : ['a']]);
  wait(dayMs);
  expect(names(resource)).toEqual([]);
});

test('a deleted copy takes its namespace and its snapshot, and nothing of others', () => {
  const { begin, cluster, names, wait, withData } = shop();
  const [a, b] = [begin('a'), begin('b'), begin('c', {}, 'blog')];
  const owners = {
    a: [{ kind: 'StackCopy', uid: a?.uid }],
    b: [{ kind: 'StackCopy', uid: b?.uid }],
    own: [{ kind: 'PersistentVolumeClaim', uid: 'x' }],
  };
  for (const [name, ownerReferences] of Object.entries(owners))
    cluster.create(snapshotResources.snapshots, { metadata: { name, namespace: 'shop', ownerReferences } });
  cluster.delete(resource, 'shop/a');
  wait();
  expect([withData().sort(), names(snapshotResources.snapshots)]).toEqual([
    ['b', 'c'],
    ['b', 'own'],
  ]);
  b?.enter('StartingControl');
  expect(names(snapshotResources.snapshots)).toEqual(['own']);
});

test('a stack keeps the data of its last kept copy, and five verdicts', () => {
  const { begin, names, wait, withData } = shop();
  const finish = (name: string, phase: string, spec: object): void => {
    begin(name, spec).end(phase);
    wait(20_000);
  };
  finish('a', 'Failed', { keep: true });
  finish('b', 'Passed', { keep: true });
  finish('c', 'Failed', {});
  finish('other', 'Failed', { keep: true, stack: 'other' });
  expect(withData().sort()).toEqual(['a', 'other']);
  finish('d', 'Inconclusive', { keep: true });
  expect(withData().sort()).toEqual(['d', 'other']);
  finish('e', 'Passed', {});
  expect(names(resource)).toContain('a');
  finish('f', 'Passed', {});
  expect(names(resource).sort()).toEqual(['b', 'c', 'd', 'e', 'f', 'other']);
});

test('a kept copy is deleted when a node has stopped one of its pods, and a running one has its verdict first', () => {
  const { begin, cluster, wait, withData } = shop();
  const copy = begin('a', { keep: true });
  for (const name of ['db', 'web']) cluster.create('pods', { metadata: { name, namespace: copy.namespace }, spec: {} });
  cluster.editStatus('pods', `${copy.namespace}/db`, { phase: 'Failed', reason: 'Evicted' });
  wait();
  expect(withData()).toEqual(['a']);
  copy.end('Inconclusive');
  expect(withData()).toEqual([]);
});

test('a kept copy outlasts a later one that never had data, and goes with its first eviction', () => {
  const { begin, cluster, wait, withData } = shop();
  const copy = begin('a', { keep: true });
  cluster.create('pods', { metadata: { name: 'db', namespace: copy.namespace }, spec: {} });
  copy.end('Failed');
  wait(1_000);
  cluster.create(resource, { metadata: { name: 'b', namespace: 'shop' }, spec: { stack: 'shop', keep: true } });
  cluster.editStatus(resource, 'shop/b', { phase: 'Inconclusive', finishedAt: formatTime(cluster.now.wallMs) });
  wait();
  expect(withData()).toEqual(['a']);
  cluster.editStatus('pods', `${copy.namespace}/db`, { phase: 'Failed', reason: 'Evicted' });
  wait();
  expect(withData()).toEqual([]);
});

test('a finalizer keeps no data, and what appears after its copy has gone is deleted too', () => {
  const { begin, cluster, names, wait, withData } = shop();
  const copy = begin('a');
  const { annotations } = cluster.at('namespaces', copy.namespace).metadata;
  cluster.edit(resource, copy.key, (each) => ({
    ...each,
    metadata: { ...each.metadata, finalizers: ['x.test/hold'] },
  }));
  cluster.delete(resource, copy.key);
  wait();
  expect(withData()).toEqual([]);
  cluster.create('namespaces', { metadata: { name: 'late', annotations } });
  wait();
  expect(withData()).toEqual([]);
  const ownerReferences = [{ kind: 'StackCopy', uid: copy.uid }];
  const metadata = { name: 'late', namespace: 'shop', ownerReferences, finalizers: ['x.test/hold'] };
  cluster.create(snapshotResources.snapshots, { metadata });
  wait();
  expect(cluster.at(snapshotResources.snapshots, 'shop/late').metadata.deletionTimestamp).toBeDefined();
  expect(stackCopyController.reconcile(cluster, 'shop', cluster.now).writes).toEqual([]);
  expect([stackCopyController.reconcile(cluster, 'blog', cluster.now), names(resource)]).toEqual([
    { writes: [] },
    ['a'],
  ]);
});

test('the last passed proof stays, however old it is and however many have failed since', () => {
  const { begin, names, wait } = shop();
  const prove = (name: string, phase: string, spec: object = { purpose: 'Proof' }): void => {
    begin(name, spec).end(phase);
    wait(dayMs / 2);
  };
  prove('earlier', 'Passed');
  prove('passed', 'Passed');
  prove('other', 'Passed', { purpose: 'Proof', stack: 'blog' });
  for (const name of 'abcdef') prove(name, 'Failed');
  for (const name of 'vwxyz') begin(name).end('Failed');
  wait(dayMs);
  expect(names(resource).toSorted()).toEqual([...'bcdef', 'other', 'passed']);
});

test('previews and opened data stay until they expire, whatever the verdicts of later copies', () => {
  const { begin, wait, withData } = shop();
  const names = [...'abcdef'];
  for (const name of names) {
    begin(name, { purpose: 'Inspection', keep: true }).end('Failed');
    wait(1_000);
  }
  begin('preview', { purpose: 'Preview', planSha256: '0', preview: { lifetimeSeconds: 3 * 86_400 } }).end('Passed');
  begin('building', { purpose: 'Preview', preview: { lifetimeSeconds: 3 * 86_400 } });
  wait(dayMs / 2);
  expect(withData().toSorted()).toEqual([...names, 'preview']);
  wait(2 * dayMs);
  expect(withData()).toEqual(['preview']);
  wait(dayMs / 2);
  expect(withData()).toEqual([]);
});
