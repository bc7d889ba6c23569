import { formatTime, kinds, resources } from '@berth/api';
import { beforeEach, describe, expect, test } from 'vitest';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { condition, deployment, pod } from '../../../../test/support/controllers/fixtures.ts';
import { runTwice } from '../../../../test/support/controllers/loops.ts';
import { autoscalerController } from '../../src/autoscaler/autoscaler-controller.ts';

const key = 'default/web';
const minuteMs = 60_000;
const cpu80 = { type: 'Resource', resource: { name: 'cpu', target: { type: 'Utilization', averageUtilization: 80 } } };

let cluster: FakeCluster;
beforeEach(() => {
  cluster = new FakeCluster();
});

/** An autoscaler for a Deployment whose pods have run for an hour. Each requests 100m of CPU and 64Mi of memory. */
function scaled(replicas: number, spec: object = {}): void {
  cluster.create('deployments.apps', deployment(replicas));
  for (let at = 1; at <= replicas; at++) addPod(`web-${at}`);
  cluster.create('horizontalpodautoscalers.autoscaling', {
    apiVersion: 'autoscaling/v2',
    kind: 'HorizontalPodAutoscaler',
    metadata: { name: 'web', namespace: 'default' },
    spec: {
      scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' },
      minReplicas: 1,
      maxReplicas: 20,
      metrics: [cpu80],
      ...spec,
    },
  });
}

function addPod(name: string, readyForMs = 60 * minuteMs, ready = 'True'): void {
  const requests = { cpu: '100m', memory: '64Mi' };
  const since = formatTime(cluster.now.wallMs - readyForMs);
  cluster.create(
    'pods',
    pod(name, {
      metadata: { labels: { app: 'web' } },
      spec: { nodeName: 'n1', containers: [{ name: 'web', image: 'i', resources: { requests } }] },
      status: {
        phase: 'Running',
        startTime: since,
        conditions: [{ type: 'Ready', status: ready, lastTransitionTime: since }],
      },
    }),
  );
}

/** Sets the CPU usage of each pod in millicores. */
function use(
  millis: number,
  names: readonly string[] = cluster.all('pods').map(({ metadata }) => metadata.name),
): void {
  for (const name of names)
    cluster.usage.set(name, {
      takenAtMs: cluster.now.wallMs,
      windowMs: 10_000,
      containers: [{ name: 'web', cpuNanocores: millis * 1_000_000, memoryBytes: 32 * 2 ** 20 }],
    });
}

function evaluate(): number {
  runTwice(cluster, autoscalerController, key);
  return replicas();
}

function replicas(): number {
  return cluster.at('deployments.apps', key).spec.replicas ?? 0;
}

const autoscaler = () => cluster.at('horizontalpodautoscalers.autoscaling', key);

