import { metricsKinds } from '@berth/api';
import type { agentV1 } from '@berth/wire';
import { realWorld } from '@berth/world';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { admin } from '../../../../test/support/registry/registry-fixture.ts';
import { usageRoutes } from '../../src/rest/metrics/usage-routes.ts';
import { reportedUsage } from '../../src/usage/reported-usage.ts';
import { UsageDirectory } from '../../src/usage/usage-directory.ts';
import { openServer, type ServerFixture } from '../http/server-fixture.ts';

const base = '/apis/metrics.k8s.io/v1beta1';
const takenAtMs = Date.UTC(2026, 4, 2, 9, 59, 50);

let nowMs: number;
let directory: UsageDirectory;
let server: ServerFixture;
beforeEach(async () => {
  nowMs = 0;
  const clock = { monotonicMs: () => nowMs, wallMs: () => takenAtMs };
  directory = new UsageDirectory({ ...realWorld, clock });
  const routes = { directory, clock, cache: { of: (resource: string) => server.cache.of(resource) } };
  server = await openServer({ extend: { guarded: (app) => usageRoutes(app, routes) } });
  for (const kind of metricsKinds) server.registry.typed.kinds.add(kind);
  await server.registry.create('nodes', undefined, { metadata: { name: 'n1' } }, admin);
  await pod('web', { app: 'web' });
  await pod('db', { app: 'db' });
  await server.cache.waitFor(server.store.status().revision);
});
afterEach(async () => {
  directory[Symbol.dispose]();
  await server[Symbol.asyncDispose]();
});

async function pod(name: string, labels: Readonly<Record<string, string>>): Promise<void> {
  const containers = ['main', 'proxy'].map((each) => ({ name: each, image: 'i' }));
  await server.registry.create(
    'pods',
    'default',
    { metadata: { name, labels }, spec: { nodeName: 'n1', containers } },
    admin,
  );
}

function usage(cpuNanocores: number, memoryMiB: number): agentV1.Usage {
  return { cpuNanocores, memoryBytes: memoryMiB * 2 ** 20, windowMs: 10_020 };
}

/** Reports the usage of node `n1` and these pods. */
async function report(...names: readonly string[]): Promise<void> {
  const pods = await Promise.all(
    names.map(async (name) => {
      const { metadata } = (await server.call('GET', `/api/v1/namespaces/default/pods/${name}`)).json;
      const containers = ['main', 'proxy'].map((each) => ({ name: each, usage: usage(1_500_000, 8) }));
      return { uid: metadata.uid as string, containers };
    }),
  );
  const reported = { takenAtMs, node: usage(2_000_000_000, 512), pods, series: [] };
  directory.put('n1', reportedUsage(server.cache, 'n1', reported));
}

test('a node and its pods are served with the usage that their agent reported', async () => {
  await report('web', 'db');
  const { json: node } = await server.call('GET', `${base}/nodes/n1`);
  expect(node).toMatchObject({
    kind: 'NodeMetrics',
    metadata: { name: 'n1' },
    timestamp: '2026-05-02T09:59:50Z',
    window: '10.02s',
    usage: { cpu: '2000000000n', memory: '524288Ki' },
  });
  const { json: pods } = await server.call('GET', `${base}/pods?labelSelector=app%3Dweb`);
  expect(pods).toMatchObject({ kind: 'PodMetricsList', apiVersion: 'metrics.k8s.io/v1beta1' });
  expect(pods.items).toHaveLength(1);
  expect(pods.items[0]).toMatchObject({
    metadata: { name: 'web', namespace: 'default', labels: { app: 'web' } },
    containers: [
      { name: 'main', usage: { cpu: '1500000n', memory: '8192Ki' } },
      { name: 'proxy', usage: { cpu: '1500000n', memory: '8192Ki' } },
    ],
  });
});

test('the response is 503 before any node has reported, and 404 for a pod without metrics', async () => {
  expect((await server.call('GET', `${base}/pods`)).json).toMatchObject({
    code: 503,
    message: expect.stringContaining('no node has reported its usage yet'),
  });
  await report('db');
  expect((await server.call('GET', `${base}/namespaces/default/pods/web`)).json).toMatchObject({
    code: 404,
    message: expect.stringContaining('pods.metrics.k8s.io "web" not found'),
  });
  expect((await server.call('GET', `${base}/namespaces/other/pods`)).json.items).toEqual([]);
});

test('stale metrics of a node that stopped reporting are not served', async () => {
  await report('web');
  nowMs = 61_000;
  expect((await server.call('GET', `${base}/nodes`)).code).toBe(503);
});

test('a node can report on its own pods and their containers only', async () => {
  const own = (await server.call('GET', '/api/v1/namespaces/default/pods/web')).json.metadata.uid as string;
  const pods = [
    { uid: 'of-another-node', containers: [{ name: 'main', usage: usage(1, 1) }] },
    { uid: own, containers: ['main', 'main', 'invented'].map((name) => ({ name, usage: usage(1, 1) })) },
  ];
  expect(reportedUsage(server.cache, 'n1', { takenAtMs, node: undefined, pods, series: [] }).pods).toEqual([
    { uid: own, containers: [{ name: 'main', usage: usage(1, 1) }] },
  ]);
});

test('the API is read-only and rejects writes', async () => {
  await report('web');
  expect((await server.call('GET', `${base}/pods?watch=true`)).code).toBe(405);
  expect((await server.call('DELETE', `${base}/namespaces/default/pods/web`)).code).toBe(405);
  expect((await server.call('GET', `${base}`)).json.resources).toHaveLength(2);
});

test.each(['/nodes', '/nodes/n1', '/pods', '/namespaces/default/pods/web'])('v1%s equals v1beta1', async (path) => {
  await report('web');
  const { code, text } = await server.call('GET', `/apis/metrics.k8s.io/v1${path}`);
  expect([code, text]).toEqual([200, (await server.call('GET', base + path)).text.replaceAll('v1beta1', 'v1')]);
});

test.each(['v1', 'v1beta1'])('%s has its own schemas', async (version) => {
  const { text } = await server.call('GET', `/openapi/v3/apis/metrics.k8s.io/${version}`);
  expect(text).toContain(`metrics.${version}.PodMetrics"`);
});
