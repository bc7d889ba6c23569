import { expect, test } from 'vitest';
import { FakeCluster, type Loose } from '../../../test/support/controllers/fake-cluster.ts';
import { makeReady, node, settings } from '../../../test/support/controllers/fixtures.ts';
import { Loops } from '../../../test/support/controllers/loops.ts';
import { daemonSetController } from '../src/daemon-set/daemon-set-controller.ts';
import { deploymentController } from '../src/deployment/deployment-controller.ts';
import { replicaSetController } from '../src/replica-set/replica-set-controller.ts';
import { statefulSetController } from '../src/stateful-set/stateful-set-controller.ts';
import { Rollout } from './support/rollout.ts';

const zoneOf: Readonly<Record<string, string>> = { n1: 'east', n2: 'west', n3: 'east', n4: 'west' };
const rollingUpdate = { maxUnavailable: 4 };

function template(image: string): object {
  return { metadata: { labels: { app: 'web' } }, spec: { containers: [{ name: 'web', image }] } };
}

/** Where the scheduler has put a pod, or has to put it. */
function placeOf({ spec }: Loose): string | undefined {
  const required = spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  return spec.nodeName ?? required?.nodeSelectorTerms[0]?.matchFields?.[0]?.values?.[0];
}

test.each([
  ['DaemonSet', 'daemonsets.apps', { updateStrategy: { type: 'RollingUpdate', rollingUpdate } }],
  [
    'StatefulSet',
    'statefulsets.apps',
    { replicas: 4, podManagementPolicy: 'Parallel', updateStrategy: { type: 'RollingUpdate', rollingUpdate } },
  ],
  [
    'Deployment',
    'deployments.apps',
    { replicas: 4, strategy: { type: 'RollingUpdate', rollingUpdate: { ...rollingUpdate, maxSurge: 0 } } },
  ],
])('an update of a %s takes one domain after the other, and stops where it fails', (kind, resource, spec) => {
  const cluster = new FakeCluster();
  const controllers = [
    daemonSetController,
    statefulSetController,
    deploymentController(settings),
    replicaSetController(settings),
  ];
  const loops = new Loops(cluster, controllers);
  const activePods = () => cluster.all('pods').filter(({ metadata }) => metadata.deletionTimestamp === undefined);
  const zonesOf = (image: string) =>
    activePods()
      .filter((pod) => pod.spec.containers?.[0]?.image === image)
      .map((pod) => zoneOf[placeOf(pod) ?? ''])
      .sort();
  /** Deleted pods terminate and are replaced. Pods with the image `broken` never become ready. */
  const work = (broken?: string): void => {
    for (let round = 0; round < 10; round += 1) {
      for (const { metadata } of cluster.all('pods'))
        if (metadata.deletionTimestamp !== undefined) cluster.finishDeletion(`default/${metadata.name}`);
      loops.settle();
      for (const pod of activePods()) {
        const taken = new Set(activePods().map(placeOf));
        const place = placeOf(pod) ?? Object.keys(zoneOf).find((name) => !taken.has(name)) ?? '';
        const key = `default/${pod.metadata.name}`;
        if (pod.spec.nodeName === undefined)
          cluster.edit('pods', key, (object) => ({ spec: { ...object.spec, nodeName: place } }));
        if (pod.spec.containers?.[0]?.image !== broken && pod.status?.phase !== 'Running')
          makeReady(cluster, pod.metadata.name);
      }
      loops.settle();
    }
  };
  for (const [name, zone] of Object.entries(zoneOf))
    cluster.create('nodes', node(name, { metadata: { labels: { zone } } }));
  cluster.create(resource, {
    apiVersion: 'apps/v1',
    kind,
    metadata: { name: 'web', namespace: 'default', annotations: { 'berth.dev/upgrade-domains': 'zone' } },
    spec: { selector: { matchLabels: { app: 'web' } }, template: template('web:1'), ...spec },
  });
  work();
  expect(zonesOf('web:1')).toEqual(['east', 'east', 'west', 'west']);

  cluster.edit(resource, 'default/web', (object) => ({ spec: { ...object.spec, template: template('web:2') } }));
  work('web:2');
  expect([zonesOf('web:1'), zonesOf('web:2')]).toEqual([
    ['west', 'west'],
    ['east', 'east'],
  ]);
  work();
  expect(zonesOf('web:2')).toEqual(['east', 'east', 'west', 'west']);
});

test('upgrade domains do not block a healthy update, whatever its bounds', () => {
  for (const rollingUpdate of [
    { maxSurge: '25%', maxUnavailable: '25%' },
    { maxSurge: 1, maxUnavailable: 0 },
  ]) {
    const rollout = new Rollout(8, { strategy: { type: 'RollingUpdate', rollingUpdate } });
    for (const [name, zone] of Object.entries(zoneOf))
      rollout.cluster.create('nodes', node(name, { metadata: { labels: { zone } } }));
    rollout.cluster.edit('deployments.apps', 'default/web', ({ metadata }) => ({
      metadata: { ...metadata, annotations: { 'berth.dev/upgrade-domains': 'zone' } },
    }));
    for (const image of ['web:1', 'web:2']) {
      rollout.setImage(image);
      rollout.settle();
      for (let ready = 0; ready < 100; ready += 1) {
        rollout.makeOneReady(ready);
        rollout.endDeleted();
        rollout.settle();
      }
      expect(rollout.images).toEqual({ [image]: 8 });
    }
  }
});