describe('the number of pods', () => {
  test('follows the load, and the decision is recorded with its metric', () => {
    scaled(3);
    use(160);
    expect(evaluate()).toBe(6);
    expect(cluster.events.at(-1)).toMatchObject({
      reason: 'SuccessfulRescale',
      message: 'New size: 6; reason: cpu resource utilization (percentage of request) above target: 160%, wanted 80%',
    });
    expect(JSON.parse(autoscaler().metadata.annotations?.['berth.dev/scaling-decisions'] ?? '')).toEqual([
      {
        at: formatTime(cluster.now.wallMs),
        from: 3,
        to: 6,
        reason: 'cpu resource utilization (percentage of request) above target',
        metric: 'cpu resource utilization (percentage of request)',
        value: '160%',
        target: '80%',
      },
    ]);
    expect(condition(autoscaler(), 'AbleToScale')).toMatchObject({ status: 'True', reason: 'SucceededRescale' });
    expect(autoscaler().status).toMatchObject({ currentReplicas: 3, desiredReplicas: 6 });
  });

  test('stays as long as the load is within a tenth of the target, and then nothing is written', () => {
    scaled(4);
    use(82);
    expect(evaluate()).toBe(4);
    const before = autoscaler().metadata.resourceVersion;
    for (const millis of [76, 85, 80, 87]) {
      cluster.advance(15_000);
      use(millis);
      expect(evaluate()).toBe(4);
    }
    expect(autoscaler().metadata.resourceVersion).toBe(before);
  });

  test.each([
    [110, 6],
    [50, 4],
    [20, 1],
  ])('has a tolerance for each direction: four pods at %i percent become %i', (millis, pods) => {
    const scaleDown = { tolerance: '0.5', stabilizationWindowSeconds: 0 };
    scaled(4, { behavior: { scaleUp: { tolerance: '0.05' }, scaleDown } });
    use(millis);
    expect(evaluate()).toBe(pods);
  });

  test('counts the requests of sidecars, but not of other init containers', () => {
    scaled(1);
    const resources = { requests: { cpu: '100m' } };
    const initContainers = [
      { name: 'prepare', resources },
      { name: 'proxy', resources, restartPolicy: 'Always' },
    ];
    cluster.edit('pods', 'default/web-1', ({ spec }) => ({ spec: { ...spec, initContainers } }));
    use(480);
    expect(evaluate()).toBe(3);
  });

  test('decreases when no higher recommendation was made within five minutes', () => {
    scaled(10);
    use(80);
    evaluate();
    cluster.advance(minuteMs);
    use(20);
    expect(evaluate()).toBe(10);
    expect(condition(autoscaler(), 'AbleToScale')?.reason).toBe('ScaleDownStabilized');
    cluster.advance(2 * minuteMs);
    use(40);
    expect(evaluate()).toBe(10);
    cluster.advance(3 * minuteMs);
    use(20);
    // Ten were recommended more than five minutes ago, and five since then.
    expect(evaluate()).toBe(5);
  });

  test('is limited by its bounds, and the status reports that', () => {
    scaled(5, { maxReplicas: 7 });
    use(800);
    expect(evaluate()).toBe(7);
    expect(condition(autoscaler(), 'ScalingLimited')).toMatchObject({ status: 'True', reason: 'TooManyReplicas' });
    cluster.edit('horizontalpodautoscalers.autoscaling', key, ({ spec }) => ({ spec: { ...spec, maxReplicas: 4 } }));
    cluster.advance(15_000);
    expect(evaluate()).toBe(4);
  });

  test('increases immediately when the load is higher than first measured, but no faster than the policies allow', () => {
    scaled(4);
    use(100);
    expect(evaluate()).toBe(5);
    cluster.advance(5_000);
    use(400);
    // Twice the four of fifteen seconds ago.
    expect(evaluate()).toBe(8);
    cluster.advance(5_000);
    expect(evaluate()).toBe(8);
  });

  test('falls no sooner than fifteen seconds after the last change, whatever the policies allow', () => {
    scaled(3, { behavior: { scaleDown: { stabilizationWindowSeconds: 0 } } });
    use(160);
    expect(evaluate()).toBe(6);
    cluster.advance(5_000);
    use(20);
    expect(evaluate()).toBe(6);
    expect(autoscalerController.reconcile(cluster, key, cluster.now)).toEqual({ writes: [], requeueAfterMs: 5_000 });
    cluster.advance(10_000);
    expect(evaluate()).toBe(1);
  });

  test('at most doubles at a time, or goes to four', () => {
    scaled(1);
    use(2_000);
    expect(evaluate()).toBe(4);
    expect(condition(autoscaler(), 'ScalingLimited')?.reason).toBe('ScaleUpLimit');
    expect(evaluate()).toBe(4);
    cluster.advance(15_000);
    use(2_000);
    expect(evaluate()).toBe(8);
  });

  test('moves as fast as its own policies allow', () => {
    const scaleUp = { policies: [{ type: 'Pods', value: 2, periodSeconds: 60 }] };
    const scaleDown = { stabilizationWindowSeconds: 0, policies: [{ type: 'Percent', value: 50, periodSeconds: 60 }] };
    scaled(4, { behavior: { scaleUp, scaleDown } });
    use(400);
    expect(evaluate()).toBe(6);
    cluster.advance(30_000);
    expect(evaluate()).toBe(6);
    cluster.advance(30_000);
    use(1);
    expect(evaluate()).toBe(3);
  });

  test('of a workload at zero is left alone', () => {
    scaled(0);
    expect(evaluate()).toBe(0);
    expect(condition(autoscaler(), 'ScalingActive')).toMatchObject({ status: 'False', reason: 'ScalingDisabled' });
  });
});

