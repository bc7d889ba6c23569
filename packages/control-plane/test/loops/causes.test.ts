import { resources } from '@berth/api';
import { type CauseChain, parseCause } from '@berth/registry';
import { expect, test } from 'vitest';
import { LoopCluster, node, webDeployment } from './loop-cluster.ts';

/** The cause chain of a pod's last change, with the author of each step. */
async function causesOf(cluster: LoopCluster, name: string): Promise<Pick<CauseChain, 'origin'> & { by: string[] }> {
  const place = { namespace: 'default', name };
  const { history } = cluster.registry.typed;
  const { origin, steps } = await history.causes(resources.pods, place, { fresh: { kind: 'linearizable' } });
  return { origin, by: steps.map(({ cause }) => parseCause(cause).name ?? '') };
}

test('the cause chain of a replacement pod leads to the lost node', async () => {
  await using cluster = new LoopCluster();
  cluster.start();
  await cluster.settle();
  for (const name of ['n1', 'n2']) {
    await cluster.create('nodes', undefined, node(name));
    cluster.sessions.set(name, true);
  }
  await cluster.create('deployments.apps', 'default', webDeployment(2));
  await cluster.settle();
  for (const [at, pod] of cluster.pods.entries()) await cluster.makeReady(pod, at === 0 ? 'n1' : 'n2');
  await cluster.world.advance(10_000);
  cluster.sessions.set('n1', false);
  await cluster.world.advance(4_000);
  const [replacement] = cluster.pods.filter(({ spec }) => spec.nodeName === undefined);
  const { by, origin } = await causesOf(cluster, replacement?.metadata.name ?? '');
  expect(origin).toMatchObject({
    kind: 'fault',
    message: expect.stringMatching(/^node n1 was lost while it ran pod web-/),
  });
  expect(by[0]).toBe('replica-set');
});

test('the cause chain of a pod leads to the user who started its rollout, or to the schedule that created it', async () => {
  await using cluster = new LoopCluster();
  cluster.start();
  await cluster.settle();
  await cluster.create('deployments.apps', 'default', webDeployment(1));
  await cluster.settle();
  const [pod] = cluster.pods;
  expect(await causesOf(cluster, pod?.metadata.name ?? '')).toEqual({
    origin: { kind: 'person' },
    by: ['replica-set', 'deployment', 'berth-admin'],
  });
  const template = { spec: { restartPolicy: 'Never', containers: [{ name: 'job', image: 'job:1' }] } };
  const spec = { schedule: '* * * * *', jobTemplate: { spec: { template } } };
  await cluster.create('cronjobs.batch', 'default', { metadata: { name: 'often' }, spec });
  await cluster.world.advance(61_000);
  const scheduled = cluster.pods.find(({ metadata }) => metadata.name.startsWith('often-'));
  expect((await causesOf(cluster, scheduled?.metadata.name ?? '')).origin).toEqual({ kind: 'timer' });
});
