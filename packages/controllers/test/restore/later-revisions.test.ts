import { oneOffLabel, stoppedAnnotation } from '@berth/api';
import type { RestoreWorkload } from '@berth/api/backup';
import { marksOf, revisionTemplate, withWorkloadMarks } from '@berth/api/rollout';
import { describe, expect, test } from 'vitest';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import {
  imageOf,
  type RolledKind,
  RunningWorkloads,
  rolledKinds,
} from '../../../../test/support/controllers/running-workloads.ts';
import { leftoversOf } from '../../src/restore/later-revisions.ts';

const monitored = { 'berth.dev/auto-rollback': '10s' };
const all = (image: string) => [image, image, image];

/** A workload that has run v1, and runs `saved` at the time of the backup. */
function backedUp(kind: RolledKind, annotations: object = {}, spec: object = {}) {
  const web = new RunningWorkloads(kind);
  const resource = kind === 'Deployment' ? 'replicasets.apps' : 'controllerrevisions.apps';
  const revision = (image: string) =>
    web.cluster.all(resource).find((each) => revisionTemplate(each as never).spec?.containers[0]?.image === image);
  const roll = (image: string, seconds = 80) => {
    web.release('web', image);
    web.pass(seconds);
  };
  web.create('web', { annotations, spec });
  roll('saved');
  const saved: RestoreWorkload = { kind, name: 'web', revisions: [revision('saved')?.metadata.name ?? ''] };
  const leftovers = () => leftoversOf('default', [saved], web.cluster);
  const change = (fields: object) =>
    web.cluster.edit(web.resource, 'default/web', (old) => ({ spec: { ...old.spec, ...fields } }));
  /** No new pod starts until the unlock. Returns the images of all pods that exist after it. */
  const restore = (lockedSeconds = 0, image = 'saved'): readonly string[] => {
    web.isUnschedulable = () => true;
    web.release('web', image);
    if (lockedSeconds > 0) {
      web.pass(10);
      web.wait(lockedSeconds);
      web.pass(10);
    }
    for (let round = 0; leftovers().objects.length > 0; round++) {
      expect(round).toBeLessThan(20);
      web.cluster.apply(leftovers());
      web.pass(1);
    }
    const images = new Set<string>();
    const look = () => void web.cluster.all('pods').map((pod) => images.add(imageOf(pod)));
    look();
    web.isUnschedulable = () => false;
    web.pass(60, look);
    return [...images];
  };
  return { change, leftovers, restore, revision, roll, web };
}

describe.each<readonly [string, RolledKind, object, object]>([
  ...rolledKinds.map((kind) => [kind, kind, {}, {}] as const),
  ...rolledKinds.map((kind) => [`${kind} with automatic rollback`, kind, monitored, {}] as const),
  ['Recreate', 'Deployment', monitored, { strategy: { type: 'Recreate' } }],
  ['a canary', 'Deployment', { ...monitored, 'berth.dev/canary': '50%:10s' }, {}],
  ['no history', 'Deployment', monitored, { revisionHistoryLimit: 0 }],
])('%s', (_title, kind, annotations, spec) => {
  test.each([
    ['a completed release', 'bad', 80, 0],
    ['a completed release, with a lock that outlasts the deadline', 'bad', 80, 700],
    ['a release under way', 'bad', 4, 0],
    ['a release with a stuck pod', 'unready', 20, 0],
  ])('only the saved revision runs after %s', (_case, image, seconds, lockedSeconds) => {
    const { restore, roll, web } = backedUp(kind, annotations, spec);
    roll(image, seconds);
    expect([restore(lockedSeconds), web.serving('web')]).toEqual([['saved'], all('saved')]);
    roll('crashing');
    if ('berth.dev/auto-rollback' in annotations) expect(web.serving('web')).toEqual(all('saved'));
    roll('next');
    expect(web.serving('web')).toEqual(all('next'));
  });
});

test.each<readonly [RolledKind, object]>([
  ['Deployment', { paused: true }],
  ['StatefulSet', { updateStrategy: { type: 'OnDelete' } }],
  ['StatefulSet', { updateStrategy: { type: 'RollingUpdate', rollingUpdate: { partition: 2 } } }],
])('a %s with %j replaces its pods too', (kind, fields) => {
  const { change, restore, roll, web } = backedUp(kind);
  roll('bad');
  change(fields);
  expect([restore(), web.serving('web')]).toEqual([['saved'], all('saved')]);
});

test.each(rolledKinds)('a %s keeps its idle revisions, and its pods if it is unchanged', (kind) => {
  const { leftovers, restore, revision, roll } = backedUp(kind, monitored);
  expect(leftovers()).toEqual({ objects: [], writes: [] });
  roll('bad');
  restore();
  expect(['v1', 'saved', 'bad'].filter(revision)).toEqual(['v1', 'saved']);
});

test.each(rolledKinds)('a %s that was saved during a failed rollout returns to the revision that served', (kind) => {
  const { restore, roll, web } = backedUp(kind, monitored);
  roll('crashing');
  roll('bad');
  expect(restore(0, 'crashing')).not.toContain('bad');
  expect(web.serving('web')).toEqual(all('saved'));
});

