import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { FakeWorld } from '@berth/testing';
import { realWorld, type World } from '@berth/world';
import { status as rpcStatus } from '@grpc/grpc-js';
import { expect, test } from 'vitest';
import { memoryEpoch } from '../../../../test/support/node-agent/memory-epoch.ts';
import { silentLog } from '../../src/logging/log.ts';
import { KnownServers } from '../../src/session/known-servers.ts';
import { ReportQueue } from '../../src/session/report-queue.ts';
import { tlsHandshake } from '../../src/session/server-handshake.ts';
import type { ServerPayload } from '../../src/session/server-session.ts';
import { SessionClient } from '../../src/session/session-client.ts';
import { identityFor, json, podReport, ScriptedServer } from '../support/scripted-server.ts';
import { TestCa } from '../support/test-authority.ts';

// Processes and sockets are slow on a busy host.

/** A session client that records its messages and callbacks. */
async function clientFor(ca: TestCa, joinedAt: readonly ScriptedServer[], world = withoutTimeouts(realWorld)) {
  const heard: ServerPayload[] = [];
  const welcomes: string[] = [];
  const reports = new ReportQueue(() => client.flush());
  const identity = identityFor(ca, 'n1', 'c1', joinedAt);
  const files = { loadServers: async () => undefined, saveServers: async () => undefined };
  const servers = await KnownServers.open(files, identity.servers, silentLog);
  let unreachable = 0;
  const removals: string[] = [];
  const impairments: string[] = [];
  const client: SessionClient = new SessionClient({
    identity: () => identity,
    servers,
    epoch: memoryEpoch(),
    world,
    log: silentLog,
    reports,
  });
  client.start({
    hello: () => ({ nodeName: 'n1', processId: 'p', protocolVersion: 1, agentVersion: 'v', node: json({}) }),
    onWelcome: ({ serverName }) => welcomes.push(serverName),
    onMessage: (payload) => heard.push(payload),
    onUnreachable: () => {
      unreachable += 1;
    },
    onImpairment: () => impairments.push(client.healthyAddress === undefined ? 'impaired' : 'recovered'),
    onCaBundle: () => undefined,
    onRemoved: (reason) => removals.push(reason),
    onDuplicate: () => removals.push('duplicate'),
  });
  return { client, impairments, heard, welcomes, removals, reports, servers, unreachable: () => unreachable };
}

const connectMs = 1000;
const welcomeMs = 3000;

/** A world in which these timeouts never fire. */
function withoutTimeouts(world: World, limitsMs = [connectMs, welcomeMs]): World {
  const after: World['timers']['after'] = (delayMs, run) =>
    limitsMs.includes(delayMs) ? { [Symbol.dispose]: () => undefined } : world.timers.after(delayMs, run);
  return { ...world, timers: { ...world.timers, after } };
}

test('a session sends hello, heartbeats and reports', async () => {
  const ca = new TestCa();
  await using server = await ScriptedServer.open(ca);
  const { client, reports } = await clientFor(ca, [server]);
  await using _client = client;
  await server.until('heartbeats come', () => server.heartbeats >= 3);
  expect(server.hellos).toHaveLength(1);
  expect(server.hellos[0]).toMatchObject({ nodeName: 'n1', processId: 'p', protocolVersion: 1 });
  reports.podStatus(podReport('a', 'Running'));
  reports.networkApplied(7);
  await server.until('both have come', () => server.statusOf('a')?.phase === 'Running' && server.networkApplied === 7);
});

test('when its server dies the agent fails over without delay and resends all state', async () => {
  const ca = new TestCa();
  await using first = await ScriptedServer.open(ca, 's1');
  await using second = await ScriptedServer.open(ca, 's2');
  for (const server of [first, second]) server.cluster = [first, second];
  const pauses: number[] = [];
  const sleep: World['timers']['sleep'] = (delayMs, signal) => {
    pauses.push(delayMs);
    return realWorld.timers.sleep(delayMs, signal);
  };
  const world: World = { ...realWorld, timers: { ...realWorld.timers, sleep } };
  const { client, reports } = await clientFor(ca, [first, second], withoutTimeouts(world));
  await using _client = client;
  reports.podStatus(podReport('a', 'Running'));
  const both = [first, second];
  const sent = await Promise.race(
    both.map((server) => server.until('the status has come', () => server.seen.has('a') && server)),
  );
  const other = sent === first ? second : first;
  await sent[Symbol.asyncDispose]();
  await other.until('the agent has come over', () => other.heartbeats > 0);
  expect(other.seen.size).toBe(0);
  other.synced();
  await other.until('the other one has the status', () => other.seen.has('a'));
  expect(pauses).toEqual([]);
});

