import { once } from 'node:events';
import { createServer as createTlsServer, type Server as TlsServer } from 'node:https';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { text } from 'node:stream/consumers';
import { connect as connectTls } from 'node:tls';
import { freePorts, until } from '@berth/testing';
import { realWorld } from '@berth/world';
import { afterEach, expect, test } from 'vitest';
import { startApiProxy } from '../src/dev/api-proxy.ts';
import { serverTls } from './cluster-fixture.ts';

const tls = await serverTls();

interface Backend extends AsyncDisposable {
  readonly name: string;
  readonly address: string;
  readonly port: number;
  ready: boolean;
  /** The number of readiness probes received. */
  questions: number;
  /** While true, probes get no response. */
  isSlow: boolean;
  /** Responds to the probes that are waiting. */
  catchUp(): void;
  /** Refuses new connections and leaves the open ones hanging, like a machine that has lost power. */
  stopListening(): void;
}

/** A server with a configurable `/readyz` that returns its name on other paths. */
async function openBackend(name: string, port = 0): Promise<Backend> {
  const sockets = new Set<Duplex>();
  const waiting: (() => void)[] = [];
  const server: TlsServer = createTlsServer({ cert: tls.cert, key: tls.key }, (request, response) => {
    if (request.url !== '/readyz') return void response.end(name);
    backend.questions++;
    waiting.push(() => response.writeHead(backend.ready ? 200 : 500).end());
    if (!backend.isSlow) backend.catchUp();
  });
  server.on('connection', (socket) => {
    sockets.add(socket);
    socket.on('close', () => sockets.delete(socket));
  });
  await new Promise<void>((listening) => server.listen(port, '127.0.0.1', listening));
  const opened = (server.address() as AddressInfo).port;
  const backend: Backend = {
    name,
    port: opened,
    address: `127.0.0.1:${opened}`,
    ready: true,
    questions: 0,
    isSlow: false,
    catchUp() {
      for (const respond of waiting.splice(0)) respond();
    },
    stopListening: () => void server.close(),
    async [Symbol.asyncDispose]() {
      const closed = new Promise((done) => server.close(done));
      for (const socket of sockets) socket.destroy();
      await closed;
    },
  };
  opening.use(backend);
  return backend;
}

let opening = new AsyncDisposableStack();
afterEach(async () => {
  await opening.disposeAsync();
  opening = new AsyncDisposableStack();
});

async function startProxy(servers: readonly string[], world = realWorld): Promise<number> {
  const options = { port: 0, servers, ca: tls.ca, world, probeIntervalMs: 10 };
  return opening.use(await startApiProxy(options)).port;
}

/** The name of the server behind the proxy; undefined if the proxy closes the connection. */
async function ask(port: number): Promise<string | undefined> {
  const { request } = await import('node:https');
  const { promise, resolve } = Promise.withResolvers<string | undefined>();
  const question = request({ host: '127.0.0.1', port, path: '/', agent: false, ca: tls.ca }, (response) => {
    response.setEncoding('utf8').on('data', resolve);
  });
  question.on('error', () => resolve(undefined));
  question.end();
  return promise;
}

/** Waits for this many more readiness probes. */
async function asked(backend: Backend, times: number): Promise<void> {
  const enough = backend.questions + times;
  await until(() => backend.questions >= enough, 5);
}

async function untilAnswer(port: number, wanted: string | undefined): Promise<void> {
  await until(async () => (await ask(port)) === wanted, 5);
}

test('a connection goes to the first server that is ready, and to another while it is not', async () => {
  const [one, two] = [await openBackend('one'), await openBackend('two')];
  const port = await startProxy([one.address, two.address]);
  await untilAnswer(port, 'one');
  one.ready = false;
  await untilAnswer(port, 'two');
  one.ready = true;
  await untilAnswer(port, 'one');
});

test('if no server is ready, the first that accepts the connection can report why', async () => {
  const [gone] = await freePorts(1);
  const unready = await openBackend('unready');
  unready.ready = false;
  const port = await startProxy([`127.0.0.1:${gone}`, unready.address]);
  expect(await ask(port)).toBe('unready');
});

