import { architectureOf, resources, withCopy, withImage } from '@berth/api';
import { expect, test } from 'vitest';
import { applyAll, deployment, plan, stateOf, writesAtRest } from '../../../test/support/rehearsal/forked-state.ts';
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
