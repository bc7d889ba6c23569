import { expect, test } from 'vitest';
import { createSession, type Session, type VolumeClaim } from '../../src/index.ts';
import { decide } from '../decisions.ts';
import { node, pod, zoneKey } from '../objects.ts';
import { mainClause } from '../verdict.ts';

const claiming = pod('p', { spec: { volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }] } });
const inZone = (zone: string, state: VolumeClaim['state'] = 'bound'): VolumeClaim => ({
  namespace: 'default',
  name: 'data',
  state,
  nodeAffinity: { nodeSelectorTerms: [{ matchExpressions: [{ key: zoneKey, operator: 'In', values: [zone] }] }] },
});

function zones(): Session {
  const session = createSession({ nodeOrder: (name) => name.charCodeAt(0) });
  for (const zone of ['a', 'b']) session.upsertNode(node(`${zone}1`, { zone }));
  return session;
}

test.each([
  { claim: inZone('b'), expected: 'b1' },
  { claim: inZone('b', 'waiting'), expected: 'b1' },
  { claim: inZone('c'), expected: '0/2 nodes are available: 2 node(s) had volume node affinity conflict.' },
  {
    claim: inZone('a', 'pending'),
    expected: '0/2 nodes are available: 2 pod has unbound immediate PersistentVolumeClaims.',
  },
  { claim: undefined, expected: '0/2 nodes are available: 2 persistentvolumeclaim "data" not found.' },
])('a pod with the claim $claim: $expected', ({ claim, expected }) => {
  const session = zones();
  if (claim !== undefined) session.upsertClaim(claim);
  session.upsertPod(claiming);
  const { placed, rejected } = decide(session);
  expect(placed.get('p') ?? mainClause(rejected.get('p')?.message ?? '')).toBe(expected);
});

test('an ephemeral volume uses the claim named after the pod and the volume', () => {
  const session = zones();
  session.upsertClaim({ ...inZone('b'), name: 'p-scratch' });
  session.upsertPod(pod('p', { spec: { volumes: [{ name: 'scratch', ephemeral: {} }] } }));
  expect(decide(session).placed.get('p')).toBe('b1');
});

test('a pod that waits for its claim is placed when the claim is bound', () => {
  const session = zones();
  session.upsertClaim(inZone('b', 'pending'));
  session.upsertPod(claiming);
  expect(decide(session).rejected.size).toBe(1);
  session.upsertClaim(inZone('b'));
  expect(session.hasWork).toBe(true);
  expect(decide(session).placed.get('p')).toBe('b1');
  session.removeClaim('default', 'data');
  session.upsertPod({ ...claiming, metadata: { ...claiming.metadata, uid: 'q' } });
  expect(decide(session).rejected.has('q')).toBe(true);
});

test("when a claim's node affinity changes, all pods that wait for it follow, whatever their class", () => {
  const session = zones();
  session.upsertClaim(inZone('c'));
  for (const cpu of ['100m', '200m', '300m']) {
    const { spec } = pod('sized', { cpu });
    const { volumes } = claiming.spec;
    session.upsertPod({ ...pod(cpu), spec: { ...spec, ...(volumes === undefined ? {} : { volumes }) } });
  }
  expect(decide(session).rejected.size).toBe(3);
  session.upsertClaim(inZone('b'));
  expect([...decide(session).placed.values()]).toEqual(['b1', 'b1', 'b1']);
});

function addUser(session: Session, name: string, claimName: string, state: VolumeClaim['state'] = 'waiting'): void {
  session.upsertClaim({ namespace: 'default', name: claimName, state, driver: 'disk' });
  session.upsertPod(pod(name, { spec: { volumes: [{ name: 'data', persistentVolumeClaim: { claimName } }] } }));
}

test("a node takes volumes up to its driver's limit, each counted once, and a node without the driver gets no new ones", () => {
  const session = zones();
  session.setNodeDrivers('b1', [{ name: 'disk', volumesMax: 2 }]);
  for (const name of ['p', 'q', 'r']) addUser(session, name, name);
  addUser(session, 'sharing', 'p');
  const { placed, rejected } = decide(session);
  expect(Object.fromEntries(placed)).toEqual({ p: 'b1', q: 'b1', sharing: 'b1' });
  expect(mainClause(rejected.get('r')?.message ?? '')).toBe(
    "0/2 nodes are available: 1 node(s) didn't have the storage driver disk, 1 node(s) exceed max volume count.",
  );
  session.removePod('p');
  expect(decide(session).placed.size).toBe(0);
  session.removePod('sharing');
  expect(decide(session).placed.get('r')).toBe('b1');
  addUser(session, 's', 's');
  expect(decide(session).placed.size).toBe(0);
  session.setNodeDrivers('a1', [{ name: 'disk' }]);
  expect(decide(session).placed.get('s')).toBe('a1');
});

test('a provisioner that is the driver of no node limits nothing', () => {
  const session = zones();
  addUser(session, 'p', 'p');
  expect(decide(session).placed.has('p')).toBe(true);
});

test.each([
  ['1', 'a1'],
  ['6', 'b1'],
  ['9', '0/2 nodes are available: 2 Insufficient cpu for all pods of the volume group.'],
])('the first pod of a volume group that needs %s CPUs: %s', (cpu, expected) => {
  const session = createSession({ nodeOrder: (name) => name.charCodeAt(0) });
  session.upsertNode(node('a1', { cpu: '4' }));
  session.upsertNode(node('b1', { cpu: '8' }));
  session.upsertClaim({ namespace: 'default', name: 'data', state: 'waiting', groupRequests: { cpu } });
  session.upsertPod(claiming);
  const { placed, rejected } = decide(session);
  expect(placed.get('p') ?? mainClause(rejected.get('p')?.message ?? '')).toBe(expected);
});
