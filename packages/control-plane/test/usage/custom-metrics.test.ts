import { resources } from '@berth/api';
import { realWorld } from '@berth/world';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { admin } from '../../../../test/support/registry/registry-fixture.ts';
import { customMetricsRoutes } from '../../src/rest/metrics/custom-metrics-routes.ts';
import { CustomMetrics } from '../../src/usage/custom-metrics.ts';
import { reportedUsage } from '../../src/usage/reported-usage.ts';
import { UsageDirectory } from '../../src/usage/usage-directory.ts';
import { openServer, type ServerFixture } from '../http/server-fixture.ts';

const custom = '/apis/custom.metrics.k8s.io/v1beta1';
const external = '/apis/external.metrics.k8s.io/v1beta1';
const takenAtMs = Date.UTC(2026, 4, 2, 9, 59, 50);
const timestamp = '2026-05-02T09:59:50Z';

let directory: UsageDirectory;
let server: ServerFixture;
/** The namespace that the guest may read. */
let guestNamespace = '';
beforeEach(async () => {
  directory = new UsageDirectory(realWorld);
  const source = { of: (resource: string) => server.cache.of(resource) };
  server = await openServer({
    authorize: async () => ({ allowed: true }),
    extend: {
      guarded: (app) =>
        customMetricsRoutes(app, {
          metrics: new CustomMetrics(source, directory),
          authorize: async ({ user }, { resource }) => ({
            allowed: user === 'berth-admin' || resource?.namespace === guestNamespace,
          }),
          kinds: { all: Object.values(resources) },
          pods: { list: (namespace) => server.cache.of(resources.pods).list(namespace) },
        }),
    },
  });
  await server.registry.create('nodes', undefined, { metadata: { name: 'n1' } }, admin);
  const ports = [{ port: 80 }];
  await server.registry.create(
    'services',
    'default',
    { metadata: { name: 'shop' }, spec: { selector: { app: 'shop' }, ports } },
    admin,
  );
  await report({ 'shop-1': [['requests', {}, 1.5]], 'shop-2': [['requests', {}, 2]] });
});
afterEach(async () => {
  directory[Symbol.dispose]();
  await server[Symbol.asyncDispose]();
});

type Reported = readonly (readonly [name: string, labels: Readonly<Record<string, string>>, value: number])[];

/** Creates pods of the Service on node `n1` and reports their metrics. */
async function report(pods: Readonly<Record<string, Reported>>): Promise<void> {
  const series = [];
  for (const [name, reported] of Object.entries(pods)) {
    const spec = { nodeName: 'n1', containers: [{ name: 'main', image: 'i' }] };
    await server.registry.create('pods', 'default', { metadata: { name, labels: { app: 'shop' } }, spec }, admin);
    const { metadata } = (await server.call('GET', `/api/v1/namespaces/default/pods/${name}`)).json;
    const entries = reported.map(([metric, labels, value]) => ({ name: metric, labels, value }));
    series.push({ uid: metadata.uid as string, series: entries });
  }
  await server.cache.waitFor(server.store.status().revision);
  directory.put('n1', reportedUsage(server.cache, 'n1', { takenAtMs, node: undefined, pods: [], series }));
}

test('a pod metric is served in the adapter format, in both versions', async () => {
  const { json } = await server.call('GET', `${custom}/namespaces/default/pods/*/requests?labelSelector=app%3Dshop`);
  const described = (name: string) => ({ kind: 'Pod', namespace: 'default', name, apiVersion: 'v1' });
  expect(json).toEqual({
    kind: 'MetricValueList',
    apiVersion: 'custom.metrics.k8s.io/v1beta1',
    metadata: {},
    items: [
      { describedObject: described('shop-1'), metricName: 'requests', timestamp, value: '1500m', selector: null },
      { describedObject: described('shop-2'), metricName: 'requests', timestamp, value: '2', selector: null },
    ],
  });
  const newer = await server.call(
    'GET',
    `${custom.replace('v1beta1', 'v1beta2')}/namespaces/default/pods/shop-2/requests`,
  );
  expect(newer.json.items[0].metric).toEqual({ name: 'requests', selector: null });
});

test('a Service metric is the sum over its pods, and other objects use the series labelled with them', async () => {
  const amountOf = async (path: string) =>
    (await server.call('GET', `${custom}/namespaces/default/${path}`)).json.items?.[0]?.value;
  expect(await amountOf('services/shop/requests')).toBe('3500m');
  await report({
    proxy: [
      ['hits', { ingress: 'web' }, 4],
      ['hits', { ingress: 'other' }, 9],
    ],
  });
  expect(await amountOf('ingresses.networking.k8s.io/web/hits')).toBe('4');
});

test('series are found by their labels', async () => {
  await report({
    queues: [
      ['queue_length', { queue: 'mail' }, 30],
      ['queue_length', { queue: 'print' }, 1],
    ],
  });
  const path = `${external}/namespaces/default/queue_length?labelSelector=queue%3Dmail`;
  expect((await server.call('GET', path)).json.items).toEqual([
    { metricName: 'queue_length', metricLabels: { queue: 'mail' }, timestamp, value: '30' },
  ]);
  expect((await server.call('GET', external)).json.resources).toEqual([
    { name: 'queue_length', singularName: '', namespaced: true, kind: 'ExternalMetricValueList', verbs: ['get'] },
  ]);
});

test.each([custom, external])('%s lists only the metrics of namespaces that the user may read', async (path) => {
  const listed = async () =>
    (await server.call('GET', path, undefined, { authorization: 'Bearer guest' })).json.resources;
  guestNamespace = 'other';
  expect(await listed()).toEqual([]);
  guestNamespace = 'default';
  expect(await listed()).toMatchObject([{ name: expect.stringMatching(/requests$/) }]);
});

test('an unreported metric is not found, and an invalid selector is rejected', async () => {
  const missing = await server.call('GET', `${custom}/namespaces/default/pods/shop-1/unheard`);
  expect([missing.code, missing.json.message]).toEqual([404, expect.stringContaining('no pod reports it')]);
  expect((await server.call('GET', `${custom}/namespaces/default/pods/*/requests?labelSelector=a%3D%3D%3D`)).code).toBe(
    400,
  );
});

test('a node can report only on its own pods, and only valid series within the limits', () => {
  const { uid } = server.cache.of(resources.pods).get('default/shop-1')?.metadata ?? { uid: '' };
  const good = { name: 'fine', labels: {}, value: 1 };
  const long = { name: 'long', labels: { text: 'x'.repeat(600) }, value: 1 };
  const reported = [
    { uid: 'of-another-node', series: [good] },
    { uid, series: [good, { ...good, name: 'a b' }, { ...good, value: Number.NaN }, long] },
  ];
  expect(reportedUsage(server.cache, 'n1', { takenAtMs, node: undefined, pods: [], series: reported }).series).toEqual([
    { uid, series: [good] },
  ]);
});
