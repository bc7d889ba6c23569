import type { Container } from '@berth/api';
import { expect, test } from 'vitest';
import { aPod, FakeNode } from '../support/fake-node.ts';
import { conditionsOf, container } from '../support/pod-status-helpers.ts';

const rule = (action: string, operator: string, ...values: number[]) => ({ action, exitCodes: { operator, values } });
const named = (name: string, restartPolicy: string, ...restartPolicyRules: ReturnType<typeof rule>[]): Container => ({
  name,
  image: 'web',
  restartPolicy,
  restartPolicyRules,
});
const restartAll = rule('RestartAllContainers', 'NotIn', 0);

async function exit(node: FakeNode, name: string, code: number): Promise<void> {
  node.engine.end(node.idOf(aPod(), name), code);
  await node.world.advance(10);
}

test.each([
  ['Always', named('web', 'Never'), 1, 'Failed'],
  ['Always', named('web', 'OnFailure'), 0, 'Succeeded'],
  ['Never', named('web', 'OnFailure'), 1, 'Running'],
  ['Never', named('web', 'Always'), 0, 'Running'],
  ['Never', named('web', 'Never', rule('Restart', 'In', 42), restartAll), 42, 'Running'],
  ['Never', named('web', 'Never', rule('Restart', 'In', 42)), 1, 'Failed'],
  ['Never', named('web', 'Never', rule('Restart', 'NotIn', 42)), 0, 'Running'],
])('under the policy %s, %j exits with %i and the pod is %s', async (restartPolicy, web, code, phase) => {
  await using node = new FakeNode();
  await node.run(aPod({ restartPolicy, containers: [web] }));
  await exit(node, 'web', code);
  expect([node.status('web-1').phase, container(node).restartCount]).toEqual([phase, Number(phase === 'Running')]);
  expect(conditionsOf(node)).not.toHaveProperty('AllContainersRestarting');
});

test('an init container with the policy Never fails a pod that always restarts', async () => {
  await using node = new FakeNode();
  await node.run(aPod({ initContainers: [named('init', 'Never')] }));
  await exit(node, 'init', 1);
  expect(node.status('web-1').phase).toBe('Failed');
});

const pod = aPod({
  restartPolicy: 'Never',
  initContainers: [named('init', 'Never'), named('side', 'Always', restartAll)],
  containers: [named('web', 'Never', restartAll), named('other', 'Never')],
});

test.each([
  ['web', false],
  ['web', true],
  ['side', true],
])('%s restarts all containers in order, with back-off (new agent at each step: %s)', async (cause, restartsAgent) => {
  await using node = new FakeNode();
  const states = () =>
    ['init', 'side', 'web', 'other'].map(
      (name) => `${Object.keys(container(node, name).state ?? {})} ${container(node, name).restartCount}`,
    );
  const step = async (name: string, code: number) => {
    if (!restartsAgent) return await exit(node, name, code);
    const id = node.idOf(pod, name);
    await node.kill();
    node.engine.end(id, code);
    await node.run({ ...pod, status: node.status('web-1') });
  };
  await node.run(pod);
  const sandbox = node.idOf(pod, 'sandbox');
  await step('init', 0);
  await step(cause, 1);
  expect(states()).toEqual(['running 1', 'waiting 0', 'waiting 0', 'waiting 0']);
  expect(node.status('web-1').phase).toBe('Running');
  await step('init', 0);
  expect(states()).toEqual(['terminated 1', 'running 1', 'running 1', 'running 1']);

  await step('other', 0);
  await step(cause, 1);
  await node.world.advance(9000);
  expect(conditionsOf(node)).toMatchObject({ AllContainersRestarting: 'True', Ready: 'False' });
  await node.world.advance(1000);
  await step('init', 0);
  expect(states()).toEqual(['terminated 2', 'running 2', 'running 2', 'running 2']);
  expect(conditionsOf(node)).toMatchObject({ AllContainersRestarting: 'False', Ready: 'True' });
  expect(node.idOf(pod, 'sandbox')).toBe(sandbox);
});

test('a sidecar that exits after the pod has succeeded restarts nothing, even if the success was not reported', async () => {
  await using node = new FakeNode();
  await node.run(pod);
  await exit(node, 'init', 0);
  await node.kill();
  for (const name of ['web', 'other', 'side']) await exit(node, name, name === 'side' ? 143 : 0);
  await node.run({ ...pod, status: node.status('web-1') });
  expect(node.status('web-1').phase).toBe('Succeeded');
});
