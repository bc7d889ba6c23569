import { type Node, resources, type Stored } from '@berth/api';
import { expect, test } from 'vitest';
import { deployment, makeReady, settings } from '../../../../test/support/controllers/fixtures.ts';
import { Loops } from '../../../../test/support/controllers/loops.ts';
import { deploymentController } from '../../src/deployment/deployment-controller.ts';
import { replicaSetController } from '../../src/replica-set/replica-set-controller.ts';
import { claimedVolume } from '../../src/volume-copy/claimed-volume.ts';
import { failoverObstacle, placementObstacle } from '../../src/volume-copy/copy-placement.ts';
import { GivenCluster, ownedBy, unowned } from '../support/given-cluster.ts';

const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }];
const specOf = (memory: string) => ({
  containers: [{ name: 'web', image: 'web:1', resources: { requests: { memory } } }],
  volumes,
});
const templateOf = (spec: object) => ({ metadata: { labels: { app: 'web' } }, spec });
const fitting = specOf('1Gi');
const tooLarge = specOf('64Gi');
const tooLittle = /too little free memory/;

/** The volume is on node `a`. Node `b` has 2 GiB of memory. */
function withVolume(): GivenCluster {
  const cluster = new GivenCluster();
  cluster.addVolume('data');
  cluster.editStatus('nodes', 'b', { ...cluster.at('nodes', 'b').status, allocatable: { memory: '2Gi' } });
  return cluster;
}

/** The obstacles of a failover and of a move to node `b`. */
function obstacles(cluster: GivenCluster): readonly string[] {
  const own = claimedVolume(cluster.of(resources.persistentVolumeClaims).get('default/data'), cluster);
  const members = [own ?? expect.unreachable()];
  const target = cluster.of(resources.nodes).get('b') as Stored<Node>;
  return [failoverObstacle('b', members, cluster), placementObstacle(target, members, cluster)].map(
    (each) => each ?? 'none',
  );
}

const none = ['none', 'none'];
const both = (pattern: RegExp) => [expect.stringMatching(pattern), expect.stringMatching(pattern)];

/** A Deployment whose first revision has been rolled out, and whose second one stays pending. */
function released(first: object, second: object, { annotations = {}, strategy = {} } = {}) {
  const cluster = withVolume();
  const loops = new Loops(cluster, [deploymentController(settings), replicaSetController(settings)]);
  const metadata = { name: 'web', namespace: 'default', annotations };
  cluster.create(resources.deployments.resource, {
    ...deployment(1, { template: templateOf(first), ...strategy }),
    metadata,
  });
  loops.settle();
  const { name } = cluster.all('pods')[0]?.metadata ?? expect.unreachable();
  makeReady(cluster, name, 'a');
  loops.settle();
  cluster.advance(120_000);
  loops.wakeDue();
  loops.settle();
  cluster.edit(resources.deployments.resource, 'default/web', ({ spec }) => ({
    spec: { ...spec, template: templateOf(second) },
  }));
  loops.settle();
  const endPod = () => {
    cluster.delete('pods', `default/${name}`, { gracePeriodSeconds: 0 });
    loops.settle();
  };
  return { cluster, endPod };
}

const monitored = { 'berth.dev/auto-rollback': '30s' };
const recreate = { strategy: { type: 'Recreate' } };

test.each([
  ['asks for too much memory', tooLarge, {}],
  ['asks for too much memory, with automatic rollback,', tooLarge, monitored],
  ['selects no node', { ...fitting, nodeSelector: { disk: 'none' } }, {}],
])('a release that %s is no obstacle, before and after the serving pod is lost', (_what, stuck, annotations) => {
  const { cluster, endPod } = released(fitting, stuck, { annotations });
  expect([cluster.all('pods').length, ...obstacles(cluster)]).toEqual([2, ...none]);
  endPod();
  expect([cluster.all('pods').length, ...obstacles(cluster)]).toEqual([2, ...none]);
});

