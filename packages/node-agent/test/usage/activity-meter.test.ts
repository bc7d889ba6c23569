import { FakeWorld } from '@berth/testing';
import { expect, test } from 'vitest';
import { runningContainer } from '../../../../test/support/node-agent/running-container.ts';
import { silentLog } from '../../src/logging/log.ts';
import type { ObservedContainer } from '../../src/pod-model/observed-container.ts';
import { ActivityMeter } from '../../src/usage/activity-meter.ts';
import { aPod } from '../support/fake-node.ts';

function startMeter() {
  const world = new FakeWorld();
  const member = runningContainer('a', 'main', 0);
  const sandbox = {
    ...member,
    identity: { ...member.identity, role: 'sandbox', podIp: '10.0.0.2' },
  } as ObservedContainer;
  const state = { received: 0, pod: aPod({}, { uid: 'a' }) };
  const sizes = { usedBytes: 5, capacityBytes: 20, availableBytes: 15, inodes: 0, inodesFree: 0, inodesUsed: 0 };
  const meter = new ActivityMeter({
    containers: () => [sandbox],
    pods: () => [state.pod],
    storage: { volumes: async () => [{ ...sizes, name: 'v', claim: 'data', isEphemeral: false }] },
    readDevices: async () =>
      `  lo: 9 0 0 0 0 0 0 0 9 0 0 0 0 0 0 0\n eth0: ${state.received} 0 0 0 0 0 0 0 7 0 0 0 0 0 0 0\n`,
    clock: world.clock,
    log: silentLog,
  });
  /** Reports every 5 s, while 100 bytes arrive each second. Returns the last activity of the pod. */
  const report = async (...cpuNanocores: readonly number[]) => {
    const activities = [];
    for (const used of cpuNanocores) {
      await world.advance(5_000);
      state.received += 500;
      const pods = [
        { uid: 'a', containers: [{ name: 'main', usage: { cpuNanocores: used, memoryBytes: 1, windowMs: 5_000 } }] },
      ];
      activities.push(
        meter.addTo({ takenAtMs: world.clock.wallMs(), node: undefined, pods, series: [] }).pods[0]?.activity,
      );
    }
    return activities.at(-1);
  };
  return { state, report };
}

test('a burst of CPU counts for 30 seconds', async () => {
  const { report } = startMeter();
  expect(await report(600, 0, 0, 0, 0, 0)).toMatchObject({ cpuNanocores: 100 });
  expect(await report(0)).toMatchObject({ cpuNanocores: 0 });
});

test('a network rate needs two readings, and has a gap when the counters start again', async () => {
  const { report, state } = startMeter();
  expect(await report(0, 0)).not.toHaveProperty('receiveBytesPerSecond');
  expect(await report(0, 0, 0)).toMatchObject({ receiveBytesPerSecond: 100, transmitBytesPerSecond: 0 });
  state.received = 0;
  expect(await report(0, 0, 0)).not.toHaveProperty('receiveBytesPerSecond');
  expect(await report(0, 0, 0)).toMatchObject({ receiveBytesPerSecond: 100 });
});

test('claims are measured until their pod terminates', async () => {
  const { report, state } = startMeter();
  expect((await report(0, 0))?.volumes).toEqual([{ claim: 'data', usedBytes: 5, capacityBytes: 20 }]);
  state.pod = aPod({}, { uid: 'a', deletionTimestamp: '2026-01-01T00:00:00Z' });
  expect((await report(0, 0, 0))?.volumes).toEqual([]);
});
