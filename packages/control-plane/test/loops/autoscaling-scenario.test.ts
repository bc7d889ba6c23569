import { expect, test } from 'vitest';
import { LoopCluster, node, webDeployment } from './loop-cluster.ts';
import { MeasuredWork } from './measured-work.ts';
import { SimulatedAgents } from './simulated-agents.ts';

/** A Deployment with an autoscaler that targets 50% of each pod's 100m request. The test sets the total load. */
async function scaled(replicas: number) {
  const cluster: LoopCluster = new LoopCluster({ podUsage: (pod) => work.usageOf(pod) });
  const work = new MeasuredWork(cluster.world, 'n1');
  cluster.start();
  await cluster.settle();
  const agents = new SimulatedAgents(cluster, { web: { readyAfterMs: 2_000 } });
  await cluster.create('nodes', undefined, node('n1'));
  agents.connect('n1');
  await cluster.create('deployments.apps', 'default', webDeployment(replicas));
  await cluster.changeDeployment((spec) => ({
    ...spec,
    template: {
      ...spec.template,
      spec: { containers: [{ name: 'web', image: 'web', resources: { requests: { cpu: '100m' } } }] },
    },
  }));
  // The autoscaler evaluates just before each measurement, which is the worst case for latency.
  await cluster.settle(4_000);
  await cluster.create('horizontalpodautoscalers.autoscaling', 'default', {
    metadata: { name: 'web' },
    spec: {
      scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' },
      maxReplicas: 20,
      metrics: [
        { type: 'Resource', resource: { name: 'cpu', target: { type: 'Utilization', averageUtilization: 50 } } },
      ],
    },
  });
  const live = async (seconds: number): Promise<void> => {
    for (let second = 0; second < seconds; second++) {
      const running = cluster.pods.filter(({ status }) => status?.phase === 'Running');
      work.share(running, cluster.readyPods);
      await agents.pass(1_000);
    }
  };
  const end = async (): Promise<void> => {
    work[Symbol.dispose]();
    await cluster[Symbol.asyncDispose]();
  };
  return { cluster, live, work, [Symbol.asyncDispose]: end };
}

test.each([0, 1, 2, 3, 4, 5, 6, 7, 8, 9])(
  'scales up for a fourfold load within two evaluation periods (load starts %i s later), and down after five idle minutes',
  async (seconds) => {
    await using scenario = await scaled(2);
    const { cluster, live, work } = scenario;
    work.millis = 100;
    await live(60 + seconds);
    expect(cluster.pods).toHaveLength(2);
    work.millis = 400;
    await live(30);
    expect(cluster.readyPods).toHaveLength(8);
    await live(60);
    expect(cluster.pods).toHaveLength(8);
    work.millis = 50;
    await live(280);
    expect(cluster.pods).toHaveLength(8);
    await live(60);
    expect(cluster.pods).toHaveLength(1);
  },
);

test('an idle workload with an autoscaler writes nothing for ten minutes', async () => {
  await using scenario = await scaled(1);
  const { cluster, live, work } = scenario;
  work.millis = 2;
  await live(400);
  const { revision } = cluster.memory.status();
  for (let minute = 0; minute < 10; minute++) {
    work.millis = minute % 4;
    await live(60);
  }
  expect(cluster.memory.status().revision).toBe(revision);
});
