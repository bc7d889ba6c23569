import { resources, type Section } from '@berth/api';
import { FakeWorld } from '@berth/testing';
import { pino } from 'pino';
import { expect, test } from 'vitest';
import type { ScriptedAgent } from '../../../../test/support/control-plane/scripted-agent.ts';
import type { AgentSession } from '../../src/gateway/agent-session.ts';
import { NodeFeeds } from '../../src/gateway/node-feeds.ts';
import type { OpenSectionProvider } from '../../src/sections/section-provider.ts';
import { type GatewayFixture, openGatewayFixture } from './gateway-fixture.ts';
import { putConfig } from './session-objects.ts';

const section: Section<unknown, { readonly count: number }> = { name: 'test' };

/** One entry for each ConfigMap. */
const configMapSection: OpenSectionProvider = ({ cache }) => ({
  section,
  directsTraffic: true,
  concerns: ({ resource }) => resource === 'configmaps',
  build() {
    const entries = new Map(
      cache
        .of(resources.configMaps)
        .list()
        .map(({ data, metadata }) => [metadata.name, data]),
    );
    return () => entries;
  },
});

async function connect(fixture: GatewayFixture, nodeName: string): Promise<ScriptedAgent> {
  const agent = await fixture.agent(nodeName);
  agent.hello({ features: { sections: [section.name, 'from-a-later-release'] } });
  await agent.next('synced');
  return agent;
}

async function putService(fixture: GatewayFixture, name: string, port: number): Promise<void> {
  const spec = { clusterIP: 'None', ports: [{ port }] };
  await fixture.registry.put(
    { resource: 'services', namespace: 'default', name },
    { apiVersion: 'v1', kind: 'Service', spec },
  );
}

test('a section is sent whole once and then as differences, and only to agents that ask for it', async () => {
  await using fixture = await openGatewayFixture({ sections: [configMapSection] });
  await putConfig(fixture, 'configmaps', 'a', { data: { value: '1' } });
  const old = await fixture.agent('old');
  old.hello();
  const agent = await connect(fixture, 'n1');
  const first = agent.received.find(({ $case }) => $case === 'section')?.value;
  expect(first).toMatchObject({ complete: true, entries: [{ key: 'a', json: '{"value":"1"}' }] });

  await putConfig(fixture, 'configmaps', 'b', { data: {} });
  expect(await agent.next('section')).toMatchObject({ complete: false, entries: [{ key: 'b' }], removedKeys: [] });
  await old.roundTrip();
  expect(old.received.filter(({ $case }) => $case === 'section')).toEqual([]);
});

test('a section that is larger than a message may be arrives whole', async () => {
  await using fixture = await openGatewayFixture({ sections: [configMapSection] });
  for (const name of 'abcdef') await putConfig(fixture, 'configmaps', name, { data: { text: 'x'.repeat(900_000) } });
  const { received } = await connect(fixture, 'n1');
  const parts = received.flatMap((message) => (message.$case === 'section' ? [message.value] : []));
  expect(parts.map(({ entries }) => entries.length)).toEqual([6]);
});

test('a barrier passes only when the nodes of all servers have applied the table and the section', async () => {
  const addresses: string[] = [];
  await using first = await openGatewayFixture({ sections: [configMapSection], others: () => addresses });
  await using second = await openGatewayFixture({
    name: 's2',
    sections: [configMapSection],
    store: first.store,
    ca: first.ca,
  });
  addresses.push(second.address);
  const [asking, remote] = [await connect(first, 'n1'), await connect(second, 'n2')];
  await putConfig(first, 'configmaps', 'route', { data: {} });
  await putService(first, 'web', 80);
  const { revision } = first.store.status();
  const applyTable = (agent: ScriptedAgent): void =>
    agent.send({ $case: 'sectionApplied', value: { name: 'network', version: Number.MAX_SAFE_INTEGER } });
  const applySection = async (agent: ScriptedAgent): Promise<void> => {
    const { name, version } = await agent.next('section');
    agent.send({ $case: 'sectionApplied', value: { name, version } });
  };

  asking.send({ $case: 'barrier', value: { revision } });
  await applySection(asking);
  for (const agent of [asking, remote]) applyTable(agent);
  for (const agent of [asking, remote, remote, asking]) await agent.roundTrip();
  expect(asking.received.filter(({ $case }) => $case === 'barrier')).toEqual([]);
  await applySection(remote);
  expect(await asking.next('barrier')).toEqual({ revision });
});

test("a node's report reaches the other servers, unless it is invalid or for an unknown section", async () => {
  const addresses: string[] = [];
  await using first = await openGatewayFixture({ sections: [configMapSection], others: () => addresses });
  await using second = await openGatewayFixture({ name: 's2', store: first.store, ca: first.ca });
  addresses.push(second.address);
  const agent = await connect(first, 'n1');
  for (const [name, json] of [
    ['unknown', '{}'],
    ['test', '{"count":3}'],
    ['test', '{"count":'],
  ] as const)
    agent.send({ $case: 'sectionReport', value: { name, json } });
  await expect.poll(() => second.gateway.feeds.reports.get(section, 'n1')?.report).toEqual({ count: 3 });
  expect(first.gateway.feeds.reports.all({ name: 'unknown' }).size).toBe(0);
});

test('a report expires when the agent is replaced by an earlier one that lacks the section', async () => {
  const [world, log] = [new FakeWorld(), pino({ level: 'silent' })];
  await using fixture = await openGatewayFixture();
  const sessions = new Map<string, AgentSession>();
  using feeds = new NodeFeeds({ cache: fixture.cache, world, log, sections: [configMapSection] }, sessions);
  for (const [nodeName, sections] of Object.entries({ current: [section.name], earlier: [] })) {
    sessions.set(nodeName, { sections: feeds.forSession({ features: { sections } } as never) } as AgentSession);
    feeds.reports.put({ nodeName, section: section.name, json: '{}' });
  }
  await world.advance(60_000);
  expect([...feeds.reports.all(section).keys()]).toEqual(['current']);
});
