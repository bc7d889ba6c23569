import { resources } from '@berth/api';
import { lastBackupTimeAnnotation } from '@berth/api/backup';
import { proxyNodeLabel } from '@berth/api/ingress';
import { expect, test } from 'vitest';
import { plan, stateOf } from '../../../test/support/fork/forked-state.ts';
import { modelContext } from '../../fork/src/fork/machines.ts';
import type { Fork } from '../../fork/src/forks.ts';
import { planLines } from '../src/plan/plan-text.ts';
import { survivalLines } from '../src/stack/survival-report.ts';
import { copyFor, deployedShop, patch, statementOf } from './surviving-stacks.ts';

const later = ['node-2', 'node-3'];
const standby = { 'berth.dev/standby-interval': '2m' };
const shopWith = (labels: object) => ({
  services: { db: { image: 'db:1', volumes: ['data:/data'] }, web: { image: 'web:1', depends_on: ['db'] } },
  volumes: { data: { labels } },
});

async function textOf(fork: Fork): Promise<string | undefined> {
  return survivalLines((await statementOf(fork, 'node-1')) ?? expect.unreachable())[1]?.trim();
}

test('a volume without a standby copy needs a backup, of which the age is stated', async () => {
  await using shop = await deployedShop(shopWith({}), 3, later);
  const start = 'node-1: needs a backup. db (needed by web): the volume data has no standby copy, and';
  expect(await textOf(shop)).toBe(`${start} there is no backup.`);
  const name = shop.core.cache.of(resources.persistentVolumeClaims).list('shop')[0]?.metadata.name;
  const annotations = { [lastBackupTimeAnnotation]: new Date(shop.world.clock.wallMs() - 36_001_000).toISOString() };
  await patch(shop, resources.persistentVolumeClaims, `shop/${name}`, { metadata: { annotations } });
  expect(await textOf(shop)).toBe(
    `${start.replace('needs a backup', 'needs a restore from its backup')} its last backup is 10h old.`,
  );
});

test('the loss of a failover is the interval, or the age of a stale copy, and a plan prints the same', async () => {
  await using shop = await deployedShop(shopWith(standby), 3, later);
  expect(await textOf(shop)).toContain('needs a backup. db (needed by web): the volume data has no complete standby');
  await copyFor(shop, 10);
  const text = await textOf(shop);
  expect(text).toBe(
    'node-1: needs a failover, and loses at most 2 minutes of writes. db (needed by web): the volume data has a standby copy on node-2. Then run "berth stack failover shop".',
  );
  const result = await plan(await stateOf(shop), { steps: [{ lose: { node: 'node-1' } }] });
  expect(planLines({ style: (_, plain) => plain }, result, 'test')).toContain(`  ${text}`);
  await shop.world.runFor(600_000);
  expect(await textOf(shop)).toMatch(/loses at least 11 minutes of writes\..*not being refreshed in time/);
  await copyFor(shop, 10, { isConsistent: false });
  expect(await textOf(shop)).toContain('the copy is not consistent');
});

test('a file that other servers may lack does not hide the failover', async () => {
  const { services, volumes } = shopWith(standby);
  const web = { image: 'web:1', volumes: ['/srv/web.conf:/web.conf:ro'] };
  await using shop = await deployedShop({ services: { ...services, web }, volumes }, 3, later);
  await copyFor(shop, 10);
  expect(await textOf(shop)).toMatch(
    /may stay down, and loses at most 2 minutes.*web.conf\. It needs a failover in any case, for db.*stack failover shop/,
  );
});

test('an image that only the lost node has keeps a service down', async () => {
  await using shop = await deployedShop({ services: { web: { image: 'web:1' } } }, 3, later);
  expect(await textOf(shop)).toBe('node-1: returns by itself. web: it starts on another server.');
  const value = { status: { images: [{ names: ['web:1'] }] } };
  await shop.world.run(
    shop.core.registry.patch(resources.nodes, { name: 'node-1' }, 'status', { type: 'merge', value }, modelContext),
  );
  expect(await textOf(shop)).toContain('stays down. web: the image web:1 is not on the node');
});

test('with two servers, no failover can run', async () => {
  await using shop = await deployedShop(shopWith(standby), 2, ['node-2']);
  await copyFor(shop, 10);
  expect(await textOf(shop)).toContain('stays down. db (needed by web): the cluster loses its quorum');
});

test('a plan of a user who may not list the nodes claims nothing', async () => {
  await using shop = await deployedShop(shopWith({}), 3, later);
  const state = { ...shop.state, source: { ...shop.state.source, placement: 'none' } } as const;
  expect(await textOf({ ...shop, state })).toContain('Note: the outcome is not known');
});

const reserving = (cpus: string, constraints: readonly string[] = []) => ({
  resources: { reservations: { cpus } },
  placement: { constraints },
});

test('a replacement takes the capacity that a failover needs', async () => {
  const services = {
    db: { image: 'db:1', volumes: ['data:/data'], deploy: reserving('2') },
    web: { image: 'web:1', deploy: reserving('1.5', ['node.hostname != node-3']) },
    other: { image: 'other:1', deploy: reserving('1', ['node.hostname == node-2']) },
  };
  await using shop = await deployedShop({ ...shopWith(standby), services }, 3, later);
  await copyFor(shop, 10);
  expect(await textOf(shop)).toContain('db: the volume data cannot fail over: node node-2 has too little free cpu');
});

test('a replacement waits for a dependency that keeps too few replicas', async () => {
  const services = {
    api: { image: 'api:1', deploy: { ...reserving('1', ['node.hostname != node-3']), replicas: 3 } },
    web: { image: 'web:1', depends_on: { api: { condition: 'service_healthy' } } },
    other: { image: 'other:1', deploy: reserving('2.5', ['node.hostname == node-2']) },
  };
  const api = { ...services.api, healthcheck: { test: 'true' } };
  await using shop = await deployedShop({ services: { ...services, api } }, 3, later);
  expect(await textOf(shop)).toContain('stays down. web: it waits for api, which would have 1 of 3 replicas');
});

test('a sleeping service needs another node, and its host name another proxy', async () => {
  const web = { image: 'web:1', expose: [80], 'x-berth-host': 'shop.test', 'x-berth-autoscale': { min: 0 } };
  await using shop = await deployedShop({ services: { web } }, 3, later);
  await patch(shop, resources.deployments, 'shop/web', { spec: { replicas: 0 } });
  await shop.world.runFor(5_000);
  expect(await statementOf(shop, 'node-1')).toBeUndefined();
  await patch(shop, resources.nodes, 'node-1', { metadata: { labels: { [proxyNodeLabel]: 'true' } } });
  expect(await textOf(shop)).toContain('stays down. no other server accepts the requests');
  for (const name of later) await patch(shop, resources.nodes, name, { spec: { unschedulable: true } });
  expect(await textOf(shop)).toContain('stays down. web: it sleeps, and can wake on no other server');
});