test.each([
  [monitored, 'last'],
  [{}, undefined],
])('a workload at zero replicas with %j cannot return to the later revision', (annotations, proof) => {
  const { change, restore, revision, roll, web } = backedUp('StatefulSet', annotations);
  roll('bad');
  change({ replicas: 0 });
  web.pass(10);
  restore();
  expect([revision('bad'), marksOf(revision('saved')).proof]).toEqual([undefined, proof]);
});

test.each<[string, boolean, object, object?, object?]>([
  ['runs', false, { parallelism: 1 }],
  ['is stopped', true, { parallelism: 0 }],
  ['is stopped, if the pod has finished', false, { parallelism: 0 }, {}, { phase: 'Failed' }],
  ['was replaced', true, {}, { uid: 'earlier' }],
  ['was deleted', true, {}, { name: 'gone' }],
  ['is a custom resource', false, {}, { name: 'gone', apiVersion: 'example.com/v1' }],
])('the pod of a Job that %s is waited for: %s', (_title, isAwaited, spec, reference = {}, status = {}) => {
  const cluster = new FakeCluster();
  const metadata = { name: 'a', namespace: 'default' };
  const { uid } = cluster.create('jobs.batch', { metadata, spec }).metadata;
  const ownerReferences = [{ apiVersion: 'batch/v1', kind: 'Job', name: 'a', uid, controller: true, ...reference }];
  const pod = cluster.create('pods', { metadata: { ...metadata, ownerReferences }, spec: { containers: [] }, status });
  expect(leftoversOf('default', [{ kind: 'Deployment', name: 'absent' }], cluster)).toEqual({
    objects: isAwaited ? [pod] : [],
    writes: [],
  });
});

test('the pods of a stopped Deployment are waited for before its ReplicaSet has followed', () => {
  const { change, web } = backedUp('Deployment');
  change({ replicas: 0 });
  expect(leftoversOf('default', [], web.cluster).objects).toHaveLength(3);
});

test.each([
  ['apps/v1', 'DaemonSet'],
  ['apps/v1', 'StatefulSet'],
  ['v1', 'ReplicationController'],
])('the pod of a deleted %s %s is waited for', (apiVersion, kind) => {
  const cluster = new FakeCluster();
  const ownerReferences = [{ apiVersion, kind, name: 'gone', uid: 'gone', controller: true }];
  cluster.create('pods', { metadata: { name: 'a', namespace: 'default', ownerReferences }, spec: { containers: [] } });
  expect(leftoversOf('default', [], cluster).objects).toHaveLength(1);
});

test('without saved revisions, only the template of the spec stays', () => {
  const { web } = backedUp('Deployment', monitored);
  const writes = () => leftoversOf('default', [{ kind: 'Deployment', name: 'web' }], web.cluster).writes;
  expect(writes()).toEqual([]);
  web.release('web', 'pinned');
  expect(writes()).toMatchObject([{ kind: 'delete' }]);
});

test('the saved revision may restart with its restored configuration', () => {
  const { leftovers, roll, web } = backedUp('Deployment', { ...monitored, 'berth.dev/follow-config': 'true' });
  roll('crashing');
  web.cluster.edit(web.resource, 'default/web', (old) => withWorkloadMarks(old, { stableHash: 'restored' }));
  web.pass(2);
  expect([web.pods('web').length, leftovers().objects]).toEqual([4, []]);
});

test('a revision and a pod that are being deleted are waited for without further writes', () => {
  const { leftovers, revision, roll, web } = backedUp('StatefulSet', monitored);
  roll('bad');
  web.release('web', 'saved');
  const key = `default/${revision('bad')?.metadata.name}`;
  for (const finalizers of [['example.com/slow'], []]) {
    web.cluster.edit('controllerrevisions.apps', key, ({ metadata }) => ({ metadata: { ...metadata, finalizers } }));
    web.cluster.apply(leftovers());
    expect([leftovers().objects.length, leftovers().writes]).toEqual([finalizers.length || 3, []]);
  }
});

test('the pods of a stopped DaemonSet are waited for', () => {
  const { web } = backedUp('DaemonSet');
  web.cluster.edit(web.resource, 'default/web', (old) => ({
    spec: { template: old.spec.template },
    metadata: { ...old.metadata, annotations: { [stoppedAnnotation]: 'restore' } },
  }));
  expect(leftoversOf('default', [], web.cluster).objects).toHaveLength(3);
});

test('a one-off pod is deleted once, and waited for', () => {
  const cluster = new FakeCluster();
  const metadata = { name: 'a', namespace: 'default', labels: { [oneOffLabel]: 'true' }, finalizers: ['a.test/keep'] };
  cluster.create('pods', { metadata, spec: { containers: [] } });
  cluster.apply(leftoversOf('default', [], cluster));
  expect(leftoversOf('default', [], cluster)).toMatchObject({
    objects: [{ metadata: { deletionTimestamp: expect.any(String) } }],
    writes: [],
  });
});

test('of the revisions that a backup lists, the first becomes stable', () => {
  const { revision, roll, web } = backedUp('Deployment', monitored);
  roll('bad');
  web.release('web', 'saved');
  const revisions = ['v1', 'saved'].map((image) => revision(image)?.metadata.name ?? '');
  web.cluster.apply(leftoversOf('default', [{ kind: 'Deployment', name: 'web', revisions }], web.cluster));
  expect(['v1', 'saved'].map((image) => marksOf(revision(image)).proof)).toEqual(['last', 'superseded']);
});
