// `npm test` runs this file whatever its duration (`vitest.config.ts`), so keep it short.
import type { Pod } from '@berth/api';
import { expect, test } from 'vitest';
import { openCluster } from './cluster-fixture.ts';
import { runCommand } from './data/data-cluster.ts';
import { fakeNodes } from './fake-nodes.ts';

test('a stack is deployed, updated and rolled back on a real server', async () => {
  await using cluster = await openCluster();
  using _nodes = fakeNodes(cluster, 'shop', () => 'healthy');
  const berth = (line: string): Promise<string> => runCommand(`berth ${line}`, cluster.kubeconfig);
  const deploy = async (image: string): Promise<string> => {
    const file = await cluster.file(
      'compose.yaml',
      `services: {web: {image: "${image}", healthcheck: {test: "true"}}}`,
    );
    return await berth(`stack deploy shop -c ${file}`);
  };
  const images = async () => {
    const { items } = await cluster.client.json<{ items: Pod[] }>({ path: '/api/v1/namespaces/shop/pods' });
    return items.map(({ spec }) => spec.containers[0]?.image);
  };

  expect(await deploy('web:1')).toMatch(/exit 0$/);
  await expect.poll(images).toEqual(['web:1']);
  expect(await deploy('web:2')).toMatch(/exit 0$/);
  await expect.poll(images).toEqual(['web:2']);
  expect(await berth('stack rollback shop --yes')).toMatch(/exit 0$/);
  await expect.poll(images).toEqual(['web:1']);
});
