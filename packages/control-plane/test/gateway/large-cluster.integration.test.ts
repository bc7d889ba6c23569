import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { type GatewayFixture, openGatewayFixture } from './gateway-fixture.ts';
import { pod } from './session-objects.ts';

async function openLargeCluster(options: { removal?: () => string | undefined } = {}): Promise<GatewayFixture> {
  const fixture = await openGatewayFixture(options);
  const node = { kind: 'Node', apiVersion: 'v1', metadata: {}, spec: {} };
  for (let at = 1; at <= 301; at++) await fixture.registry.put({ resource: 'nodes', name: `n${at}` }, node);
  await fixture.settled('nodes', 'n301', (object) => object !== undefined);
  return fixture;
}

test('the agents of a large cluster learn their heartbeat factor first, and all get their state when they arrive at once', async () => {
  await using fixture = await openLargeCluster();
  const names = ['n1', 'n2', 'n3'];
  for (const name of names) await fixture.registry.put({ resource: 'pods', namespace: 'default', name }, pod(name));
  await fixture.settled('pods', 'default/n3', (object) => object !== undefined);

  const agents = await Promise.all(names.map((name) => fixture.agent(name)));
  for (const agent of agents) agent.hello();
  for (const agent of agents) {
    await agent.next('synced');
    const [welcome, , factor] = agent.received;
    expect([welcome?.$case, factor]).toEqual([
      'welcome',
      { $case: 'heartbeatAck', value: { sequence: 0, intervalFactor: 2 } },
    ]);
    expect(agent.received.slice(-3).map(({ $case }) => $case)).toEqual(['network', 'pod', 'synced']);
  }
});

test('an agent whose heartbeats wait behind its reports still hears from the server', async () => {
  await using fixture = await openLargeCluster();
  const agent = await fixture.agent('n1');
  agent.hello();
  await agent.next('synced');
  using _reporting = realWorld.timers.every(50, () => agent.send({ $case: 'barrier', value: { revision: 1 } }));
  expect(await agent.next('heartbeatAck')).toEqual({ sequence: 0, intervalFactor: 2 });
});

test('a server of a large cluster sends its agents away one after another', async () => {
  let removal: string | undefined;
  await using fixture = await openLargeCluster({ removal: () => removal });
  const [first, second] = [await fixture.agent('n1'), await fixture.agent('n2')];
  for (const agent of [first, second]) {
    agent.hello();
    await agent.next('synced');
  }
  removal = 'the server was removed';
  await first.next('goodbye');
  await second.roundTrip();
  expect(second.received.filter(({ $case }) => $case === 'goodbye')).toEqual([]);
  expect(await second.next('goodbye')).toEqual({ reason: removal });
});

test('the leader learns when the agent of a large cluster has its state', async () => {
  await using fixture = await openLargeCluster();
  const states: (true | undefined)[] = [];
  fixture.gateway.onSession(({ isSyncing }) => void states.push(isSyncing));
  const agent = await fixture.agent('n1');
  agent.hello();
  await agent.next('synced');
  await agent.roundTrip();
  expect(states).toEqual([true, undefined]);
});
