import { FakeWorld } from '@berth/testing';
import { expect, test } from 'vitest';
import type { CheckTarget } from '../../src/probe/health-check.ts';
import { pauseAwareChecker } from '../../src/probe/pause-aware-checker.ts';
import { PauseGate } from '../../src/suspension/pause-gate.ts';

const refused = { ok: false, message: 'the container is frozen' };

test.each([
  ['frozen', refused, 0],
  ['freezing', refused, 0],
  ['thawed', { ok: true }, 1],
  ['unreadable', { ok: true }, 1],
] as const)('a probe of a container whose cgroup is %s gives %j after %i commands', async (state, result, count) => {
  const world = new FakeWorld();
  let commands = 0;
  const exec = async () => {
    commands += 1;
    return { kind: 'exited', exitCode: 0, output: '' } as const;
  };
  const stateOf = async () => (state === 'unreadable' ? Promise.reject(new Error('EMFILE')) : state);
  const checker = pauseAwareChecker({ exec }, new PauseGate(world), world, { stateOf });
  expect(await checker.check({ exec: {} }, { containerId: 'id' } as CheckTarget, 1_000)).toEqual(result);
  expect(commands).toBe(count);
});
