import { moveFromAnnotation, resources } from '@berth/api';
import { cordonHoldersAnnotation, drainingSinceAnnotation } from '@berth/api/maintenance';
import { describe, expect, test } from 'vitest';
import { readyStatus } from '../../../../test/support/controllers/fixtures.ts';
import { copyNamespaceObject } from '../../../../test/support/copy-namespace.ts';
import type { Write } from '../../src/controller.ts';
import { drainPlan, rejectionWrites } from '../../src/maintenance/node-drain.ts';
import { deleted, GivenCluster, type GivenVolume, ownedBy, type Parts, unowned } from '../support/given-cluster.ts';

interface Given extends Parts {
  readonly drain?: object;
  readonly cordonHolder?: string;
  readonly since?: string;
  readonly unschedulable?: boolean;
  readonly pods?: Readonly<Record<string, Parts>>;
  readonly volumes?: Readonly<Record<string, GivenVolume>>;
}

/** An admitted drain of node `a`, which it has cordoned. */
function draining({
  cordonHolder = 'm',
  drain,
  pods = { web: {} },
  since = '2020-01-01T00:00:00Z',
  spec,
  status,
  unschedulable = true,
  volumes = {},
}: Given) {
  const cluster = new GivenCluster();
  const annotations = { [cordonHoldersAnnotation]: cordonHolder, ...(since && { [drainingSinceAnnotation]: since }) };
  cluster.edit('nodes', 'a', ({ metadata }) => ({ metadata: { ...metadata, annotations }, spec: { unschedulable } }));
  for (const [name, pod] of Object.entries(pods)) cluster.addPod(name, pod);
  for (const [name, volume] of Object.entries(volumes)) cluster.addVolume(name, volume);
  cluster.create(resources.nodeMaintenances.resource, {
    metadata: { name: 'm', uid: 'm' },
    spec: { nodeName: 'a', action: 'Drain', drain, ...spec },
    status: { observedGeneration: 1, conditions: [{ type: 'Admitted', status: 'True' }], ...status },
  });
  const maintenance = () => cluster.of(resources.nodeMaintenances).get('m') ?? expect.unreachable();
  /** Evictions are returned, and not applied. */
  const apply = (writes: readonly Write[]) => {
    cluster.apply({ writes: writes.filter(({ kind }) => kind !== 'evict') });
    const { claims = [], phase, pods: items = [] } = maintenance().status ?? {};
    const evicted = writes.flatMap((write) => (write.kind === 'evict' ? write.object.metadata.name : []));
    return { phase, evicted, states: [...claims, ...items].map(({ state }) => state) };
  };
  const reject = (kind: string, reason: string) => {
    const write = { kind, object: cluster.at('pods', 'default/web') } as Write;
    return apply(rejectionWrites(maintenance(), { write, reason, message: 'no' }, cluster.now));
  };
  return { cluster, reject, step: () => apply(drainPlan(maintenance(), cluster, cluster.now).writes) };
}

test.each<[string, Given, string | undefined]>([
  ['is not admitted', { status: { conditions: [] } }, undefined],
  ['has finished', { status: { phase: 'Drained' } }, 'Drained'],
  ['has failed', { status: { phase: 'Failed' } }, 'Failed'],
  ['is not yet recorded on its node', { since: '' }, undefined],
  ['has been stopped', { since: '', spec: { action: 'Cordon' } }, 'Cordoned'],
  ['has a schedulable node', { unschedulable: false }, undefined],
  ['does not hold the cordon', { cordonHolder: 'other' }, undefined],
  ['only reserves the node', { spec: { action: 'Reserve' } }, 'Reserved'],
  ['only cordons the node', { spec: { action: 'Cordon' } }, 'Cordoned'],
])('a maintenance that %s evicts nothing', (_what, given, phase) => {
  expect(draining(given).step()).toEqual({ phase, evicted: [], states: [] });
});

const finished = { status: { phase: 'Succeeded' } };

test.each<[string, object, Parts, string]>([
  ['a managed pod', {}, {}, 'Pending'],
  ['a managed pod', { unmanagedPods: 'Keep', keepFinishedPods: true, podUIDs: ['web'] }, {}, 'Pending'],
  ['a finished pod', {}, finished, 'Pending'],
  ['a finished pod that is deleted', { keepFinishedPods: true }, { ...finished, metadata: deleted }, 'Terminating'],
  ['an unmanaged pod', {}, { metadata: unowned }, 'Denied'],
  ['an unmanaged pod', { unmanagedPods: 'Evict' }, { metadata: unowned }, 'Pending'],
])('a drain waits for %s: %j', (_what, drain, web, state) => {
  const evicted = state === 'Pending' ? ['web'] : [];
  expect(draining({ drain, pods: { web } }).step()).toEqual({ phase: 'Draining', evicted, states: [state] });
});

const moving = { drain: { moveVolumes: true }, pods: {} };