test('no connection fails when a server dies while connections are being opened', async () => {
  const [one, two] = [await openBackend('one'), await openBackend('two')];
  const port = await startProxy([one.address, two.address]);
  await untilAnswer(port, 'one');
  const asking = Array.from({ length: 20 }, async (_, index) => {
    if (index === 5) await one[Symbol.asyncDispose]();
    return ask(port);
  });
  const answers = await Promise.all(asking);
  expect(new Set(answers.slice(6))).toEqual(new Set(['two']));
});

test('the proxy closes the connection if no server is running', async () => {
  const [gone] = await freePorts(1);
  expect(await ask(await startProxy([`127.0.0.1:${gone}`]))).toBeUndefined();
});

/** A client with an open connection. `closed` resolves when the connection is closed. */
async function enter(port: number): Promise<{ readonly client: Socket; readonly closed: Promise<string> }> {
  const client = connectTls({ host: '127.0.0.1', port, ca: tls.ca }).resume();
  const closed = new Promise<string>((resolve) => client.once('close', () => resolve('closed')));
  client.on('error', () => undefined);
  await new Promise<void>((connected) => client.once('secureConnect', connected));
  return { client, closed };
}

test('connections to a failed server are closed only once another server is ready', async () => {
  const [one, two] = [await openBackend('one'), await openBackend('two')];
  two.ready = false;
  const port = await startProxy([one.address, two.address]);
  await untilAnswer(port, 'one');
  const { closed } = await enter(port);
  one.ready = false;
  expect(await Promise.race([closed, asked(one, 5).then(() => 'open')])).toBe('open');
  two.ready = true;
  expect(await closed).toBe('closed');
});

test('a server that is briefly not ready, as during a leader election, keeps its clients', async () => {
  const [one, two] = [await openBackend('one'), await openBackend('two')];
  // "Briefly" means ten probes, however long the steps of this test take.
  let questionsMax = 0;
  const every: typeof realWorld.timers.every = (intervalMs, probe) =>
    realWorld.timers.every(intervalMs, () => {
      if (one.ready || one.questions < questionsMax) probe();
    });
  const port = await startProxy([one.address, two.address], { ...realWorld, timers: { ...realWorld.timers, every } });
  await untilAnswer(port, 'one');
  const { client, closed } = await enter(port);
  one.ready = false;
  questionsMax = one.questions + 10;
  expect(await Promise.race([closed, asked(one, 10).then(() => 'open')])).toBe('open');
  await untilAnswer(port, 'two');
  one.ready = true;
  await untilAnswer(port, 'one');
  expect(client.destroyed).toBe(false);
  client.destroy();
});

test('closing the proxy closes all connections', async () => {
  const backend = await openBackend('one');
  const options = { port: 0, servers: [backend.address], ca: tls.ca, world: realWorld, probeIntervalMs: 10 };
  const proxy = await startApiProxy(options);
  await untilAnswer(proxy.port, 'one');
  const client = connect({ host: '127.0.0.1', port: proxy.port });
  client.on('error', () => undefined);
  const closed = new Promise((resolve) => client.once('close', resolve));
  await new Promise((connected) => client.once('connect', connected));
  await proxy[Symbol.asyncDispose]();
  await closed;
  expect(await ask(proxy.port)).toBeUndefined();
});

test('on a machine so busy that connecting takes a second, the only server is still reached', async () => {
  const after: typeof realWorld.timers.after = (delayMs, action) => {
    if (delayMs <= 1000) queueMicrotask(action);
    return new DisposableStack();
  };
  const { address } = await openBackend('one');
  expect(await ask(await startProxy([address], { ...realWorld, timers: { ...realWorld.timers, after } }))).toBe('one');
});

