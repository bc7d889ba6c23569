import { type Deployment, formatTime, localVolumeDriver, resources } from '@berth/api';
import { ingressMetrics } from '@berth/api/autoscaling';
import { clusterHealth, healthProblem } from '@berth/api/health';
import { proxyStatusAnnotation, type ServiceDemand } from '@berth/api/ingress';
import { canaryPromotedAnnotation, provenAnnotation, rolloutStatusOf, withConfigHash } from '@berth/api/rollout';
import { describe, expect, test } from 'vitest';
import { condition, node, pod } from '../../../../test/support/controllers/fixtures.ts';
import { Loops } from '../../../../test/support/controllers/loops.ts';
import { imageOf, type RolledKind, RunningWorkloads } from '../../../../test/support/controllers/running-workloads.ts';
import { autoscalerController } from '../../src/autoscaler/autoscaler-controller.ts';
import { sleepingWorkloadController } from '../../src/autoscaler/sleeping-workload-controller.ts';
import { podDependencyController } from '../../src/order/pod-dependency.ts';
import { claim, volume } from '../support/claims.ts';

const autoscalers = resources.horizontalPodAutoscalers.resource;
const key = 'default/web';
const objectMetric = (name: string) => ({
  type: 'Object',
  object: {
    describedObject: { kind: 'Service', name: 'web' },
    metric: { name },
    target: { type: 'AverageValue', averageValue: '50' },
  },
});

/** A workload `web` that may sleep after 20 s, with a proxy on node n1. */
class Sleeper extends RunningWorkloads {
  demand: readonly ServiceDemand[] = [];
  isReporting = true;
  readonly #scaling = new Loops(this.cluster, [
    autoscalerController,
    sleepingWorkloadController,
    podDependencyController,
  ]);

  constructor({ kind = 'Deployment' as RolledKind, annotations = {}, spec = {} } = {}) {
    super(kind);
    const { cluster } = this;
    const proxyDemand = { inNamespace: () => this.demand, isComplete: () => this.isReporting };
    Object.assign(cluster, { proxyDemand });
    cluster.connect('n1');
    this.setProxy({ holds: true });
    for (const name of [ingressMetrics.requestRate, 'jobs']) cluster.metricValues.set(`Service/web ${name}`, 0);
    const metadata = { name: 'web', namespace: 'default' };
    cluster.create('services', { apiVersion: 'v1', kind: 'Service', metadata, spec: { selector: { app: 'web' } } });
    this.create('web', { annotations });
    cluster.create(autoscalers, {
      ...{ apiVersion: 'autoscaling/v2', kind: 'HorizontalPodAutoscaler', metadata },
      spec: {
        ...{ scaleTargetRef: { apiVersion: 'apps/v1', kind, name: 'web' }, minReplicas: 0, maxReplicas: 5 },
        behavior: { scaleDown: { stabilizationWindowSeconds: 20 } },
        metrics: [objectMetric(ingressMetrics.requestRate)],
        ...spec,
      },
    });
  }

  override wait(seconds: number): void {
    this.#scaling.settle();
    super.wait(seconds);
    this.#scaling.wakeDue();
    this.#scaling.settle();
  }

  setProxy(more: object): void {
    const status = JSON.stringify({ state: 'ready', ports: [], challenges: [], faults: {}, ...more });
    this.cluster.edit('nodes', 'n1', ({ metadata }) => ({
      metadata: { ...metadata, annotations: { [proxyStatusAnnotation]: status } },
    }));
  }

  /** No time passes. */
  request(held = 1): void {
    const source = { kind: 'HTTPRoute', namespace: 'edge', name: 'shop' };
    this.demand = [{ namespace: 'default', service: 'web', source, held }];
    if (held > 0)
      this.#scaling.wakeAll(autoscalerController, ...(autoscalerController.heldRequestKeys?.(key, this.cluster) ?? []));
    this.#scaling.settle();
  }

  /** The replicas, and the reason of the condition. */
  get state(): string {
    return `${this.at('web').spec.replicas} ${this.sleep?.reason}`;
  }

  get sleep() {
    return condition(this.cluster.at(autoscalers, key), 'ScaledToZero');
  }

  get rollout() {
    return rolloutStatusOf(this.at('web') as Deployment, this.cluster.of(resources.replicaSets).list());
  }

  health(...problems: ReturnType<typeof healthProblem>[]) {
    return clusterHealth((kind) => this.cluster.of(kind).list(), { servers: [], problems }, this.cluster.now.wallMs);
  }

  /** The images of the revisions that a rollback may return to. */
  proven(): readonly (string | undefined)[] {
    return [...this.cluster.all('replicasets.apps'), ...this.cluster.all('controllerrevisions.apps')]
      .filter(({ metadata }) => metadata.annotations?.[provenAnnotation] !== undefined)
      .map((each) => /"image":"(\w+)"/.exec(JSON.stringify(each))?.[1]);
  }
}

