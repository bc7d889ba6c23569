import {
  directoryCreatedAnnotation,
  failoverFromAnnotation,
  formatTime,
  moveToAnnotation,
  resources,
  withVolumeHistory,
} from '@berth/api';
import { repeatedCrashesCondition, type StackMove, stackLabel } from '@berth/api/stack';
import { withCopyState } from '@berth/api/volume-copy';
import { expect, test } from 'vitest';
import { deployment } from '../../../test/support/controllers/fixtures.ts';
import { stackMoveController } from '../src/stack-move/stack-move-controller.ts';
import { lostPodWrites, restartWrites } from '../src/stack-move/stack-services.ts';
import { volumeMoveController } from '../src/volume-copy/move-controller.ts';
import { GivenCluster, ownedBy, type Parts } from './support/given-cluster.ts';

const { stackMoves } = resources;
const labels = { [stackLabel]: 'default' };
const complete = { directory: 'copy', asOfMs: 60_000 };
const standbyOf = (copy: object = {}) => ({ nodeName: 'b', spare: 'spare', complete: { ...complete, ...copy } });

/** A stack with the separate volumes `cache` and `data` on node `a`. A failover finds that node lost. */
function stack(spec: object, { copy = {}, hasCacheCopy = true } = {}) {
  const cluster = new GivenCluster();
  for (const name of ['cache', 'data']) {
    const hasCopy = name === 'data' || hasCacheCopy;
    const annotations = hasCopy ? { 'berth.dev/standby-interval': '1m' } : {};
    cluster.addVolume(name, {
      annotations: { [directoryCreatedAnnotation]: '' },
      ...(hasCopy && { copies: { standby: standbyOf(copy) } }),
      claim: { metadata: { labels, annotations } },
    });
    cluster.addPod(name, { metadata: { labels } }, [name]);
  }
  const given = { stack: 'default', mode: 'Failover', ...spec };
  if (given.mode === 'Failover') cluster.editStatus('nodes', 'a', { conditions: [] });
  cluster.create(stackMoves.resource, { metadata: { name: 'm', namespace: 'default' }, spec: given });
  const move = () => cluster.of(stackMoves).get('default/m') as StackMove;
  const update = (resource: string, object: object) =>
    cluster.apply({ writes: [{ kind: 'update', resource, object } as never] });
  const step = () => {
    cluster.apply(stackMoveController.reconcile(cluster, 'default/m', cluster.now));
    return move()?.status?.phase;
  };
  const claims = () => cluster.of(resources.persistentVolumeClaims).list();
  return {
    cluster,
    move,
    step,
    update,
    set: (fields: object) => update(stackMoves.resource, { ...move(), spec: { ...move().spec, ...fields } }),
    requests: (key: string) => claims().map(({ metadata }) => metadata.annotations?.[key]),
    /** As the controller of volumes does after a rejection. */
    reject() {
      for (const claim of claims())
        update('persistentvolumeclaims', { ...claim, metadata: { ...claim.metadata, annotations: {} } });
    },
  };
}

test('an external volume fails over with the stack that mounts it, and that of another stack does not', () => {
  const { cluster, move, step } = stack({});
  for (const [name, user] of Object.entries({ media: 'default', wiki: 'wiki' })) {
    const claim = { metadata: { annotations: { 'berth.dev/standby-interval': '1m' } } };
    cluster.addVolume(name, { copies: { standby: standbyOf() }, claim });
    cluster.addPod(name, { metadata: { labels: { [stackLabel]: user } } }, [name]);
  }
  step();
  expect(move().status?.volumes?.map(({ claim }) => claim)).toEqual(['cache', 'data', 'media']);
});

test('a move leaves a claim alone that once kept a service with its directory', () => {
  const { cluster, move, step } = stack({ mode: 'Move', node: 'b' });
  cluster.addVolume('db-node-4567', { claim: { metadata: { labels } } });
  cluster.edit('persistentvolumeclaims', 'default/db-node-4567', ({ spec }) => ({
    spec: { ...spec, resources: { requests: { storage: '1Mi' } } },
  }));
  step();
  expect(move().status?.volumes?.map(({ claim }) => claim)).toEqual(['cache', 'data']);
});

test('a failover asks for nothing before its plan is confirmed, and the plan expires', () => {
  const { cluster, move, requests, step } = stack({});
  expect([step(), step(), ...requests(failoverFromAnnotation)]).toEqual(['Planned', 'Planned', undefined, undefined]);
  expect(move().status?.volumes?.[1]).toEqual({
    claim: 'data',
    name: 'data',
    from: 'a',
    to: 'b',
    generation: 0,
    copyTime: '1970-01-01T00:01:00Z',
  });
  cluster.advance(3_600_000);
  expect(step()).toBeUndefined();
});

test.each<[string, object, object, string]>([
  ['is the same', {}, {}, 'Switching'],
  ['is newer', {}, { asOfMs: 70_000 }, 'Switching'],
  ['is older', {}, { asOfMs: 50_000 }, 'Refused'],
  ['is lost', {}, { isLost: true }, 'Refused'],
  ['would now undo a restore', {}, { predatesRestore: true }, 'Refused'],
  ['undoes a restore, as announced', { predatesRestore: true }, { predatesRestore: true }, 'Switching'],
])('a confirmation counts only for the announced loss: the copy %s', (_case, copy, later, phase) => {
  const { cluster, requests, set, step, update } = stack({}, { copy });
  step();
  const standby = { activity: 'idle', ...standbyOf(later) } as never;
  update('persistentvolumes', withCopyState(cluster.volume() ?? expect.unreachable(), { standby }));
  set({ confirmed: true });
  expect(step()).toBe(phase);
  expect(requests(failoverFromAnnotation)).toEqual(phase === 'Refused' ? [undefined, undefined] : ['a', 'a']);
});

