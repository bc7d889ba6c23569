import { createServer } from 'node:http';
import { until } from '@berth/testing';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { memoryEpoch } from '../../../../test/support/node-agent/memory-epoch.ts';
import type { LogChunk, LogRequest } from '../../src/engine/engine.ts';
import { FakeEngine } from '../../src/engine/fake-engine.ts';
import { silentLog } from '../../src/logging/log.ts';
import type { ObservedMember } from '../../src/pod-model/observed-container.ts';
import { ServerSession } from '../../src/session/server-session.ts';
import { TunnelHandler, tunnelsMax } from '../../src/tunnel/tunnel-handler.ts';
import { aPod } from '../support/fake-node.ts';
import { identityFor, json, ScriptedServer } from '../support/scripted-server.ts';
import { TestCa } from '../support/test-authority.ts';

/** An engine whose logs stream until the test stops them. */
class EndlessLogs extends FakeEngine {
  readonly over = Promise.withResolvers<void>();
  following = 0;
  readonly asked: LogRequest[] = [];

  override async *logs(_containerId: string, request: LogRequest): AsyncGenerator<LogChunk> {
    this.following += 1;
    this.asked.push(request);
    await this.over.promise;
    yield { stream: 'stdout', bytes: Buffer.from('the end\n') };
  }
}

async function openHandler() {
  const ca = new TestCa();
  const server = await ScriptedServer.open(ca);
  const engine = new EndlessLogs({ world: realWorld, images: {} });
  const running = { id: 'web0', state: { kind: 'running', pid: 1, startedAtMs: 0 }, removed: false };
  const handler = new TunnelHandler({
    engine,
    log: silentLog,
    world: realWorld,
    identity: () => identityFor(ca, 'n1', 'c1', [server]),
    dialer: { dial: () => Promise.reject(new Error('this node has no networks')) },
    pages: createServer(),
    network: () => undefined,
    find: (uid) => ({ pod: aPod({}, { namespace: `namespace-of-${uid}` }), status: {} }),
    members: () => [running as unknown as ObservedMember],
  });
  const session = new ServerSession({
    address: server.address,
    identity: identityFor(ca, 'n1', 'c1', [server]),
    hello: { nodeName: 'n1', processId: 'p', protocolVersion: 1, agentVersion: 'v', node: json({}) },
    epoch: memoryEpoch(),
    connectMs: 10_000,
    world: realWorld,
    onWelcome: () => undefined,
    onMessage: (payload) => {
      if (payload.$case === 'openTunnel') handler.open(payload.value);
    },
    onDrain: () => undefined,
  });
  await server.until('the session is established', () => server.heartbeats > 0);
  return {
    server,
    engine,
    async [Symbol.asyncDispose]() {
      session.close();
      await server[Symbol.asyncDispose]();
    },
  };
}

const request = { podUid: 'u1', container: 'web', follow: true };

test('a request over the concurrency limit is rejected with the reason, unless it is from another namespace, until slots are freed', async () => {
  await using bench = await openHandler();
  const { engine, server } = bench;
  const served = Array.from({ length: tunnelsMax }, () => server.logs(request));
  await until(() => engine.following >= tunnelsMax, 0);
  await expect(server.logs(request)).rejects.toMatchObject({
    kind: 'Status',
    code: 429,
    reason: 'TooManyRequests',
    message: `the agent of this node has reached its limit of ${tunnelsMax} concurrent requests: try again later`,
  });
  served.push(server.logs({ ...request, podUid: 'u2' }));
  await until(() => engine.following > tunnelsMax, 0);
  engine.over.resolve();
  expect(new Set(await Promise.all(served))).toEqual(new Set(['the end\n']));
  expect(await server.logs(request)).toBe('the end\n');
});

test('log options reach the engine unchanged: 0 lines does not mean all lines', async () => {
  await using bench = await openHandler();
  const { engine, server } = bench;
  engine.over.resolve();
  await server.logs({ ...request, tailLines: 0 });
  await server.logs({ ...request, tailLines: 1, sinceTime: '1970-01-01T00:00:00Z' });
  await server.logs(request);
  expect(engine.asked).toEqual([
    { follow: true, timestamps: false, tailLines: 0 },
    { follow: true, timestamps: false, tailLines: 1, sinceMs: 0 },
    { follow: true, timestamps: false },
  ]);
});

test('a request type from a later version gets an error response', async () => {
  await using bench = await openHandler();
  await expect(bench.server.ask(undefined)).rejects.toMatchObject({
    code: 400,
    message: 'the agent of this node does not support this request',
  });
});