describe('pods without usable metrics', () => {
  test('count as idle when scaling up', () => {
    scaled(4);
    cluster.delete('pods', 'default/web-4', { gracePeriodSeconds: 0 });
    addPod('new', 1_000, 'False');
    use(100);
    // Three pods are at 100%; with the fourth, which has just begun, it will be 75%.
    expect(evaluate()).toBe(4);
  });

  test('count as busy when scaling down', () => {
    const behavior = { scaleDown: { stabilizationWindowSeconds: 0 } };
    scaled(4, { behavior });
    use(20, ['web-1', 'web-2']);
    // Two use 20%, and two are assumed to use their full request: 60% against a target of 80%.
    expect(evaluate()).toBe(3);
  });

  test('prevent scaling if they could reverse its direction', () => {
    scaled(4, { behavior: { scaleDown: { stabilizationWindowSeconds: 0 } } });
    use(60, ['web-1']);
    expect(evaluate()).toBe(4);
  });
});

describe('a custom resource as the target', () => {
  function scaledPool(status: object): unknown {
    const scale = {
      specReplicas: ['spec', 'size'],
      statusReplicas: ['status', 'size'],
      labelSelector: ['status', 'pods'],
    };
    const names = { group: 'example.com', kind: 'Pool', resource: 'pools.example.com' };
    const served = [...kinds, { ...resources.deployments, ...names, scale }];
    cluster.kinds = () => served;
    scaled(2, { scaleTargetRef: { apiVersion: 'example.com/v1', kind: 'Pool', name: 'web' } });
    cluster.create('pods', pod('stranger'));
    cluster.create(names.resource, {
      kind: 'Pool',
      metadata: { name: 'web', namespace: 'default' },
      spec: { size: 2 },
      status,
    });
    use(160);
    evaluate();
    return cluster.at(names.resource, key).spec;
  }

  test('is scaled at the paths of its definition', () => {
    expect(scaledPool({ pods: 'app=web' })).toEqual({ size: 4 });
  });

  test('is not scaled by all pods of the namespace when it has no selector', () => {
    expect(scaledPool({})).toEqual({ size: 2 });
    expect(condition(autoscaler(), 'ScalingActive')).toMatchObject({ status: 'False', reason: 'InvalidSelector' });
  });
});

describe('a metric that the adapter has not returned yet', () => {
  const source = { metric: { name: 'queue' }, target: { type: 'AverageValue', averageValue: '10' } };
  const external = { type: 'External', external: source };
  const object = { type: 'Object', object: { ...source, describedObject: { kind: 'Service', name: 'web' } } };

  test.each([external, object, { type: 'Pods', pods: source }])('is no failure: $type', (metric) => {
    scaled(1, { metrics: [metric] });
    cluster.advance(60_000);
    cluster.metrics.isPending = () => true;
    evaluate();
    expect([condition(autoscaler(), 'ScalingActive'), cluster.events]).toEqual([undefined, []]);
    cluster.metrics.isPending = () => false;
    evaluate();
    expect(condition(autoscaler(), 'ScalingActive')?.reason).toBe(`FailedGet${metric.type}Metric`);
  });

  test.each([cpu80, external])('is no failure without an adapter either, in the first minute: $type', (metric) => {
    scaled(1, { metrics: [metric] });
    evaluate();
    expect([condition(autoscaler(), 'ScalingActive'), cluster.events]).toEqual([undefined, []]);
    cluster.advance(60_000);
    evaluate();
    expect(condition(autoscaler(), 'ScalingActive')?.reason).toBe(`FailedGet${metric.type}Metric`);
  });

  test('prevents scaling down, but not up', () => {
    scaled(2, { metrics: [cpu80, external], behavior: { scaleDown: { stabilizationWindowSeconds: 0 } } });
    cluster.metrics.isPending = () => true;
    use(10);
    expect([evaluate(), cluster.events]).toEqual([2, []]);
    use(160);
    expect(evaluate()).toBe(4);
  });
});

