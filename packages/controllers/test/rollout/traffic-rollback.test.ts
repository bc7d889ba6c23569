import { zoneLabel } from '@berth/api';
import { describe, expect, test } from 'vitest';
import { condition } from '../../../../test/support/controllers/fixtures.ts';
import { imageOf, RunningWorkloads } from '../../../../test/support/controllers/running-workloads.ts';
import type { PodTraffic } from '../../src/controller.ts';

const traffic = (requests: number, errors: number, meanMs = 5): PodTraffic => ({
  requests,
  errors,
  responseMs: requests * meanMs,
});

describe.each(['Deployment', 'StatefulSet', 'DaemonSet'] as const)('a %s', (kind) => {
  test.each([
    ['fails every request', traffic(100, 0), traffic(20, 20), 'RequestErrors'],
    ['fails one request in ten', traffic(1000, 10), traffic(1000, 100), 'RequestErrors'],
    ['fails while the old one has no requests', undefined, traffic(10, 10), 'RequestErrors'],
    ['is much slower', traffic(200, 0), traffic(200, 0, 400), 'RequestLatency'],
    ['fails as often as the old one', traffic(100, 50), traffic(100, 55), undefined],
    ['has a few errors', traffic(100, 0), traffic(1, 1), undefined],
    ['has slightly more errors', traffic(100_000, 0), traffic(100_000, 1000), undefined],
    ['is slow for its first few requests', traffic(200, 0), traffic(20, 0, 400), undefined],
  ])('with a revision that %s', (_title, old, fresh, reason) => {
    const running = new RunningWorkloads(kind);
    running.traffic = (pod) => (imageOf(pod) === 'v2' ? fresh : old);
    running.create('web', { annotations: { 'berth.dev/auto-rollback': '10s' } });
    running.release('web', 'v2');
    running.pass(80);
    expect(condition(running.at('web'), 'RolledBack')?.reason).toBe(reason);
    expect(new Set(running.serving('web'))).toEqual(new Set([reason === undefined ? 'v2' : 'v1']));
  });
});

test.each([
  { proxyNode: 'n1', reason: 'RequestLatency' },
  { proxyNode: 'n2', reason: undefined },
])('a zone-by-zone rollout compares only proxies of the same zone: $proxyNode', ({ proxyNode, reason }) => {
  const running = new RunningWorkloads('Deployment');
  running.cluster.edit('nodes', 'n2', ({ metadata }) => ({
    metadata: { ...metadata, labels: { [zoneLabel]: 'far' } },
  }));
  const through = (node: string, sum: PodTraffic) => ({ ...sum, byProxy: [{ ...sum, proxyNode: node }] });
  running.traffic = (pod) =>
    imageOf(pod) === 'v2' ? through(proxyNode, traffic(200, 0, 400)) : through('n1', traffic(200, 0));
  running.create('web', { annotations: { 'berth.dev/auto-rollback': '10s', 'berth.dev/upgrade-domains': zoneLabel } });
  running.release('web', 'v2');
  running.pass(80);
  expect(condition(running.at('web'), 'RolledBack')?.reason).toBe(reason);
});

test.each(['Deployment', 'StatefulSet', 'DaemonSet'] as const)(
  'a %s whose first requests come long after a new pod became ready is rolled back soon after they fail',
  (kind) => {
    const running = new RunningWorkloads(kind);
    running.create('web', { annotations: { 'berth.dev/auto-rollback': '2m' } });
    running.pass(120);
    running.release('web', 'v2');
    running.pass(60);
    running.traffic = (pod) => traffic(20, imageOf(pod) === 'v2' ? 20 : 0);
    running.pass(10);
    expect(condition(running.at('web'), 'RolledBack')?.reason).toBe('RequestErrors');
  },
);