test.each<[string, Given]>([
  ['the pod of a DaemonSet', { pods: { web: { metadata: ownedBy('DaemonSet') } } }],
  ['an unmanaged pod that it keeps', { drain: { unmanagedPods: 'Keep' }, pods: { web: { metadata: unowned } } }],
  ['a finished pod that it keeps', { drain: { keepFinishedPods: true }, pods: { web: finished } }],
  ['a pod that it does not select', { drain: { podUIDs: ['other'] } }],
  ['a volume that it was not asked to move', { pods: {}, volumes: { data: {} } }],
  ['the volume of a deleted claim', { ...moving, volumes: { data: { claim: { metadata: deleted } } } }],
  ['an ephemeral volume', { ...moving, volumes: { data: { claim: { metadata: ownedBy('Pod') } } } }],
  ['the volume of another node', { ...moving, volumes: { data: { nodeName: 'b' } } }],
])('a drain finishes despite %s', (_what, given) => {
  expect(draining(given).step()).toEqual({ phase: 'Drained', evicted: [], states: [] });
});

test('while a volume moves, only unmanaged pods are evicted', () => {
  const drain = { moveVolumes: true, unmanagedPods: 'Evict' };
  const { step } = draining({ drain, pods: { bare: { metadata: unowned }, web: {} }, volumes: { data: {} } });
  expect(step().evicted).toEqual(['bare']);
});

test('a new claim waits for the move that has begun', () => {
  const wal = { claim: { metadata: { annotations: { [moveFromAnnotation]: 'a' } } } };
  const status = { claims: [{ namespace: 'default', name: 'wal', state: 'Moving' }] };
  expect(draining({ ...moving, status, volumes: { data: {}, wal } }).step().states).toEqual(['Pending', 'Moving']);
});

test('a disruption budget limits the evictions of its running, ready pods', () => {
  const [metadata, status] = [{ labels: { app: 'web' } }, readyStatus('')];
  const { cluster, step } = draining({
    pods: {
      first: { metadata, status },
      other: { status },
      pending: { metadata, status: { ...status, phase: 'Pending' } },
      second: { metadata, status },
      unready: { metadata, status: { phase: 'Running' } },
    },
  });
  cluster.create(resources.podDisruptionBudgets.resource, {
    metadata: { namespace: 'default', name: 'web' },
    spec: { selector: { matchLabels: metadata.labels } },
    status: { disruptionsAllowed: 1 },
  });
  expect(step().evicted).toEqual(['first', 'other', 'pending', 'unready']);
});

test('a pod is no longer shown as blocked when its budget allows the eviction', () => {
  const status = { pods: [{ namespace: 'default', name: 'web', state: 'Blocked' }] };
  expect(draining({ status }).step().states).toEqual(['Pending']);
});

describe('a rejection', () => {
  test.each([
    ['TooManyRequests', 'Blocked'],
    ['Forbidden', 'Denied'],
  ])('of an eviction with %s delays only that pod, for 5 s', (reason, state) => {
    const namesake = { metadata: { namespace: 'other', name: 'web' } };
    const { cluster, reject, step } = draining({ pods: { web: {}, worker: {}, namesake } });
    step();
    expect(reject('evict', reason).states).toEqual([state, 'Pending', 'Pending']);
    cluster.advance(4_999);
    expect(step().evicted).toEqual(['worker', 'web']);
    cluster.advance(1);
    expect(step().evicted).toEqual(['worker', 'web', 'web']);
  });

  test('of an update fails the drain, and others do not change it', () => {
    const { cluster, reject, step } = draining({});
    step();
    expect(reject('updateStatus', 'Forbidden')).toMatchObject({ phase: 'Draining', states: ['Pending'] });
    expect(reject('update', 'Forbidden').phase).toBe('Failed');
    reject('evict', 'Forbidden');
    expect(cluster.of(resources.nodeMaintenances).get('m')?.status).toMatchObject({ phase: 'Failed', message: 'no' });
  });
});

test('a drain waits until another node has the loaded images', () => {
  const { cluster, step } = draining({ pods: {} });
  const { resource } = resources.loadedImages;
  cluster.create(resource, {
    metadata: { namespace: 'default', name: 'web' },
    spec: { image: 'berth.local/default/web:1', architecture: 'unknown', contentId: '0' },
    copies: { nodes: ['a'] },
    placement: { usedBy: 'Revision' },
  });
  expect(step().phase).toBe('Draining');
  expect(cluster.of(resources.nodeMaintenances).get('m')?.status?.message).toContain('web:1: it is being copied to b');
  cluster.edit(resource, 'default/web', () => ({ copies: { nodes: ['a', 'b', 'c'] } }));
  expect(step().phase).toBe('Drained');
});

test('a drain neither moves the volumes of a copy, nor waits for its pods', () => {
  const { cluster, step } = draining({
    drain: { moveVolumes: true },
    pods: { bare: { metadata: unowned } },
    volumes: { data: {} },
  });
  cluster.create('namespaces', { metadata: { ...copyNamespaceObject().metadata, name: 'default' } });
  expect(step()).toEqual({ phase: 'Drained', evicted: [], states: [] });
});
