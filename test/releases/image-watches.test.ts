import { formatTime, resources } from '@berth/api';
import type { ImageWatch } from '@berth/api/stack';
import { expect, test } from 'vitest';
import { releaseWriteContext } from '../../packages/control-plane/src/stacks/release-admission.ts';
import { VirtualCluster } from '../support/commands/virtual-cluster.ts';

const dayMs = 86_400_000;

test('a watch is checked at once, on request, and when a check is due under a later leader', async () => {
  await using cluster = await VirtualCluster.open();
  const { client, core, world } = cluster;
  const path = '/apis/berth.dev/v1/namespaces/default/imagewatches';
  const statusAfter = async (delayMs: number) => {
    await world.runFor(delayMs);
    return core.cache.of(resources.imageWatches).list()[0]?.status;
  };
  await client.json({ method: 'POST', path, body: { metadata: { name: 'shop' }, spec: { checkId: 'first' } } });
  expect(await statusAfter(1_000)).toMatchObject({ checkId: 'first' });

  const body = { spec: { checkId: 'second' } };
  await client.json({ method: 'PATCH', path: `${path}/shop`, contentType: 'application/merge-patch+json', body });
  expect(await statusAfter(1_000)).toMatchObject({ checkId: 'second' });

  const checkedAt = formatTime(world.clock.wallMs() - dayMs + 20_000);
  const aged = (watch: ImageWatch): ImageWatch => ({ ...watch, status: { checkId: 'second', checkedAt } });
  const name = { namespace: 'default', name: 'shop' };
  await world.run(core.registry.modify(resources.imageWatches, name, 'status', aged, releaseWriteContext));
  await world.run(cluster.replaceLeader(1_000));
  expect(await statusAfter(5_000)).toMatchObject({ checkedAt });
  expect((await statusAfter(20_000))?.checkedAt).not.toBe(checkedAt);
});
