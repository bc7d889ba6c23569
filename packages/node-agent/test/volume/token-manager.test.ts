import { FakeWorld } from '@berth/testing';
import { withFailureRegistry } from '@berth/world';
import { status } from '@grpc/grpc-js';
import { expect, test } from 'vitest';
import { TokenManager } from '../../src/volume/token-manager.ts';

/** Each token encodes its request. */
function openManager() {
  const world = new FakeWorld();
  const due: string[] = [];
  const manager = new TokenManager({
    ask: async ({ audience, expirationSeconds, podUid }) => `${podUid} ${audience} ${expirationSeconds}`,
    world,
    onDue: (uid) => due.push(uid),
  });
  const tokenOf = async (podUid: string, audience: string, expirationSeconds: number) =>
    (await manager.forDriver(podUid, [{ audience, expirationSeconds }]))[audience]?.token;
  return { manager, due, tokenOf, world };
}

test('each pod has a separate token for each audience and lifetime', async () => {
  const { tokenOf } = openManager();
  expect([
    await tokenOf('a', 'vault', 600),
    await tokenOf('b', 'vault', 600),
    await tokenOf('a', 'cloud', 600),
    await tokenOf('a', 'vault', 900),
  ]).toEqual(['a vault 600', 'b vault 600', 'a cloud 600', 'a vault 900']);
});

test('a token is renewed within a day regardless of its lifetime, unless its pod is gone', async () => {
  const { manager, due, tokenOf, world } = openManager();
  for (const podUid of ['gone', 'there']) await tokenOf(podUid, 'vault', 7 * 24 * 3_600);
  manager.forget('gone');
  await world.advance(24 * 3_600_000);
  expect(due).toEqual(['there']);
});

test.each([
  ['INTERNAL', expect.stringMatching(/cannot renew.*oops/)],
  ['FAILED_PRECONDITION', undefined],
] as const)('renewals that fail with %s degrade the node only if the pod is not the cause', async (code, problem) => {
  const time = new FakeWorld();
  const world = withFailureRegistry(time);
  let fails = false;
  const ask = async () => (fails ? Promise.reject(new Error('oops', { cause: { code: status[code] } })) : 'token');
  using manager = new TokenManager({ ask, world, onDue: () => undefined });
  const problems = [];
  for (fails of [false, true, true, true, false]) {
    await manager.forDriver('a', [{ expirationSeconds: 600 }]).catch(String);
    problems.push(world.failures?.summary('warning'));
    await time.advance(600_000);
  }
  expect(problems.slice(3)).toEqual([problem, undefined]);
});
