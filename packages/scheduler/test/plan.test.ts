import { expect, test } from 'vitest';
import { createSession, type Session } from '../src/index.ts';
import { decide } from './decisions.ts';
import { node, type PodSketch, pod, zoneKey } from './objects.ts';

function cluster(names: readonly string[], cpu = '4'): Session {
  const session = createSession({ nodeOrder: (name) => name.charCodeAt(0) * 100 + Number(name.slice(1)) });
  for (const name of names) session.upsertNode(node(name, { zone: name.charAt(0), cpu }));
  return session;
}

/** The state that a question must not change. The amount of cached data may change. */
function snapshot(session: Session): string {
  const { nodes, pods, pending, parked } = session.stats();
  return JSON.stringify([nodes, pods, pending, parked, session.hasWork]);
}

test('headroom counts replicas by all rules, and leaves no trace', () => {
  const session = cluster(['a1', 'a2', 'b1'], '2');
  session.upsertPod(pod('there', { cpu: '1', node: 'a1' }));
  const before = snapshot(session);
  const plain = session.headroom(pod('x', { cpu: '1' }), 100);
  expect([plain.fits, plain.isLimited, [...plain.byNode]]).toEqual([
    5,
    false,
    [
      ['a1', 1],
      ['a2', 2],
      ['b1', 2],
    ],
  ]);
  const spread = {
    maxSkew: 1,
    topologyKey: zoneKey,
    whenUnsatisfiable: 'DoNotSchedule',
    labelSelector: { matchLabels: { app: 'x' } },
  };
  const even = pod('x', { cpu: '1', labels: { app: 'x' }, spec: { topologySpreadConstraints: [spread] } });
  expect(session.headroom(even, 100).fits).toBe(5);
  expect(session.headroom(pod('x', { cpu: '1' }), 2)).toMatchObject({ fits: 2, isLimited: true });
  expect(snapshot(session)).toBe(before);
});

test('N-1: reports which pods would be stranded if a node or a zone were lost', () => {
  const session = cluster(['a1', 'a2', 'b1'], '2');
  for (const [uid, nodeName] of Object.entries({ p1: 'a1', p2: 'a1', p3: 'a2', p4: 'b1' }))
    session.upsertPod(pod(uid, { cpu: '1', node: nodeName }));
  const before = snapshot(session);
  expect(session.nodeLoss(['b1'])).toEqual({ moved: 1, stranded: [] });
  expect(session.nodeLoss(['a1'])).toEqual({ moved: 2, stranded: [] });
  expect(session.nodeLoss(['a1', 'a2'])).toEqual({ moved: 1, stranded: ['p2', 'p3'] });
  expect(snapshot(session)).toBe(before);
});

test('pods that stay on their node, or are terminating, are not stranded', () => {
  const session = cluster(['a1']);
  const tolerations = [{ operator: 'Exists' }];
  session.upsertPod(pod('daemon', { node: 'a1', spec: { tolerations } }));
  session.upsertPod(pod('going', { node: 'a1', terminating: true }));
  expect(session.nodeLoss(['a1'])).toEqual({ moved: 0, stranded: [] });
  // The default toleration: the pod stays for five minutes, then it has to be rescheduled.
  const timedTolerations = [
    { key: 'node.kubernetes.io/unreachable', effect: 'NoExecute', tolerationSeconds: 300, operator: 'Exists' },
  ];
  session.upsertPod(pod('ordinary', { node: 'a1', spec: { tolerations: timedTolerations } }));
  expect(session.nodeLoss(['a1'])).toEqual({ moved: 0, stranded: ['ordinary'] });
});

const owned = (uid: string, nodeName: string, sketch: PodSketch = {}) =>
  pod(uid, { owner: 'web', node: nodeName, ...sketch });
const limits = { movesMax: 10, gainMin: 100 };

test('a node that came back gets its share: moves with their new places, the largest gain first', () => {
  const session = cluster(['a1', 'b1']);
  for (const uid of ['p1', 'p2', 'p3', 'p4']) session.upsertPod(owned(uid, 'a1'));
  const plan = session.planMoves(limits);
  expect(plan.moves.map(({ from, to }) => `${from} ${to}`)).toEqual(['a1 b1', 'a1 b1']);
  expect(plan.isLimited).toBe(false);
});

