import { expect, test } from 'vitest';
import {
  recordsProof,
  servingPods,
  servingRevisions,
  type WorkloadRevision,
  withheldPods,
} from '../src/entry/rollout.ts';
import type { Pod, ReplicaSet } from '../src/index.ts';

const proven = { 'berth.dev/proven': 'true' };
const superseded = { 'berth.dev/proven': 'superseded' };
const failed = { 'berth.dev/undone': 'Crash: revision 7 failed: why; rolling back to revision 6' };
const aborted = { 'berth.dev/undone': 'Aborted: a user aborted revision 7' };
const canary = (phase: string, weight = 0) => ({
  'berth.dev/canary-state': JSON.stringify({
    phase,
    weight,
    stable: 'v1',
    step: 1,
    percent: 0,
    pods: 0,
    beganMs: 0,
    countedUntilMs: 0,
    traffic: [],
  }),
});
const following = { 'berth.dev/follow-config': 'true', 'berth.dev/config-seen': 'b' };
const restarting = { ...following, 'berth.dev/stable-config-hash': 'b' };
const unmonitored = { 'berth.dev/auto-rollback': 'false' };

/** `v1+a` is the image `v1` with the configuration `a`. */
function template(name: string) {
  const [image = '', hash] = name.split('+');
  return {
    metadata: { annotations: { ...(hash && { 'berth.dev/config-hash': hash }) } },
    spec: { containers: [{ name: 'web', image }] },
  };
}

type Given = Readonly<
  Record<string, { readonly size?: number; readonly metadata?: object; readonly [key: string]: unknown }>
>;

function sets(given: Given): ReplicaSet[] {
  return Object.entries(given).map(([name, { size = 0, metadata, ...marks }], at) => ({
    apiVersion: 'apps/v1',
    kind: 'ReplicaSet',
    metadata: {
      name,
      annotations: { ...marks, 'deployment.kubernetes.io/revision': String(at + 1) },
      ownerReferences: [{ apiVersion: 'apps/v1', kind: 'Deployment', name: 'web', uid: 'web', controller: true }],
      ...metadata,
    },
    spec: { replicas: size, selector: {}, template: template(name) },
    status: { replicas: size, availableReplicas: size },
  }));
}

function roles(spec: string, revisions: readonly WorkloadRevision[], annotations = {}, pods: Pod[] = [], type = '') {
  const metadata = { uid: 'web', annotations: { 'berth.dev/auto-rollback': 'true', ...annotations } };
  const found = servingRevisions(
    { metadata, spec: { template: template(spec), updateStrategy: { type } } },
    revisions,
    pods,
  );
  return JSON.parse(JSON.stringify(found, (_key, value) => value?.metadata?.name ?? value ?? null));
}

