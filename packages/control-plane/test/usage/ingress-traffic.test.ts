import type { Pod, Stored } from '@berth/api';
import type { RouteTraffic } from '@berth/api/ingress';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { NodeReports } from '../../src/sections/node-reports.ts';
import { CustomMetrics } from '../../src/usage/custom-metrics.ts';
import { UsageDirectory } from '../../src/usage/usage-directory.ts';

const row = (pod: string, requests: number, more: Partial<RouteTraffic> = {}): RouteTraffic => ({
  ...{ kind: 'Ingress', namespace: 'shop', route: 'web', serviceNamespace: 'shop', service: 'web', revision: 'web-1' },
  ...{ pod, requests, errors: 0, responseMs: requests * 20, windowMs: 10_000, ...more },
});
const podNamed = (name: string, labels = {}) => ({ metadata: { name, namespace: 'shop', labels } }) as Stored<Pod>;
const rate = { name: 'berth_ingress_requests_per_second' };

function serverWith(traffic: Readonly<Record<string, unknown>>) {
  let nowMs = 0;
  const world = { ...realWorld, clock: { ...realWorld.clock, monotonicMs: () => nowMs, wallMs: () => nowMs } };
  const reports = new NodeReports(world);
  for (const [nodeName, rows] of Object.entries(traffic))
    reports.put({ nodeName, section: 'ingress', json: JSON.stringify({ traffic: rows }) });
  const usage = new UsageDirectory(world, reports);
  const metrics = new CustomMetrics(
    { of: () => ({ list: () => [], get: () => undefined, labelled: () => [] }) },
    usage,
  );
  const advance = (ms: number) => {
    nowMs += ms;
  };
  return { usage, metrics, advance, [Symbol.dispose]: () => usage[Symbol.dispose]() };
}

test('the traffic of all proxies is summed for pods and for Ingresses, and expires', () => {
  using server = serverWith({
    n1: [row('a', 100), row('b', 50, { errors: 10 })],
    n2: [row('a', 300), row('a', 900, { namespace: 'other', serviceNamespace: 'other' })],
  });
  const { metrics } = server;
  const ingress = { kind: 'Ingress', name: 'web' };
  expect(['a', 'b', 'idle'].map((name) => metrics.ofPod(podNamed(name), rate))).toEqual([40, 5, 0]);
  expect(metrics.ofPod(podNamed('a'), { name: 'berth_ingress_response_seconds' })).toBe(0.02);
  expect(metrics.ofObject('shop', ingress, rate)).toBe(45);
  expect(metrics.ofObject('shop', ingress, { name: 'berth_ingress_errors_per_second' })).toBe(1);
  server.advance(60_000);
  expect(metrics.ofObject('shop', ingress, rate)).toBe(0);
});

test('a pod does not inherit the errors of the pod of another revision that had its name', () => {
  using server = serverWith({
    n1: [row('db-0', 10, { errors: 10, revision: 'db-bad' }), row('db-0', 5, { revision: 'db-good' })],
  });
  const pod = podNamed('db-0', { 'controller-revision-hash': 'db-good' });
  expect(server.usage.traffic.ofPod(pod)).toEqual({
    requests: 5,
    errors: 0,
    responseMs: 100,
    byProxy: [expect.objectContaining({ proxyNode: 'n1', requests: 5 })],
  });
});

test('malformed reports are ignored', () => {
  using server = serverWith({ n1: 'text', n2: [null, 3, row('a', -1), row('a', 1, { windowMs: 0 }), row('a', 10)] });
  expect(server.usage.traffic.rows()).toEqual([{ ...row('a', 10), proxyNode: 'n2' }]);
});

test("another namespace's Ingress adds load to a pod, but no errors or latency", () => {
  using server = serverWith({ n1: [row('a', 10), row('a', 90, { namespace: 'other', errors: 90, responseMs: 1e6 })] });
  const [pod, errors] = [podNamed('a'), { name: 'berth_ingress_errors_per_second' }];
  expect(server.usage.traffic.ofPod(pod)).toMatchObject({ requests: 10, errors: 0, responseMs: 200 });
  expect([rate, errors].map((metric) => server.metrics.ofPod(pod, metric))).toEqual([10, 0]);
  expect(server.metrics.ofObject('other', { kind: 'Ingress', name: 'web' }, errors)).toBe(9);
});
