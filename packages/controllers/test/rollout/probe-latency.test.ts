import { formatTime, resources } from '@berth/api';
import { expect, test } from 'vitest';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { pod, readyStatus } from '../../../../test/support/controllers/fixtures.ts';
import { slownessOf } from '../../src/rollout/probe-latency.ts';

/** The probe latency of a replica in milliseconds, by container. */
type Replica = Readonly<Record<string, number>>;

/** Every replica has its own node, and has been ready for an hour. */
function isSlow(fresh: Replica, old: readonly Replica[]): boolean {
  const cluster = new FakeCluster();
  const status = readyStatus(formatTime(cluster.now.wallMs - 3_600_000));
  for (const [at, replica] of [fresh, ...old].entries()) {
    const spec = { nodeName: `n${at}`, containers: Object.keys(replica).map((name) => ({ name })) };
    cluster.create('pods', pod(`web-${at}`, { spec, status }));
    const containers = Object.entries(replica).map(([name, ms]) => {
      const probe = { answers: 5, fastestMs: ms, slowestMs: ms, nodeWasBusy: false };
      return { name, cpuNanocores: 0, memoryBytes: 0, probe };
    });
    cluster.usage.set(`web-${at}`, { takenAtMs: cluster.now.wallMs, windowMs: 5_000, containers });
  }
  const pods = cluster.of(resources.pods).list();
  return slownessOf({ fresh: pods.slice(0, 1), old: pods.slice(1) }, 10_000, cluster, cluster.now)?.isSure === true;
}

test('a new replica is compared with the median of the old ones, not with an outlier', () => {
  expect(isSlow({ web: 400 }, [{ web: 5 }, { web: 900 }, { web: 6 }])).toBe(true);
  expect(isSlow({ web: 400 }, [{ web: 380 }, { web: 5 }, { web: 390 }])).toBe(false);
});

test('each container is compared with the old ones of its name', () => {
  expect(isSlow({ web: 400, report: 500 }, [{ web: 5, report: 500 }])).toBe(true);
  expect(isSlow({ web: 5, report: 500 }, [{ web: 5, report: 500 }])).toBe(false);
});

test.each([
  [10, 109, false],
  [10, 110, true],
  [100, 299, false],
  [100, 300, true],
])('slow is three times as long and 100 ms longer: after %i ms, %i ms is %s', (oldMs, freshMs, slow) => {
  expect(isSlow({ web: freshMs }, [{ web: oldMs }])).toBe(slow);
});