test.each([
  { agent: 'is on time', intervalsPerBeat: 1 },
  { agent: 'stalls repeatedly', intervalsPerBeat: 3 },
])('an unresponsive server is abandoned by an agent that $agent', async ({ intervalsPerBeat }) => {
  const ca = new TestCa();
  await using first = await ScriptedServer.open(ca, 's1');
  await using second = await ScriptedServer.open(ca, 's2');
  for (const server of [first, second]) server.cluster = [first, second];
  let nowMs = 0;
  const every: World['timers']['every'] = (intervalMs, beat) =>
    realWorld.timers.every(intervalMs, () => {
      nowMs += intervalsPerBeat * intervalMs;
      beat();
    });
  const clock = { ...realWorld.clock, monotonicMs: () => nowMs };
  const world = withoutTimeouts({ ...realWorld, clock, timers: { ...realWorld.timers, every } });
  const { client, welcomes } = await clientFor(ca, [first, second], world);
  await using _client = client;
  const both = [first, second];
  const server = await Promise.race(
    both.map((each) => each.until('it has a session', () => each.sessions.length > 0 && each)),
  );
  server.mute = true;
  const other = server === first ? second : first;
  await other.until('the agent has come over', () => other.heartbeats > 0);
  expect(welcomes).toEqual([server.name, other.name]);
});

test.each([
  { needsShortTimeout: false, timeoutMs: 4_800 },
  { needsShortTimeout: true, timeoutMs: 1_200 },
])(
  'in a large cluster, an agent that needs a short timeout ($needsShortTimeout) waits $timeoutMs ms for its server',
  async ({ needsShortTimeout, timeoutMs }) => {
    const [ca, world] = [new TestCa(), new FakeWorld()];
    await using server = await ScriptedServer.open(ca);
    server.heartbeatAck = { intervalFactor: 4 };
    const { client, heard, welcomes } = await clientFor(ca, [server], world);
    await using _client = client;
    client.needsShortTimeout = needsShortTimeout;
    await expect.poll(() => welcomes).toHaveLength(1);
    await world.advance(100);
    await server.until('a heartbeat has come', () => server.heartbeats === 1);
    server.mute = true;
    server.send({ $case: 'barrier', value: { revision: 1 } });
    await expect.poll(() => heard.at(-1)?.$case).toBe('barrier');

    await world.advance(timeoutMs);
    await server.until('the heartbeats have come', () => server.heartbeats > 12);
    expect([client.connected, server.heartbeats]).toEqual([true, 13]);
    await world.advance(100);
    await expect.poll(() => client.connected).toBe(false);
  },
);

test('in a large cluster, an agent whose timers are late keeps its heartbeat interval and its session', async () => {
  const [ca, world] = [new TestCa(), new FakeWorld()];
  await using server = await ScriptedServer.open(ca);
  server.heartbeatAck = { intervalFactor: 2 };
  const { client, heard, welcomes } = await clientFor(ca, [server], world);
  await using _client = client;
  await expect.poll(() => welcomes).toHaveLength(1);
  await world.advance(100);
  await server.until('a heartbeat has come', () => server.heartbeats === 1);
  server.mute = true;
  server.send({ $case: 'barrier', value: { revision: 1 } });
  await expect.poll(() => heard.at(-1)?.$case).toBe('barrier');

  for (let turn = 0; turn < 20; turn++) {
    world.stall(200);
    await world.advance(0);
  }
  expect(client.connected).toBe(true);
  await server.until('the heartbeats have come', () => server.heartbeats === 21);
});

test('a message of several megabytes arrives without a round trip', async () => {
  const ca = new TestCa();
  await using server = await ScriptedServer.open(ca);
  using sockets = new DisposableStack();
  let fromAgent: Socket | undefined;
  const link = createServer((socket) => {
    const onward = connect(Number(server.address.split(':')[1]), '127.0.0.1');
    for (const each of [socket, onward])
      sockets.adopt(
        each.on('error', () => undefined),
        () => each.destroy(),
      );
    fromAgent = socket;
    socket.pipe(onward).pipe(socket);
  });
  sockets.defer(() => void link.close());
  await new Promise<void>((resolve) => link.listen(0, '127.0.0.1', resolve));
  const address = `127.0.0.1:${(link.address() as AddressInfo).port}`;
  const { client, heard, welcomes } = await clientFor(
    ca,
    [{ name: server.name, address } as ScriptedServer],
    new FakeWorld(),
  );
  await using _client = client;
  await expect.poll(() => welcomes).toHaveLength(1);
  fromAgent?.unpipe();
  server.send({ $case: 'node', value: { node: Buffer.alloc(3 * 2 ** 20) } });
  await expect.poll(() => heard.at(-1)?.$case).toBe('node');
});

