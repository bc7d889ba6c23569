import { formatTime } from '@berth/api';
import type { PodTraffic, ProbeTimes } from '../../../packages/controllers/src/controller.ts';
import { targetNode } from '../../../packages/controllers/src/daemon-set/daemon-nodes.ts';
import { daemonSetController } from '../../../packages/controllers/src/daemon-set/daemon-set-controller.ts';
import { deploymentController } from '../../../packages/controllers/src/deployment/deployment-controller.ts';
import { garbageCollector } from '../../../packages/controllers/src/garbage-collector/garbage-collector.ts';
import { replicaSetController } from '../../../packages/controllers/src/replica-set/replica-set-controller.ts';
import { statefulSetController } from '../../../packages/controllers/src/stateful-set/stateful-set-controller.ts';
import { FakeCluster, type Loose } from './fake-cluster.ts';
import { condition, node, settings } from './fixtures.ts';
import { Loops } from './loops.ts';

export const rolledKinds = ['Deployment', 'StatefulSet', 'DaemonSet'] as const;
export type RolledKind = (typeof rolledKinds)[number];

export const imageOf = ({ spec }: Loose): string => spec.containers?.[0]?.image ?? '';

/**
 * Workloads of one kind with three replicas each. Pods become ready, except those with the images `crashing` and
 * `unready`. Those with the image `exiting` are ready after an exit with code 0.
 */
export class RunningWorkloads {
  readonly cluster: FakeCluster = new FakeCluster();
  readonly loops: Loops = new Loops(this.cluster, [
    deploymentController(settings),
    replicaSetController(settings),
    statefulSetController,
    daemonSetController,
    garbageCollector,
  ]);
  readonly resource: string;
  /** The images whose new pods crash. */
  crashing: readonly string[] = ['crashing'];
  /** The probe latencies that a pod's agent reports. */
  probes: (pod: Loose) => ProbeTimes | undefined = () => undefined;
  /** The requests that the ingress proxies report for a pod. */
  traffic: (pod: Loose) => PodTraffic | undefined = () => undefined;
  /** The node for a pod that is not pinned. */
  nodeOf: (pod: Loose) => string = () => 'n1';
  /** Whether the scheduler finds no node for a pod. */
  isUnschedulable: (pod: Loose) => boolean = () => false;
  readonly #kind: RolledKind;

  constructor(kind: RolledKind) {
    this.#kind = kind;
    this.resource = `${kind.toLowerCase()}s.apps`;
    for (const name of ['n1', 'n2', 'n3']) this.cluster.create('nodes', node(name));
  }

  create(
    name: string,
    { annotations = {}, dependsOn = '', spec = {} }: { annotations?: object; dependsOn?: string; spec?: object } = {},
  ): void {
    const labels = { app: name };
    const dependency = dependsOn === '' || dependsOn.includes('/') ? dependsOn : `${this.#kind}/${dependsOn}`;
    const metadata = { labels, annotations: { 'berth.dev/depends-on': dependency } };
    const template = { metadata, spec: { containers: [{ name: 'c', image: 'v1' }] } };
    const strategy = { type: 'RollingUpdate', rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } };
    this.cluster.create(this.resource, {
      apiVersion: 'apps/v1',
      kind: this.#kind,
      metadata: { name, namespace: 'default', annotations },
      spec: {
        replicas: 3,
        selector: { matchLabels: labels },
        template,
        strategy,
        progressDeadlineSeconds: 600,
        ...spec,
      },
    });
    this.pass(15);
  }

  release(name: string, image: string, container: object = {}): void {
    this.cluster.edit(this.resource, `default/${name}`, ({ spec }) => ({
      spec: { ...spec, template: { ...spec.template, spec: { containers: [{ name: 'c', image, ...container }] } } },
    }));
  }

  at(name: string): Loose {
    return this.cluster.at(this.resource, `default/${name}`);
  }

  /** The pods that are not terminating. */
  pods(name: string): readonly Loose[] {
    return this.cluster
      .all('pods')
      .filter(({ metadata }) => metadata.labels?.['app'] === name && metadata.deletionTimestamp === undefined);
  }

  /** The images of the ready replicas. */
  serving(name: string): readonly string[] {
    return this.pods(name)
      .filter((pod) => condition(pod, 'Ready')?.status === 'True')
      .map(imageOf)
      .sort();
  }

  eventMessages(reason: string): readonly string[] {
    return this.cluster.events.filter((event) => event.reason === reason).map(({ message }) => message);
  }

  pass(seconds: number, check: () => void = () => undefined): void {
    for (let second = 0; second < seconds; second++) {
      this.loops.settle();
      for (const pod of this.cluster.all('pods')) this.#simulate(pod);
      this.wait(1);
      check();
    }
  }

  /** Advances time without any agent activity. */
  wait(seconds: number): void {
    this.loops.settle();
    this.cluster.advance(seconds * 1_000);
    this.loops.wakeDue();
    this.loops.settle();
  }

  #simulate(pod: Loose): void {
    const { cluster } = this;
    const { deletionTimestamp, name } = pod.metadata;
    const key = `default/${name}`;
    const probe = this.probes(pod);
    const containers = [{ name: 'c', cpuNanocores: 0, memoryBytes: 0, ...(probe && { probe }) }];
    const traffic = this.traffic(pod);
    cluster.usage.set(name, {
      takenAtMs: cluster.now.wallMs,
      windowMs: 5_000,
      containers,
      ...(traffic && { traffic }),
    });
    if (deletionTimestamp !== undefined) cluster.finishDeletion(key);
    else if (pod.spec.nodeName === undefined && this.isUnschedulable(pod)) {
      const conditions = [{ type: 'PodScheduled', status: 'False', reason: 'Unschedulable' }];
      if (pod.status === undefined) cluster.editStatus('pods', key, { phase: 'Pending', conditions });
    } else if (pod.spec.nodeName === undefined && (pod.spec.schedulingGates ?? []).length === 0) {
      const nodeName = targetNode({ spec: { containers: [], ...pod.spec } }) || this.nodeOf(pod);
      cluster.edit('pods', key, ({ spec }) => ({ spec: { ...spec, nodeName } }));
      const startTime = formatTime(cluster.now.wallMs);
      const status = [...this.crashing, 'unready'].includes(imageOf(pod)) ? 'False' : 'True';
      cluster.editStatus('pods', key, {
        phase: 'Running',
        startTime,
        conditions: [{ type: 'Ready', status, lastTransitionTime: startTime }],
        containerStatuses: [
          {
            name: 'c',
            restartCount: this.crashing.includes(imageOf(pod)) ? 2 : 0,
            ...(imageOf(pod) === 'exiting'
              ? { ready: true, state: { terminated: { exitCode: 0 } } }
              : { state: { running: { startedAt: startTime } } }),
          },
        ],
      });
    }
  }
}
