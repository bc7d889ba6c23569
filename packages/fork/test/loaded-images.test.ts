import { resources } from '@berth/api';
import { clusterHealth } from '@berth/api/health';
import { architectureOf, withCopy, withImage } from '@berth/api/images';
import { expect, test } from 'vitest';
import { applyAll, deployment, plan, stateOf, writesAtRest } from '../../../test/support/fork/forked-state.ts';
import { modelContext } from '../src/fork/machines.ts';
import { openSimulatedCluster } from '../src/forks.ts';

test('a plan recovers a workload only if a copy of its loaded image remains', async () => {
  await using cluster = await openSimulatedCluster(
    { dataCenters: 1, nodesPerDataCenter: 3, servers: 1, demo: false },
    Date.UTC(2026, 0, 1),
  );
  const { cache } = cluster.core;
  const image = 'berth.local/default/web:1';
  const node = cache.of(resources.nodes).list()[0] ?? expect.unreachable();
  const namespaceUid = cache.of(resources.namespaces).get('default')?.metadata.uid ?? '';
  const record = withImage(undefined, { image, architecture: architectureOf(node), contentId: '0', namespaceUid });
  await applyAll(cluster, 'default', [withCopy(record, node.metadata.name), deployment('web', 1, { image })]);
  await cluster.world.runFor(60_000);
  const holders = cache.of(resources.loadedImages).list()[0]?.copies?.nodes ?? [];
  expect(holders).toHaveLength(2);
  const state = await stateOf(cluster);
  expect(await writesAtRest(state)).toEqual([]);
  const failures = async (steps: readonly object[]): Promise<string> => {
    const { findings = [] } = (await plan(state, { namespace: 'default', steps })).runs[0] ?? {};
    return findings.flatMap(({ message, severity }) => (severity === 'failure' ? message : [])).join('\n');
  };
  const losses = holders.map((name) => ({ lose: { node: name } }));
  expect(await failures(losses)).toContain(`no reachable node can supply the image ${image}`);
  expect(await failures(losses.flatMap((loss) => [loss, { wait: '1m' }]))).toBe('');
});

test.each([
  [['web:1'], ['ImageMissing']],
  [['web:1', 'web@sha256:0'], []],
])('with the shared image %j on one of two nodes, the status has %j, and a plan agrees', async (names, codes) => {
  const topology = { dataCenters: 1, nodesPerDataCenter: 2, servers: 1, demo: false };
  await using cluster = await openSimulatedCluster(topology, Date.UTC(2026, 0, 1));
  const {
    core: { cache, registry },
    world,
  } = cluster;
  await applyAll(cluster, 'default', [deployment('web', 1, { image: 'web:1' })]);
  await world.runFor(30_000);
  const name = cache.of(resources.pods).list('default')[0]?.spec.nodeName ?? '';
  await world.run(
    registry.modify(
      resources.nodes,
      { name },
      'status',
      (node) => ({ ...node, status: { ...node.status, images: [{ names }] } }),
      modelContext,
    ),
  );
  await world.runFor(60_000);
  const { problems } = clusterHealth(
    (kind) => cache.of(kind).list(),
    { servers: [], problems: [] },
    world.clock.wallMs(),
  );
  expect(problems.map(({ code }) => code)).toEqual(codes);
  const { runs } = await plan(await stateOf(cluster), { namespace: 'default', steps: [{ lose: { node: name } }] });
  expect(JSON.stringify(runs[0]?.findings).includes('the image web:1 is not on the node')).toBe(codes.length > 0);
});
