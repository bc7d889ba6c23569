import type { Deployment } from '@berth/api';
import { realWorld } from '@berth/world';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { get } from '../src/commands/get.ts';
import { deploy } from '../src/stack/deploy.ts';
import { showChanges } from '../src/stack/stack-changes.ts';
import type { StackContext } from '../src/stack/stack-context.ts';
import { readStack } from '../src/stack/stack-project.ts';
import { removeStack } from '../src/stack/stack-removal.ts';
import { scaleStack } from '../src/stack/stack-scaling.ts';
import { showStack } from '../src/stack/stack-tables.ts';
import { type ClusterFixture, openCluster, recordingTerminal } from './cluster-fixture.ts';
import { fakeNodes } from './fake-nodes.ts';

let cluster: ClusterFixture;
const terminal = recordingTerminal();
beforeAll(async () => {
  cluster = await openCluster();
});
afterAll(() => cluster[Symbol.asyncDispose]());

const waiting = { wait: true, timeoutSeconds: 60 };
const contextOf = (stack: string): StackContext => ({
  client: cluster.client,
  terminal,
  world: realWorld,
  stack,
  namespace: stack,
});

async function read(stack: string, keys: string) {
  const content = `services: {web: {image: a, x-berth-host: ${stack}.test, healthcheck: {test: "true"}, ${keys}}}`;
  const flags = { composeFile: [await cluster.file(`${stack}.yaml`, content)], profile: [] };
  const project = await readStack(stack, flags, terminal, { hasLocalNodes: true });
  if (project === undefined) throw new Error(terminal.take().err.join('\n'));
  return project;
}

async function deployed(stack: string, keys: string): Promise<number> {
  return deploy(contextOf(stack), await read(stack, keys), { dryRun: false, push: false, ...waiting });
}

async function replicasOf(stack: string): Promise<number | undefined> {
  const path = `/apis/apps/v1/namespaces/${stack}/deployments/web`;
  return (await cluster.client.json<Deployment>({ path })).spec.replicas;
}

async function autoscalersOf(stack: string): Promise<number> {
  const path = `/apis/autoscaling/v2/namespaces/${stack}/horizontalpodautoscalers`;
  return (await cluster.client.json<{ items: unknown[] }>({ path })).items.length;
}

test('a repeated deploy succeeds while the service sleeps, and a changed one runs it', async () => {
  await using _nodes = fakeNodes(cluster.client, 'sleepy', () => 'healthy');
  const keys = 'x-berth-autoscale: {min: 0}';
  expect(await deployed('sleepy', keys)).toBe(0);
  await scaleStack(contextOf('sleepy'), ['web=0'], waiting);
  expect([await deployed('sleepy', keys), await replicasOf('sleepy')]).toEqual([0, 0]);
  expect(await showChanges(contextOf('sleepy'), await read('sleepy', keys))).toBe(0);
  terminal.take();
  expect(await showStack(contextOf('sleepy'))).toBe(0);
  await get(cluster.client, terminal, ['deployments'], { namespace: 'sleepy' });
  expect(terminal.take().out.join('\n')).toMatch(/web +ready +Sleeping.*web +Sleeping +0/s);
  expect([await deployed('sleepy', `${keys}, command: new`), await replicasOf('sleepy')]).toEqual([0, 1]);
  expect(terminal.take().out.join('\n')).toContain('1/1 ready');
  await removeStack(contextOf('sleepy'), { volumes: false });
  expect(await autoscalersOf('sleepy')).toBe(0);
});

test('the replicas are handed over to the autoscaler and back, and a deploy starts a stopped service', async () => {
  await using _nodes = fakeNodes(cluster.client, 'busy', () => 'healthy');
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
