import { afterAll, beforeAll, expect, test } from 'vitest';
import { explain } from '../src/commands/explain.ts';
import { rebalance } from '../src/commands/rebalance.ts';
import { type ClusterFixture, openCluster, recordingTerminal } from './cluster-fixture.ts';

let cluster: ClusterFixture;
beforeAll(async () => {
  cluster = await openCluster();
  const { client } = cluster;
  for (const [name, cpu] of Object.entries({ large: '4', small: '2' })) {
    await client.json({ method: 'POST', path: '/api/v1/nodes', body: { metadata: { name } } });
    await client.json({
      method: 'PATCH',
      path: `/api/v1/nodes/${name}/status`,
      contentType: 'application/merge-patch+json',
      body: { status: { allocatable: { cpu, memory: '8Gi', pods: '110' } } },
    });
  }
  const containers = [{ name: 'main', image: 'web', resources: { requests: { cpu: '6' } } }];
  await client.json({
    method: 'POST',
    path: '/api/v1/namespaces/default/pods',
    body: { metadata: { name: 'wide' }, spec: { containers, tolerations: [{ operator: 'Exists' }] } },
  });
});
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
});

test('explain lists why each node was rejected, and what would make the pod fit', async () => {
  const terminal = recordingTerminal();
  expect(await explain(cluster.client, terminal, 'pod', 'wide', {})).toBe(0);
  const { out } = terminal.take();
  expect(out[0]).toMatch(/^pod default\/wide is \w+; it fits on 0 of 2 nodes$/);
  expect(out[1]).toBe('  2 x Insufficient cpu');
  expect(out).toContainEqual(expect.stringMatching(/^large +- +NodeResourcesFit: Insufficient cpu$/));
  expect(out).toContain('would fit on large if it requested at most 4 cpu');
});

test('only pods are explained', async () => {
  const asked = explain(cluster.client, recordingTerminal(), 'service', 'web', {});
  await expect(asked).rejects.toThrow('only pods can be explained, got service; use berth explain pod NAME');
});

test('rebalance prints the plan, or that there is nothing to do', async () => {
  const terminal = recordingTerminal();
  expect(await rebalance(cluster.client, terminal, {})).toBe(0);
  expect(terminal.take().out).toEqual(['no pods need to move']);
});

test.each([
  ['grouped', {}, { schedulingGroup: { podGroupName: 'g' } }, 'PodGroup default/g, which does not exist'],
  [
    'alone',
    { 'berth.dev/gang': 'g', 'berth.dev/gang-size': '2' },
    {},
    'the other pods of gang "default/g": it needs 2 at once',
  ],
])('explain says what the pod %s waits for, although it fits', async (name, annotations, group, cause) => {
  const spec = { ...group, containers: [{ name: 'main', image: 'web' }], tolerations: [{ operator: 'Exists' }] };
  const body = { metadata: { name, annotations }, spec };
  await cluster.client.json({ method: 'POST', path: '/api/v1/namespaces/default/pods', body });
  const terminal = recordingTerminal();
  await explain(cluster.client, terminal, 'pod', name, {});
  const { out } = terminal.take();
  expect(out).toContain(`the pod is waiting for ${cause}`);
  expect(out.join()).not.toContain('first in the queue');
});
