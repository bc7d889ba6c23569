import { beforeEach, expect, test } from 'vitest';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { makeReady, pod } from '../../../../test/support/controllers/fixtures.ts';
import { Loops, runTwice } from '../../../../test/support/controllers/loops.ts';
import { statefulSetController } from '../../src/stateful-set/stateful-set-controller.ts';

const resource = 'statefulsets.apps';
const key = 'default/db';

let cluster: FakeCluster;
let loops: Loops;
beforeEach(() => {
  cluster = new FakeCluster();
  loops = new Loops(cluster, [statefulSetController]);
});

const template = (image: string) => ({
  metadata: { labels: { app: 'db' } },
  spec: { containers: [{ name: 'db', image }] },
});

function create(spec: object = {}): void {
  cluster.create(resource, {
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata: { name: 'db', namespace: 'default' },
    spec: {
      replicas: 3,
      selector: { matchLabels: { app: 'db' } },
      serviceName: 'db',
      template: template('db:1'),
      ...spec,
    },
  });
  loops.settle();
}

const active = () => cluster.all('pods').filter(({ metadata }) => metadata.deletionTimestamp === undefined);
const names = () => active().map(({ metadata }) => metadata.name);
const imageOf = (name: string) => cluster.at('pods', `default/${name}`).spec.containers?.[0]?.image;

/** Simulates one agent action: a deleted pod terminates, or a pod becomes ready. */
function step(): string {
  const ending = cluster.all('pods').find(({ metadata }) => metadata.deletionTimestamp !== undefined);
  const waiting = active().find(({ status }) => status?.phase !== 'Running');
  const name = ending?.metadata.name ?? waiting?.metadata.name ?? '';
  if (ending !== undefined) cluster.finishDeletion(`default/${name}`);
  else if (waiting !== undefined) makeReady(cluster, name);
  loops.settle();
  return name === '' ? '' : `${ending === undefined ? 'ready' : 'ended'} ${name}`;
}

function run(): readonly string[] {
  const steps: string[] = [];
  for (let did = step(); did !== ''; did = step()) steps.push(did);
  return steps;
}

test('pods are created in order, each when the previous one is ready', () => {
  create();
  expect(names()).toEqual(['db-0']);
  expect(run()).toEqual(['ready db-0', 'ready db-1', 'ready db-2']);
  expect(cluster.at('pods', 'default/db-1')).toMatchObject({
    metadata: { labels: { 'statefulset.kubernetes.io/pod-name': 'db-1', 'apps.kubernetes.io/pod-index': '1' } },
    spec: { hostname: 'db-1', subdomain: 'db' },
  });
  expect(cluster.at(resource, key).status).toMatchObject({ replicas: 3, readyReplicas: 3, availableReplicas: 3 });
  expect(runTwice(cluster, statefulSetController, key).writes).toEqual([]);
});

test('a pod with a different name is not adopted, whatever its labels', () => {
  cluster.create('pods', pod('shell', { metadata: { labels: { app: 'db' } } }));
  create();
  run();
  expect(cluster.at('pods', 'default/shell').metadata.ownerReferences ?? []).toEqual([]);
});

test('with Parallel, all pods are created at once', () => {
  create({ podManagementPolicy: 'Parallel' });
  expect(names()).toEqual(['db-0', 'db-1', 'db-2']);
});

test('a pod that its node rejects, for example for a host port conflict, is recreated with a backoff', () => {
  create();
  run();
  const { uid } = cluster.at('pods', 'default/db-1').metadata;
  cluster.editStatus('pods', 'default/db-1', { phase: 'Failed', reason: 'NodePorts', conditions: [] });
  loops.settle();
  expect(names()).toEqual(['db-0', 'db-1', 'db-2']);
  cluster.advance(2_000);
  loops.wakeDue();
  loops.settle();
  run();
  expect(cluster.at('pods', 'default/db-1').metadata.uid).not.toBe(uid);
  expect(names()).toEqual(['db-0', 'db-1', 'db-2']);
});

test('failed pods do not block scaling down', () => {
  create();
  run();
  for (const name of ['db-1', 'db-2'])
    cluster.editStatus('pods', `default/${name}`, { phase: 'Failed', conditions: [] });
  cluster.edit(resource, key, ({ spec }) => ({ spec: { ...spec, replicas: 0 } }));
  loops.settle();
  run();
  expect(names()).toEqual([]);
});

test('a deleted pod is recreated with the same name', () => {
  create();
  run();
  cluster.delete('pods', 'default/db-1');
  loops.settle();
  expect(run()).toEqual(['ended db-1', 'ready db-1']);
});

test('scaling down deletes the last pods first, one at a time', () => {
  create();
  run();
  cluster.edit(resource, key, ({ spec }) => ({ spec: { ...spec, replicas: 1 } }));
  loops.settle();
  expect(run()).toEqual(['ended db-2', 'ended db-1']);
  expect(names()).toEqual(['db-0']);
});

test('the last of eleven pods is db-10, not db-9', () => {
  create({ replicas: 11 });
  run();
  cluster.edit(resource, key, ({ spec }) => ({ spec: { ...spec, replicas: 8 } }));
  loops.settle();
  expect(run()).toEqual(['ended db-10', 'ended db-9', 'ended db-8']);
});

