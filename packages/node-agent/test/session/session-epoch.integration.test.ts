import { realWorld } from '@berth/world';
import { status } from '@grpc/grpc-js';
import { expect, onTestFinished, test } from 'vitest';
import { memoryEpoch } from '../../../../test/support/node-agent/memory-epoch.ts';
import { ServerSession } from '../../src/session/server-session.ts';
import { identityFor, json, ScriptedServer } from '../support/scripted-server.ts';
import { TestCa } from '../support/test-authority.ts';

const ca = new TestCa();
const first = { id: '', revision: 0, ancestors: [] };
const saved = { id: 'a', revision: 100, ancestors: [''] };
const later = { id: 'b', revision: 200, ancestors: [''] };

function sessionWith(server: ScriptedServer) {
  const obeyed: string[] = [];
  const epoch = memoryEpoch({ saved });
  server.heartbeatIntervalMs = 60_000;
  const session = new ServerSession({
    address: server.address,
    identity: identityFor(ca, 'n1', 'c1', [server]),
    hello: { nodeName: 'n1', processId: 'p', protocolVersion: 1, agentVersion: 'v', node: json({}) },
    epoch,
    connectMs: 1_000,
    timeoutFactor: 60,
    world: realWorld,
    onWelcome: () => obeyed.push('welcome'),
    onMessage: ({ $case }) => obeyed.push($case),
    onDrain: () => undefined,
  });
  onTestFinished(() => session.close());
  return { epoch, obeyed, session };
}

test.each([
  ['an abandoned server', first, 500, 'has replaced its state'],
  ['a server that states no epoch', undefined, 500, 'states no epoch'],
  ['a server whose epoch is not saved yet', later, 200, 'a later epoch'],
])('no message of %s is obeyed', async (_name, epoch, revision, reason) => {
  await using server = await ScriptedServer.open(ca);
  server.epoch = epoch;
  server.opening = [{ $case: 'synced', value: { revision } }];
  const { obeyed, session } = sessionWith(server);
  expect((await session.ended).reason).toContain(reason);
  expect(obeyed).toEqual([]);
});

test('a server of the present history is obeyed until the node enters a later epoch', async () => {
  await using server = await ScriptedServer.open(ca);
  server.epoch = saved;
  server.opening = [{ $case: 'synced', value: { revision: 100 } }];
  const { epoch, obeyed, session } = sessionWith(server);
  await session.welcome;
  await expect.poll(() => obeyed).toContain('synced');
  await epoch.enter(later);
  server.send({ $case: 'podGone', value: { uid: 'a' } });
  await session.ended;
  expect(obeyed).toEqual(['welcome', 'servers', 'synced']);
});

test.each([
  [saved, 'removed'],
  [first, 'lost'],
  [undefined, 'lost'],
])('when a server of the epoch %j has removed the node, the session is %s', async (epoch, kind) => {
  await using server = await ScriptedServer.open(ca);
  server.epoch = epoch;
  server.rejectAll({ code: status.UNAUTHENTICATED, details: 'removed' });
  expect((await sessionWith(server).session.ended).kind).toBe(kind);
});
