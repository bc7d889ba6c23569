import { FakeWorld } from '@berth/testing';
import { expect, test } from 'vitest';
import { FakeEngine } from '../../src/engine/fake-engine.ts';
import type { EngineReading } from '../../src/node/engine-facts.ts';
import { factsOf } from '../support/fake-facts.ts';

/** Why the agent restarts after this change of its engine; undefined if it continues. */
async function restartAfter(change: Partial<EngineReading>): Promise<string | undefined> {
  const changes = {};
  const facts = await factsOf(new FakeEngine({ world: new FakeWorld() }), changes);
  Object.assign(changes, change);
  await facts.refresh();
  expect(facts.current).toMatchObject(change);
  return await Promise.race([facts.outdated, undefined]);
}

test.each<Partial<EngineReading>>([
  { version: '2' },
  { runtimes: ['fake', 'runsc'] },
  { cdiDevices: ['amd.com/gpu=0'] },
  { memoryBytes: 15 * 2 ** 30 },
])('a running agent follows %j', async (change) => {
  expect(await restartAfter(change)).toBeUndefined();
});

test.each<[Partial<EngineReading>, string]>([
  [{ rootDirectory: '/data' }, 'rootDirectory from "/" to "/data"'],
  [{ imageDirectory: '/containerd' }, 'imageDirectory from "/" to "/containerd"'],
  [{ cgroupDriver: 'systemd' }, 'cgroupDriver from "cgroupfs" to "systemd"'],
  [{ cgroupParent: '/pods' }, 'cgroupParent from "" to "/pods"'],
  [{ unenforced: ['memory-limits'] }, 'unenforced from [] to ["memory-limits"]'],
  [{ memoryBytes: 8 * 2 ** 30 }, 'memoryBytes from 17179869184 to 8589934592'],
])('the agent restarts after %j', async (change, reason) => {
  expect(await restartAfter(change)).toBe(reason);
});
