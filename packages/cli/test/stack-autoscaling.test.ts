import type { Deployment } from '@berth/api';
import { afterAll, expect, test } from 'vitest';
import { VirtualCluster } from '../../../test/support/commands/virtual-cluster.ts';
import { get } from '../src/commands/get.ts';
import { showChanges } from '../src/stack/stack-changes.ts';
import { removeStack } from '../src/stack/stack-removal.ts';
import { scaleStack } from '../src/stack/stack-scaling.ts';
import { showStack } from '../src/stack/stack-tables.ts';
import { fakeNodes } from './fake-nodes.ts';
import { stackCommands } from './stack-commands.ts';

const cluster = await VirtualCluster.open();
afterAll(() => cluster[Symbol.asyncDispose]());
const user = cluster.contextOf();
const { terminal } = user;
const commands = stackCommands(cluster, user);
const { contextOf } = commands;
const waiting = { wait: true, timeoutSeconds: 60 };
const fileOf = (stack: string, keys: string) =>
  `services: {web: {image: a, x-berth-host: ${stack}.test, healthcheck: {test: "true"}, ${keys}}}`;
const read = (stack: string, keys: string) => commands.read(stack, fileOf(stack, keys));
const deployed = async (stack: string, keys: string) => (await commands.deployed(stack, fileOf(stack, keys))).code;

async function replicasOf(stack: string): Promise<number | undefined> {
  const path = `/apis/apps/v1/namespaces/${stack}/deployments/web`;
  return (await cluster.client.json<Deployment>({ path })).spec.replicas;
}

async function autoscalersOf(stack: string): Promise<number> {
  const path = `/apis/autoscaling/v2/namespaces/${stack}/horizontalpodautoscalers`;
  return (await cluster.client.json<{ items: unknown[] }>({ path })).items.length;
}

test('a repeated deploy succeeds while the service sleeps, and a changed one runs it', async () => {
  await using _nodes = fakeNodes(cluster.background, 'sleepy', () => 'healthy');
  const keys = 'x-berth-autoscale: {min: 0}';
  expect(await deployed('sleepy', keys)).toBe(0);
  await scaleStack(contextOf('sleepy'), ['web=0'], waiting);
  expect([await deployed('sleepy', keys), await replicasOf('sleepy')]).toEqual([0, 0]);
  expect(await showChanges(contextOf('sleepy'), await read('sleepy', keys))).toBe(0);
  terminal.take();
  expect(await showStack(contextOf('sleepy'))).toBe(0);
  await get(cluster.client, terminal, ['deployments'], { namespace: 'sleepy' });
  expect(terminal.take().out.join('\n')).toMatch(/web +ready +Sleeping.*web +Sleeping +0/s);
  const { code, out } = await commands.deployed('sleepy', fileOf('sleepy', `${keys}, command: new`));
  expect([code, await replicasOf('sleepy')]).toEqual([0, 1]);
  expect(out.join('\n')).toContain('1/1 ready');
  await removeStack(contextOf('sleepy'), { volumes: false });
  expect(await autoscalersOf('sleepy')).toBe(0);
});

test('the replicas are handed over to the autoscaler and back, and a deploy starts a stopped service', async () => {
  await using _nodes = fakeNodes(cluster.background, 'busy', () => 'healthy');
  const keys = 'x-berth-autoscale: {min: 2, max: 5, requests: 10}';
  const after = async (given: string) => [await deployed('busy', given), await replicasOf('busy')];
  expect(await after('scale: 4')).toEqual([0, 4]);
  expect([await after(keys), await after(keys)]).toEqual([
    [0, 4],
    [0, 4],
  ]);
  await scaleStack(contextOf('busy'), ['web=3'], waiting);
  expect(terminal.take().err).toContainEqual(expect.stringContaining('the autoscaler of web will change this number'));
  expect(await after(keys)).toEqual([0, 3]);
  await scaleStack(contextOf('busy'), ['web=0'], waiting);
  expect([await replicasOf('busy'), await after(keys)]).toEqual([0, [0, 2]]);
  expect([await after('scale: 1'), await autoscalersOf('busy')]).toEqual([[0, 1], 0]);
});