function asleep(options?: ConstructorParameters<typeof Sleeper>[0]): Sleeper {
  const sleeper = new Sleeper(options);
  sleeper.pass(26);
  expect(sleeper.state).toBe('0 Idle');
  return sleeper;
}

test.each(['Deployment', 'StatefulSet'] as const)(
  'a held request wakes a %s at once, and an open one keeps it',
  (kind) => {
    const scaleUp = { stabilizationWindowSeconds: 600, policies: [{ type: 'Percent', value: 10, periodSeconds: 60 }] };
    const sleeper = asleep({ kind, spec: { behavior: { scaleUp, scaleDown: { stabilizationWindowSeconds: 20 } } } });
    expect(sleeper.health()).toMatchObject({ state: 'Healthy', workloads: [{ sleeping: true, desired: 0 }] });
    sleeper.request();
    expect(sleeper.state).toBe('1 Requests');
    expect(sleeper.eventMessages('SuccessfulRescale').at(-1)).toContain(
      'Woken because HTTPRoute edge/shop has a request',
    );
    sleeper.request(0);
    sleeper.pass(120, () => expect(sleeper.health().state).toBe('Healthy'));
    expect(sleeper.state).toBe('1 Requests');
    sleeper.demand = [];
    sleeper.pass(18);
    expect(sleeper.state).toBe('1 Idle');
    sleeper.pass(10);
    expect(sleeper.sleep).toMatchObject({ status: 'True', reason: 'Idle' });
  },
);

describe.each(['Deployment', 'StatefulSet'] as const)('a %s with a local volume', (kind) => {
  const withVolumes = (nodeByClaim: Readonly<Record<string, string>>): Sleeper => {
    const sleeper = new Sleeper({ kind });
    const { cluster } = sleeper;
    const volumes = Object.entries(nodeByClaim).map(([name, nodeName]) => {
      cluster.create('nodes', node(nodeName));
      const { uid } = cluster.create('persistentvolumeclaims', claim(name, { volumeName: name })).metadata;
      const csi = { driver: localVolumeDriver, volumeHandle: name, volumeAttributes: { node: nodeName } };
      cluster.create('persistentvolumes', volume(name, { csi, claimRef: { namespace: 'default', name, uid } }));
      return { name, persistentVolumeClaim: { claimName: name } };
    });
    cluster.edit(`${kind.toLowerCase()}s.apps`, key, ({ spec }) => ({
      spec: { ...spec, template: { ...spec.template, spec: { ...spec.template?.spec, volumes } } },
    }));
    return sleeper;
  };
  const setNode = ({ cluster }: Sleeper, ready: string, unschedulable: boolean): void => {
    cluster.edit('nodes', 'store', () => ({ spec: { unschedulable } }));
    cluster.editStatus('nodes', 'store', { conditions: [{ type: 'Ready', status: ready }] });
  };

  test('does not sleep while its volumes are on different nodes', () => {
    const sleeper = withVolumes({ data: 'store', wal: 'other' });
    sleeper.pass(60);
    expect(sleeper.state).toBe('1 VolumeNode');
  });

  test.each([
    ['not ready', 'Unknown', false],
    ['cordoned', 'True', true],
  ])('does not sleep while the node of the volume is %s', (_state, ready, unschedulable) => {
    const sleeper = withVolumes({ data: 'store' });
    sleeper.pass(40);
    expect(sleeper.state).toBe('0 Idle');
    setNode(sleeper, ready, unschedulable);
    sleeper.pass(60);
    expect(sleeper.state).toBe('1 VolumeNode');
    expect(sleeper.eventMessages('SuccessfulRescale').at(-1)).toContain(
      'the node of claim data is cordoned or not ready',
    );
    setNode(sleeper, 'True', false);
    sleeper.pass(30);
    expect(sleeper.state).toBe('0 Idle');
  });
});