/** A proxy to two ready servers. Each `tick` stands for half a second. */
async function steppedProxy() {
  const [one, two] = [await openBackend('one'), await openBackend('two')];
  let check = (): void => undefined;
  const every: typeof realWorld.timers.every = (_, action) => {
    check = action;
    return new DisposableStack();
  };
  // Without connect timeouts, a busy test machine does not change the server that a connection gets.
  const world = { ...realWorld, timers: { ...realWorld.timers, every, after: () => new DisposableStack() } };
  const { port } = opening.use(
    await startApiProxy({ port: 0, servers: [one.address, two.address], ca: tls.ca, world }),
  );
  const tick = async (times = 1): Promise<void> => {
    for (let count = 0; count < times; count++) {
      check();
      // A request through the proxy takes longer than the probes and connections that the check has started.
      await ask(port);
    }
  };
  await until(async () => {
    await tick();
    return one.questions > 1 && two.questions > 1 && (await ask(port)) === 'one';
  }, 5);
  /** Lets a probe of the first server go unanswered. */
  const stall = async (): Promise<void> => {
    one.isSlow = true;
    const before = one.questions;
    await until(() => tick().then(() => one.questions > before), 5);
  };
  return { one, port, stall, tick, check: () => check() };
}

/** Sends a request on an open connection. Returns the end of the response, or `closed`. */
function askOn({ client, closed }: Awaited<ReturnType<typeof enter>>): Promise<string> {
  client.write('GET / HTTP/1.1\r\nHost: test\r\n\r\n');
  return Promise.race([
    closed,
    new Promise<string>((done) => client.once('data', (data) => done(String(data).slice(-3)))),
  ]);
}

test('without clients the probes pause, and the next client still avoids a server that has become unready', async () => {
  const { check, one, port } = await steppedProxy();
  const before = one.questions;
  for (let round = 0; round < 40; round++) {
    check();
    // A direct request takes longer than the probes.
    await ask(one.port);
  }
  expect(one.questions - before).toBeLessThan(20);
  one.ready = false;
  expect(await ask(port)).toBe('two');
});

test('a server that takes ten seconds to answer a probe keeps its clients, while new ones go elsewhere', async () => {
  const { one, port, stall, tick } = await steppedProxy();
  const connection = await enter(port);
  await stall();
  const { questions } = one;
  await tick(20);
  expect(await ask(port)).toBe('two');
  expect(await askOn(connection)).toBe('one');
  expect(one.questions).toBe(questions);
  one.catchUp();
  await untilAnswer(port, 'one');
});

test('a server that still responds to its clients keeps them, however late its probe is', async () => {
  const { port, stall, tick } = await steppedProxy();
  const connection = await enter(port);
  await stall();
  for (let round = 0; round < 4; round++) {
    await tick(25);
    expect(await askOn(connection)).toBe('one');
  }
});

test('a server that sends nothing at all loses its clients after 30 seconds', async () => {
  const { port, stall, tick } = await steppedProxy();
  const { closed } = await enter(port);
  await stall();
  await tick(63);
  expect(await closed).toBe('closed');
});

test('a server whose address accepts no connection loses its clients within three seconds', async () => {
  const { one, port, stall, tick } = await steppedProxy();
  const { client, closed } = await enter(port);
  // Node closes the idle connections of a server that stops listening, but not one with a request in progress.
  client.write('GET /readyz HTTP/1.1\r\n');
  await stall();
  one.stopListening();
  await tick(5);
  expect(await closed).toBe('closed');
});

/** A plain TCP server, which never passes a probe. */
async function openRawServer(onConnection: (socket: Socket) => void): Promise<string> {
  const server = createServer((socket) => {
    opening.defer(() => void socket.destroy());
    onConnection(socket.on('error', () => undefined));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  opening.defer(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test('a connection that a frozen server has accepted moves to another server without an error', async () => {
  const arrived = Promise.withResolvers<void>();
  const frozen = await openRawServer((socket) =>
    socket.on('data', (hello) => hello.includes('client.test') && arrived.resolve()),
  );
  const two = await openBackend('two');
  two.ready = false;
  const port = await startProxy([frozen, two.address]);
  const client = connectTls({ host: '127.0.0.1', port, servername: 'client.test', rejectUnauthorized: false });
  await arrived.promise;
  two.ready = true;
  client.write('GET / HTTP/1.0\r\n\r\n');
  expect(await text(client)).toMatch(/two$/);
});