test('a host that accepts connections but never responds is skipped before the next server times out', async () => {
  const ca = new TestCa();
  await using server = await ScriptedServer.open(ca, 's1');
  const silent = createServer();
  await new Promise<void>((resolve) => silent.listen(0, '127.0.0.1', resolve));
  const open = new Set<Socket>();
  silent.on('connection', (socket) => open.add(socket));
  const { port } = silent.address() as AddressInfo;
  const silentServer = { name: 's0', address: `127.0.0.1:${port}` } as ScriptedServer;
  const inOrder: World = { ...realWorld, random: { ...realWorld.random, integer: () => 0 } };
  const { client } = await clientFor(ca, [silentServer, server], withoutTimeouts(inOrder, [welcomeMs]));
  await using _client = client;
  await server.until('it has a session', () => server.sessions.length > 0);
  expect(open.size).toBeGreaterThan(0);
  for (const socket of open) socket.destroy();
  silent.close();
});

test('after a goodbye the old session is closed only once the new one is established', async () => {
  const ca = new TestCa();
  await using first = await ScriptedServer.open(ca, 's1');
  await using second = await ScriptedServer.open(ca, 's2');
  for (const server of [first, second]) server.cluster = [first, second];
  const inOrder: World = { ...realWorld, random: { ...realWorld.random, integer: () => 0 } };
  const { client, heard } = await clientFor(ca, [first, second], withoutTimeouts(inOrder));
  await using _client = client;
  const [server, other] = [first, second];
  await server.until('it has a session', () => server.sessions.length > 0);
  const welcoming = Promise.withResolvers<void>();
  other.welcoming = welcoming.promise;
  server.send({ $case: 'goodbye', value: { reason: 'upgrade' } });
  await other.until('the agent asks for a new one', () => other.hellos.length > 0);
  server.send({ $case: 'synced', value: { revision: 7 } });
  const isHeard = (revision: number) =>
    heard.some((payload) => payload.$case === 'synced' && Number(payload.value.revision) === revision);
  await server.until('it still listens to the old one', () => isHeard(7));
  welcoming.resolve();
  await server.until('the old one has ended', () => server.sessions.length === 0);
  other.synced();
  await other.until('it listens to the new one', () => isHeard(1));
});

test('an agent keeps its session with an impaired server until another server welcomes it', async () => {
  const ca = new TestCa();
  await using impaired = await ScriptedServer.open(ca, 's1');
  await using other = await ScriptedServer.open(ca, 's2');
  for (const server of [impaired, other]) server.cluster = [impaired, other];
  const inOrder: World = { ...realWorld, random: { ...realWorld.random, integer: () => 0 } };
  const { client, reports, welcomes } = await clientFor(ca, [impaired, other], withoutTimeouts(inOrder));
  await using _client = client;
  await impaired.until('it has a session', () => impaired.heartbeats > 0);
  reports.podStatus(podReport('a', 'Running'));
  other.rejectAll({ code: rpcStatus.UNAVAILABLE, details: 'the server has no leader' });
  impaired.send({ $case: 'impairment', value: { reason: 'the server has no leader' } });
  await other.until('the agent has asked repeatedly', () => other.rejectedCount >= 3);
  expect(client.server).toBe(impaired.address);
  other.rejectAll(undefined);
  await other.until('the agent has come over', () => other.heartbeats > 0);
  other.synced();
  await other.until('the agent reports to the other server', () => other.seen.has('a'));
  await impaired.until('the old session has ended', () => impaired.sessions.length === 0);
  expect(welcomes).toEqual(['s1', 's2']);
  expect([...impaired.hellos, ...other.hellos].map(({ hasSession }) => hasSession)).toEqual([false, true]);
});

test('an agent stays with a server that recovers before another one has answered', async () => {
  const ca = new TestCa();
  await using server = await ScriptedServer.open(ca, 's1');
  await using other = await ScriptedServer.open(ca, 's2');
  server.cluster = [server, other];
  const inOrder: World = { ...realWorld, random: { ...realWorld.random, integer: () => 0 } };
  const { client, heard, impairments, welcomes } = await clientFor(ca, [server, other], withoutTimeouts(inOrder));
  await using _client = client;
  await server.until('it has a session', () => server.heartbeats > 0);
  const welcoming = Promise.withResolvers<void>();
  other.welcoming = welcoming.promise;
  server.send({ $case: 'impairment', value: { reason: 'the server has no leader' } });
  await other.until('the agent asks', () => other.hellos.length > 0);
  server.send({ $case: 'impairment', value: { reason: '' } });
  server.synced();
  await server.until('the agent has read both', () => heard.length > 0);
  welcoming.resolve();
  const { heartbeats } = server;
  await server.until('the session goes on', () => server.heartbeats > heartbeats + 3);
  expect(welcomes).toEqual(['s1']);
  expect(impairments).toEqual(['impaired', 'recovered']);
});

