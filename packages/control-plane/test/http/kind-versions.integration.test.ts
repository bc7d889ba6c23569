import { resources } from '@berth/api';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { openServer, type ServerFixture } from './server-fixture.ts';
import { openWatch } from './watch-client.ts';

const coreEvents = '/api/v1/namespaces/default/events';
const newEvents = '/apis/events.k8s.io/v1/namespaces/default/events';
const autoscalers = (version: string): string =>
  `/apis/autoscaling/${version}/namespaces/default/horizontalpodautoscalers`;

let server: ServerFixture;
beforeEach(async () => {
  server = await openServer();
});
afterEach(() => server[Symbol.asyncDispose]());

const started = {
  metadata: { name: 'web.1' },
  eventTime: '2026-05-02T10:00:00.000000Z',
  reportingController: 'example.com/agent',
  reportingInstance: 'a-1',
  action: 'Start',
  reason: 'Started',
  type: 'Normal',
  note: 'It runs.',
  regarding: { kind: 'Pod', namespace: 'default', name: 'web' },
};

test('an event created in one version can be read, listed, selected and deleted in the other', async () => {
  expect((await server.call('POST', newEvents, started)).code).toBe(201);
  const { json } = await server.call('GET', `${coreEvents}/web.1`);
  expect(json).toMatchObject({
    apiVersion: 'v1',
    involvedObject: { kind: 'Pod', name: 'web' },
    message: 'It runs.',
    reportingComponent: 'example.com/agent',
  });
  expect((await server.call('GET', `${newEvents}/web.1`)).json).toMatchObject({
    apiVersion: 'events.k8s.io/v1',
    ...started,
    metadata: { name: 'web.1', resourceVersion: json.metadata.resourceVersion },
  });
  const selected = await server.call('GET', `${newEvents}?fieldSelector=regarding.name=web`);
  expect(selected.json.kind).toBe('EventList');
  expect(selected.json.items).toHaveLength(1);
  expect((await server.call('GET', `${newEvents}?fieldSelector=regarding.name=db`)).json.items).toHaveLength(0);
  expect((await server.call('DELETE', `${newEvents}/web.1`)).code).toBe(200);
  expect((await server.call('GET', `${coreEvents}/web.1`)).code).toBe(404);
});

test('a version has its own validation, and errors use its field names', async () => {
  const { json } = await server.call('POST', newEvents, { metadata: { name: 'a' }, reason: 'Why' });
  expect(json.code).toBe(422);
  expect(json.details.causes.map(({ field }: { field: string }) => field)).toEqual([
    'eventTime',
    'reportingController',
    'reportingInstance',
    'action',
    'type',
  ]);
});

test('a patch is written in the fields of the version it is sent to', async () => {
  await server.call('POST', newEvents, started);
  const type = { 'content-type': 'application/merge-patch+json' };
  const series = { count: 2, lastObservedTime: '2026-05-02T10:00:01.000000Z' };
  const patched = await server.call('PATCH', `${newEvents}/web.1`, { note: started.note, series }, type);
  expect(patched.json).toMatchObject({ note: started.note, series });
  expect((await server.call('GET', `${coreEvents}/web.1`)).json).toMatchObject({ message: started.note, series });
  const changed = await server.call('PATCH', `${newEvents}/web.1`, { note: 'It runs again.' }, type);
  expect(changed.json.message).toContain('"It runs again.": field is immutable');
});

test('a watch reports changes in the requested version', async () => {
  const address = await server.listen('127.0.0.1', 0);
  using watch = await openWatch(address, `${newEvents}?watch=true`);
  const about = { kind: 'Pod', namespace: 'default', name: 'db' };
  await server.call('POST', coreEvents, { metadata: { name: 'db.1' }, involvedObject: about, message: 'hello' });
  const [added] = await watch.take(1);
  expect(added).toMatchObject({
    type: 'ADDED',
    object: { apiVersion: 'events.k8s.io/v1', note: 'hello', regarding: about },
  });
});

test('an autoscaler survives a round trip through the older version', async () => {
  const memory = {
    type: 'Resource',
    resource: { name: 'memory', target: { type: 'AverageValue', averageValue: '1Gi' } },
  };
  const cpu = { type: 'Resource', resource: { name: 'cpu', target: { type: 'Utilization', averageUtilization: 50 } } };
  const spec = { scaleTargetRef: { kind: 'Deployment', name: 'web' }, maxReplicas: 5, metrics: [cpu, memory] };
  const made = await server.call('POST', autoscalers('v2'), { metadata: { name: 'web' }, spec });
  const old = await server.call('GET', `${autoscalers('v1')}/web`);
  expect(old.json.spec).toEqual({
    scaleTargetRef: { kind: 'Deployment', name: 'web' },
    minReplicas: 1,
    maxReplicas: 5,
    targetCPUUtilizationPercentage: 50,
  });
  old.json.spec.maxReplicas = 7;
  expect((await server.call('PUT', `${autoscalers('v1')}/web`, old.json)).code).toBe(200);
  const now = await server.call('GET', `${autoscalers('v2')}/web`);
  expect(now.json.spec).toEqual({ ...made.json.spec, maxReplicas: 7 });
  expect(now.json.metadata.annotations).toBeUndefined();
});

test('discovery lists the preferred version first, and controllers see each object once', async () => {
  const { json } = await server.call('GET', '/apis/autoscaling');
  expect(json.versions.map(({ version }: { version: string }) => version)).toEqual(['v2', 'v1']);
  expect(server.registry.typed.kinds.of('horizontalpodautoscalers.autoscaling')).toBe(
    resources.horizontalPodAutoscalers,
  );
});
