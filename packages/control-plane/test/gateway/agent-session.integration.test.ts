import type { Node, Pod } from '@berth/api';
import type { agentV1 } from '@berth/wire';
import { status } from '@grpc/grpc-js';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { objectOf } from '../../../../test/support/control-plane/scripted-agent.ts';
import { generateKeyPair } from '../../src/pki/x509.ts';
import { type GatewayFixture, openGatewayFixture, serverAddress } from './gateway-fixture.ts';
import { pod, putConfig, web } from './session-objects.ts';

let fixture: GatewayFixture;
beforeEach(async () => {
  fixture = await openGatewayFixture();
});
afterEach(async () => {
  await fixture[Symbol.asyncDispose]();
});

describe('session start', () => {
  test('welcome, the node, the network, its pods with what they refer to, then synced', async () => {
    await putConfig(fixture, 'configmaps', 'settings', { data: { a: '1' } });
    await putConfig(fixture, 'secrets', 'password');
    await putConfig(fixture, 'secrets', 'of-somebody-else');
    await putConfig(fixture, 'serviceaccounts', 'default');
    const volumes = [{ name: 'v', secret: { secretName: 'password' } }];
    const containers = [{ name: 'c', image: 'i', envFrom: [{ configMapRef: { name: 'settings' } }] }];
    await fixture.registry.put(web, pod('n1', { volumes, containers }));
    await fixture.registry.put({ ...web, name: 'other' }, pod('n2'));
    const stored = await fixture.registry.put({ ...web, name: 'late' }, pod('n1'));
    await fixture.cache.waitFor(fixture.store.status().revision);
    const agent = await fixture.agent('n1');
    agent.hello();

    const { revision } = await agent.next('synced');
    expect(revision).toBeGreaterThanOrEqual(Number(stored.metadata.resourceVersion));
    const seen = agent.received.map((message) => {
      if (message.$case === 'config')
        return `${message.value.kind} ${objectOf<Node>(message.value.object).metadata.name}`;
      if (message.$case === 'pod') return `Pod ${objectOf<Pod>(message.value.pod).metadata.name}`;
      return message.$case;
    });
    const upToSynced = seen.slice(0, seen.indexOf('synced') + 1).filter((entry) => entry !== 'node');
    expect(upToSynced).toEqual([
      'welcome',
      'servers',
      'volumes',
      'network',
      'ServiceAccount default',
      'Pod late',
      'ConfigMap settings',
      'Secret password',
      'Pod web',
      'synced',
    ]);
    expect(agent.received[0]).toEqual({
      $case: 'welcome',
      value: {
        clusterId: fixture.store.clusterId,
        serverName: 's1',
        sendsParts: true,
        heartbeatIntervalMs: 300,
        clusterDomain: 'cluster.local',
        clusterDns: '',
        confirmsBarriers: true,
      },
    });
  });

  test('all nodes are notified when one moves to another zone', async () => {
    const agent = await fixture.agent('n1');
    agent.keepAlive();
    agent.hello();
    await agent.next('synced');
    for (const zone of ['z1', 'z2']) {
      const labels = { 'topology.kubernetes.io/zone': zone };
      const status = { addresses: [{ type: 'InternalIP', address: '10.1.0.2' }] };
      const node = { apiVersion: 'v1', kind: 'Node', metadata: { labels }, spec: { podCIDR: '10.244.2.0/24' }, status };
      await fixture.registry.put({ resource: 'nodes', name: 'n2' }, node);
      await agent.next('network', ({ routes }) => routes[0]?.zone === zone);
    }
  });

  test('the Node object is made from the hello: labels, taints, capacity, Ready', async () => {
    const agent = await fixture.agent('n1');
    agent.hello(
      {},
      {
        metadata: { labels: { 'topology.kubernetes.io/zone': 'z1', 'node-restriction.kubernetes.io/x': 'y' } },
        spec: { taints: [{ key: 'gpu', effect: 'NoSchedule' }] },
        status: { capacity: { cpu: '4' }, addresses: [{ type: 'InternalIP', address: '10.1.0.1' }] },
      },
    );
    const node = await fixture.settled<Node>('nodes', 'n1', ({ status }) => status?.conditions?.[0]?.status === 'True');
    expect(node.metadata.labels).toEqual({ 'topology.kubernetes.io/zone': 'z1', 'kubernetes.io/hostname': 'n1' });
    expect(node.spec.taints).toEqual([{ key: 'gpu', effect: 'NoSchedule' }]);
    expect(node.status).toMatchObject({
      capacity: { cpu: '4' },
      addresses: [{ type: 'InternalIP', address: '10.1.0.1' }],
      conditions: [{ type: 'Ready', status: 'True', reason: 'AgentReady' }],
    });
    const sent = await agent.next('node');
    expect(objectOf<Node>(sent.node).metadata.name).toBe('n1');
  });

  test('labels and cordon set by others stay when an agent comes back', async () => {
    await fixture.registry.put(
      { resource: 'nodes', name: 'n1' },
      { kind: 'Node', apiVersion: 'v1', metadata: { labels: { team: 'a' } }, spec: { unschedulable: true } },
    );
    const agent = await fixture.agent('n1');
    agent.hello({}, { metadata: { labels: { disk: 'ssd' } }, spec: { taints: [{ key: 'x', effect: 'NoSchedule' }] } });
    const node = await fixture.settled<Node>('nodes', 'n1', ({ status }) => status?.conditions !== undefined);
    expect(node.metadata.labels).toEqual({ team: 'a', disk: 'ssd', 'kubernetes.io/hostname': 'n1' });
    expect(node.spec).toEqual({ unschedulable: true });
  });

  test.each([[{ 'berth.dev/offline-start': 'true' }], [{}]])(
    'the label of an offline start follows the agent: %j',
    async (labels) => {
      const annotations = { 'berth.dev/labels-of-agent': '{"berth.dev/offline-start":"true"}' };
      const metadata = { labels: { 'berth.dev/offline-start': 'edited' }, annotations };
      await fixture.registry.put(
        { resource: 'nodes', name: 'n1' },
        { kind: 'Node', apiVersion: 'v1', metadata, spec: {} },
      );
      (await fixture.agent('n1')).hello({}, { metadata: { labels } });
      const node = await fixture.settled<Node>('nodes', 'n1', ({ status }) => status?.conditions !== undefined);
      expect(node.metadata.labels).toEqual({ ...labels, 'kubernetes.io/hostname': 'n1' });
    },
  );

  test('an agent that reports nothing new costs no write', async () => {
    const agent = await fixture.agent('n1');
    agent.hello();
    await fixture.settled<Node>('nodes', 'n1', ({ status }) => status?.conditions !== undefined);
    const written = fixture.registry.writes.length;
    agent.send({ $case: 'nodeStatus', value: { status: Buffer.from('{}') } });
    agent.send({ $case: 'heartbeat', value: { sequence: 7 } });
    await agent.next('heartbeatAck', ({ sequence }) => sequence === 7);
    expect(fixture.registry.writes.slice(written)).toEqual([]);
  });

  test('Ready is written again after another client overwrites it', async () => {
    const agent = await fixture.agent('n1');
    agent.hello();
    const isReady = ({ status }: Node): boolean => status?.conditions?.[0]?.status === 'True';
    const node = await fixture.settled<Node>('nodes', 'n1', isReady);
    const lost = [{ type: 'Ready', status: 'Unknown', reason: 'NodeStatusUnknown' }];
    await fixture.registry.put({ resource: 'nodes', name: 'n1' }, { ...node, status: { conditions: lost } });
    await fixture.settled<Node>(
      'nodes',
      'n1',
      (now) => isReady(now) && now.metadata.resourceVersion !== node.metadata.resourceVersion,
    );
  });
});

