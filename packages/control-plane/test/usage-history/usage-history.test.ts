import type { UsageColumn } from '@berth/api/health';
import { beforeEach, expect, test } from 'vitest';
import { seriesKeys } from '../../src/usage-history/series-keys.ts';
import { HistoryFixture, ownedBy } from './history-fixture.ts';

let server: HistoryFixture;
beforeEach(() => {
  server = new HistoryFixture();
  server.pod('a', 'n1');
  server.pod('b', 'n2');
});

const web = seriesKeys.workload('deployments.apps', 'web');
const latest = (namespace: string | undefined, key: string) => {
  const { series } = server.queries.usage(namespace, key);
  return Object.fromEntries(Object.entries(series).map(([column, values]) => [column, values.at(-1)]));
};
const lastOf = (key: string, column: UsageColumn, count: number) =>
  server.queries.usage('shop', key).series[column]?.slice(-count);

test('workloads, nodes and the cluster have their sums, and a shared claim counts once', async () => {
  const activity = { receiveBytesPerSecond: 10, volumes: [{ claim: 'data', usedBytes: 5, capacityBytes: 20 }] };
  server.report('n1', { a: 0.5 }, activity);
  server.report('n2', { b: 0.25 }, activity);
  await server.step();
  const ofPods = { cpuRequestCores: 0.5, memoryRequestBytes: 2 ** 27, memoryLimitBytes: 2 ** 28, pods: 2, restarts: 0 };
  const volume = { volumeUsedBytes: 5, volumeCapacityBytes: 20 };
  const sums = {
    ...ofPods,
    ...volume,
    cpuCores: 0.75,
    memoryBytes: 2_000,
    receiveBytesPerSecond: 20,
    unmeasuredPods: 0,
  };
  expect(latest('shop', web)).toEqual(sums);
  expect(latest('shop', seriesKeys.total)).toEqual(sums);
  expect(latest('shop', seriesKeys.claim('data'))).toEqual(volume);
  expect(latest(undefined, seriesKeys.node('n1'))).toMatchObject({ cpuCores: 1, cpuRequestCores: 0.25, ...volume });
  expect(latest(undefined, seriesKeys.total)).toMatchObject({
    ...ofPods,
    ...volume,
    cpuCores: 2,
    cpuAllocatableCores: 8,
  });
  expect(server.queries.consumers('shop').pods.map(({ name }) => name)).toEqual(['a', 'b']);
});

test('a node cannot report the pods of another node, or claims that its pods do not use', async () => {
  server.report('n1', { a: 1, b: 3 }, { volumes: [{ claim: 'other', usedBytes: 5, capacityBytes: 20 }] });
  await server.step();
  expect(latest('shop', web)).toMatchObject({ cpuCores: 1, unmeasuredPods: 1 });
  expect(server.queries.usage('shop', seriesKeys.claim('other')).series).toEqual({});
});

test('a missing report is a gap, and an agent of the previous release has no network series', async () => {
  server.report('n1', { a: 1 });
  await server.step();
  await server.step();
  server.report('n1', { a: 0 });
  await server.step();
  expect(lastOf(seriesKeys.pod('a'), 'cpuCores', 4)).toEqual([null, 1, null, 0]);
  expect(lastOf(web, 'cpuCores', 3)).toEqual([1, null, 0]);
  expect(lastOf(web, 'receiveBytesPerSecond', 1)).toBeUndefined();
});

test('a workload keeps an hour of history after its pods have gone, and counts each restart once', async () => {
  for (const restarts of [7, 9, 9, 0, 1]) {
    server.pod('a', 'n1', restarts);
    await server.step();
  }
  server.objects.delete('pods', 'shop/a');
  server.objects.delete('pods', 'shop/b');
  await server.world.advance(58 * 60_000);
  expect(server.queries.usage('shop', web).series.restarts?.slice(0, 6)).toEqual([0, 2, 0, 0, 1, null]);
  await server.world.advance(3 * 60_000);
  expect([...server.history.store.group('shop').keys()]).toEqual([]);
});

test('a large step is recorded in batches, and shows only when it is complete', async () => {
  for (let index = 0; index < 1_998; index++) server.pod(`p${index}`, 'n1');
  await server.step();
  await expect.poll(() => latest('shop', web)).toMatchObject({ pods: 2_000 });
  const seen: unknown[] = [];
  server.world.timers.after(30_000, () => seen.push(latest('shop', web)['pods']));
  await server.step();
  expect(seen).toEqual([2_000]);
});