test('once a plan is carried out there is nothing left to plan', () => {
  const session = cluster(['a1', 'a2', 'b1', 'b2']);
  for (let at = 0; at < 9; at += 1) session.upsertPod(owned(`p${at}`, 'a1', { cpu: '100m' }));
  for (const { uid, to } of session.planMoves(limits).moves) session.upsertPod(owned(uid, to, { cpu: '100m' }));
  expect(session.planMoves(limits).moves).toEqual([]);
});

test('a plan respects the move limit and disruption budgets, and moves no pod without an owner', () => {
  const crowded = (): Session => {
    const session = cluster(['a1', 'b1']);
    for (const uid of ['p1', 'p2', 'p3', 'p4', 'p5', 'p6'])
      session.upsertPod(owned(uid, 'a1', { labels: { app: 'web' } }));
    return session;
  };
  expect(crowded().planMoves({ ...limits, movesMax: 1 })).toMatchObject({ moves: [{ to: 'b1' }], isLimited: true });
  const guarded = crowded();
  guarded.upsertBudget({
    metadata: { namespace: 'default', name: 'web' },
    spec: { selector: { matchLabels: { app: 'web' } } },
    status: { disruptionsAllowed: 1 },
  });
  const plan = guarded.planMoves(limits);
  expect([plan.moves.length, plan.heldByBudgets > 0]).toEqual([1, true]);
  const orphans = cluster(['a1', 'b1']);
  const constraint = { maxSkew: 1, topologyKey: zoneKey, whenUnsatisfiable: 'ScheduleAnyway', labelSelector: {} };
  for (const uid of ['p1', 'p2', 'p3'])
    orphans.upsertPod(pod(uid, { node: 'a1', spec: { topologySpreadConstraints: [constraint] } }));
  expect(orphans.planMoves(limits).moves).toEqual([]);
});

test('a small gain is not worth a move', () => {
  const session = cluster(['a1', 'b1']);
  for (const [uid, nodeName] of Object.entries({ p1: 'a1', p2: 'a1', p3: 'b1' }))
    session.upsertPod(owned(uid, nodeName));
  expect(session.planMoves(limits).moves).toEqual([]);
});

test('a pod on a node that no longer suits it is moved whatever the gain', () => {
  const session = cluster(['a1', 'b1']);
  session.upsertPod(owned('p1', 'a1', { spec: { nodeSelector: { [zoneKey]: 'b' } } }));
  expect(session.planMoves(limits).moves).toMatchObject([{ uid: 'p1', to: 'b1' }]);
  expect(decide(session).order).toEqual([]);
});

test('a lightly used node is emptied only if all its pods can move, and they do not move back', () => {
  const packing = { ...limits, packBelowPercent: 25 };
  const session = cluster(['a1', 'a2']);
  session.upsertPod(owned('large', 'a1', { cpu: '3', owner: 'large' }));
  for (const uid of ['p1', 'p2']) session.upsertPod(owned(uid, 'a2', { cpu: '200m', owner: uid }));
  expect(session.planMoves(limits).moves).toEqual([]);
  expect(session.planMoves({ ...packing, among: new Set(['p1']) }).moves).toEqual([]);
  const { moves } = session.planMoves(packing);
  expect(moves.map(({ to, uid }) => `${uid} ${to}`)).toEqual(['p1 a1', 'p2 a1']);
  for (const { to, uid } of moves) session.upsertPod(owned(uid, to, { cpu: '200m', owner: uid }));
  expect(session.planMoves(packing).moves).toEqual([]);
});

test('packing neither reduces the spread nor moves a pod whose replacement could return', () => {
  const packing = { ...limits, packBelowPercent: 25 };
  const spread = cluster(['a1', 'b1']);
  spread.upsertPod(owned('large', 'a1', { cpu: '3', owner: 'large' }));
  for (const name of ['a1', 'b1']) spread.upsertPod(owned(`on-${name}`, name, { cpu: '200m' }));
  expect(spread.planMoves(packing).moves).toEqual([]);
  const equal = cluster(['a1', 'a2']);
  for (const name of ['a1', 'a2']) equal.upsertPod(owned(`on-${name}`, name, { cpu: '1', owner: name }));
  expect(equal.planMoves(packing).moves).toEqual([]);
  // The large node is fuller, but not fuller than the small one with both the evicted pod and its replacement.
  equal.upsertNode(node('a2', { zone: 'a', cpu: '64' }));
  equal.upsertPod(pod('fixed', { cpu: '19', node: 'a2' }));
  expect(equal.planMoves(packing).moves).toEqual([]);
});
