import { formatTime, resources, zoneLabel } from '@berth/api';
import { FakeCluster, type Loose } from '../../../../test/support/controllers/fake-cluster.ts';
import { condition, node, settings } from '../../../../test/support/controllers/fixtures.ts';
import { Loops } from '../../../../test/support/controllers/loops.ts';
import { allControllers } from '../../src/all-controllers.ts';
import { targetNode } from '../../src/daemon-set/daemon-nodes.ts';

const simulatedControllers =
  /^(deployment|replica-set|replication-controller|stateful-set|daemon-set|job|cron-job|node-lifecycle|endpoint.*|.*garbage-collector|resource-quota)$/;
const controllers = allControllers(settings).filter(({ name }) => simulatedControllers.test(name));

/** The workload controllers over nodes that can be cut off. The scheduler spreads pods evenly, and every pod becomes ready. */
export class SimulatedNodes {
  readonly cluster: FakeCluster = new FakeCluster();
  readonly loops: Loops = new Loops(this.cluster, controllers);
  /** Nodes whose containers are still starting: their pods are reported as not ready. */
  readonly booting: Set<string> = new Set();
  readonly #connected = new Set<string>();
  #addresses = 0;

  /** Zones are named by the first letter of their nodes. */
  constructor(nodeNames: readonly string[]) {
    for (const name of nodeNames)
      this.cluster.create('nodes', node(name, { metadata: { labels: { [zoneLabel]: name[0] } } }));
    this.cluster.connectedSinceMs = undefined;
    this.connect(...nodeNames);
    this.pass(60);
  }

  create(kind: keyof typeof resources, spec: object, annotations: object = {}): void {
    const { apiVersion, kind: name, resource } = resources[kind];
    const metadata = { name: 'web', namespace: 'default', annotations };
    this.cluster.create(resource, { apiVersion, kind: name, metadata, spec });
    this.pass(10);
  }

  connect(...nodeNames: readonly string[]): void {
    this.cluster.connectedSinceMs ??= this.cluster.now.monotonicMs;
    for (const name of nodeNames) {
      this.#connected.add(name);
      this.cluster.connect(name);
      this.cluster.editStatus('nodes', name, { conditions: [{ type: 'Ready', status: 'True' }] });
    }
  }

  disconnect(...nodeNames: readonly string[]): void {
    for (const name of nodeNames) {
      this.#connected.delete(name);
      this.cluster.disconnect(name);
      for (const controller of controllers)
        this.loops.wakeAll(controller, ...(controller.nodeSessionKeys?.(name) ?? []));
    }
    if (this.#connected.size === 0) this.cluster.connectedSinceMs = undefined;
  }

  /** The pods that are not terminating. */
  get pods(): readonly Loose[] {
    return this.cluster.all('pods').filter(({ metadata }) => metadata.deletionTimestamp === undefined);
  }

  get readyPods(): readonly Loose[] {
    return this.pods.filter((pod) => condition(pod, 'Ready')?.status === 'True');
  }

  pass(seconds: number, eachSecond: (second: number) => void = () => undefined): void {
    for (let second = 1; second <= seconds; second++) {
      this.loops.settle();
      for (const pod of this.cluster.all('pods')) this.#simulate(pod);
      this.cluster.advance(1_000);
      this.loops.wakeDue();
      this.loops.settle();
      eachSecond(second);
    }
  }

  #simulate(pod: Loose): void {
    const { cluster } = this;
    const key = `default/${pod.metadata.name}`;
    const nodeName =
      pod.spec.nodeName ?? (targetNode({ spec: { containers: [], ...pod.spec } }) || this.#emptiestNode());
    if (!this.#connected.has(nodeName)) return;
    if (pod.metadata.deletionTimestamp !== undefined) {
      cluster.finishDeletion(key);
      return;
    }
    if (pod.status?.phase === 'Failed') return;
    cluster.edit('pods', key, ({ spec }) => ({ spec: { ...spec, nodeName } }));
    const status = this.booting.has(nodeName) ? 'False' : 'True';
    const ready = condition(pod, 'Ready');
    if (ready?.status === status && ready.reason === undefined) return;
    const lastTransitionTime = formatTime(cluster.now.wallMs);
    const types = ['Ready', 'ContainersReady'];
    cluster.editStatus('pods', key, {
      phase: 'Running',
      reason: undefined,
      podIP: pod.status?.podIP ?? `10.244.0.${++this.#addresses}`,
      conditions: [
        ...types.map((type) => ({ type, status, lastTransitionTime })),
        ...(pod.status?.conditions ?? []).filter(({ type }) => !types.includes(type)),
      ],
    });
  }

  #emptiestNode(): string {
    const count = (name: string): number => this.pods.filter(({ spec }) => spec.nodeName === name).length;
    return [...this.#connected].sort((left, right) => count(left) - count(right))[0] ?? '';
  }
}

export const webSelector = { matchLabels: { app: 'web' } };

export function webTemplate(image = 'v1', spec: object = {}): object {
  return { metadata: { labels: { app: 'web' } }, spec: { containers: [{ name: 'c', image }], ...spec } };
}

export function toleratesUnreachable(tolerationSeconds: number): object {
  return { tolerations: [{ key: 'node.kubernetes.io/unreachable', operator: 'Exists', tolerationSeconds }] };
}
