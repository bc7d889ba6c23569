// Requires: luajit

import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { type ApiObject, resources } from '@berth/api';
import { ingressMetrics } from '@berth/api/autoscaling';
import { sleepingAnnotation } from '@berth/api/rollout';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { RollingCluster } from './rolling-cluster.ts';

const { data } = parse(readFileSync(new URL('../../../examples/argo-cd/health-checks.yaml', import.meta.url), 'utf8'));
const annotations = { 'berth.dev/auto-rollback': '30s' };
const kinds = ['Deployment', 'StatefulSet', 'DaemonSet'] as const;

function lua(value: unknown): string {
  if (typeof value !== 'object' || value === null) return value == null ? 'nil' : JSON.stringify(value);
  if (Array.isArray(value)) return `{${value.map(lua).join()}}`;
  return `{${Object.entries(value)
    .map(([key, each]) => `[${lua(key)}]=${lua(each)}`)
    .join()}}`;
}

/** Runs the check without the libraries that Argo CD does not open. */
function healthOf(object: ApiObject): readonly string[] {
  const input = `debug.setmetatable("", nil)
    local function check() ${data[`resource.customizations.health.apps_${object.kind}`]} end
    local result = setfenv(check, { ipairs = ipairs, obj = ${lua(object)} })()
    io.write(result.status, "\\n", result.message)`;
  return execFileSync('luajit', ['-'], { input, encoding: 'utf8' }).split('\n');
}

/** Argo CD sees every version of the workload. `changes` returns the health states since its last call. */
function watchHealth({ fork }: RollingCluster) {
  const states: string[] = [];
  const watch = { message: '', changes: () => states.splice(0).join(', ') };
  fork.core.cache.onChange(({ after }) => {
    if (after === undefined || !kinds.some((kind) => kind === after.kind)) return;
    const [state = '', message = ''] = healthOf(after);
    if (states.at(-1) !== state) states.push(state);
    watch.message = message;
  });
  return watch;
}

test.each(kinds)(
  'a %s is degraded by a rollback, and healthy only after the monitoring period of its correction',
  async (kind) => {
    await using cluster = await RollingCluster.open({ annotations, kind });
    await cluster.pass(240);
    const health = watchHealth(cluster);
    await cluster.release('bad', 700);
    expect([health.changes(), health.message]).toEqual([
      'Progressing, Degraded',
      expect.stringContaining('NeverReady'),
    ]);
    await cluster.release('v2', 1);
    await cluster.until(() => cluster.served().includes('6 v2'));
    await cluster.pass(10);
    expect(health.changes()).toBe('Progressing');
    await cluster.pass(60);
    expect(health.changes()).toMatch(/^(Progressing, )?Healthy$/);
  },
);

test.each([
  ['Deployment', {}, 'v2', 'Progressing, Healthy'],
  ['Deployment', { progressDeadlineSeconds: 30 }, 'bad', 'Progressing, Degraded'],
  ['Deployment', { paused: true }, 'v2', 'Progressing, Suspended'],
  ['StatefulSet', {}, 'v2', 'Progressing, Healthy'],
  ['StatefulSet', {}, 'bad', 'Progressing'],
  ['StatefulSet', { updateStrategy: { rollingUpdate: { partition: 4 } } }, 'v2', 'Progressing, Healthy'],
  ['StatefulSet', { updateStrategy: { type: 'OnDelete' } }, 'bad', 'Progressing, Healthy'],
  ['DaemonSet', {}, 'v2', 'Progressing, Healthy'],
  ['DaemonSet', {}, 'bad', 'Progressing'],
  ['DaemonSet', { updateStrategy: { type: 'OnDelete' } }, 'bad', 'Progressing, Healthy'],
] as const)('a plain %s with %j and the image %s is %s', async (kind, spec, image, expected) => {
  await using cluster = await RollingCluster.open({ annotations: {}, kind, spec });
  const health = watchHealth(cluster);
  await cluster.release(image, 120);
  expect(health.changes()).toBe(expected);
});

test.each([
  ['promote', 'Progressing, Healthy'],
  ['abort', 'Degraded'],
] as const)('a canary is suspended in each step, and after %s it is %s', async (action, expected) => {
  await using cluster = await RollingCluster.open({
    annotations: { ...annotations, 'berth.dev/canary': '5%:2m, 50%:manual' },
  });
  const health = watchHealth(cluster);
  await cluster.release('v2', 300);
  expect(health.changes()).toBe('Progressing, Suspended, Progressing, Suspended');
  await cluster[action]();
  await cluster.pass(180);
  expect(health.changes()).toBe(expected);
});

test('a sleeping Deployment is healthy, but not with a release that has yet to run', async () => {
  await using cluster = await RollingCluster.open({ annotations });
  const health = watchHealth(cluster);
  const object = {
    describedObject: { apiVersion: 'v1', kind: 'Service', name: 'web' },
    metric: { name: ingressMetrics.requestRate },
    target: { type: 'AverageValue', averageValue: '50' },
  };
  const scaleTargetRef = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' };
  await cluster.apply({
    ...{ apiVersion: 'autoscaling/v2', kind: 'HorizontalPodAutoscaler', metadata: { name: 'web' } },
    spec: { scaleTargetRef, minReplicas: 0, maxReplicas: 9, metrics: [{ type: 'Object', object }] },
  });
  // A fork has no traffic, so its autoscalers only wake workloads.
  await cluster.patch({ metadata: { annotations: { [sleepingAnnotation]: 'true' } }, spec: { replicas: 0 } });
  await cluster.pass(10);
  expect([health.changes(), health.message]).toEqual([
    expect.stringMatching(/Healthy$/),
    'Sleeping until a request arrives',
  ]);
  await cluster.release('bad', 20);
  expect(health.changes()).toBe('Progressing');
  const { cache } = cluster.fork.core;
  const woken = cache.of(resources.deployments).get('default/web');
  expect(woken?.metadata.managedFields).toContainEqual(
    expect.objectContaining({ manager: 'kube-controller-manager', fieldsV1: { 'f:spec': { 'f:replicas': {} } } }),
  );
});
