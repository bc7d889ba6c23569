import { type Deployment, type Kind, resources } from '@berth/api';
import { expect, test } from 'vitest';
import { stateOf, writesAtRest } from '../../../test/support/fork/forked-state.ts';
import { RollingCluster } from './rolling-cluster.ts';

const context = { requester: { user: 'admin', groups: ['system:masters'] }, cause: 'user:admin' };
const monitored = { 'berth.dev/auto-rollback': '5s', 'berth.dev/follow-config': 'true' };
const open = (steps: string) =>
  RollingCluster.open({
    annotations: { ...monitored, 'berth.dev/canary': steps },
    spec: { replicas: 1, revisionHistoryLimit: 0 },
  });
const volumes = [{ name: 'password', secret: { secretName: 'password' } }];
const uids = (cluster: RollingCluster) => cluster.pods('v1').map(({ metadata }) => metadata.uid);

async function rotate(cluster: RollingCluster, value: string): Promise<void> {
  await cluster.apply({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'password' }, stringData: { value } });
  await cluster.pass(90);
}

async function stopAndStart(cluster: RollingCluster): Promise<void> {
  for (const replicas of [0, 1]) {
    await cluster.patch({ spec: { replicas } });
    await cluster.pass(30);
  }
}

test('an abort outlasts a Secret, zero replicas and other templates, until a restart', async () => {
  await using cluster = await open('10%:20s');
  await rotate(cluster, 'one');
  await cluster.release('v1', 60, { volumes });
  await cluster.release('v2', 15);
  await cluster.abort();
  await cluster.pass(5);
  const [seen, before] = [cluster.recordServed(), uids(cluster)];
  await rotate(cluster, 'two');
  expect(uids(cluster)).not.toEqual(before);
  expect([cluster.served(), seen.includes('')]).toEqual(['1 v1', false]);
  expect(await writesAtRest(await stateOf(cluster.fork))).toEqual([]);
  await stopAndStart(cluster);
  expect(cluster.served()).toBe('1 v1');
  await cluster.release('v3', 60);
  await rotate(cluster, 'three');
  await cluster.release('v2', 60);
  expect([cluster.status.phase, cluster.served()]).toEqual(['rolledBack', '1 v3']);
  expect(String(seen)).not.toContain('v2');
  await cluster.patch({
    spec: { template: { metadata: { annotations: { 'kubectl.kubernetes.io/restartedAt': 'now' } } } },
  });
  await cluster.pass(60);
  expect([cluster.status.phase, cluster.served()]).toEqual(['complete', '1 v2']);
});

test.each(['Deployment', 'StatefulSet', 'DaemonSet'] as const)(
  'a Secret restarts the stable revision of a %s that was rolled back',
  async (kind) => {
    await using cluster = await RollingCluster.open({
      kind,
      annotations: monitored,
      spec: { revisionHistoryLimit: 0 },
    });
    await rotate(cluster, 'one');
    await cluster.release('v1', 90, { volumes });
    await cluster.release('bad', 700);
    for (const value of ['two', 'three']) {
      const before = uids(cluster);
      await rotate(cluster, value);
      expect([cluster.served(), cluster.pods('bad')]).toEqual(['6 v1', []]);
      expect(uids(cluster).filter((uid) => before.includes(uid))).toEqual([]);
    }
  },
);

test('a waiting canary is not completed by the loss of the stable pod or by zero replicas', async () => {
  await using cluster = await open('0%:manual');
  await cluster.release('v2', 30);
  const seen = cluster.recordServed();
  const counts: string[] = [];
  cluster.fork.core.cache.onChange(({ after }) => {
    const status = after?.kind === 'Deployment' ? (after as unknown as Deployment).status : undefined;
    counts.push(`${status?.updatedReplicas} of ${status?.replicas}`);
  });
  await cluster.deletePod(cluster.pods('v1')[0]);
  await cluster.pass(30);
  await stopAndStart(cluster);
  expect(counts).not.toContain('1 of 1');
  expect(new Set(seen)).toEqual(new Set(['1 v1', '']));
  expect(cluster.status).toMatchObject({ phase: 'manual', canAbort: true });
});

test('a budget protects the pod that serves, and not the one at 0%', async () => {
  await using cluster = await open('0%:manual, 100%:manual');
  const { core, world } = cluster.fork;
  const spec = { minAvailable: 1, selector: { matchLabels: { app: 'web' } } };
  await cluster.apply({ apiVersion: 'policy/v1', kind: 'PodDisruptionBudget', metadata: { name: 'web' }, spec });
  await cluster.release('v2', 30);
  const evict = (image: string) =>
    world.run(
      core.registry.evict({ namespace: 'default', name: cluster.pods(image)[0]?.metadata.name ?? '' }, {}, context),
    );
  await expect(evict('v1')).rejects.toThrow('disruption budget');
  await evict('v2');
  await cluster.pass(30);
  await cluster.promote();
  await cluster.pass(30);
  await expect(evict('v2')).rejects.toThrow('disruption budget');
});

test('a write that drops state annotations restarts nothing, but an undo returns to its revision', async () => {
  await using cluster = await RollingCluster.open({ annotations: monitored, spec: { replicas: 1 } });
  const { core, world } = cluster.fork;
  const [kind, name] = [resources.deployments as Kind, { namespace: 'default', name: 'web' }];
  const read = () => core.cache.of(resources.deployments).get('default/web') ?? expect.unreachable();
  await rotate(cluster, 'one');
  await cluster.release('v1', 30, { volumes });
  const { metadata, spec } = read();
  await rotate(cluster, 'two');
  const before = uids(cluster);
  await world.run(
    core.registry.replace(kind, name, 'object', { metadata: { name: 'web', annotations: monitored }, spec }, context),
  );
  await cluster.patch({ spec: { template: { metadata: { annotations: null } } } });
  await cluster.pass(30);
  expect(uids(cluster)).toEqual(before);
  const value = [
    { op: 'replace', path: '/spec/template', value: spec.template },
    { op: 'replace', path: '/metadata/annotations', value: metadata.annotations },
  ];
  await world.run(core.registry.patch(kind, name, 'object', { type: 'json', value }, context));
  await cluster.pass(30);
  expect(read().spec.template).toEqual(spec.template);
});
