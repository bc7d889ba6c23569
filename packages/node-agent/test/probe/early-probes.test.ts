import type { Container, Pod } from '@berth/api';
import { FakeWorld } from '@berth/testing';
import { expect, test } from 'vitest';
import { ContainerProber } from '../../src/probe/container-prober.ts';
import { probesOf } from '../../src/probe/probe-settings.ts';

const check = { exec: { command: ['check'] }, periodSeconds: 5, failureThreshold: 6 };
const withPort = { startupProbe: check, ports: [{ containerPort: 80 }] };
const ofStack = { labels: { 'berth.dev/stack': 'shop' } };

/** Starts a container whose command passes, and whose port opens, at these times. */
async function started(spec: Partial<Container>, metadata: Pod['metadata'], atMs: Record<'command' | 'port', number>) {
  const world = new FakeWorld();
  const startedAtMs = world.clock.wallMs();
  const ageMs = (): number => world.clock.wallMs() - startedAtMs;
  const container = { name: 'web', ...spec };
  const seen = { startedMs: Infinity, failuresMs: [] as number[], connections: 0, isRestarted: false };
  using _prober = new ContainerProber({
    target: {
      pod: { apiVersion: 'v1', kind: 'Pod', metadata, spec: { containers: [container] } },
      container: 'web',
      containerId: 'id',
      address: '',
    },
    probes: probesOf(container),
    known: { startup: undefined, readiness: undefined },
    ...{ startedAtMs, world, onOutcome: () => undefined },
    checker: {
      async check(handler) {
        if (ageMs() < (handler.exec ? atMs.command : atMs.port)) return { ok: false, message: 'not yet' };
        if (!handler.exec) seen.connections++;
        return { ok: true };
      },
    },
    onReport({ startup, unhealthy }) {
      if (startup) seen.startedMs = ageMs();
      seen.isRestarted ||= unhealthy !== undefined;
    },
    onFailure: () => seen.failuresMs.push(ageMs()),
  });
  await world.advance(60_000);
  return seen;
}

test.each([
  ['a command', withPort],
  ['a port', { startupProbe: { tcpSocket: { port: 80 }, periodSeconds: 1, failureThreshold: 120 } }],
])("a stack's replica that is checked with %s starts soon after its program", async (_, spec) => {
  expect((await started(spec, ofStack, { command: 120, port: 120 })).startedMs).toBeLessThanOrEqual(170);
  expect((await started(spec, ofStack, { command: 7_100, port: 7_100 })).startedMs).toBeLessThanOrEqual(7_600);
});

test('a temporary server without a port is not taken for the database', async () => {
  const { startedMs } = await started(withPort, ofStack, { command: 1_000, port: 3_000 });
  expect(startedMs).toBeGreaterThanOrEqual(3_000);
  expect(startedMs).toBeLessThanOrEqual(3_500);
});

test('only the failures of the schedule count, and the port gets one connection', async () => {
  expect(await started(withPort, ofStack, { command: Infinity, port: 100 })).toMatchObject({
    failuresMs: [0, 5_000, 10_000, 15_000, 20_000, 25_000],
    connections: 1,
    isRestarted: true,
  });
});

test.each([
  ['has no port', { startupProbe: check }, ofStack],
  ['belongs to no stack', withPort, {}],
])('a container that %s keeps its schedule', async (_, spec, metadata) => {
  expect((await started(spec, metadata, { command: 100, port: 100 })).startedMs).toBe(5_000);
});