test('a volume without a copy gets no request, and a rejected request is not repeated', () => {
  const { move, reject, requests, step } = stack({ confirmed: true }, { hasCacheCopy: false });
  expect([step(), step(), step()]).toEqual(['Planned', 'Switching', 'Switching']);
  expect(move().status?.volumes?.[0]).toMatchObject({ obstacle: 'it has no standby copy', needsRestore: true });
  expect(requests(failoverFromAnnotation)).toEqual([undefined, 'a']);
  reject();
  expect([step(), step(), ...requests(failoverFromAnnotation)]).toEqual(['Failed', 'Failed', undefined, undefined]);
});

test('after a second failure, the plan names the node that has the data from before the first', () => {
  const { cluster, move, step, update } = stack({}, { hasCacheCopy: false });
  const former = [{ nodeName: 'b', directory: 'old', generation: 1_000, isFailedOver: true }];
  for (const volume of cluster.of(resources.persistentVolumes).list())
    update('persistentvolumes', withVolumeHistory(volume, { generation: 1_000, former }));
  step();
  expect(move().status?.volumes?.[0]?.obstacle).toMatch(
    /node b may still have.*"berth volume adopt old --node b --claim cache/,
  );
});

test('one request moves separate volumes as a group, and a cancel stops them all', () => {
  const { cluster, requests, set, step } = stack({ mode: 'Move', node: 'b', confirmed: true });
  const moveVolumes = () => {
    cluster.apply(volumeMoveController.reconcile(cluster, 'default/cache', cluster.now));
    return ['cache', 'data'].map((name) => cluster.copies(name).move?.claim);
  };
  expect([step(), step(), ...requests(moveToAnnotation)]).toEqual(['Planned', 'Switching', 'b', undefined]);
  expect(moveVolumes()).toEqual(['cache', 'cache']);
  set({ cancelled: true });
  expect([step(), step(), ...moveVolumes(), step()]).toEqual([
    'Switching',
    'Switching',
    undefined,
    undefined,
    'Cancelled',
  ]);
});

test('the operation fails if a service does not become ready', () => {
  const { cluster, move, step } = stack({ mode: 'Move', node: 'a', confirmed: true });
  cluster.create('deployments.apps', { ...deployment(1), metadata: { name: 'web', namespace: 'default', labels } });
  expect([step(), step(), step(), step()]).toEqual(['Planned', 'Switching', 'Starting', 'Starting']);
  cluster.advance(600_000);
  expect([step(), move().status?.message]).toEqual(['Failed', expect.stringContaining('not ready: web')]);
});

test('a replica in a series of crashes must stay ready before the operation succeeds', () => {
  const { cluster, step } = stack({ mode: 'Move', node: 'a', confirmed: true });
  cluster.create('deployments.apps', { ...deployment(1), metadata: { name: 'web', namespace: 'default', labels } });
  expect([step(), step(), step()]).toEqual(['Planned', 'Switching', 'Starting']);
  const lastTransitionTime = formatTime(cluster.now.wallMs);
  const conditions = ['Ready', repeatedCrashesCondition].map((type) => ({ type, status: 'True', lastTransitionTime }));
  cluster.addPod('web', { metadata: { labels, ...ownedBy('StatefulSet', 'web') }, status: { conditions } });
  expect(step()).toBe('Starting');
  cluster.advance(10_000);
  expect(step()).toBe('Succeeded');
});

test.each<[string, Parts & { readonly node?: 'ready' | 'connected'; readonly mode?: string }, number]>([
  ['a pod on the lost node', {}, 1],
  ['a pod on another node', { spec: { nodeName: 'b' } }, 0],
  ['a finished pod', { status: { phase: 'Succeeded' } }, 0],
  ['a pod that only a finalizer keeps', { metadata: { deletionGracePeriodSeconds: 0 } }, 0],
  ['a pod of a DaemonSet', { metadata: ownedBy('DaemonSet') }, 0],
  ['a pod on a ready node', { node: 'ready' }, 0],
  ['a pod on a connected node', { node: 'connected' }, 0],
  ['a pod on the target of a move', { mode: 'Move' }, 0],
])('a failover removes no pod with a claim, and of %s: %j', (_case, { mode = 'Failover', node, ...parts }, count) => {
  const { cluster, move, step } = stack({});
  step();
  cluster.addPod('web', { ...parts, metadata: { labels, ...parts.metadata } });
  if (node === 'ready') cluster.editStatus('nodes', 'a', { conditions: [{ type: 'Ready', status: 'True' }] });
  cluster[node === 'connected' ? 'connect' : 'disconnect']('a');
  const writes = lostPodWrites({ ...move(), spec: { ...move().spec, mode: mode as never } }, cluster);
  expect(writes).toMatchObject(Array(count).fill({ key: 'default/web', gracePeriodSeconds: 0 }));
});

test('replicas that have failed are replaced, but not a Job or one that may be recovering its data', () => {
  const { cluster, move } = stack({});
  const add = (name: string, type: string, claims: readonly string[] = [], kind = 'StatefulSet') => {
    const status = { phase: 'Running', conditions: [{ type, status: 'True' }] };
    cluster.addPod(name, { metadata: { labels, ...ownedBy(kind) }, spec: { nodeName: 'b' }, status }, claims);
  };
  add('crashing', repeatedCrashesCondition, ['other']);
  add('job', repeatedCrashesCondition, [], 'Job');
  add('ready', 'Ready');
  add('recovering', 'PodScheduled', ['other']);
  add('unhealthy', 'PodScheduled');
  expect(restartWrites(move(), cluster)).toMatchObject([{ key: 'default/crashing' }, { key: 'default/unhealthy' }]);
});
