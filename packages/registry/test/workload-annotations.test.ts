import { resources } from '@berth/api';
import { realWorld } from '@berth/world';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { admin, at, type Fixture, openTestRegistry } from '../../../test/support/registry/registry-fixture.ts';
import { createRegistry, decodeStored } from '../src/index.ts';

let engine: Fixture;
beforeEach(async () => {
  engine = await openTestRegistry();
});
afterEach(() => engine[Symbol.asyncDispose]());

const labels = { app: 'web' };
const metadata = { name: 'web' };

test('a DaemonSet counts the changes of its template', async () => {
  const daemonSet = (image: string, minReadySeconds = 0) => ({
    metadata,
    spec: {
      minReadySeconds,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers: [{ name: 'c', image }] } },
    },
  });
  const ref = { resource: 'daemonsets.apps', namespace: 'default', name: 'web' };
  const versions = [
    await engine.registry.create(ref.resource, 'default', daemonSet('v1'), admin),
    await engine.registry.update(ref, daemonSet('v1', 5), admin),
    await engine.registry.update(ref, daemonSet('v2', 5), admin),
  ];
  const generations = versions.map((each) =>
    at(each, 'metadata', 'annotations', 'deprecated.daemonset.template.generation'),
  );
  expect(generations).toEqual(['1', '1', '2']);
});

test('a CronJob that is replaced as a whole keeps the record of its previous schedule', async () => {
  const template = { spec: { restartPolicy: 'Never', containers: [{ name: 'c', image: 'v1' }] } };
  const spec = (schedule: string) => ({ schedule, jobTemplate: { spec: { template } } });
  const annotations = { 'berth.dev/schedule-since': '2026-03-01T10:00:00Z UTC @every 1h' };
  const ref = { resource: 'cronjobs.batch', namespace: 'default', name: 'web' };
  await engine.registry.create(
    ref.resource,
    'default',
    { metadata: { ...metadata, annotations }, spec: spec('@every 1h') },
    admin,
  );
  const replaced = await engine.registry.update(ref, { metadata, spec: spec('0 3 * * *') }, admin);
  expect(at(replaced, 'metadata', 'annotations')).toEqual(annotations);
});

test('an autoscaler keeps its memory unless a patch removes it by name', async () => {
  const ref = { resource: 'horizontalpodautoscalers.autoscaling', namespace: 'default', name: 'web' };
  const spec = { maxReplicas: 2, scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' } };
  const annotations = { 'berth.dev/autoscaler-memory': '{}', 'berth.dev/scaling-decisions': '[]' };
  await engine.registry.create(
    ref.resource,
    'default',
    { metadata: { ...metadata, annotations: { ...annotations, own: '' } }, spec },
    admin,
  );
  expect(at(await engine.registry.update(ref, { metadata, spec }, admin), 'metadata', 'annotations')).toEqual(
    annotations,
  );
  const value = {
    metadata: { annotations: { 'berth.dev/autoscaler-memory': null, 'berth.dev/scaling-decisions': null } },
  };
  const registry = createRegistry({ store: engine.store, world: realWorld, admission: [] });
  const { written } = await registry.patch(
    resources.horizontalPodAutoscalers,
    ref,
    'object',
    { type: 'merge', value },
    admin,
  );
  expect(at(decodeStored(written), 'metadata', 'annotations')).toEqual({ 'berth.dev/scaling-decisions': '[]' });
});