test('a server with a non-server certificate is rejected', async () => {
  const ca = new TestCa();
  await using impostor = await ScriptedServer.open(ca, 's1', ca.issue('system:nodes', 'system:node:n2'));
  await using stranger = await ScriptedServer.open(new TestCa(), 's2');
  await using server = await ScriptedServer.open(ca, 's3');
  server.cluster = [impostor, stranger, server];
  const inOrder: World = { ...realWorld, random: { ...realWorld.random, integer: () => 0 } };
  const { client } = await clientFor(ca, [impostor, stranger, server], inOrder);
  await using _client = client;
  await server.until('only the true one has a session', () => server.sessions.length > 0);
  expect([...impostor.hellos, ...stranger.hellos]).toEqual([]);
});

test('a removed node is notified once, whether it has a session then or connects later', async () => {
  const ca = new TestCa();
  await using server = await ScriptedServer.open(ca);
  const fastWorld: World = {
    ...realWorld,
    timers: { ...realWorld.timers, sleep: (_ms, signal) => realWorld.timers.sleep(1, signal) },
  };
  const { client, removals } = await clientFor(ca, [server], fastWorld);
  await using _client = client;
  await server.until('it has a session', () => server.heartbeats > 0);
  const message = 'node n1 was removed: join again';
  server.rejectAll({ code: rpcStatus.UNAUTHENTICATED, details: message });
  const { rejectedCount } = server;
  await server.until('the agent has come back twice', () => server.rejectedCount >= rejectedCount + 2);
  expect(removals).toEqual([message]);
});

test('an agent that was rejected as a duplicate yields once, and uses no later session', async () => {
  const ca = new TestCa();
  await using server = await ScriptedServer.open(ca);
  const fastWorld: World = {
    ...realWorld,
    timers: { ...realWorld.timers, sleep: (_ms, signal) => realWorld.timers.sleep(1, signal) },
  };
  const { client, removals, welcomes } = await clientFor(ca, [server], withoutTimeouts(fastWorld));
  await using _client = client;
  await server.until('it has a session', () => server.heartbeats > 0);
  server.rejectAll({ code: rpcStatus.ALREADY_EXISTS, details: 'an older agent has the identity of node n1' });
  await server.until('the agent has come back', () => server.rejectedCount >= 3);
  server.rejectAll(undefined);
  await server.until('it was welcomed twice more', () => server.hellos.length >= 3);
  expect(server.hellos.at(-1)).toMatchObject({ isDuplicate: true, wasWelcomed: true });
  expect([removals, welcomes]).toEqual([['duplicate'], ['s1']]);
  expect(client.rejection).toBe('an older agent has the identity of node n1');
});

test('a server that joins during a session is used when the first one dies', async () => {
  const ca = new TestCa();
  await using first = await ScriptedServer.open(ca, 's1');
  const { client, servers, unreachable } = await clientFor(ca, [first]);
  await using _client = client;
  await first.until('it has a session', () => first.heartbeats > 0);
  await using second = await ScriptedServer.open(ca, 's2');
  second.cluster = [first, second];
  first.sendServers([first, second]);
  const { heartbeats } = first;
  await first.until('the agent has read it', () => first.heartbeats > heartbeats && servers.list.current.length === 2);
  await first[Symbol.asyncDispose]();
  await second.until('the agent has come over', () => second.sessions.length > 0);
  expect(unreachable()).toBe(0);
});

test('messages that arrive together with the welcome are delivered', async () => {
  const ca = new TestCa();
  await using server = await ScriptedServer.open(ca);
  server.opening = Array.from({ length: 50 }, (_, index) => ({ $case: 'podGone', value: { uid: String(index) } }));
  const { client, heard } = await clientFor(ca, [server]);
  await using _client = client;
  await server.until('it beats', () => server.heartbeats > 1);
  expect(heard).toHaveLength(50);
});

test('an address counts for a server only if that server of this cluster responds there', async () => {
  const ca = new TestCa();
  const handshake = tlsHandshake(() => identityFor(ca, 'n1', 'c1', []), withoutTimeouts(realWorld, [5000]).timers);
  const ask = async (...args: Parameters<typeof ScriptedServer.open>) => {
    await using server = await ScriptedServer.open(...args);
    return await handshake('s1', server.address, new AbortController().signal);
  };
  expect(await ask(ca)).toBe('127.0.0.1');
  await expect(ask(ca, 's2')).rejects.toThrow('it is the address of system:server:s2');
  await expect(ask(ca, 's1', ca.issue('system:nodes', 'system:server:s1'))).rejects.toThrow('not to a server');
  await expect(ask(new TestCa())).rejects.toThrow('certificate');
});