describe('the servers of the cluster', () => {
  test('a server that joins while a session runs is sent to the agent', async () => {
    const servers = [serverAddress('s1', '10.0.0.1')];
    await using growing = await openGatewayFixture({ servers: () => servers });
    const agent = await growing.agent('n1');
    agent.hello();
    const names = ({ servers: known }: agentV1.Servers): string[] => known.map(({ name }) => name);
    expect(names(await agent.next('servers'))).toEqual(['s1']);
    servers.push(serverAddress('s2', '10.0.0.2'));
    expect((await agent.next('servers')).servers).toEqual([
      { name: 's1', apiAddress: '10.0.0.1:6443', gatewayAddress: '10.0.0.1:6444' },
      { name: 's2', apiAddress: '10.0.0.2:6443', gatewayAddress: '10.0.0.2:6444' },
    ]);
    servers.shift();
    expect(names(await agent.next('servers'))).toEqual(['s2']);
  });

  test('nothing is sent while they stay the same', async () => {
    const agent = await fixture.agent('n1');
    agent.hello();
    await agent.next('servers');
    await agent.next('synced');
    agent.send({ $case: 'heartbeat', value: { sequence: 1 } });
    await agent.next('heartbeatAck');
    expect(agent.received.filter(({ $case }) => $case === 'servers')).toHaveLength(1);
  });
});

