import { type Kind, resources, zoneLabel } from '@berth/api';
import { ingressMetrics } from '@berth/api/autoscaling';
import { expect, test } from 'vitest';
import { plan, stateOf, writesAtRest } from '../../../test/support/fork/forked-state.ts';
import { ingress, linesOf, pathTo } from './compared-shop.ts';
import { RollingCluster } from './rolling-cluster.ts';

const metadata = { name: 'web' };
const object = {
  describedObject: { apiVersion: 'v1', kind: 'Service', name: 'web' },
  metric: { name: ingressMetrics.requestRate },
  target: { type: 'AverageValue', averageValue: '50' },
};
const scaleTargetRef = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' };
const autoscaler = {
  ...{ apiVersion: 'autoscaling/v2', kind: 'HorizontalPodAutoscaler', metadata },
  spec: { scaleTargetRef, minReplicas: 0, maxReplicas: 9, metrics: [{ type: 'Object', object }] },
};

async function asleep(spec: object = {}): Promise<RollingCluster> {
  const cluster = await RollingCluster.open({ annotations: {}, spec: { replicas: 0, ...spec } });
  await cluster.apply(autoscaler);
  await cluster.pass(10);
  return cluster;
}

const sleepOf = ({ fork }: RollingCluster) =>
  fork.core.cache
    .of(resources.horizontalPodAutoscalers)
    .get('default/web')
    ?.status?.conditions?.find(({ type }) => type === 'ScaledToZero');

test('a plan leaves a sleeping workload alone, and runs a new revision of it', async () => {
  await using cluster = await asleep();
  const state = await stateOf(cluster.fork);
  expect(await writesAtRest(state)).toEqual([]);
  const labels = { app: 'web' };
  const planned = async (container: object) => {
    const template = { metadata: { labels }, spec: { containers: [{ name: 'web', image: 'v2', ...container }] } };
    const spec = { replicas: 0, selector: { matchLabels: labels }, template };
    const objects = [{ apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec }];
    return plan(state, { namespace: 'default', steps: [{ apply: { objects } }] });
  };
  expect(await planned({})).toMatchObject({ verdict: 'passed', runs: [{ workloads: [{ readyAtEnd: 1 }] }] });
  expect((await planned({ resources: { requests: { cpu: '999' } } })).verdict).toBe('failed');
});

test('a quota that keeps it from waking is reported', async () => {
  await using cluster = await asleep();
  await cluster.apply({ apiVersion: 'v1', kind: 'ResourceQuota', metadata, spec: { hard: { pods: '0' } } });
  await cluster.release('v2', 30);
  expect(sleepOf(cluster)).toMatchObject({ reason: 'WakeFailed', message: expect.stringContaining('exceeded quota') });
});

test('its disruption budget delays no drain, and it wakes on another node', async () => {
  await using cluster = await asleep();
  const budget = { minAvailable: 1, selector: { matchLabels: { app: 'web' } } };
  await cluster.apply({ apiVersion: 'policy/v1', kind: 'PodDisruptionBudget', metadata, spec: budget });
  const { cache } = cluster.fork.core;
  const nodeName = cache.of(resources.nodes).list()[0]?.metadata.name;
  const { apiVersion, kind } = resources.nodeMaintenances as Kind;
  await cluster.apply({ apiVersion, kind, metadata, spec: { nodeName, action: 'Drain' } });
  await cluster.pass(10);
  expect(cache.of(resources.nodeMaintenances).get('web')?.status?.conditions).toContainEqual(
    expect.objectContaining({ type: 'Drained', status: 'True' }),
  );
  await cluster.release('v2', 30);
  expect(cluster.pods('v2').map(({ spec }) => spec.nodeName === nodeName)).toEqual([false]);
});

test('a plan counts the route of a sleeping workload as served, until nothing wakes it', async () => {
  await using cluster = await asleep();
  const route = ingress('web', 'shop.test', [pathTo('/', 'web')], { ingressClassName: 'berth' });
  const planned = async (step: object) => plan(await stateOf(cluster.fork), { namespace: 'default', steps: [step] });
  expect(await planned({ apply: { objects: [route] } })).toMatchObject({ verdict: 'passed', runs: [{ findings: [] }] });
  await cluster.apply(route);
  await cluster.pass(10);
  const { runs, verdict } = await planned({ delete: 'horizontalpodautoscaler/web' });
  expect([verdict, runs.flatMap(linesOf)]).toEqual(['failed', [expect.stringContaining('is no longer served')]]);
});

