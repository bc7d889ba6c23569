import type { Pod } from '@berth/api';
import { expect, test } from 'vitest';
import { followNetwork } from '../gateway/followed-network.ts';
import { admin, LoopCluster, node } from './loop-cluster.ts';

test("a stateful pod's name is in every network table while its node is lost and returns", async () => {
  // With slow writes, tables are also made while the EndpointSlice is behind the pod.
  await using cluster = new LoopCluster({
    around: (registry, world) => ({
      ...registry,
      replace: (...given) => world.timers.sleep(100).then(() => registry.replace(...given)),
    }),
  });
  cluster.start();
  await cluster.settle(1_000);
  const report = (name: string, podIP: string) =>
    cluster.registry.modify(
      { resource: 'pods', namespace: 'default', name },
      'status',
      (pod) => {
        const conditions = ['Ready', 'ContainersReady'].map((type) => ({ type, status: 'True' }));
        return {
          ...pod,
          status: { qosClass: 'BestEffort', phase: 'Running', podIP, conditions } satisfies Pod['status'],
        };
      },
      admin,
    );
  const labels = { app: 'db' };
  await cluster.create('services', 'default', {
    metadata: { name: 'db' },
    spec: { clusterIP: 'None', selector: labels },
  });
  for (const at of [0, 1]) {
    const [name, nodeName] = [`db-${at}`, `n${at}`];
    await cluster.create('nodes', undefined, node(nodeName));
    cluster.sessions.set(nodeName, true);
    const spec = { nodeName, hostname: name, subdomain: 'db', containers: [{ name: 'c', image: 'db' }] };
    await cluster.create('pods', 'default', { metadata: { name, labels }, spec });
    await report(name, `10.244.${at}.9`);
  }
  await cluster.settle(10_000);
  const states: string[] = [];
  using feed = followNetwork(cluster.cache, cluster.world, ({ services }) => {
    const endpoints = services.find(({ name }) => name === 'db')?.ports[0]?.endpoints;
    const { ready, serving } = endpoints?.find(({ hostname }) => hostname === 'db-0') ?? {};
    states.push(ready ? 'ready' : serving ? 'serving' : 'gone');
  });
  expect(feed.current.services.map(({ name }) => name)).toContain('db');

  cluster.sessions.set('n0', false);
  await cluster.settle(5_000);
  cluster.sessions.set('n0', true);
  await report('db-0', '10.244.0.9');
  await cluster.settle(5_000);
  expect(states).toEqual(['serving', 'ready']);
});
