import { randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import {
  ApiClient,
  freePorts,
  inMemory,
  startTestServer,
  temporaryDirectory,
} from '../../../../test/support/control-plane/running-server.ts';
import { ScriptedAgent } from '../../../../test/support/control-plane/scripted-agent.ts';
import { joinCluster } from '../../src/join/join-client.ts';

const mergePatch = { method: 'PATCH', headers: { 'content-type': 'application/merge-patch+json' } };

/** The entries of a section after all updates that the agent has received. */
function sectionOf({ received }: ScriptedAgent, name: string): Record<string, unknown> {
  const entries = new Map<string, unknown>();
  for (const message of received) {
    if (message.$case !== 'section' || message.value.name !== name) continue;
    for (const key of message.value.removedKeys) entries.delete(key);
    for (const { key, json } of message.value.entries) entries.set(key, JSON.parse(json));
  }
  return Object.fromEntries(entries);
}

test("a server publishes the nodes' keys, the relays and the candidates for pool addresses", async () => {
  await using stack = new AsyncDisposableStack();
  const { path: dataDir } = stack.use(await temporaryDirectory());
  const ports = await freePorts(3);
  const server = stack.use(await startTestServer({ name: 's1', dataDir, ports, openStore: inMemory().openStore }));
  await server.ready();
  const admin = await ApiClient.admin(server);
  await admin.until('/api/v1/namespaces/kube-system/configmaps/berth-network', ({ status }) => status === 200);
  const join = async (name: string, zone: string, address: string, isBehindNat: boolean) => {
    const { body } = await admin.send('/berth/v1/tokens', { method: 'POST', body: { role: 'agent' } });
    const identity = await joinCluster({ url: server.url, token: body.token, name });
    const agent = stack.use(new ScriptedAgent(`127.0.0.1:${ports[1]}`, name, identity));
    const metadata = {
      name,
      labels: { 'topology.kubernetes.io/zone': zone },
      annotations: { 'berth.dev/version': '0.6.0' },
    };
    const status = { addresses: [{ type: 'InternalIP', address }] };
    agent.hello({ features: { sections: ['overlay', 'pool-addresses'] } }, { metadata, status });
    agent.keepAlive();
    const [mesh, client, relay] = [1, 2, 3].map(() => randomBytes(32).toString('base64'));
    const facts = {
      keys: { mesh, client, relay },
      isBehindNat,
      sharesNetwork: false,
      subnets: [address.replace(/\d+$/, '0/24')],
    };
    const report = (value: object) =>
      agent.send({ $case: 'sectionReport', value: { name: 'overlay', json: JSON.stringify(value) } });
    report({ ...facts, privateKey: 'not stored' });
    return { agent, facts, report, identity };
  };
  const office = await join('n1', 'office', '192.168.1.2', true);
  const n2 = await join('n2', 'a', '10.0.1.2', false);
  await join('n3', 'a', '10.0.1.3', false);
  await join('n4', 'b', '10.0.2.4', false);
  const overlay = () => sectionOf(office.agent, 'overlay');
  const relays = () => (overlay()['settings'] as { relays?: string[] } | undefined)?.relays?.toSorted();
  await expect.poll(relays).toEqual(['n2', 'n4']);
  await expect
    .poll(() => overlay()['node/n2'])
    .toEqual({
      ...{ name: 'n2', zone: 'a', family: 'IPv4', address: '10.0.1.2', podCidr: expect.any(String) },
      ...{ supportsOverlay: true, facts: n2.facts, createdAt: expect.any(String) },
    });

  n2.report({ ...n2.facts, keys: { ...n2.facts.keys, mesh: 'x endpoint 192.0.2.1:1' } });
  await n2.agent.roundTrip();
  await admin.send('/api/v1/nodes/n2', {
    ...mergePatch,
    body: { metadata: { annotations: { 'berth.dev/relay': 'false' } } },
  });
  await expect.poll(relays).toEqual(['n3', 'n4']);
  expect(overlay()['node/n2']).toMatchObject({ facts: n2.facts });
  expect((await new ApiClient(server.url, office.identity).get('/berth/v1/network')).status).toBe(403);
  expect((await admin.get('/berth/v1/network?node=missing')).status).toBe(404);

  const createPool = (lan: string) =>
    admin.send('/api/v1/namespaces/kube-system/configmaps', {
      method: 'POST',
      body: { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'berth-address-pools' }, data: { lan } },
    });
  expect(await createPool('addresses: [10.0.1.300]')).toMatchObject({ status: 422 });
  await createPool('addresses: [10.0.1.200]\ndefault: true');
  const service = {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 'web' },
    spec: { type: 'LoadBalancer', ports: [{ port: 80 }] },
  };
  await admin.send('/api/v1/namespaces/default/services', { method: 'POST', body: service });
  const candidates = () =>
    (sectionOf(office.agent, 'pool-addresses')['10.0.1.200'] as { candidates: { name: string }[] }).candidates;
  await expect
    .poll(() =>
      candidates()
        .map(({ name }) => name)
        .sort(),
    )
    .toEqual(['n2', 'n3']);
});