test.each<[string, string, Given, object, object?]>([
  ['the first revision is stable', 'v1', { v1: {} }, { stable: 'v1', candidate: null, barred: [] }],
  ['a proven revision is stable', 'v1', { v1: proven, v2: proven }, { stable: 'v1', retained: ['v1'] }],
  ['a superseded one is a candidate', 'v1', { v2: proven, v1: superseded }, { stable: 'v2', candidate: 'v1' }],
  ['its number does not make it stable', 'v3', { v2: proven, v1: superseded }, { stable: 'v2' }],
  ['it is stable if nothing else is left', 'v3', { v1: superseded, v2: {} }, { stable: 'v1' }],
  ['of several superseded ones, the newest is', 'v3', { v1: superseded, v2: superseded }, { stable: 'v2' }],
  ['without a proof, a rollback returns to the newest', 'v3', { v1: {}, v2: {}, v3: failed }, { stable: 'v2' }],
  ['the last of several aborts holds', 'v2+c', { v1: proven, 'v2+a': aborted, 'v2+b': aborted }, { rejected: 'v2+b' }],
  ['the first of two equal revisions is current', 'v1', { v1: {}, 'v1+': {} }, { current: 'v1' }],
  [
    'the first of two equal restarts is the candidate',
    'v2',
    { v1: proven, v2: failed, 'v1+b': {}, 'v1+b+': {} },
    { candidate: 'v1+b' },
    restarting,
  ],
  ['its abort holds', 'v1+b', { v2: proven, v1: { ...superseded, ...aborted } }, { rejected: 'v1' }],
  ['a revision with pods is retained', 'v2', { v1: { size: 1 }, v2: proven }, { retained: ['v1', 'v2'] }],
  [
    'the newest proven revision is stable',
    'v4',
    { v1: proven, v2: proven, v3: { size: 1 }, v4: {} },
    { stable: 'v2', candidate: 'v4', hasOpenSteps: false },
  ],
  ['otherwise the most available one is', 'v4', { v1: { size: 1 }, v2: { size: 2 }, v3: {} }, { stable: 'v2' }],
  ['a revision that never served is not stable', 'v2', { v1: {}, v2: {} }, { stable: 'v2' }],
  [
    'a deleted or foreign revision is not stable',
    'v3',
    {
      v1: { ...proven, metadata: { deletionTimestamp: '' } },
      v2: { ...proven, metadata: { ownerReferences: [{ uid: 'other' }] } },
    },
    { stable: null },
  ],
  [
    'open steps are never proven',
    'v3',
    { v1: {}, v2: proven, v3: { ...proven, ...canary('steps', 5) } },
    { stable: 'v1', candidate: 'v3', share: 5, hasOpenSteps: true },
  ],
  [
    'an abort ends the steps',
    'v2',
    { v1: proven, v2: { ...aborted, ...canary('steps') } },
    { hasOpenSteps: false, rejected: 'v2', candidate: null, verdict: 'Aborted: a user aborted revision 2' },
  ],
  [
    'a rollback holds at zero replicas',
    'v3',
    { v1: {}, v2: failed, v3: failed },
    {
      stable: 'v1',
      retained: ['v1', 'v3'],
      barred: ['v3'],
      verdict: 'Crash: revision 3 failed: why; rolling back to revision 1',
    },
  ],
  ['nothing is rejected without a revision to return to', 'v1', { v1: failed }, { rejected: null, verdict: null }],
  [
    'a stopped canary returns to its stable revision',
    'v3',
    { v1: { size: 1 }, v2: proven, v3: canary('stopped') },
    { stable: 'v1' },
  ],
  ['it does so at zero replicas', 'v2', { v0: proven, v1: {}, v2: canary('stopped') }, { stable: 'v1' }],
  [
    'it returns to a revision that was proven since',
    'v2',
    { v1: proven, v2: canary('stopped'), v3: proven },
    { stable: 'v3' },
  ],
  ['an abort outlasts other templates', 'v3', { v2: aborted, v3: proven }, { current: 'v3', barred: ['v2'] }],
  ['an abort holds for any configuration', 'v2+b', { v1: proven, v2: aborted, 'v2+b': {} }, { rejected: 'v2' }],
  [
    'an aborted configuration bars no other',
    'v1+b',
    { v1: proven, 'v1+a': aborted },
    { current: null, barred: [] },
    following,
  ],
  [
    'nor does it if the stable revision is not proven',
    'v1+b',
    { v1: {}, 'v1+a': { ...aborted, ...canary('stopped') } },
    { current: null },
  ],
  [
    'a rejected configuration outlasts an undo',
    'v1',
    { v1: proven, 'v1+b': failed },
    { isConfigRejected: true, barred: ['v1+b'] },
    following,
  ],
  [
    'a configuration under test is not rejected',
    'v1+b',
    { v1: proven, 'v1+b': {} },
    { isConfigRejected: false },
    following,
  ],
  [
    'nor is one that the stable revision runs',
    'v2+b',
    { 'v1+b': proven, 'v2+b': failed },
    { isConfigRejected: false, restart: null },
    following,
  ],
  [
    'nor is one that failed with another template',
    'v1',
    { v1: proven, 'v2+b': failed },
    { isConfigRejected: false },
    following,
  ],
  [
    'nor is one that is no longer followed',
    'v1+b',
    { v1: proven, 'v1+b': failed },
    { isConfigRejected: false, restart: null },
    { ...restarting, 'berth.dev/follow-config': 'false' },
  ],
  [
    'a restart is the candidate',
    'v2',
    { v1: proven, v2: failed, 'v1+b': {} },
    { stable: 'v1', candidate: 'v1+b', restart: template('v1+b'), barred: ['v2'] },
    restarting,
  ],
  [
    'a proven restart is stable',
    'v2',
    { 'v1+b': proven, v1: proven, v2: failed },
    { stable: 'v1+b', restart: null },
    restarting,
  ],
  [
    'a failed restart is not repeated',
    'v2',
    { v1: proven, v2: failed, 'v1+b': failed },
    { candidate: null, restart: null, isConfigRejected: true, barred: ['v2', 'v1+b'] },
    restarting,
  ],
  ['only a rejection restarts the stable revision', 'v2', { v1: proven, v2: {} }, { restart: null }, restarting],
  [
    'marks mean nothing without automatic rollback',
    'v3+b',
    { v1: { size: 1 }, v2: proven, 'v3+b': { ...failed, ...proven } },
    { stable: 'v1', rejected: null, barred: [], isConfigRejected: false },
    { ...following, ...unmonitored },
  ],
  ['an abort is only remembered then', 'v2+b', { v2: aborted }, { current: null, barred: ['v2'] }, unmonitored],
])('%s', (_rule, spec, given, expected, annotations = {}) => {
  expect(roles(spec, sets(given), annotations)).toMatchObject(expected);
});

const pod = (name: string, status = 'True', metadata = {}) =>
  ({
    metadata: { name, labels: { 'controller-revision-hash': name }, ...metadata },
    status: {
      conditions: [
        { type: 'Initialized', status: 'True' },
        { type: 'Ready', status },
      ],
    },
  }) as unknown as Pod;

