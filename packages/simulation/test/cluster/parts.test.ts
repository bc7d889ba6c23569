import { stat } from 'node:fs/promises';
import { SeededRandom, VirtualWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { detectEscapes } from '../../src/cluster/escape-detector.ts';
import { SimDisk } from '../../src/cluster/machine/disk.ts';
import { type Host, SimProcess } from '../../src/cluster/machine/host.ts';
import { Network } from '../../src/cluster/machine/network.ts';
import { formatScenario, parseScenario, plainSettings, type Scenario } from '../../src/cluster/scenario/scenario.ts';
import { generateScenario } from '../../src/cluster/scenario/scenario-generation.ts';
import { shrinkScenario } from '../../src/cluster/scenario/scenario-shrinking.ts';

function processOn(virtual: VirtualWorld, name: string): SimProcess {
  const host: Host = { name, role: 'server', ip: name, zone: '', isUp: true, skewMs: 0 };
  return new SimProcess(virtual, host, virtual.randomOf(name));
}

async function connection() {
  const virtual = new VirtualWorld({ seed: 1 });
  const network = new Network(virtual, new SeededRandom(1, 'network'), plainSettings);
  const [client, server] = [processOn(virtual, 'a'), processOn(virtual, 'b')];
  network.add(client.host);
  network.add(server.host);
  network.listen('b:1', { process: server, accept: () => undefined });
  const events: string[] = [];
  const socket = network.dial(client, 'b:1', () => undefined);
  socket.onClose = () => events.push('closed');
  await virtual.runFor(10);
  return {
    virtual,
    network,
    client,
    server,
    socket,
    events,
    send: (text: string) => socket.send(1, () => events.push(text)),
  };
}

test.each<readonly [string, () => unknown]>([
  ['Date.now', () => Date.now()],
  ['new Date()', () => new Date()],
  ['Math.random', () => Math.random()],
  ['a real Timeout', () => clearTimeout(setTimeout(() => undefined))],
  ['a real FSREQPROMISE', () => stat('.')],
])('the escape detector names the line that uses %s', (what, use) => {
  const reports: string[] = [];
  const detector = detectEscapes((message) => reports.push(message));
  use();
  detector[Symbol.dispose]();
  use();
  expect(reports).toEqual([expect.stringMatching(/parts\.test\.ts\S*:\d+:\d+/)]);
  expect(reports[0]).toContain(`${what} is used at `);
});

test('a connection delivers in order what was sent during a cut', async () => {
  const { events, network, send, virtual } = await connection();
  const cut = network.cut({ from: ['a'], to: ['b'] });
  send('first');
  await virtual.runFor(1_000);
  expect(events).toEqual([]);
  cut[Symbol.dispose]();
  send('second');
  await virtual.runFor(1_000);
  expect(events).toEqual(['first', 'second']);
});

test('connections share a slow link equally, and a small message waits only behind those of its own connection', async () => {
  const { client, network, socket, virtual } = await connection();
  network.limit(client.host, 8);
  const dial = () => network.dial(client, 'b:1', () => undefined);
  const tenths: Record<string, number> = {};
  const arrival = (name: string) => () => Object.assign(tenths, { [name]: Math.round(virtual.nowMs / 100) });
  socket.send(1_000_000, arrival('first'));
  socket.send(10, arrival('behind'));
  dial().send(2_000_000, arrival('larger'));
  dial().send(10, arrival('beside'));
  await virtual.runFor(5_000);
  expect(tenths).toEqual({ beside: 0, first: 20, behind: 20, larger: 30 });
});

test('the work of a process delays its own events, but not those of its threads', async () => {
  const virtual = new VirtualWorld({ seed: 1 });
  const host = { ...processOn(virtual, 'a').host, cpu: { factor: 2, workMs: 0 } };
  const main = new SimProcess(virtual, host, virtual.random);
  const work = (process: SimProcess) =>
    process.later(1, () => {
      process.charge(50);
      return virtual.nowMs;
    });
  expect(await virtual.run(Promise.all([main, main, main, main.thread()].map(work)))).toEqual([1, 101, 201, 1]);
});

test('a peer learns of a killed process at once, but of a power loss only by keepalive', async () => {
  const killed = await connection();
  killed.server.kill();
  await killed.virtual.runFor(10);
  expect(killed.events).toEqual(['closed']);

  const { events, server, socket, virtual } = await connection();
  server.host.isUp = false;
  server.kill();
  socket.keepAlive(5_000, 2_000);
  await virtual.runFor(6_900);
  expect(events).toEqual([]);
  await virtual.runFor(200);
  expect(events).toEqual(['closed']);
});

test('a power loss keeps synced batches, and loses only the latest of the others', async () => {
  const outcomes = new Set<string>();
  for (let seed = 1; seed <= 20; seed++) {
    const virtual = new VirtualWorld({ seed });
    const disk = new SimDisk(new SeededRandom(seed, 'disk'), 1);
    const level = await virtual.run(disk.openedBy(processOn(virtual, 'a')).openLevel('/level'));
    for (const key of ['a', 'b', 'c']) {
      const batch = level.batch();
      batch.put(key, Buffer.from(key));
      await virtual.run(batch.write({ sync: key === 'a' }));
    }
    disk.losePower();
    outcomes.add((await virtual.run(level.keys({}).all())).join(''));
  }
  expect([...outcomes].sort()).toEqual(['a', 'ab', 'abc']);
});

test('a scenario survives its file format, and a malformed one is rejected', () => {
  const scenario = generateScenario(7);
  expect(parseScenario(formatScenario(scenario))).toEqual(scenario);
  expect(() => parseScenario('{"seed":1,"steps":[{"atMs":0}]}')).toThrow(
    'steps[0] must have atMs and either change or fault',
  );
});

test('shrinking keeps only what the failure needs', async () => {
  const scenario = generateScenario(7);
  const needed = scenario.steps.findLast((step) => 'forMs' in step);
  const fails = async ({ steps }: Scenario): Promise<boolean> => steps.some((step) => step === needed);
  const shrunk = await shrinkScenario(scenario, fails, 200);
  expect(shrunk.scenario.steps).toEqual([needed]);
  expect(shrunk.scenario.settings).toMatchObject({ servers: 1, loss: 0, hasShortLog: false });
});
