import { resources } from '@berth/api';
import { proxyStatusAnnotation } from '@berth/api/ingress';
import { type PolicySectionEntry, policySection, proxyPeer } from '@berth/api/network-policy';
import type { AdmissionRequest } from '@berth/registry';
import { expect, test } from 'vitest';
import type { ScriptedAgent } from '../../../../test/support/control-plane/scripted-agent.ts';
import { PolicyProvider } from '../../src/policy/policy-provider.ts';
import { PolicyWarnings } from '../../src/policy/policy-warnings.ts';
import { type GatewayFixture, openGatewayFixture } from './gateway-fixture.ts';
import { pod } from './session-objects.ts';

async function openFixture(mode: string): Promise<GatewayFixture> {
  const fixture = await openGatewayFixture({ sections: [({ cache }) => new PolicyProvider(cache)] });
  const data = { overlay: 'on', policies: mode, ingress: 'on' };
  await fixture.registry.put({ resource: 'configmaps', namespace: 'kube-system', name: 'berth-network' }, { data });
  for (const number of [1, 2]) await putNode(fixture, number);
  return fixture;
}

function putNode(fixture: GatewayFixture, number: number, metadata: object = {}): Promise<unknown> {
  const node = { kind: 'Node', apiVersion: 'v1', metadata, spec: { podCIDR: `10.244.${number}.0/24` } };
  return fixture.registry.put({ resource: 'nodes', name: `n${number}` }, node);
}

function putPod(fixture: GatewayFixture, name: string, nodeName: string, status: object = {}): Promise<unknown> {
  const object = { ...pod(nodeName, {}, { labels: { app: name.replace(/-\d$/, '') } }), status };
  return fixture.registry.put({ resource: 'pods', namespace: 'default', name }, object);
}

function isolateDb(
  fixture: GatewayFixture,
  peer: object = { podSelector: { matchLabels: { app: 'web' } } },
): Promise<unknown> {
  const spec = { podSelector: { matchLabels: { app: 'db' } }, policyTypes: ['Ingress'], ingress: [{ from: [peer] }] };
  return fixture.registry.put(
    { resource: resources.networkPolicies.resource, namespace: 'default', name: 'db' },
    { spec },
  );
}

async function connect(fixture: GatewayFixture, nodeName: string): Promise<ScriptedAgent> {
  const agent = await fixture.agent(nodeName);
  agent.hello({ features: { sections: [policySection.name] } });
  agent.keepAlive();
  await agent.next('synced');
  return agent;
}

function entriesOf({ received }: ScriptedAgent): readonly PolicySectionEntry[] {
  const entries = new Map<string, PolicySectionEntry>();
  for (const message of received) {
    if (message.$case !== 'section') continue;
    for (const key of message.value.removedKeys) entries.delete(key);
    for (const { key, json } of message.value.entries) entries.set(key, JSON.parse(json));
  }
  return [...entries.values()];
}

const peersOf = (agent: ScriptedAgent) =>
  entriesOf(agent).flatMap((entry) => (entry.kind === 'peers' ? entry.addresses : []));

test('pods cause no updates without policies, and the first policy arrives before a later pod', async () => {
  await using fixture = await openFixture('enforce');
  const agent = await connect(fixture, 'n1');
  await putPod(fixture, 'web', 'n1');
  await agent.next('pod');
  expect(entriesOf(agent)).toEqual([]);
  const before = agent.received.length;
  await Promise.all([isolateDb(fixture), putPod(fixture, 'db', 'n1')]);
  await agent.next('pod');
  expect(agent.received.slice(before).find(({ $case }) => $case === 'section' || $case === 'pod')?.$case).toBe(
    'section',
  );
});

test('only nodes with isolated pods receive rules and peers, which follow the pods', async () => {
  await using fixture = await openFixture('enforce');
  await isolateDb(fixture);
  await putPod(fixture, 'db', 'n1');
  const [n1, n2] = [await connect(fixture, 'n1'), await connect(fixture, 'n2')];
  await putPod(fixture, 'web-1', 'n2', { podIP: '10.244.2.2' });
  // A node cannot claim an address outside its pod CIDR.
  await putPod(fixture, 'web-2', 'n2', { podIP: '10.244.1.9' });
  await putPod(fixture, 'web-3', 'n2', { podIP: '10.244.2.3' });
  await expect.poll(() => peersOf(n1)).toEqual(['10.244.2.2', '10.244.2.3']);
  await putPod(fixture, 'web-1', 'n2', { podIP: '10.244.2.2', phase: 'Succeeded' });
  await expect.poll(() => peersOf(n1)).toEqual(['10.244.2.3']);
  await expect.poll(() => entriesOf(n2).map(({ kind }) => kind)).toEqual(['mode', 'pod', 'pod']);
});

test('the ingress proxy is a peer in kube-system while a node runs it', async () => {
  await using fixture = await openFixture('enforce');
  await fixture.registry.put({ resource: 'namespaces', name: 'kube-system' }, {});
  await isolateDb(fixture, { namespaceSelector: {}, podSelector: { matchLabels: proxyPeer.labels } });
  await putPod(fixture, 'db', 'n1');
  const n1 = await connect(fixture, 'n1');
  expect(peersOf(n1)).toEqual([]);
  const status = JSON.stringify({ state: 'ready', ports: [], challenges: [] });
  await putNode(fixture, 2, { annotations: { [proxyStatusAnnotation]: status } });
  await expect.poll(() => peersOf(n1)).toEqual(['10.244.2.254']);
});

test('the author of a policy is warned of audit mode', async () => {
  await using fixture = await openFixture('audit');
  const step = new PolicyWarnings(fixture.cache);
  const warnings = () => {
    const texts: string[] = [];
    step.admit({}, { context: { warn: (text: string) => texts.push(text) } } as unknown as AdmissionRequest);
    return texts;
  };
  await expect.poll(warnings).toEqual([expect.stringContaining('audit mode')]);
});
