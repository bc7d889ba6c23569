import { createServer as createHttpServer } from 'node:http';
import { createServer } from 'node:net';
import type { Container, Probe } from '@berth/api';
import { FakeWorld, freePort } from '@berth/testing';
import { realWorld } from '@berth/world';
import { Server, ServerCredentials } from '@grpc/grpc-js';
import { expect, test } from 'vitest';
import { EngineError } from '../../src/engine/engine-error.ts';
import { FakeEngine } from '../../src/engine/fake-engine.ts';
import { ContainerProber, type ProbeReport } from '../../src/probe/container-prober.ts';
import { type CheckTarget, type HealthResult, HostHealthChecker } from '../../src/probe/health-check.ts';
import { LifecycleHooks } from '../../src/probe/lifecycle-hooks.ts';
import { NodeProber } from '../../src/probe/node-prober.ts';
import { portNumber, probesOf } from '../../src/probe/probe-settings.ts';
import { aPod, FakeNode } from '../support/fake-node.ts';

// Processes and sockets are slow on a busy host.

const second = 1000;
const target: CheckTarget = { pod: aPod(), container: 'web', containerId: 'id', address: '127.0.0.1' };
const any: Probe = { tcpSocket: { port: 1 } };

/** A prober whose check results the test controls. */
function proberOf(container: Partial<Container>, known: { startup?: boolean; readiness?: boolean } = {}) {
  const world = new FakeWorld();
  const reports: ProbeReport[] = [];
  const checks: number[] = [];
  const events: number[] = [];
  let healthy: boolean | Promise<HealthResult> = true;
  const beganMs = world.clock.wallMs();
  const prober = new ContainerProber({
    target,
    probes: probesOf({ name: 'web', ...container }),
    startedAtMs: beganMs,
    known: { startup: known.startup, readiness: known.readiness },
    world,
    checker: {
      check: async () => {
        checks.push((world.clock.wallMs() - beganMs) / second);
        if (typeof healthy !== 'boolean') return healthy;
        return healthy ? { ok: true } : { ok: false, message: 'no' };
      },
    },
    onReport: (report) => reports.push(report),
    onFailure: () => events.push((world.clock.wallMs() - beganMs) / second),
    onOutcome: () => undefined,
  });
  const set = (value: typeof healthy) => {
    healthy = value;
  };
  return { world, reports, checks, events, prober, set };
}

test.each(['readinessProbe', 'livenessProbe'])(
  'the timings of the last five successes of a %s are kept',
  async (kind) => {
    const { world, prober, set } = proberOf({ livenessProbe: any, [kind]: any });
    using _prober = prober;
    await world.advance(55 * second);
    set(world.timers.sleep(5_300).then(() => ({ ok: true })));
    await world.advance(10 * second);
    set(false);
    await world.advance(10 * second);
    expect(prober.timings.map(({ tookMs }) => tookMs)).toEqual([0, 0, 0, 0, 300]);
  },
);

test.each([
  { code: 'unreachable', expected: [] },
  {
    code: 'conflict',
    expected: [
      { unhealthy: 'Container web failed liveness probe, will be restarted', checkOutput: 'the command was not run' },
    ],
  },
] as const)('a liveness command is a failure only if the engine responds: $code', async ({ code, expected }) => {
  const { world, reports, checks, set } = proberOf({ livenessProbe: { ...any, periodSeconds: 1 } });
  const engine = new FakeEngine({ world });
  engine.failNext('exec', new EngineError(code, 'the command was not run'));
  set(new HostHealthChecker(engine, world).check({ exec: { command: ['true'] } }, target, second));
  await world.advance(5 * second);
  expect(reports).toEqual(expected);
  expect(checks).toHaveLength(code === 'unreachable' ? 6 : 3);
});

test('a probe waits for its initial delay, then runs every period', async () => {
  const { world, checks, prober } = proberOf({ readinessProbe: { ...any, initialDelaySeconds: 5, periodSeconds: 3 } });
  await world.advance(15 * second);
  expect(checks).toEqual([5, 8, 11, 14]);
  prober[Symbol.dispose]();
  await world.advance(60 * second);
  expect(checks).toHaveLength(4);
});

