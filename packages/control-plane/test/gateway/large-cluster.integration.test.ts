import { expect, test } from 'vitest';
import { openGatewayFixture } from './gateway-fixture.ts';
import { pod } from './session-objects.ts';

test('the agents of a large cluster learn their heartbeat factor first, and all get their state when they arrive at once', async () => {
  await using fixture = await openGatewayFixture();
  const node = { kind: 'Node', apiVersion: 'v1', metadata: {}, spec: {} };
  for (let at = 1; at <= 301; at++) await fixture.registry.put({ resource: 'nodes', name: `n${at}` }, node);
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
    expect(agent.received.slice(-3).map(({ $case }) => $case)).toEqual(['pod', 'network', 'synced']);
  }
});