describe('an autoscaler that cannot work says why', () => {
  test.each([
    ['pods have no CPU request', cpu80, 'missing request for cpu in container web of Pod web-1'],
    [
      'no pod reports the metric',
      { type: 'Pods', pods: { metric: { name: 'queue' }, target: { type: 'AverageValue', averageValue: '10' } } },
      'unable to get metric queue: no pod of the workload in namespace default reports this metric; only pods with the annotation prometheus.io/scrape',
    ],
  ])('%s', (_case, metric, why) => {
    scaled(1, { metrics: [metric] });
    use(50);
    cluster.edit('pods', 'default/web-1', ({ spec }) => ({
      spec: { ...spec, containers: [{ name: 'web', image: 'i' }] },
    }));
    cluster.advance(60_000);
    expect(evaluate()).toBe(1);
    const active = condition(autoscaler(), 'ScalingActive');
    expect(active).toMatchObject({ status: 'False', reason: `FailedGet${metric.type}Metric` });
    expect(active?.message).toContain(why);
    expect(cluster.events.map(({ reason }) => reason)).toEqual([
      `FailedGet${metric.type}Metric`,
      'FailedComputeMetricsReplicas',
    ]);
  });

  test('with the error of the metrics adapter, if one is queried', () => {
    const external = { metric: { name: 'queue' }, target: { type: 'AverageValue', averageValue: '10' } };
    scaled(1, { metrics: [{ type: 'External', external }] });
    cluster.metrics.adapterError = (_namespace, { kind }) => `the adapter has no ${kind} metrics`;
    evaluate();
    expect(condition(autoscaler(), 'ScalingActive')?.message).toMatch(/queue: the adapter has no external metrics$/);
  });

  test('its target does not exist, or has no scale', () => {
    scaled(1);
    cluster.delete('deployments.apps', key);
    runTwice(cluster, autoscalerController, key);
    expect(condition(autoscaler(), 'AbleToScale')?.message).toContain('deployments.apps "web" not found');
    const scaleTargetRef = { apiVersion: 'apps/v1', kind: 'DaemonSet', name: 'web' };
    cluster.edit('horizontalpodautoscalers.autoscaling', key, ({ spec }) => ({ spec: { ...spec, scaleTargetRef } }));
    runTwice(cluster, autoscalerController, key);
    expect(condition(autoscaler(), 'AbleToScale')?.message).toContain(
      'kind DaemonSet cannot be scaled: it has no scale subresource',
    );
  });

  test('another one has the same pods', () => {
    scaled(1);
    const { metadata, ...rest } = autoscaler();
    cluster.create('horizontalpodautoscalers.autoscaling', {
      ...rest,
      metadata: { name: 'web-2', namespace: 'default' },
    });
    use(500);
    expect(evaluate()).toBe(1);
    expect(condition(autoscaler(), 'ScalingActive')?.reason).toBe('AmbiguousSelector');
    expect(metadata.name).toBe('web');
  });
});

test('memory can be an absolute target, optionally for a single container', () => {
  const target = { type: 'AverageValue', averageValue: '16Mi' };
  scaled(2, {
    metrics: [{ type: 'ContainerResource', containerResource: { name: 'memory', container: 'web', target } }],
  });
  use(1);
  expect(evaluate()).toBe(4);
  expect(autoscaler().status).toMatchObject({
    currentMetrics: [{ containerResource: { container: 'web', current: { averageValue: '33554432' } } }],
  });
});

