import { formatTime, type Pod, type PodCondition, type PodStatus } from '@berth/api';
import { afterAll, expect, test } from 'vitest';
import { VirtualCluster } from '../../../test/support/commands/virtual-cluster.ts';
import { showStack } from '../src/stack/stack-tables.ts';
import { fakeNodes } from './fake-nodes.ts';
import { stackCommands } from './stack-commands.ts';

const cluster = await VirtualCluster.open();
afterAll(() => cluster[Symbol.asyncDispose]());
const user = cluster.contextOf();
const commands = stackCommands(cluster, user);

/** The result of `stack ps` for a ready service whose agent then reports the changed status. */
async function shownWith(stack: string, change: (status: PodStatus) => PodStatus) {
  using _nodes = fakeNodes(cluster.background, stack, () => 'healthy');
  await commands.deployed(stack, 'services: {db: {image: a, restart: always, healthcheck: {test: "true"}}}');
  const path = `/api/v1/namespaces/${stack}/pods`;
  const [pod] = (await cluster.client.json<{ items: Pod[] }>({ path })).items;
  const body = { status: change(pod?.status ?? {}) };
  const request = { method: 'PATCH', contentType: 'application/merge-patch+json', body } as const;
  await cluster.client.json({ path: `${path}/${pod?.metadata.name}/status`, ...request });
  user.terminal.take();
  const code = await showStack(commands.contextOf(stack));
  const { err, out } = user.terminal.take();
  return { code, text: [...out, ...err].join('\n') };
}

test('a frozen service is shown as paused, although its replica is ready', async () => {
  const frozen = {
    type: 'berth.dev/ResumeFailed',
    status: 'True',
    reason: 'Frozen',
    message: 'container db is frozen',
  };
  const { code, text } = await shownWith('frozen', ({ conditions = [] }) => ({ conditions: [...conditions, frozen] }));
  expect(code).toBe(1);
  expect(text).toMatch(/^db +paused .*^Warning: db: pod \S+ is paused on node .*: container db is frozen/ms);
});

const withConditions = (status: PodStatus, ...added: readonly PodCondition[]): PodStatus => ({
  conditions: [...(status.conditions ?? []).filter(({ type }) => type !== 'Ready'), ...added],
});

test('an unhealthy database is shown with the output of its check and a remedy', async () => {
  const unhealthy = { type: 'docker.berth.dev/Unhealthy', status: 'True', reason: 'Database', message: 'no response' };
  const { code, text } = await shownWith('slow', (status) => withConditions(status, unhealthy));
  expect(code).toBe(1);
  expect(text).toMatch(/^db +unhealthy .*is unhealthy: no response.* run "berth stack restart slow db"/ms);
});

test('a service that Berth has restarted is ready, with a warning that names the cause', async () => {
  const message = 'Berth stopped the container, because its health check kept failing: no response';
  const finishedAt = formatTime(user.world.clock.wallMs());
  const lastState = { terminated: { exitCode: 137, reason: 'KilledByBerth', message, finishedAt } };
  const { code, text } = await shownWith('killed', ({ containerStatuses = [] }) => ({
    containerStatuses: containerStatuses.map((each) => ({ ...each, lastState, restartCount: 1 })),
  }));
  expect(code).toBe(0);
  expect(text).toMatch(/^db +ready .*^Warning: db: .*Berth stopped container db, because its health check/ms);
});