test('readiness changes only after its threshold of consecutive results', async () => {
  const { world, reports, set } = proberOf({
    readinessProbe: { ...any, periodSeconds: 1, successThreshold: 2, failureThreshold: 3 },
  });
  await world.advance(0);
  expect(reports).toEqual([]);
  await world.advance(1 * second);
  expect(reports).toEqual([{ readiness: true }]);
  set(false);
  await world.advance(2 * second);
  set(true);
  await world.advance(1 * second);
  set(false);
  await world.advance(3 * second);
  expect(reports.filter(({ readiness }) => readiness === false)).toHaveLength(1);
});

test('a container that starts quickly becomes ready quickly, regardless of the period', async () => {
  const { world, reports, checks, set } = proberOf({ readinessProbe: { ...any, periodSeconds: 10 } });
  set(false);
  await world.advance(0.5 * second);
  set(true);
  await world.advance(0.25 * second);
  expect(reports).toEqual([{ readiness: true }]);
  set(false);
  await world.advance(40 * second);
  expect(checks.filter((at) => at > 0.5)).toEqual([0.613, 10.613, 20.613, 30.613, 40.613]);
});

test('until its first success, a readiness probe backs off up to its period', async () => {
  const { world, events, set } = proberOf({ readinessProbe: { ...any, periodSeconds: 3 } });
  set(false);
  await world.advance(10 * second);
  expect(events).toEqual([0, 0.25, 0.75, 1.75, 3.75, 6.75, 9.75]);
});

test.each([
  [any, 0.05],
  [{ exec: { command: ['true'] } }, 0.25],
])('for its first 30 s, a container is also probed in between, without events', async (probe, firstPause) => {
  const { world, checks, events, set } = proberOf({ readinessProbe: { ...probe, periodSeconds: 3 } });
  set(false);
  await world.advance(60 * second);
  const pauses = checks.filter((at) => at <= 30).map((at, index) => (checks[index + 1] ?? 0) - at);
  expect([pauses[0], Math.max(...pauses)]).toEqual([firstPause, expect.closeTo(0.5)]);
  expect(checks.filter((at) => at > 31)).toEqual(events.filter((at) => at > 31));
});

test('probe settings of 0 select the defaults', () => {
  const zeros = {
    periodSeconds: 0,
    timeoutSeconds: 0,
    successThreshold: 0,
    failureThreshold: 0,
    initialDelaySeconds: 0,
  };
  expect(probesOf({ name: 'web', livenessProbe: { ...any, ...zeros } })).toMatchObject([
    { periodMs: 10_000, timeoutMs: 1000, successThreshold: 1, failureThreshold: 3, initialDelayMs: 0 },
  ]);
});

test('liveness and readiness wait until the startup probe has succeeded', async () => {
  const { world, reports, set } = proberOf({
    startupProbe: { ...any, periodSeconds: 10, failureThreshold: 30 },
    livenessProbe: { ...any, periodSeconds: 1, failureThreshold: 1 },
    readinessProbe: { ...any, periodSeconds: 1 },
  });
  set(false);
  await world.advance(25 * second);
  expect(reports).toEqual([]);
  set(true);
  await world.advance(6 * second);
  expect(reports[0]).toEqual({ startup: true });
  expect(reports).toContainEqual({ readiness: true });
});

test('known results of a run are not probed again', async () => {
  const { world, reports } = proberOf({ startupProbe: any, readinessProbe: any }, { startup: true, readiness: true });
  await world.advance(1);
  expect(reports).toEqual([{ readiness: true }]);
});

test.each(['startup', 'liveness'] as const)(
  'a %s probe that exceeds its failure threshold requests one restart',
  async (kind) => {
    const { world, reports, set } = proberOf({ [`${kind}Probe`]: { ...any, periodSeconds: 1, failureThreshold: 3 } });
    set(false);
    await world.advance(1 * second);
    expect(reports).toEqual([]);
    await world.advance(60 * second);
    expect(reports).toEqual([
      { unhealthy: `Container web failed ${kind} probe, will be restarted`, checkOutput: 'no' },
    ]);
  },
);

test('a terminating pod is not restarted, but can become unready', async () => {
  const { world, reports, prober, set } = proberOf({
    livenessProbe: { ...any, periodSeconds: 1 },
    readinessProbe: { ...any, periodSeconds: 1, failureThreshold: 1 },
  });
  await world.advance(0);
  set(false);
  prober.terminate();
  await world.advance(60 * second);
  expect(new Set(reports.map((report) => JSON.stringify(report)))).toEqual(
    new Set(['{"readiness":true}', '{"readiness":false}']),
  );
});

