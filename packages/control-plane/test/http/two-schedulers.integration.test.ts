import { type Pod, resources, type Stored } from '@berth/api';
import { until } from '@berth/testing';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { connect, schedule } from '../../../../examples/custom-scheduler/scheduler.ts';
import { addNode, admin, pod } from '../../../../test/support/registry/registry-fixture.ts';
import { standardSchedulers } from '../../src/scheduling/placement-engine.ts';
import { startScheduling } from '../../src/scheduling/scheduling-loop.ts';
import type { ServerFixture } from './server-fixture.ts';
import { openTlsServer } from './tls-server.ts';

const rounds = 6;
const nodes = ['n1', 'n2', 'n3'];

async function addPods(server: ServerFixture, round: number, schedulerName: string, count: number): Promise<void> {
  const containers = [{ name: 'c', image: 'web:1', resources: { requests: { cpu: '300m' } } }];
  for (let at = 0; at < count; at += 1) {
    const made = pod(`${schedulerName}-${round}-${at}`, { schedulerName, containers });
    await server.registry.create('pods', 'default', made, admin);
  }
}

function podsOn(server: ServerFixture, nodeName: string): readonly Stored<Pod>[] {
  return server.cache.of(resources.pods).by('node', nodeName);
}

test('the built-in and an external scheduler fill the same nodes concurrently and never overcommit one', async () => {
  await using fixture = await openTlsServer();
  const { server } = fixture;
  for (const name of nodes) await addNode(server.registry, name, { cpu: '2' });
  const { registry, cache, metrics, store } = server;
  const { leadership } = store.status();
  if (leadership.kind !== 'leader') throw new Error('expected the in-memory store to be the leader');
  await using _scheduling = startScheduling({
    registry: registry.typed,
    cache,
    catchUp: async () => undefined,
    fence: leadership.fence,
    world: realWorld,
    log: { info: () => undefined, warn: () => undefined, error: () => undefined },
    metrics,
    recordEvent: () => undefined,
    engine: 'in-process',
    schedulers: standardSchedulers,
  });
  const call = connect(fixture.kubeconfig);
  const winners = new Set<string>();
  for (let round = 0; round < rounds; round += 1) {
    // Six pods of 300m fit on each of three nodes, so 18 of the 24 pods are placed.
    await Promise.all([addPods(server, round, 'default-scheduler', 12), addPods(server, round, 'most-room', 12)]);
    await until(async () => {
      await schedule(call, 'most-room');
      const counts = nodes.map((name) => podsOn(server, name).length);
      for (const count of counts) expect(count).toBeLessThanOrEqual(6);
      return counts.reduce((sum, count) => sum + count, 0) >= 18;
    }, 0);
    for (const name of nodes) for (const { spec } of podsOn(server, name)) winners.add(spec.schedulerName ?? '');
    for (const { metadata } of cache.of('pods').list())
      await registry.delete(
        { resource: 'pods', namespace: 'default', name: metadata.name },
        { gracePeriodSeconds: 0 },
        admin,
      );
  }
  expect([...winners].sort()).toEqual(['default-scheduler', 'most-room']);
});