test('the load decides the other replicas, and the usage of a pod does not keep the last one', () => {
  const cpu = { type: 'Resource', resource: { name: 'memory', target: { type: 'AverageValue', averageValue: '1Gi' } } };
  const sleeper = new Sleeper({ spec: { metrics: [objectMetric(ingressMetrics.requestRate), cpu] } });
  const containers = [{ name: 'c', cpuNanocores: 0, memoryBytes: 1000 }];
  Object.assign(sleeper.cluster, {
    podUsage: () => ({ takenAtMs: sleeper.cluster.now.wallMs, windowMs: 1, containers }),
  });
  sleeper.cluster.metricValues.set(`Service/web ${ingressMetrics.requestRate}`, 190);
  sleeper.pass(30);
  expect(sleeper.serving('web')).toHaveLength(4);
  sleeper.cluster.metricValues.set(`Service/web ${ingressMetrics.requestRate}`, 0);
  sleeper.pass(30);
  expect(sleeper.state).toBe('0 Idle');
});

test.each<[string, string, (sleeper: Sleeper) => void]>([
  ['UpgradeNeeded', 'node n1', (sleeper) => sleeper.setProxy({})],
  ['ReportsMissing', 'node n1', (sleeper) => Object.assign(sleeper, { isReporting: false })],
  ['ReportsMissing', 'node n1', (sleeper) => sleeper.cluster.disconnect('n1')],
])('%s keeps the last replica because of %s', (reason, machine, provoke) => {
  const sleeper = new Sleeper();
  provoke(sleeper);
  sleeper.pass(60);
  expect([sleeper.state, sleeper.sleep?.message]).toEqual([`1 ${reason}`, expect.stringContaining(machine)]);
  Object.assign(sleeper, { isReporting: true });
  sleeper.setProxy({ holds: true });
  sleeper.cluster.connect('n1');
  sleeper.pass(6);
  expect(sleeper.state).toBe('0 Idle');
});

test('a lost node keeps it awake for five minutes', () => {
  const sleeper = new Sleeper();
  const lastTransitionTime = formatTime(sleeper.cluster.now.wallMs);
  sleeper.cluster.disconnect('n1');
  sleeper.cluster.editStatus('nodes', 'n1', { conditions: [{ type: 'Ready', status: 'Unknown', lastTransitionTime }] });
  sleeper.pass(295);
  expect(sleeper.state).toBe('1 ReportsMissing');
  sleeper.pass(15);
  expect(sleeper.state).toBe('0 Idle');
});

test('other metrics, and a stopped workload, keep the behavior of Kubernetes', () => {
  const other = new Sleeper({ spec: { metrics: [objectMetric('jobs')] } });
  other.setProxy({});
  other.pass(30);
  const stopped = new Sleeper({ spec: { minReplicas: 1 } });
  stopped.cluster.edit(stopped.resource, key, ({ spec }) => ({ spec: { ...spec, replicas: 0 } }));
  for (const sleeper of [other, stopped]) {
    sleeper.request();
    sleeper.release('web', 'v2');
    sleeper.pass(30);
    expect([sleeper.state, sleeper.rollout.phase]).toEqual(['0 undefined', 'complete']);
    expect(sleeper.health().workloads[0]).not.toHaveProperty('sleeping');
  }
});