test('pods say which ControllerRevision is stable, and OnDelete rejects none', () => {
  const revisions = sets({ v0: {}, v1: {}, v2: {}, v3: {}, v4: failed }).map(
    ({ metadata, spec }, revision) => ({ metadata, revision, data: { spec } }) as unknown as WorkloadRevision,
  );
  const pods = [pod('v1', 'False'), pod('v2'), pod('v3')];
  expect(roles('v4', revisions, {}, pods)).toMatchObject({
    stable: 'v2',
    rejected: 'v4',
    retained: ['v1', 'v2', 'v3', 'v4'],
  });
  expect(roles('v4', revisions, {}, pods, 'OnDelete').rejected).toBeNull();
});

test.each([
  [0, pod('v2'), 'v1,other', 'v2'],
  [5, pod('v2'), 'v1,v2,other', ''],
  [100, pod('v2'), 'v2,other', 'v1'],
  [100, pod('v2', 'False'), 'v1,other', 'v2'],
  [100, pod('v2', 'True', { deletionTimestamp: '' }), 'v1,other', 'v2'],
])('the pods that serve at a share of %i, case %#', (weight, fresh, ...expected) => {
  const all = sets({
    v1: {},
    v2: canary('steps', weight),
    other: { ...canary('steps'), metadata: { ownerReferences: [{ uid: 'web' }] } },
  });
  const setOf = ({ metadata }: Pod) => all.find((set) => set.metadata.name === metadata.name);
  const pods = [pod('v1'), fresh, pod('other'), pod('unready', 'False')];
  const found = [servingPods(pods, setOf), [...withheldPods(pods, setOf)]];
  expect(found.map((each) => String(each.map(({ metadata }) => metadata.name)))).toEqual(expected);
});

test('a revision whose replicas are all unavailable is not stable', () => {
  const revisions = sets({ v1: { size: 1 }, v2: { size: 3 } }).map((set, at) =>
    at === 0 ? set : { ...set, status: { replicas: 3 } },
  );
  expect(roles('v3', revisions).stable).toBe('v1');
});

test('each role retains its revision', () => {
  expect(roles('v2', sets({ v0: aborted, v1: proven, v2: failed, 'v1+b': {} }), restarting).retained).toHaveLength(4);
});

test('the current revision is no rollback target, and an orphan is no revision', () => {
  const orphan = { ...proven, metadata: { ownerReferences: [] } };
  expect(roles('v2', sets({ v0: orphan, v1: { size: 1 }, v2: { size: 2 } })).stable).toBe('v1');
});

test('a proven restart releases an abort', () => {
  const restarted = JSON.stringify(sets({ v2: aborted, 'v2+now': proven })).replace(
    'berth.dev/config-hash',
    'kubectl.kubernetes.io/restartedAt',
  );
  expect(roles('v3', JSON.parse(restarted)).barred).toEqual([]);
});

function dependent(dependencies: string, annotations: Readonly<Record<string, string>> = {}) {
  const metadata = { annotations: { 'berth.dev/depends-on': dependencies } };
  return { metadata: { uid: 'web', annotations }, spec: { template: { ...template('v3'), metadata } } };
}
const migrating = dependent('deployment/db, job/migrate');
const monitored = dependent('deployment/db', { 'berth.dev/auto-rollback': 'true' });

test('revisions are proven only with automatic rollback or a dependency on a Job', () => {
  expect([monitored, migrating, dependent('deployment/db')].map(recordsProof)).toEqual([true, true, false]);
});

const deleting = { metadata: { deletionTimestamp: '2026-01-01T00:00:00Z' } };
test.each<[string, typeof migrating, Given, string]>([
  ['the proven one outlasts a Job', migrating, { v1: proven, v2: {}, v3: {} }, 'v1'],
  ['the newest of several proven ones does', migrating, { v1: proven, v2: proven, v3: {} }, 'v2'],
  ['it does so before the new one exists', migrating, { v1: proven }, 'v1'],
  ['an available pod makes the new one stable', migrating, { v1: proven, v3: { size: 1 } }, 'v3'],
  ['a deleted one is not stable', migrating, { v1: { ...proven, ...deleting }, v3: {} }, 'v3'],
  ['a rejected one is not stable', monitored, { v1: { ...proven, ...failed }, v3: {} }, 'v3'],
  ['a proof counts only with a Job', dependent('deployment/db'), { v1: proven, v3: {} }, 'v3'],
])('while no earlier revision runs, %s', (_title, workload, given, stable) => {
  const revisions = sets(given).map((set) =>
    set.metadata.name === 'v3' ? { ...set, spec: { ...set.spec, ...workload.spec } } : set,
  );
  expect(servingRevisions(workload, revisions).stable?.metadata.name).toBe(stable);
});