test('a check that fails after termination has begun causes no restart', async () => {
  const { world, reports, prober, set } = proberOf({ livenessProbe: { ...any, failureThreshold: 1 } });
  const slow = Promise.withResolvers<HealthResult>();
  set(slow.promise);
  await world.advance(0);
  prober.terminate();
  slow.resolve({ ok: false, message: 'no' });
  await world.advance(60 * second);
  expect(reports).toEqual([]);
});

test('a slow check never overlaps itself', async () => {
  const { world, checks, set } = proberOf({ livenessProbe: { ...any, periodSeconds: 1 } });
  const slow = Promise.withResolvers<HealthResult>();
  set(slow.promise);
  await world.advance(10 * second);
  expect(checks).toHaveLength(1);
  slow.resolve({ ok: true });
  await world.advance(1);
  expect(checks).toHaveLength(2);
});

test('no probe runs during a postStart hook, however long it takes', async () => {
  const hook = Promise.withResolvers<void>();
  await using node = new FakeNode();
  await node.boot({ hooks: { run: () => hook.promise } });
  const lifecycle = { postStart: { exec: { command: ['fill-database'] } } };
  node.podManager.assign(aPod({ containers: [{ name: 'web', image: 'web', lifecycle, livenessProbe: any }] }));
  await node.world.advance(10);
  let checks = 0;
  using prober = new NodeProber({
    world: node.world,
    checker: {
      check: async () => {
        checks += 1;
        return { ok: true };
      },
    },
    events: { emit: () => undefined },
    hostIps: () => [],
    onReport: () => undefined,
    onOutcome: () => undefined,
  });
  const pass = async (ms: number): Promise<void> => {
    if (node.lastPass !== undefined) prober.follow(node.lastPass);
    await node.world.advance(ms);
  };
  await pass(60 * second);
  expect(checks).toBe(0);
  hook.resolve();
  await node.world.advance(10);
  await pass(10);
  expect(checks).toBe(1);
});

test('a named port is resolved within the same container', () => {
  const named = (name: string, containerPort: number) => ({ name, ports: [{ name: 'http', containerPort }] });
  const pod = aPod({ containers: [named('proxy', 8000), named('web', 8080)] });
  expect([
    portNumber(pod, 'web', 'http'),
    portNumber(pod, 'web', 80),
    portNumber(pod, 'web', '81'),
    portNumber(pod, 'web', 'ftp'),
  ]).toEqual([8080, 80, 81, undefined]);
});

const checker = new HostHealthChecker(new FakeEngine({ world: new FakeWorld() }), realWorld);

/** A timeout for checks that get a response, long enough for a busy host. */
const generousTimeoutMs = 60_000;

test('HTTP: 200 to 399 succeeds, other statuses fail probes but not hooks, and redirects on the same host are followed', async () => {
  const seen: (string | undefined)[] = [];
  const server = createHttpServer((request, response) => {
    seen.push(`${request.url} ${request.headers['x-probe']}`);
    const [, code = '200', rest = ''] = request.url?.split(/[/?]/) ?? [];
    response.writeHead(Number(code), rest === '' ? {} : { location: `/${rest}` }).end('body');
  });
  const port = await freePort();
  await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
  const check = (path: string) =>
    checker.check(
      { httpGet: { path, port, httpHeaders: [{ name: 'X-Probe', value: 'me' }] } },
      target,
      generousTimeoutMs,
    );
  expect(await check('/200')).toEqual({ ok: true });
  expect(await check('/302/200')).toEqual({ ok: true });
  expect(await check('/399')).toEqual({ ok: true });
  for (const [path, code] of [
    ['/302/500', 500],
    ['404', 404],
    ['/400', 400],
  ] as const)
    expect(await check(path)).toMatchObject({ ok: false, message: `HTTP probe failed with statuscode: ${code}` });
  expect(seen[0]).toBe('/200 me');
  // In a URL this would name another host.
  expect(await check('//elsewhere.invalid/200?x=y')).toEqual({ ok: true });
  expect(seen.at(-1)).toBe('/200?x=y me');
  const hooks = new LifecycleHooks({ checker, world: realWorld, hostIps: () => [] });
  const place = { containerId: 'id', pod: target.pod, container: 'web', podIp: '127.0.0.1' };
  const hook = (scheme: string) => hooks.run({ httpGet: { path: '/503', port, scheme } }, place, generousTimeoutMs);
  await Promise.all([hook('HTTP'), hook('HTTPS')]);
  server.closeAllConnections();
  server.close();
  expect(await check('/200')).toMatchObject({ ok: false, message: expect.stringContaining('ECONNREFUSED') });
  await expect(hook('HTTP')).rejects.toThrow('ECONNREFUSED');
});