const labels = { app: 'web' };
const templateOf = (container: object, spec: object = {}) => ({
  metadata: { labels },
  spec: { containers: [{ name: 'web', image: 'v1', ...container }], ...spec },
});
const applying = (template: object, annotations: object = {}) => {
  const spec = { selector: { matchLabels: labels }, replicas: 0, template };
  const objects = [{ apiVersion: 'apps/v1', kind: 'Deployment', metadata: { ...metadata, annotations }, spec }];
  return { apply: { objects } };
};
async function findingsOf({ fork }: RollingCluster, step: object): Promise<readonly string[]> {
  return (await plan(await stateOf(fork), { namespace: 'default', steps: [step] })).runs.flatMap(linesOf);
}

test('a plan judges the ports of a sleeping workload as those of a running one', async () => {
  const probed = (port: number) => templateOf({ readinessProbe: { httpGet: { path: '/', port } } });
  await using cluster = await asleep({ template: probed(80) });
  const spec = { selector: labels, ports: [{ port: 80, targetPort: 81 }] };
  const service = { apiVersion: 'v1', kind: 'Service', metadata, spec };
  expect(await findingsOf(cluster, { apply: { objects: [service] } })).toEqual([
    expect.stringMatching(/^failure .*sends port 80 to port 81, but .* has used only port 80/),
  ]);
  expect(await findingsOf(cluster, applying(probed(81)))).toEqual([
    expect.stringMatching(/^failure .*has used only port 80/),
  ]);
});

test('a plan fails if a sleeping workload could not wake without a zone', async () => {
  const pinned = (image: string) => templateOf({ image }, { nodeSelector: { [zoneLabel]: 'dc-2' } });
  await using cluster = await asleep({ template: pinned('v1') });
  expect(await findingsOf(cluster, { lose: { zone: 'dc-2' } })).toEqual([
    expect.stringMatching(/^failure .*web sleeps, and a request could not wake it/),
  ]);
  expect(await findingsOf(cluster, { lose: { zone: 'dc-1' } })).toEqual([]);
  expect(await findingsOf(cluster, applying(pinned('v2')))).toEqual([]);
  await using free = await asleep();
  expect(await findingsOf(free, applying(pinned('v1')))).toEqual([
    expect.stringMatching(/^failure .*would no longer survive the loss of the zone dc-2/),
  ]);
});

test('a plan names the cause of an automatic rollback', async () => {
  const annotations = { 'berth.dev/auto-rollback': '5s' };
  await using cluster = await RollingCluster.open({ annotations, spec: { replicas: 1 } });
  const env = [{ name: 'A', valueFrom: { secretKeyRef: { name: 'nope', key: 'a' } } }];
  const { apply } = applying(templateOf({ env }), annotations);
  const objects = apply.objects.map((each) => ({ ...each, spec: { ...each.spec, replicas: 1 } }));
  expect(await findingsOf(cluster, { apply: { objects } })).toContainEqual(
    expect.stringMatching(/it is rolled back: .*secret "nope" not found/),
  );
});

test('a plan applies the minimum and maximum of an autoscaler whose metric it does not have', async () => {
  await using cluster = await RollingCluster.open({ annotations: {}, spec: { replicas: 2 } });
  const state = await stateOf(cluster.fork);
  const planned = (minReplicas: number, maxReplicas: number) => {
    const objects = [{ ...autoscaler, spec: { ...autoscaler.spec, minReplicas, maxReplicas } }];
    return plan(state, { namespace: 'default', steps: [{ apply: { objects } }] });
  };
  expect(await planned(3, 9)).toMatchObject({ runs: [{ workloads: [{ readyAtEnd: 3 }] }] });
  expect(await planned(1, 1)).toMatchObject({ runs: [{ workloads: [{ readyAtEnd: 1 }] }] });
});
