import { missingDirectoriesAnnotation, missingDirectoriesValue, type Node } from '@berth/api';
import { status } from '@grpc/grpc-js';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { SessionConditions } from '../../src/gateway/session-conditions.ts';
import { type GatewayFixture, openGatewayFixture } from './gateway-fixture.ts';

let first: GatewayFixture;
let second: GatewayFixture;
beforeEach(async () => {
  first = await openGatewayFixture({ others: () => [second.address] });
  const { ca, store } = first;
  second = await openGatewayFixture({ name: 's2', ca, store, others: () => [first.address] });
});
afterEach(async () => {
  await second[Symbol.asyncDispose]();
  await first[Symbol.asyncDispose]();
});

/** A live agent of node n1 whose process has the given age. */
async function agentAt(fixture: GatewayFixture, processId: string, minutes: number, more: object = {}) {
  const agent = await fixture.agent('n1');
  agent.hello({ processId, processAgeMs: minutes * 60_000, isDuplicate: false, ...more });
  agent.keepAlive();
  return agent;
}

async function condition(type: string, value: string) {
  const find = (node: Node) => node.status?.conditions?.find((each) => each.type === type && each.status === value);
  const node = await first.settled<Node>('nodes', 'n1', (each) => find(each) !== undefined);
  return { ...find(node) };
}

test.each(['the same server', 'another server'])(
  'a clone that connects to %s is rejected, and the node gets a condition',
  async (where) => {
    const original = await agentAt(first, 'original', 60);
    await original.next('synced');
    const clone = await agentAt(where === 'the same server' ? first : second, 'clone', 0);
    expect(await clone.end()).toMatchObject({
      code: status.ALREADY_EXISTS,
      details: expect.stringContaining('an older agent at 127.0.0.1 has the identity of node n1'),
    });
    const { message, reason } = await condition('DuplicateAgent', 'True');
    expect([reason, message]).toEqual(['IdentityCopied', expect.stringContaining('join with another name')]);
    await original.roundTrip();
  },
);

test('a clone that got a session while the original was away loses it when the original returns to another server', async () => {
  const clone = await agentAt(second, 'clone', 1);
  await clone.next('synced');
  const original = await agentAt(first, 'original', 60, { wasWelcomed: true });
  expect(await clone.end()).toMatchObject({ code: status.ALREADY_EXISTS });
  await condition('DuplicateAgent', 'True');
  await original.roundTrip();
});

test('a process that was rejected as a duplicate does not take over when the original is away', async () => {
  const clone = await agentAt(first, 'clone', 1, { isDuplicate: true });
  expect(await clone.end()).toMatchObject({ code: status.ALREADY_EXISTS });
});

test('a restarted agent is accepted although the session of its dead predecessor lingers on another server', async () => {
  const dead = await first.agent('n1');
  dead.hello({ processId: 'dead', processAgeMs: 3_600_000 });
  await dead.next('synced');
  await (await agentAt(second, 'restarted', 0)).next('synced');
});

test('a node whose clock is off gets the condition ClockSkew until the clock is corrected', async () => {
  const agent = await first.agent('n1');
  agent.hello();
  await agent.next('synced');
  const beat = (offsetMs: number) => {
    for (let sequence = 0; sequence < 10; sequence++)
      agent.send({ $case: 'heartbeat', value: { sequence, wallMs: Date.now() + offsetMs } });
  };
  beat(-3 * 86_400_000);
  expect(await condition('ClockSkew', 'True')).toMatchObject({
    reason: 'ClockBehind',
    message: expect.stringMatching(/^the node's clock is about 3 days behind its server's\. Check the time service/),
  });
  // Ahead by less than the limit, so that a delay in this test cannot look like skew.
  beat(2_000);
  await condition('ClockSkew', 'False');
});

test('delayed heartbeats do not count as skew, a drifting clock is not reported again, and a duplicate that is gone is cleared', () => {
  let changes = 0;
  const conditions = new SessionConditions(() => changes++);
  const measure = (offsetMs: (nth: number) => number) => {
    for (let nth = 0; nth < 10; nth++) conditions.noteClock(offsetMs(nth));
    return conditions.current.map(({ reason }) => reason);
  };
  expect(measure((nth) => -nth * 2_000)).toEqual(['ClockInSync']);
  expect(measure(() => 60_000)).toEqual(['ClockAhead']);
  measure(() => 62_000);
  expect(changes).toBe(2);
  conditions.noteDuplicate('10.0.0.2');
  for (let tick = 0; tick < 300; tick++) conditions.tick();
  expect(conditions.current.at(-1)).toMatchObject({ type: 'DuplicateAgent', status: 'False' });
});

test('the Node has the missing directories of the latest status, and none after a status without them', async () => {
  const agent = await agentAt(first, 'agent', 1);
  await agent.next('synced');
  for (const missingDirectories of [missingDirectoriesValue(['old']), undefined]) {
    agent.send({ $case: 'nodeStatus', value: { status: Buffer.from('{}'), missingDirectories } });
    await first.settled<Node>(
      'nodes',
      'n1',
      ({ metadata }) => metadata.annotations?.[missingDirectoriesAnnotation] === missingDirectories,
    );
  }
});