describe('session admission', () => {
  test.each([
    { what: 'a hello with another node name', hello: { nodeName: 'n2' }, code: status.PERMISSION_DENIED },
    { what: 'another version of the protocol', hello: { protocolVersion: 9 }, code: status.FAILED_PRECONDITION },
    { what: 'a node that is not JSON', hello: { node: Buffer.from('{') }, code: status.INVALID_ARGUMENT },
  ])('$what is rejected', async ({ hello, code }) => {
    const agent = await fixture.agent('n1');
    agent.hello(hello);
    expect((await agent.end())?.code).toBe(code);
    expect(fixture.gateway.sessions()).toEqual([]);
  });

  test('a message before the hello is rejected', async () => {
    const agent = await fixture.agent('n1');
    agent.send({ $case: 'heartbeat', value: { sequence: 1 } });
    expect((await agent.end())?.code).toBe(status.INVALID_ARGUMENT);
  });

  test('the key of another machine with the same name is rejected', async () => {
    await fixture.registrar.claim('node', 'n1', 'the hash of some other key', async () => false);
    const agent = await fixture.agent('n1');
    agent.hello();
    const end = await agent.end();
    expect(end?.code).toBe(status.PERMISSION_DENIED);
    expect(end?.details).toBe('the name n1 now belongs to another machine: join again with another name');
  });

  test('a certificate of another cluster does not even connect', async () => {
    await using other = await openGatewayFixture();
    const stranger = await other.identity('n1');
    const agent = await fixture.agent('n1', { ...stranger, caCertificate: fixture.ca.certificate });
    agent.hello();
    expect((await agent.end())?.code).toBe(status.UNAVAILABLE);
  });

  test('a server certificate is not accepted as a node certificate', async () => {
    const keys = await generateKeyPair();
    const certificate = await fixture.ca.issue({ kind: 'server', name: 'n1' }, keys.publicKey);
    const caCertificate = fixture.ca.certificate;
    const agent = await fixture.agent('n1', { caCertificate, certificate, privateKey: keys.privateKey });
    agent.hello();
    expect((await agent.end())?.code).toBe(status.PERMISSION_DENIED);
  });
});

describe('session end', () => {
  test('a second session of the same node replaces the first without a disconnect', async () => {
    const identity = await fixture.identity('n1');
    const changes: boolean[] = [];
    fixture.gateway.onSession(({ connected }) => void changes.push(connected));
    const first = await fixture.agent('n1', identity);
    first.hello();
    await first.next('synced');
    const second = await fixture.agent('n1', identity);
    second.hello({ processId: 'p2' });
    await second.next('synced');
    expect((await first.end())?.code).toBe(status.ABORTED);
    expect(changes).toEqual([true, true]);
    expect(fixture.gateway.sessions()).toEqual([{ nodeName: 'n1', processId: 'p2', connected: true }]);
  });

  test('a disconnecting agent is detected immediately', async () => {
    const agent = await fixture.agent('n1');
    agent.hello();
    await agent.next('synced');
    const { promise, resolve } = Promise.withResolvers<void>();
    fixture.gateway.onSession(({ connected }) => (connected ? undefined : resolve()));
    agent.leave();
    await promise;
    expect(fixture.gateway.hasSession('n1')).toBe(false);
  });

  test('at shutdown, agents are redirected first', async () => {
    const agent = await fixture.agent('n1');
    agent.hello();
    await agent.next('synced');
    const closing = fixture.gateway[Symbol.asyncDispose]();
    expect((await agent.next('goodbye')).reason).toBe('the server is shutting down');
    agent.leave();
    await closing;
    expect(fixture.gateway.sessions()).toEqual([]);
  });

  test('a removed server that keeps running redirects its agents and accepts no new ones', async () => {
    let removal: string | undefined;
    await using removed = await openGatewayFixture({ removal: () => removal });
    const agent = await removed.agent('n1');
    agent.hello();
    agent.keepAlive();
    await agent.next('synced');
    removal = 'this server was removed';
    expect((await agent.next('goodbye')).reason).toBe(removal);
    const late = await removed.agent('n2');
    late.hello();
    expect(await late.end()).toMatchObject({ code: status.UNAVAILABLE, details: removal });
  });
});

describe('timeouts', () => {
  test('an agent that sends no messages is disconnected', async () => {
    await using strict = await openGatewayFixture({ limits: { silenceMs: 200 } });
    const agent = await strict.agent('n1');
    agent.hello();
    await agent.next('welcome');
    const end = await agent.end();
    expect(end).toMatchObject({
      code: status.DEADLINE_EXCEEDED,
      details: 'no message was received from the agent in time',
    });
  });
});

test('an agent that does not read its messages is disconnected', async () => {
  await using strict = await openGatewayFixture({ limits: { blockedMs: 400 } });
  const agent = await strict.agent('n1');
  agent.hello();
  await agent.next('synced');
  const { promise, resolve } = Promise.withResolvers<boolean>();
  strict.gateway.onSession(({ connected }) => resolve(connected));
  agent.pause();
  // State waits for receipts, so only the messages ahead of it can fill the connection.
  for (let at = 0; at < 100; at++) strict.gateway.askAgent('n1', { tunnelId: 'x'.repeat(256 * 1024) });
  expect(await promise).toBe(false);
  agent.resume();
  expect((await agent.end())?.details).toBe('the agent is not reading its messages');
});

test('without a quorum, an agent gets the known state, and synced only when the quorum returns', async () => {
  await fixture.registry.put(web, pod('n1'));
  await fixture.cache.waitFor(fixture.store.status().revision);
  fixture.store.elect({ leaderless: 'cut off' });
  const agent = await fixture.agent('n1');
  agent.hello();
  await agent.next('pod');
  agent.send({ $case: 'heartbeat', value: { sequence: 1 } });
  await agent.next('heartbeatAck');
  expect(agent.received.map(({ $case }) => $case)).not.toContain('synced');
  fixture.store.elect('lead');
  await agent.next('synced');
});