test('scaling down waits while pods are not ready', () => {
  create();
  run();
  for (const name of names())
    cluster.edit('pods', `default/${name}`, ({ status }) => ({ status: { ...status, conditions: [] } }));
  cluster.edit(resource, key, ({ spec }) => ({ spec: { ...spec, replicas: 0 } }));
  loops.settle();
  expect(names()).toEqual(['db-0', 'db-1', 'db-2']);
  for (const name of names()) makeReady(cluster, name);
  loops.settle();
  expect(run()).toEqual(['ended db-2', 'ended db-1', 'ended db-0']);
});

test('an update goes from the last pod to the first, and stops at the partition', () => {
  create({ updateStrategy: { type: 'RollingUpdate', rollingUpdate: { partition: 1 } } });
  run();
  cluster.edit(resource, key, ({ spec }) => ({ spec: { ...spec, template: template('db:2') } }));
  loops.settle();
  expect(run()).toEqual(['ended db-2', 'ready db-2', 'ended db-1', 'ready db-1']);
  expect(['db-0', 'db-1', 'db-2'].map(imageOf)).toEqual(['db:1', 'db:2', 'db:2']);
  cluster.delete('pods', 'default/db-0');
  loops.settle();
  run();
  expect(imageOf('db-0')).toBe('db:1');
});

test('a replica that never became ready is replaced as soon as the template is corrected', () => {
  create();
  run();
  cluster.edit(resource, key, ({ spec }) => ({ spec: { ...spec, template: template('db:broken') } }));
  loops.settle();
  step();
  expect(imageOf('db-2')).toBe('db:broken');
  cluster.edit(resource, key, ({ spec }) => ({ spec: { ...spec, template: template('db:3') } }));
  loops.settle();
  run();
  expect(['db-0', 'db-1', 'db-2'].map(imageOf)).toEqual(['db:3', 'db:3', 'db:3']);
});

test.each(['OrderedReady', 'Parallel'])(
  '%s: a replica that temporarily fails its probe is not updated to the revision that another one is stuck in',
  (podManagementPolicy) => {
    const release = (image: string): void => {
      cluster.edit(resource, key, ({ spec }) => ({ spec: { ...spec, template: template(image) } }));
      loops.settle();
    };
    create({ podManagementPolicy });
    run();
    release('db:broken');
    step();
    cluster.editStatus('pods', 'default/db-1', { conditions: [{ type: 'Ready', status: 'False' }] });
    loops.settle();
    expect(names().map(imageOf)).toEqual(['db:1', 'db:1', 'db:broken']);
    release('db:3');
    run();
    expect(names().map(imageOf)).toEqual(['db:3', 'db:3', 'db:3']);
  },
);

test('each pod has its own claims, which are kept when it is deleted', () => {
  const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
  create({ replicas: 1, volumeClaimTemplates: [{ metadata: { name: 'data' }, spec }] });
  expect(cluster.at('persistentvolumeclaims', 'default/data-db-0').spec).toEqual(spec);
  expect(cluster.at('pods', 'default/db-0').spec.volumes).toEqual([
    { name: 'data', persistentVolumeClaim: { claimName: 'data-db-0' } },
  ]);
  cluster.delete('pods', 'default/db-0');
  loops.settle();
  run();
  expect(cluster.all('persistentvolumeclaims')).toHaveLength(1);
});

const claimSpec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
const ownersOfClaims = () =>
  cluster
    .all('persistentvolumeclaims')
    .map(({ metadata }) => [metadata.name, metadata.ownerReferences?.map(({ name }) => name)]);

test('a pod that waits for a claim that was deleted gets a new one', () => {
  create({ replicas: 1, volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claimSpec }] });
  cluster.delete('persistentvolumeclaims', 'default/data-db-0');
  loops.settle();
  expect(cluster.all('persistentvolumeclaims')).toHaveLength(1);
});

test('claims are deleted with the StatefulSet, or with scaled-down pods, if the retention policy says so', () => {
  create({
    replicas: 2,
    volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claimSpec }],
    persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Delete', whenScaled: 'Delete' },
  });
  run();
  expect(ownersOfClaims()).toEqual([
    ['data-db-0', ['db']],
    ['data-db-1', ['db']],
  ]);
  cluster.edit(resource, key, ({ spec }) => ({ spec: { ...spec, replicas: 1 } }));
  loops.settle();
  expect(ownersOfClaims()).toEqual([
    ['data-db-0', ['db']],
    ['data-db-1', ['db-1']],
  ]);
  const keep = { whenDeleted: 'Retain', whenScaled: 'Retain' };
  cluster.edit(resource, key, ({ spec }) => ({ spec: { ...spec, persistentVolumeClaimRetentionPolicy: keep } }));
  loops.settle();
  expect(ownersOfClaims()).toEqual([
    ['data-db-0', undefined],
    ['data-db-1', undefined],
  ]);
});

test('the policy applies to every claim of a pod, and keeps other owners', () => {
  const backup = { apiVersion: 'v1', kind: 'ConfigMap', name: 'backup', uid: 'other' };
  const metadata = { name: 'log-db-0', namespace: 'default', ownerReferences: [backup] };
  cluster.create('persistentvolumeclaims', { metadata, spec: claimSpec });
  create({
    replicas: 1,
    volumeClaimTemplates: ['data', 'log'].map((name) => ({ metadata: { name }, spec: claimSpec })),
    persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Delete' },
  });
  expect(ownersOfClaims()).toEqual([
    ['data-db-0', ['db']],
    ['log-db-0', ['backup', 'db']],
  ]);
});