describe.each(['Deployment', 'StatefulSet'] as const)('a sleeping %s', (kind) => {
  const edit = (more: object) => (sleeper: Sleeper) =>
    sleeper.cluster.edit(autoscalers, key, ({ spec }) => ({ spec: { ...spec, ...more } }));
  const remove = (sleeper: Sleeper) => sleeper.cluster.delete(autoscalers, key);

  test.each([
    ['is deleted', remove, 1],
    ['gets a higher minimum', edit({ minReplicas: 2 }), 2],
    ['gets another target', edit({ scaleTargetRef: { apiVersion: 'apps/v1', kind, name: 'other' } }), 1],
  ])('starts when its autoscaler %s', (_name, change, replicas) => {
    const sleeper = asleep({ kind });
    change(sleeper);
    sleeper.pass(20);
    expect(sleeper.serving('web')).toHaveLength(replicas);
  });

  test('stays stopped if a user has scaled it to zero since', () => {
    const sleeper = asleep({ kind });
    for (const replicas of [1, 0]) {
      sleeper.cluster.edit(sleeper.resource, key, ({ spec }) => ({ spec: { ...spec, replicas } }));
      sleeper.pass(3);
    }
    remove(sleeper);
    sleeper.pass(20);
    expect(sleeper.pods('web')).toEqual([]);
  });
});

describe('a workload that cannot be woken is a problem', () => {
  test.each([
    ['crashing', 'a container of its pods fails'],
    ['unready', 'no pod has become ready within the 60 s'],
  ])('and stays awake if its pods are %s', (image, message) => {
    const sleeper = asleep();
    sleeper.cluster.edit(sleeper.resource, key, ({ spec }) => ({ spec: { ...spec, strategy: { type: 'Recreate' } } }));
    sleeper.release('web', image);
    sleeper.pass(70);
    expect([sleeper.state, sleeper.sleep?.message]).toEqual(['1 WakeFailed', expect.stringContaining(message)]);
    expect(sleeper.health().state).toBe('Critical');
    sleeper.release('web', 'v3');
    sleeper.pass(40);
    expect([sleeper.state, sleeper.health().state]).toEqual(['0 Idle', 'Healthy']);
  });

  test('if its scale is rejected, or the servers have no leader', () => {
    const sleeper = asleep();
    const { cluster } = sleeper;
    const noLeader = healthProblem('NoLeader', { kind: 'Cluster', name: 'cluster' }, 'no leader');
    expect(sleeper.health(noLeader).problems[1]).toMatchObject({ code: 'WakeFailed', subject: { name: 'web' } });
    const write = { kind: 'update', resource: sleeper.resource, object: sleeper.at('web') } as const;
    const rejection = { write, reason: 'Forbidden', message: 'denied by a policy' };
    cluster.apply(autoscalerController.rejected?.(cluster, key, cluster.now, rejection) ?? { writes: [] });
    expect(sleeper.health().problems).toMatchObject([
      { code: 'WakeFailed', message: expect.stringContaining('policy') },
    ]);
  });
});

