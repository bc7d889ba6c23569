import { once } from 'node:events';
import { Readable } from 'node:stream';
import { labelSelectorTerms, type Pod, resources, type Stored } from '@berth/api';
import { FakeWorld } from '@berth/testing';
import { expect, test } from 'vitest';
import type { ExtensionApi } from '../../src/aggregation/extension-apis.ts';
import { AdapterMetrics } from '../../src/usage/adapter-metrics.ts';

const pod = { metadata: { name: 'web-1', namespace: 'default' } } as Stored<Pod>;
const selector = labelSelectorTerms({ matchLabels: { app: 'web' } });
const metric = { name: 'requests', selector: { matchLabels: { path: '/' } } };
const noResponse = {};

/** An adapter for one API, which answers from a table. */
function adapterFor(group: string, answers: Readonly<Record<string, object>>) {
  const world = new FakeWorld();
  const asked: string[] = [];
  const api = { group, version: 'v1beta1' } as ExtensionApi;
  const askedApis: ExtensionApi[] = [];
  const metrics = new AdapterMetrics({
    world,
    kinds: { all: Object.values(resources) },
    extensions: {
      all: [{ group: 'example.com', resources: [{ name: 'flunders', kind: 'Flunder' }] } as unknown as ExtensionApi],
      at: (wanted, version) => (wanted === group && version === 'v1beta1' ? { ...api } : undefined),
      async ask(askedApi, { user }, { path }, signal) {
        askedApis.push(askedApi);
        asked.push(`${user.split(':').at(-1)} ${path}`);
        const body = answers[path];
        if (body === noResponse) await once(signal, 'abort').then(() => signal.throwIfAborted());
        const message = Object.assign(
          Readable.from([Buffer.from(JSON.stringify(body ?? { kind: 'Status', message: 'no such metric' }))]),
          {
            statusCode: body === undefined ? 404 : 200,
          },
        );
        return { kind: 'answer', message } as never;
      },
    },
    own: { ofPod: () => 1, ofObject: () => 1, external: () => [1] },
  });
  return { api, asked, askedApis, metrics, world };
}

test('an installed adapter replaces the built-in metrics, and its values expire after a minute without a response', async () => {
  const path =
    '/apis/custom.metrics.k8s.io/v1beta1/namespaces/default/pods/*/requests?labelSelector=app%3Dweb&metricLabelSelector=path%3D%2F';
  const answers: Record<string, object> = {
    [path]: { items: [{ describedObject: { name: 'web-1' }, value: '2500m' }] },
  };
  const { asked, metrics, world } = adapterFor('custom.metrics.k8s.io', answers);
  using _closing = metrics;
  expect(metrics.ofPod(pod, metric, selector)).toBeUndefined();
  await world.advance(1);
  expect(metrics.ofPod(pod, metric, selector)).toBe(2.5);
  expect(asked).toEqual([`horizontal-pod-autoscaler ${path}`]);
  delete answers[path];
  await world.advance(50_000);
  expect(metrics.ofPod(pod, metric, selector)).toBe(2.5);
  await world.advance(15_000);
  expect(metrics.ofPod(pod, metric, selector)).toBeUndefined();
  // The other API has no adapter.
  expect(metrics.external('default', metric)).toEqual([1]);
});

test('external series are returned for the caller to sum, and an unused query is dropped', async () => {
  const path = '/apis/external.metrics.k8s.io/v1beta1/namespaces/default/queue';
  const { asked, metrics, world } = adapterFor('external.metrics.k8s.io', {
    [path]: { items: [{ value: '3' }, { value: '1k' }] },
  });
  using _closing = metrics;
  metrics.external('default', { name: 'queue' });
  await world.advance(1);
  expect(metrics.external('default', { name: 'queue' })).toEqual([3, 1000]);
  await world.advance(300_000);
  expect(asked.length).toBeLessThan(10);
  expect(metrics.ofPod(pod, metric, selector)).toBe(1);
});

test.each([
  ['a namespace', { apiVersion: 'v1', kind: 'Namespace', name: 'default' }, 'metrics'],
  ['a kind in any version', { apiVersion: 'apps/v1beta2', kind: 'Deployment', name: 'a' }, 'deployments.apps/a'],
  [
    'a kind of an aggregated API server',
    { apiVersion: 'example.com/v1', kind: 'Flunder', name: 'a' },
    'flunders.example.com/a',
  ],
])('a metric of %s is requested at the path that adapters serve', async (_case, object, place) => {
  const path = `/apis/custom.metrics.k8s.io/v1beta1/namespaces/default/${place}/open%20orders`;
  const { metrics, world } = adapterFor('custom.metrics.k8s.io', { [path]: { items: [{ value: '7' }] } });
  using _closing = metrics;
  metrics.ofObject('default', object, { name: 'open orders' });
  await world.advance(1);
  expect(metrics.ofObject('default', object, { name: 'open orders' })).toBe(7);
});

test("an adapter's failure reason is kept for the autoscaler to report", async () => {
  const answers: Record<string, object> = {};
  const { metrics, world } = adapterFor('external.metrics.k8s.io', answers);
  using _closing = metrics;
  const why = () => metrics.adapterError('default', { kind: 'external' }, { name: 'queue' });
  metrics.external('default', { name: 'queue' });
  await world.advance(1);
  expect(why()).toBe(
    'unable to fetch metrics from external.metrics.k8s.io: the server responded with status 404: no such metric',
  );
  answers['/apis/external.metrics.k8s.io/v1beta1/namespaces/default/queue'] = { items: [] };
  await world.advance(10_000);
  expect(why()).toBe('no metrics returned from external.metrics.k8s.io');
  expect(metrics.adapterError('default', { kind: 'pods', selector }, metric)).toBeUndefined();
});

test('a metric is pending until the adapter has responded, failed or timed out', async () => {
  const path = '/apis/external.metrics.k8s.io/v1beta1/namespaces/default';
  const answers = { [`${path}/empty`]: { items: [] }, [`${path}/slow`]: noResponse };
  const { metrics, world } = adapterFor('external.metrics.k8s.io', answers);
  using _closing = metrics;
  const names = ['empty', 'missing', 'slow'];
  const pending = () => names.filter((name) => metrics.isPending('default', { kind: 'external' }, { name }));
  expect(pending()).toEqual([]);
  for (const name of names) metrics.external('default', { name });
  expect(pending()).toEqual(names);
  await world.advance(4_000);
  expect(pending()).toEqual(['slow']);
  await world.advance(2_000);
  expect(pending()).toEqual([]);
  expect(metrics.adapterError('default', { kind: 'external' }, { name: 'slow' })).toContain('did not respond in time');
});

test('queries follow a changed APIService', async () => {
  const { api, askedApis, metrics, world } = adapterFor('external.metrics.k8s.io', {});
  using _closing = metrics;
  metrics.external('default', metric);
  const apiService = { spec: { service: { name: 'another' } } };
  Object.assign(api, { apiService });
  metrics.external('default', metric);
  await world.advance(10_000);
  expect(askedApis.at(-1)?.apiService).toBe(apiService);
});
