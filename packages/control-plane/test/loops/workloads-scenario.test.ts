import { resources } from '@berth/api';
import type { StoredObject } from '@berth/registry';
import { describe, expect, test } from 'vitest';
import { admin, LoopCluster, node } from './loop-cluster.ts';

const labels = { app: 'web' };
const template = { metadata: { labels }, spec: { containers: [{ name: 'c', image: 'web:1' }] } };
const selector = { matchLabels: labels };

async function clusterOf(...names: readonly string[]): Promise<LoopCluster> {
  const cluster = new LoopCluster();
  cluster.start();
  await cluster.settle();
  for (const name of names) {
    await cluster.create('nodes', undefined, node(name));
    cluster.sessions.set(name, true);
  }
  await cluster.settle();
  return cluster;
}

const podNames = (cluster: LoopCluster): readonly string[] => cluster.pods.map(({ metadata }) => metadata.name).sort();

/** Controllers that react to their own writes would never stop writing. */
async function expectQuiet(cluster: LoopCluster): Promise<void> {
  const revision = async () => {
    await cluster.settle(20_000);
    return (await cluster.memory.range({ from: '/', consistency: { kind: 'local' } })).revision;
  };
  expect(await revision()).toBe(await revision());
}

describe('a Job', () => {
  test('creates its pods, counts those that succeed, and completes', async () => {
    await using cluster = await clusterOf('n1');
    const podSpec = { ...template.spec, restartPolicy: 'Never' };
    const spec = { completions: 3, parallelism: 2, template: { spec: podSpec } };
    await cluster.create('jobs.batch', 'default', { metadata: { name: 'sum' }, spec });
    const job = () => cluster.cache.of(resources.jobs).get('default/sum');
    for (let done = 0; done < 3; done += 1) {
      await cluster.settle(20_000);
      const running = cluster.pods.filter(({ status }) => status?.phase !== 'Succeeded');
      expect(running).toHaveLength(Math.min(2, 3 - done));
      expect(job()?.status).toMatchObject({ active: running.length });
      const name = running[0]?.metadata.name ?? '';
      const end = (pod: StoredObject) => ({ ...pod, status: { ...(pod['status'] as object), phase: 'Succeeded' } });
      await cluster.registry.modify({ resource: 'pods', namespace: 'default', name }, 'status', end, admin);
    }
    await cluster.settle(20_000);
    expect(job()?.status).toMatchObject({ succeeded: 3 });
    expect(job()?.status?.conditions?.map(({ type }) => type)).toContain('Complete');
    await expectQuiet(cluster);
  });
});

describe('a ReplicationController', () => {
  test('maintains and reports its pod count, and is deleted with its pods', async () => {
    await using cluster = await clusterOf('n1');
    const spec = { replicas: 2, selector: labels, template };
    await cluster.create('replicationcontrollers', 'default', { metadata: { name: 'web' }, spec });
    await cluster.completeRollout();
    expect(cluster.readyPods).toHaveLength(2);
    const stored = () => cluster.cache.of(resources.replicationControllers).get('default/web');
    expect(stored()).toMatchObject({ spec: { selector: labels }, status: { replicas: 2, readyReplicas: 2 } });
    await expectQuiet(cluster);
    const ref = { resource: 'replicationcontrollers', namespace: 'default', name: 'web' };
    await cluster.registry.delete(ref, { propagation: 'Background' }, admin);
    await cluster.completeRollout();
    expect(cluster.pods).toEqual([]);
  });
});

describe('a StatefulSet', () => {
  test('creates its pods in order and deletes the last one first', async () => {
    await using cluster = await clusterOf('n1');
    const spec = { replicas: 3, serviceName: 'web', selector, template };
    await cluster.create('statefulsets.apps', 'default', { metadata: { name: 'web' }, spec });
    await cluster.settle();
    expect(podNames(cluster)).toEqual(['web-0']);
    await cluster.completeRollout();
    expect(podNames(cluster)).toEqual(['web-0', 'web-1', 'web-2']);
    const ref = { resource: 'statefulsets.apps', namespace: 'default', name: 'web' };
    await cluster.registry.modify(ref, 'object', (set) => ({ ...set, spec: { ...spec, replicas: 1 } }), admin);
    await cluster.settle();
    expect(podNames(cluster)).toEqual(['web-0', 'web-1']);
    await cluster.completeRollout();
    expect(podNames(cluster)).toEqual(['web-0']);
    await expectQuiet(cluster);
  });
});

describe('a DaemonSet', () => {
  test('has a pod for every node, also for one that joins later', async () => {
    await using cluster = await clusterOf('n1', 'n2');
    await cluster.create('daemonsets.apps', 'default', { metadata: { name: 'web' }, spec: { selector, template } });
    await cluster.settle();
    expect(cluster.pods).toHaveLength(2);
    await cluster.create('nodes', undefined, node('n3'));
    cluster.sessions.set('n3', true);
    await cluster.settle();
    expect(cluster.pods).toHaveLength(3);
    expect(cluster.cache.of(resources.daemonSets).get('default/web')?.status).toMatchObject({
      desiredNumberScheduled: 3,
    });
    await expectQuiet(cluster);
  });
});

describe('a PodDisruptionBudget', () => {
  test('allows one eviction at a time as the other pods become ready', async () => {
    await using cluster = await clusterOf('n1');
    await cluster.create('poddisruptionbudgets.policy', 'default', {
      metadata: { name: 'web' },
      spec: { minAvailable: 2, selector },
    });
    await cluster.create('replicasets.apps', 'default', {
      metadata: { name: 'web' },
      spec: { replicas: 3, selector, template },
    });
    await cluster.completeRollout();
    const budget = () => cluster.cache.of(resources.podDisruptionBudgets).get('default/web')?.status;
    expect(budget()).toMatchObject({ currentHealthy: 3, desiredHealthy: 2, disruptionsAllowed: 1, expectedPods: 3 });
    const [first = '', second = ''] = podNames(cluster);
    const evict = (name: string) => cluster.registry.typed.evict({ namespace: 'default', name }, {}, admin);
    await evict(first);
    await expect(evict(second)).rejects.toThrow(/disruption budget/);
    await cluster.completeRollout();
    expect(budget()).toMatchObject({ currentHealthy: 3, disruptionsAllowed: 1 });
    await evict(second);
    await expectQuiet(cluster);
  });
});