describe('rollouts', () => {
  const monitored = { 'berth.dev/auto-rollback': '40s' };

  test('a new revision wakes a Deployment, which is not complete before it has run', () => {
    const sleeper = new Sleeper({ annotations: monitored });
    sleeper.pass(70);
    sleeper.release('web', 'v2');
    sleeper.loops.settle();
    expect([sleeper.state, sleeper.rollout.phase]).toEqual(['0 Idle', 'pending']);
    sleeper.pass(35);
    expect([sleeper.state, sleeper.serving('web'), sleeper.proven()]).toEqual(['1 Rollout', ['v1', 'v2'], ['v1']]);
    sleeper.pass(40);
    expect([sleeper.state, sleeper.proven().toSorted()]).toEqual(['0 Idle', ['v1', 'v2']]);
  });

  test.each(['Deployment', 'StatefulSet'] as const)('a failing revision of a sleeping %s is rolled back', (kind) => {
    const sleeper = asleep({ kind, annotations: { 'berth.dev/auto-rollback': '5s' } });
    sleeper.release('web', 'crashing');
    for (const _wake of [1, 2]) {
      sleeper.pass(60);
      expect([sleeper.state, sleeper.proven()]).toEqual(['0 Idle', ['v1']]);
      sleeper.request();
      sleeper.pass(20);
      expect(sleeper.serving('web')).toEqual(['v1']);
      sleeper.demand = [];
    }
  });

  test.each(['crashing', 'unready'])('the last revision serves while a new one is %s', (image) => {
    const sleeper = asleep();
    sleeper.release('web', 'v2');
    sleeper.pass(40);
    expect(sleeper.state).toBe('0 Idle');
    sleeper.release('web', image);
    sleeper.pass(10);
    sleeper.pass(700, () => expect(sleeper.serving('web')).toEqual(['v2']));
  });

  test('a release that also ends the sleep waits at its manual step', () => {
    const sleeper = asleep({ annotations: { 'berth.dev/canary': '5%:manual', 'berth.dev/auto-rollback': '5s' } });
    sleeper.cluster.delete(autoscalers, key);
    sleeper.release('web', 'v2');
    sleeper.pass(60);
    expect([sleeper.rollout.phase, sleeper.serving('web')]).toEqual(['manual', ['v1', 'v2']]);
    expect(sleeper.at('web').metadata.annotations).not.toHaveProperty(['berth.dev/sleeping']);
  });

  test('a canary starts the stable revision too, and a manual step keeps both awake', () => {
    const sleeper = asleep({ annotations: { 'berth.dev/canary': '5%:manual', 'berth.dev/auto-rollback': '5s' } });
    sleeper.release('web', 'v2');
    sleeper.pass(120);
    expect([sleeper.state, sleeper.rollout.phase, sleeper.serving('web')]).toEqual([
      '1 Rollout',
      'manual',
      ['v1', 'v2'],
    ]);
    expect([sleeper.rollout.canary?.state.weight, sleeper.proven()]).toEqual([5, ['v1']]);
    sleeper.cluster.edit(
      'replicasets.apps',
      `default/${sleeper.rollout.replicaSet?.metadata.name}`,
      ({ metadata }) => ({
        metadata: { ...metadata, annotations: { ...metadata.annotations, [canaryPromotedAnnotation]: 'all' } },
      }),
    );
    sleeper.pass(40);
    expect(sleeper.state).toBe('0 Idle');
    sleeper.request();
    sleeper.pass(3);
    expect(sleeper.pods('web').map(imageOf)).toEqual(['v2']);
  });
});

test('a pod that depends on a sleeping workload wakes it, waits for it, and keeps it awake', () => {
  const sleeper = asleep();
  const metadata = { annotations: { 'berth.dev/depends-on': 'deployment/web' } };
  const schedulingGates = [{ name: 'berth.dev/depends-on' }];
  sleeper.cluster.create('pods', pod('report', { metadata, spec: { schedulingGates } }));
  const isStarted = () => sleeper.cluster.at('pods', 'default/report').spec.nodeName !== undefined;
  sleeper.pass(90, () => expect(!isStarted() || sleeper.serving('web').length === 1).toBe(true));
  expect([sleeper.state, isStarted()]).toEqual(['1 Dependents', true]);
  sleeper.cluster.editStatus('pods', 'default/report', { phase: 'Succeeded' });
  sleeper.pass(30);
  expect(sleeper.state).toBe('0 Idle');
});

test.each(['Deployment', 'StatefulSet'] as const)('a %s stays awake while its configuration is rejected', (kind) => {
  const sleeper = new Sleeper({
    kind,
    annotations: { 'berth.dev/auto-rollback': '5s', 'berth.dev/follow-config': 'true' },
  });
  const configure = (hash: string) =>
    sleeper.cluster.edit(`${kind.toLowerCase()}s.apps`, key, ({ metadata, spec }) => ({
      metadata: { ...metadata, annotations: { ...metadata.annotations, 'berth.dev/config-seen': hash } },
      spec: { ...spec, template: withConfigHash(spec.template ?? {}, hash) },
    }));
  sleeper.request();
  sleeper.pass(60);
  configure('bad');
  sleeper.release('web', 'crashing');
  sleeper.demand = [];
  sleeper.pass(200);
  expect([sleeper.state, sleeper.sleep?.message]).toEqual(['1 Rollout', expect.stringContaining('correct them')]);
  configure('good');
  sleeper.release('web', 'v2');
  sleeper.pass(60);
  expect(sleeper.state).toBe('0 Idle');
});