test('the pods of a Job count for the Job and for its CronJob', async () => {
  const namespace = 'shop';
  server.objects.put('jobs.batch', { metadata: { name: 'r-1', namespace, ...ownedBy('batch/v1', 'CronJob', 'r') } });
  const metadata = { name: 'r-1-x', namespace, ...ownedBy('batch/v1', 'Job', 'r-1') };
  server.objects.put('pods', { metadata, spec: { nodeName: 'n1', containers: [{ name: 'main' }] } });
  server.report('n1', { 'r-1-x': 2 });
  await server.step();
  const workloads = server.queries.consumers('shop').workloads.map(({ resource, cpuCores }) => [resource, cpuCores]);
  expect(workloads.toSorted()).toEqual([
    ['cronjobs.batch', 2],
    ['jobs.batch', 2],
  ]);
});

test('a new namespace does not inherit the history of an earlier one with its name', async () => {
  await server.step();
  expect(latest('shop', web)).toMatchObject({ pods: 2 });
  server.objects.put('namespaces', { metadata: { name: 'shop', uid: 'another' } });
  expect(latest('shop', web)).toEqual({});
});

test('a new revision is marked at its time, but creation and scaling are not', async () => {
  const deployment = (revision: string, replicas: number): void => {
    const annotations = { 'deployment.kubernetes.io/revision': revision };
    server.objects.put('deployments.apps', {
      metadata: { name: 'web', namespace: 'shop', annotations },
      spec: { replicas },
    });
  };
  deployment('1', 1);
  deployment('1', 2);
  await server.step();
  await server.world.advance(7_000);
  deployment('2', 2);
  const marks = [{ atMs: server.world.clock.wallMs(), resource: 'deployments.apps', namespace: 'shop', name: 'web' }];
  await server.world.advance(120_000);
  expect(server.queries.usage('shop', web).rollouts).toEqual(marks);
  expect(server.queries.usage(undefined, seriesKeys.total).rollouts).toEqual(marks);
});

test.each([-7_200_000, -120_000, 7_200_000])(
  "recording continues after the server's clock jumps by %i ms",
  async (ms) => {
    await server.world.advance(600_000);
    server.world.wallErrorMs = ms;
    await server.world.advance(30_000);
    server.report('n1', { a: 2 });
    await server.step();
    expect(server.queries.usage('shop', web).endMs).toBe(server.world.clock.wallMs());
    expect(lastOf(web, 'cpuCores', 1)).toEqual([2]);
  },
);

test('a route has the sum of all proxies, 0 without requests, and a gap without a proxy', async () => {
  const { objects } = server;
  const namespace = 'shop';
  objects.put('ingressclasses.networking.k8s.io', {
    metadata: { name: 'berth' },
    spec: { controller: 'berth.dev/ingress' },
  });
  objects.put('services', { metadata: { name: 'web', namespace }, spec: { ports: [{ port: 80 }] } });
  objects.put('ingresses.networking.k8s.io', {
    metadata: { name: 'front', namespace },
    spec: { ingressClassName: 'berth', defaultBackend: { service: { name: 'web', port: { number: 80 } } } },
  });
  const names = {
    kind: 'Ingress',
    namespace,
    route: 'front',
    serviceNamespace: namespace,
    service: 'web',
    revision: '',
  };
  const row = { ...names, pod: 'a', requests: 300, errors: 30, responseMs: 3_000, windowMs: 30_000 };
  const reports = [
    [row, { ...row, requests: 100, responseMs: 5_000, windowMs: 10_000 }, { ...row, route: 'unknown' }],
    [],
    undefined,
  ];
  for (const traffic of reports) {
    server.traffic = traffic;
    await server.step();
  }
  const [route, ...others] = server.queries.routes('shop', []).routes;
  expect(others).toEqual([]);
  expect(route?.series.requestsPerSecond?.slice(-3)).toEqual([20, 0, null]);
  expect(route?.series.errorsPerSecond?.slice(-3)).toEqual([4, 0, null]);
  expect(route?.series.responseSeconds?.slice(-3)).toEqual([0.02, null, null]);
  expect(server.queries.routes('shop', ['db']).routes).toEqual([]);
});