test('the revision that serves has to fit, even if the newer one would', () => {
  expect(obstacles(released(tooLarge, fitting).cluster)).toEqual(both(tooLittle));
});

test('a revision whose last pod is terminating after a rollout no longer has to fit', () => {
  const { cluster } = released(tooLarge, fitting);
  const [old] = cluster.all('pods').filter(({ spec }) => spec.nodeName === 'a');
  const key = `default/${old?.metadata.ownerReferences?.[0]?.name}`;
  cluster.edit(resources.replicaSets.resource, key, ({ spec }) => ({ spec: { ...spec, replicas: 0 } }));
  expect(obstacles(cluster)).toEqual(none);
});

test('the revision that serves is judged by its pods, which have what admission has added', () => {
  const { cluster } = released(fitting, tooLarge);
  const { name } = cluster.all('pods').find(({ spec }) => spec.nodeName === 'a')?.metadata ?? expect.unreachable();
  cluster.edit('pods', `default/${name}`, ({ spec }) => ({ spec: { ...spec, nodeSelector: { disk: 'fast' } } }));
  expect(obstacles(cluster)).toEqual(both(/nodeSelector/));
});

test.each([
  ['the revision to which a rollback returns', fitting, monitored, none],
  ['itself, if only it has a volume', { ...fitting, volumes: [] }, monitored, both(tooLittle)],
  ['itself, if no rollback will follow', fitting, {}, both(tooLittle)],
  [
    'itself, if only it uses the claim',
    { ...fitting, volumes: [{ name: 'other', persistentVolumeClaim: { claimName: 'other' } }] },
    monitored,
    both(tooLittle),
  ],
])('a release that has replaced the only pod is judged by %s', (_what, first, annotations, expected) => {
  const { cluster, endPod } = released(first, tooLarge, { annotations, strategy: recreate });
  endPod();
  expect([cluster.all('pods').length, ...obstacles(cluster)]).toEqual([1, ...expected]);
});

test.each([
  ['new', tooLarge, none],
  ['old', tooLarge, both(tooLittle)],
])(
  'a StatefulSet is judged by the revision of its ready replica, while the pod has the %s one',
  (own, spec, expected) => {
    const cluster = withVolume();
    const owned = ownedBy('StatefulSet', 'db');
    const [old, next] = [fitting, tooLarge].map(({ containers }) => templateOf({ containers }));
    const metadata = { name: 'db', namespace: 'default', uid: 'db' };
    cluster.create(resources.statefulSets.resource, { kind: 'StatefulSet', metadata, spec: { template: next } });
    for (const [revision, [name, template]] of Object.entries({ old, new: next }).entries())
      cluster.create(resources.controllerRevisions.resource, {
        metadata: { name, namespace: 'default', ...owned },
        revision,
        data: { spec: { template } },
      });
    const of = (revision: string) => ({ ...owned, labels: { 'controller-revision-hash': revision } });
    cluster.addPod('db-0', { metadata: of('old') });
    makeReady(cluster, 'db-0');
    cluster.addPod('db-1', { metadata: of(own), spec: { ...spec, nodeName: undefined } });
    expect(obstacles(cluster)).toEqual(expected);
    cluster.editStatus('pods', 'default/db-0', { conditions: [] });
    expect(obstacles(cluster)).toEqual(both(tooLittle));
  },
);

test.each([
  ['of a Job', ownedBy('Job')],
  ['without an owner', unowned],
])('a pod %s is judged as it is', (_whose, owner) => {
  const cluster = withVolume();
  const metadata = { name: 'owner', namespace: 'default' };
  cluster.create(resources.jobs.resource, { kind: 'Job', metadata, spec: { template: templateOf(fitting) } });
  cluster.addPod('job', { metadata: owner, spec: tooLarge });
  expect(obstacles(cluster)).toEqual(both(tooLittle));
});
