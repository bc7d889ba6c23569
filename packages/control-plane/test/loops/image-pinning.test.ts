import type { Pod, Stored } from '@berth/api';
import { expect, test } from 'vitest';
import { admin, LoopCluster, node } from './loop-cluster.ts';

const [first = '', moved = ''] = ['1', '2'].map((digit) => `sha256:${digit.repeat(64)}`);
const labels = { app: 'web' };

async function open(resource: string, more: object, pin = 'true'): Promise<LoopCluster> {
  const cluster = new LoopCluster();
  cluster.start();
  await cluster.settle();
  for (const name of ['n1', 'n2']) {
    await cluster.create('nodes', undefined, node(name));
    cluster.sessions.set(name, true);
  }
  const metadata = { labels, annotations: { 'berth.dev/pin-image-digests': pin } };
  const template = {
    metadata,
    spec: { containers: [{ name: 'web', image: 'web:1' }], tolerations: [{ operator: 'Exists' }] },
  };
  await cluster.create(resource, 'default', {
    metadata: { name: 'web' },
    spec: { selector: { matchLabels: labels }, template, ...more },
  });
  await cluster.settle();
  return cluster;
}

async function report(cluster: LoopCluster, pod: Stored<Pod> | undefined, imageID: string): Promise<void> {
  const containerStatuses = [{ name: 'web', image: 'web:1', imageID, ready: false, restartCount: 0 }];
  const ref = { resource: 'pods', namespace: 'default', name: pod?.metadata.name ?? '' };
  await cluster.registry.modify(
    ref,
    'status',
    (stored) => ({ ...stored, status: { ...(stored['status'] as object), containerStatuses } }),
    admin,
  );
  await cluster.settle();
}

function imagesOf({ pods }: LoopCluster): readonly (string | undefined)[] {
  return pods.map(({ spec }) => spec.containers[0]?.image);
}

test.each([
  ['deployments.apps', { replicas: 2 }],
  ['statefulsets.apps', { replicas: 2, podManagementPolicy: 'Parallel' }],
  ['daemonsets.apps', {}],
])(
  'all pods of %s get the first digest that is reported, and later pods are created with it',
  async (resource, more) => {
    await using cluster = await open(resource, more);
    await report(cluster, cluster.pods[0], `web@${first}`);
    await report(cluster, cluster.pods[1], `web@${moved}`);
    expect(imagesOf(cluster)).toEqual([`web:1@${first}`, `web:1@${first}`]);
    const created: unknown[] = [];
    using _following = cluster.cache.onChange(({ after, before, resource: changed }) => {
      if (changed === 'pods' && before === undefined) created.push((after as unknown as Pod).spec.containers[0]?.image);
    });
    const ref = { resource: 'pods', namespace: 'default', name: cluster.pods[0]?.metadata.name ?? '' };
    await cluster.registry.delete(ref, { gracePeriodSeconds: 0 }, admin);
    await cluster.settle();
    expect(created).toEqual([`web:1@${first}`]);
  },
);

test('a new revision resolves the tag again', async () => {
  await using cluster = await open('deployments.apps', { replicas: 1 });
  await report(cluster, cluster.pods[0], `web@${first}`);
  await cluster.changeDeployment((spec) => ({
    ...spec,
    template: { ...spec.template, metadata: { ...spec.template.metadata, labels: { ...labels, run: '2' } } },
  }));
  await cluster.settle();
  expect(imagesOf(cluster).toSorted()).toEqual(['web:1', `web:1@${first}`]);
});

test.each([
  ['without the annotation', 'false', `web@${first}`],
  ['for an image that was not pulled from a registry', 'true', first],
])('nothing is pinned %s', async (_what, pin, imageID) => {
  await using cluster = await open('deployments.apps', { replicas: 2 }, pin);
  await report(cluster, cluster.pods[0], imageID);
  expect(imagesOf(cluster)).toEqual(['web:1', 'web:1']);
});
