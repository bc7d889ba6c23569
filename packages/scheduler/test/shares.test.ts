import { expect, test } from 'vitest';
import { createSession, type Session } from '../src/index.ts';
import { decide } from './decisions.ts';
import { type NodeSketch, node, type PodSketch, pod } from './objects.ts';

function sessionWith(sketch: NodeSketch, ...namespaces: readonly (readonly [string, number, PodSketch])[]): Session {
  const session = createSession();
  session.upsertNode(node('n', sketch));
  for (const [namespace, weight, each] of namespaces) {
    session.setNamespace(namespace, {}, weight);
    for (let at = 0; at < 20; at += 1) session.upsertPod(pod(`${namespace}${at}`, { ...each, namespace }));
  }
  return session;
}

/** The first letters of the pods, sorted. */
const namespacesOf = (uids: Iterable<string>): string =>
  Array.from(uids, (uid) => uid.charAt(0))
    .sort()
    .join('');

test('shares are equal in the dominant resource of each namespace, as in the example of the DRF paper', () => {
  const session = sessionWith(
    { cpu: '9', memory: '18Gi' },
    ['a', 1, { cpu: '1', memory: '4Gi' }],
    ['b', 1, { cpu: '3', memory: '1Gi' }],
  );
  expect(namespacesOf(decide(session).placed.keys())).toBe('aaabb');
  expect(session.explain('a4')).toMatchObject({
    share: { namespace: 'a', weight: 1, resource: 'memory', share: 2 / 3 },
    queue: { higherPriority: 0, older: 1, namespaces: [{ waiting: 17 }, { resource: 'cpu', waiting: 18 }] },
  });
});

test('whole and fractional devices count toward the share', () => {
  const session = sessionWith(
    { extra: { 'nvidia.com/gpu': '4' } },
    ['a', 1, { requests: { 'nvidia.com/gpu': '1' } }],
    ['b', 1, { requests: { 'nvidia.com/gpu-milli': '500' } }],
  );
  expect(namespacesOf(decide(session).placed.keys())).toBe('aabbbb');
});

test('a higher priority goes first whatever the shares, and a share preempts nothing', () => {
  const session = sessionWith({ cpu: '2' }, ['a', 1, { cpu: '1', spec: { priority: 1 } }], ['b', 100, { cpu: '1' }]);
  expect(namespacesOf(decide(session).placed.keys())).toBe('aa');
  session.upsertPod(pod('b-equal', { namespace: 'b', cpu: '1', spec: { priority: 1 } }));
  expect(decide(session)).toMatchObject({ placed: new Map(), nominated: new Map() });
});

test('a batch of several namespaces follows the weights', () => {
  const session = sessionWith({ cpu: '4' }, ['a', 1, { cpu: '1' }], ['b', 3, { cpu: '1' }]);
  const placed: string[] = [];
  session.scheduleBatch({
    placed: (uid) => placed.push(uid),
    preempting: () => undefined,
    unschedulable: () => undefined,
  });
  expect(namespacesOf(placed)).toBe('abbb');
});

test('a parked gang gets freed capacity before the older pods of a namespace with a higher share', () => {
  const session = sessionWith({ cpu: '4' }, ['a', 1, { cpu: '1' }]);
  decide(session);
  const annotations = { 'berth.dev/gang': 'pair', 'berth.dev/gang-size': '2' };
  for (const uid of ['b0', 'b1']) {
    const made = pod(uid, { namespace: 'b', cpu: '1' });
    session.upsertPod({ ...made, metadata: { ...made.metadata, annotations } });
  }
  expect(decide(session).placed.size).toBe(0);
  for (const uid of ['a0', 'a1', 'a2']) session.removePod(uid);
  expect([...decide(session).placed.keys()]).toEqual(['b0', 'b1', 'a4']);
});

test('a pod that loses a freed slot to another namespace stays the next of its own', () => {
  const session = sessionWith({ cpu: '2' }, ['a', 1, { cpu: '1' }], ['b', 1, { cpu: '1' }]);
  decide(session);
  const order = ['a0', 'a1', 'b0', 'b1'].flatMap((uid) => {
    session.removePod(uid);
    return [...decide(session).placed.keys()];
  });
  expect(order).toEqual(['a1', 'a2', 'b1', 'b2']);
});

test('the next parked pod is tried when the one that was requeued for a free slot is deleted', () => {
  const session = sessionWith({ cpu: '1' }, ['a', 1, { cpu: '1' }]);
  decide(session);
  session.removePod('a0');
  session.review(1, { unschedulable: () => undefined });
  session.removePod('a1');
  expect([...decide(session).placed.keys()]).toEqual(['a2']);
});