describe('custom and external metrics', () => {
  const report = (metric: string, ...values: readonly number[]): void => {
    for (const [at, value] of values.entries()) cluster.metricValues.set(`web-${at + 1} ${metric}`, value);
  };
  const metric = { name: 'requests' };

  test('are averaged over the pods', () => {
    const target = { type: 'AverageValue', averageValue: '750m' };
    scaled(2, { metrics: [{ type: 'Pods', pods: { metric, target } }] });
    report('requests', 1, 2);
    expect(evaluate()).toBe(4);
    expect(cluster.events.at(-1)?.message).toBe(
      'New size: 4; reason: pods metric requests above target: 1500m, wanted 750m',
    );
    expect(autoscaler().status).toMatchObject({
      currentMetrics: [{ pods: { metric, current: { averageValue: '1500m' } } }],
    });
  });

  test('that a pod does not report are treated conservatively', () => {
    scaled(2, { metrics: [{ type: 'Pods', pods: { metric, target: { type: 'AverageValue', averageValue: '10' } } }] });
    report('requests', 15);
    expect(evaluate()).toBe(2);
  });

  test.each([
    ['of type Value', { type: 'Value', value: '10' }, 6],
    ['of type AverageValue', { type: 'AverageValue', averageValue: '10' }, 3],
  ])('of another object have a target %s', (_case, target, pods) => {
    const describedObject = { apiVersion: 'v1', kind: 'Service', name: 'shop' };
    scaled(2, { metrics: [{ type: 'Object', object: { describedObject, metric, target } }] });
    cluster.metricValues.set('Service/shop requests', 30);
    expect(evaluate()).toBe(Math.min(pods, 4));
    cluster.advance(15_000);
    expect(evaluate()).toBe(target.type === 'Value' ? 6 : 3);
  });

  test('that are external are the sum of all their series', () => {
    const target = { type: 'AverageValue', averageValue: '5' };
    scaled(1, { metrics: [{ type: 'External', external: { metric, target } }] });
    cluster.metrics.external = () => [4, 10];
    expect(evaluate()).toBe(3);
  });

  test('that are external scale a workload up from zero', () => {
    const target = { type: 'AverageValue', averageValue: '5' };
    scaled(0, { minReplicas: 0, metrics: [{ type: 'External', external: { metric, target } }] });
    cluster.metricValues.set('requests', 14);
    expect(evaluate()).toBe(3);
  });
});

test.each([
  { weight: 0, stable: 120, canary: 0, expected: 3 },
  { weight: 5, stable: 114, canary: 12, expected: 3 },
  { weight: 50, stable: 40, canary: 80, expected: 2 },
])(
  'with a canary at $weight%, the stable pods are sized for the whole load',
  ({ weight, stable, canary, expected }) => {
    scaled(2, { behavior: { scaleDown: { stabilizationWindowSeconds: 0 } } });
    use(stable);
    const state = {
      phase: 'steps',
      stable: 'old',
      beganMs: 0,
      step: 1,
      percent: weight,
      pods: 1,
      weight,
      traffic: [],
      countedUntilMs: 0,
    };
    const annotations = { 'berth.dev/canary-state': JSON.stringify(state) };
    const set = { apiVersion: 'apps/v1', kind: 'ReplicaSet' };
    cluster.create('replicasets.apps', { ...set, metadata: { name: 'new', namespace: 'default', annotations } });
    addPod('new-1');
    const ownerReferences = [{ ...set, name: 'new', uid: 'new', controller: true }];
    cluster.edit('pods', 'default/new-1', ({ metadata }) => ({ metadata: { ...metadata, ownerReferences } }));
    use(canary, ['new-1']);
    expect(evaluate()).toBe(expected);
  },
);