test('HTTP and TCP checks time out', async () => {
  const server = createServer(() => undefined);
  const port = await freePort();
  await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
  expect(await checker.check({ httpGet: { port } }, target, 50)).toMatchObject({
    ok: false,
    message: expect.stringContaining('context deadline exceeded'),
  });
  expect(await checker.check({ tcpSocket: { port } }, target, generousTimeoutMs)).toEqual({ ok: true });
  server.close();
  expect(await checker.check({ tcpSocket: { port } }, target, generousTimeoutMs)).toMatchObject({ ok: false });
});

/** Decodes a message whose only field is the string field 1. */
function serviceOf(message: Buffer): string {
  if (message.length === 0) return '';
  const isShort = (message[1] ?? 0) < 0x80;
  const length = isShort ? message[1] : ((message[1] ?? 0) & 0x7f) + (message[2] ?? 0) * 0x80;
  const text = message.subarray(isShort ? 2 : 3);
  return text.length === length ? text.toString() : 'broken';
}

test('gRPC checks the health service, however long the service name', async () => {
  const sick = new Set(['sick', 'x'.repeat(127), 'x'.repeat(128), 'x'.repeat(1000)]);
  const server = new Server();
  const identity = (bytes: Buffer) => bytes;
  const check = {
    path: '/grpc.health.v1.Health/Check',
    requestStream: false,
    responseStream: false,
    requestSerialize: identity,
    requestDeserialize: identity,
    responseSerialize: identity,
    responseDeserialize: identity,
  };
  server.addService(
    { check },
    {
      check: (call: { request: Buffer }, done: (error: null, answer: Buffer) => void) =>
        done(null, Buffer.from([0x08, sick.has(serviceOf(call.request)) ? 2 : 1])),
    },
  );
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, bound) =>
      error === null ? resolve(bound) : reject(error),
    );
  });
  expect(await checker.check({ grpc: { port } }, target, generousTimeoutMs)).toEqual({ ok: true });
  for (const service of sick) {
    expect(await checker.check({ grpc: { port, service } }, target, generousTimeoutMs)).toEqual({
      ok: false,
      message: 'service unhealthy (responded with status 2)',
    });
  }
  server.forceShutdown();
});

test.each([
  { stallMs: 0, restarts: 1 },
  { stallMs: 900, restarts: 0 },
])('a timeout counts only if the agent ran: a stall of $stallMs ms', async ({ restarts, stallMs }) => {
  const { world, reports, prober, set } = proberOf({ livenessProbe: { ...any, failureThreshold: 1 } });
  using _prober = prober;
  set(world.timers.sleep(second).then(() => ({ ok: false, message: 'i/o timeout' })));
  await world.advance(100);
  world.stall(stallMs);
  await world.advance(2 * second);
  expect(reports).toHaveLength(restarts);
});

test('a container whose health check passes has started only when its routed port accepts connections', async () => {
  const world = new FakeWorld();
  const reports: ProbeReport[] = [];
  const annotations = { 'docker.berth.dev/routed-ports': 'webdav=81,web=80' };
  let openPort = 81;
  using _prober = new ContainerProber({
    target: { ...target, pod: { ...target.pod, metadata: { annotations } } },
    probes: probesOf({ name: 'web', startupProbe: { exec: { command: ['true'] }, periodSeconds: 1 } }),
    startedAtMs: world.clock.wallMs(),
    known: { startup: undefined, readiness: undefined },
    awaitsStartup: true,
    world,
    checker: {
      check: async ({ exec, tcpSocket }) =>
        exec || tcpSocket?.port === openPort ? { ok: true } : { ok: false, message: 'refused' },
    },
    onReport: (report) => reports.push(report),
    onFailure: () => undefined,
    onOutcome: () => undefined,
  });
  await world.advance(5 * second);
  expect(reports.at(-1)).toEqual({ checkOutput: expect.stringContaining('must listen on 0.0.0.0:80') });
  openPort = 80;
  await world.advance(10 * second);
  expect(reports.at(-1)).toEqual({ startup: true });
});
