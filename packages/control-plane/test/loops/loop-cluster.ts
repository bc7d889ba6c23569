import { type Deployment, type Pod, type ReplicaSet, resources, type Stored } from '@berth/api';
import { type Controller, type ControllerSettings, defaultTimings, type NodeSession } from '@berth/controllers';
import {
  createRegistry,
  type ObjectCache,
  openObjectCache,
  type Registry,
  type StoredObject,
  type WriteContext,
} from '@berth/registry';
import { type MemoryStore, memoryStore } from '@berth/store';
import { FakeWorld } from '@berth/testing';
import { pino } from 'pino';
import { Registry as MetricsRegistry } from 'prom-client';
import { PlainObjects } from '../../../../test/support/registry/plain-objects.ts';
import { ExtensionObjects, type ExtensionObjectsOptions } from '../../src/aggregation/extension-objects.ts';
import { createEventRecorder, type EventRecorder } from '../../src/loops/event-recorder.ts';
import { type LoopMetrics, loopMetrics } from '../../src/loops/loop-metrics.ts';
import type { LoopRegistry, NodeSessions, PodUsages } from '../../src/loops/loop-ports.ts';
import { type ControllersOptions, startControllers } from '../../src/loops/start-controllers.ts';
import { whileLeader } from '../../src/loops/while-leader.ts';
import { nodeCapacity } from '../../src/scheduling/binding-reservations.ts';
import { type LateStore, lateStore } from './late-store.ts';

const settings: ControllerSettings = {
  ...defaultTimings,
  rootCaPem: '-----BEGIN CERTIFICATE-----\nAA==\n-----END CERTIFICATE-----\n',
  kubernetesServiceIp: '10.96.0.1',
  serviceCidr: '10.96.0.0/16',
};

export const admin: WriteContext = {
  requester: { user: 'berth-admin', groups: ['system:masters'] },
  cause: 'user:berth-admin',
};

export interface LoopClusterOptions {
  readonly controllers?: readonly Controller[];
  readonly seed?: number;
  /** From the start of the loops until agents may have found the server. */
  readonly agentsComeAfterMs?: number;
  /** The usage that agents have measured. Default: none. */
  readonly podUsage?: PodUsages;
  /** Extension API servers. Default: none. */
  readonly apis?: ExtensionObjectsOptions['apis'];
  /** In place of `sessions`, which a test sets by hand. */
  readonly directory?: (world: FakeWorld) => NodeSessions;
  /** What a real server has besides. */
  readonly process?: (world: FakeWorld) => Partial<Pick<ControllersOptions, 'crashes' | 'world'>>;
  /** Wraps the registry that the loops use. */
  readonly around?: (registry: Registry, world: FakeWorld) => LoopRegistry;
}

/** Agent sessions that the test controls. */
class TestSessions implements NodeSessions {
  readonly #world: FakeWorld;
  readonly #sessions = new Map<string, NodeSession>();
  /** By default, behaves as if another node were always connected. */
  connectedSinceMs: number | undefined = Number.NEGATIVE_INFINITY;
  readonly #listeners = new Set<(nodeName: string) => void>();

  constructor(world: FakeWorld) {
    this.#world = world;
  }

  get(nodeName: string): NodeSession | undefined {
    return this.#sessions.get(nodeName);
  }

  onChange(listener: (nodeName: string) => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  set(nodeName: string, connected: boolean): void {
    this.#sessions.set(nodeName, { connected, sinceMonotonicMs: this.#world.clock.monotonicMs() });
    for (const listener of this.#listeners) listener(nodeName);
  }

  /** Simulates a leader that has no session information for the node. */
  forget(nodeName: string): void {
    this.#sessions.delete(nodeName);
  }
}

/** A server's loops over the real registry, cache and memory store. The test simulates agents and users. */
export class LoopCluster implements AsyncDisposable {
  readonly world: FakeWorld;
  readonly memory: MemoryStore;
  readonly store: LateStore;
  readonly registry: PlainObjects;
  readonly cache: ObjectCache;
  readonly sessions: TestSessions;
  readonly metrics: LoopMetrics;
  readonly events: EventRecorder;
  readonly #options: LoopClusterOptions;
  #leaderWork: AsyncDisposable | undefined;

  constructor(options: LoopClusterOptions = {}) {
    this.#options = options;
    this.world = new FakeWorld(options.seed);
    this.memory = memoryStore(this.world);
    this.store = lateStore(this.memory);
    this.cache = openObjectCache({ store: this.store, world: this.world });
    this.registry = new PlainObjects(
      createRegistry({ store: this.store, world: this.world, admission: [nodeCapacity(this.cache)] }),
    );
    this.sessions = new TestSessions(this.world);
    this.metrics = loopMetrics(new MetricsRegistry());
    const { world, metrics } = this;
    const registry = this.registry.typed;
    this.events = createEventRecorder({ registry, world, metrics, log: pino({ level: 'silent' }) });
  }

  /** Runs the loops in every leadership term of this server. */
  start(): void {
    const { cache, metrics, sessions, world } = this;
    const registry = this.registry.typed;
    this.#leaderWork = whileLeader(this.store, (fence) => {
      const leadership = new AsyncDisposableStack();
      const { apis } = this.#options;
      const log = pino({ level: 'silent' });
      leadership.use(
        startControllers({
          ...(apis && { extensions: leadership.use(new ExtensionObjects({ apis, cache, registry, world, log })) }),
          registry: this.#options.around?.(registry, world) ?? registry,
          cache,
          sessions: this.#options.directory?.(world) ?? sessions,
          apiServers: () => [{ ip: '192.0.2.10', port: 6443 }],
          podUsage: (pod) => this.#options.podUsage?.(pod),
          readings: { ofPod: () => undefined, ofObject: () => undefined, external: () => [] },
          fence,
          world,
          log,
          metrics,
          recordEvent: this.events.record,
          settings,
          ...this.#options.process?.(world),
          agentsExpectedFromMs: world.clock.monotonicMs() + (this.#options.agentsComeAfterMs ?? 0),
          ...(this.#options.controllers === undefined ? {} : { controllers: this.#options.controllers }),
        }),
      );
      return leadership;
    });
  }

  async stop(): Promise<void> {
    await this.#leaderWork?.[Symbol.asyncDispose]();
    this.#leaderWork = undefined;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
    await this.events[Symbol.asyncDispose]();
    await this.cache[Symbol.asyncDispose]();
    await this.memory[Symbol.asyncDispose]();
  }

  /** Advances time by `ms`, so that all consequences, including retries and slow writes, take effect. */
  async settle(ms = 200): Promise<void> {
    await this.world.advance(ms);
  }

  async create(resource: string, namespace: string | undefined, object: object): Promise<StoredObject> {
    return await this.registry.create(resource, namespace, object, admin);
  }

  get deployment(): Stored<Deployment> | undefined {
    return this.cache.of(resources.deployments).get('default/web');
  }

  get replicaSets(): readonly Stored<ReplicaSet>[] {
    return this.cache.of(resources.replicaSets).list('default');
  }

  /** The pods that are not terminating. */
  get pods(): readonly Stored<Pod>[] {
    return this.cache
      .of(resources.pods)
      .list('default')
      .filter(({ metadata }) => metadata.deletionTimestamp === undefined);
  }

  get readyPods(): readonly Stored<Pod>[] {
    return this.pods.filter(({ status }) =>
      status?.conditions?.some(({ type, status: value }) => type === 'Ready' && value === 'True'),
    );
  }

  async makeReady({ metadata: { name, uid } }: Stored<Pod>, nodeName = 'n1'): Promise<void> {
    await this.registry.bind('default', name, uid, nodeName, admin);
    await this.registry.modify(
      { resource: 'pods', namespace: 'default', name },
      'status',
      (pod) => ({ ...pod, status: { ...(pod['status'] as object), ...this.#readyStatus() } }),
      admin,
    );
  }

  /** Simulates agents until nothing changes: deleted pods terminate, and all others become ready. */
  async completeRollout(settleMs = 200): Promise<void> {
    for (let rounds = 0; rounds < 100; rounds += 1) {
      await this.settle(settleMs);
      const ready = new Set(this.readyPods);
      const waiting = this.pods.filter((pod) => !ready.has(pod));
      if (waiting.length + (await this.terminateDeleted()) === 0) return;
      for (const pod of waiting) await this.makeReady(pod);
    }
    throw new Error('the rollout does not converge');
  }

  async terminateDeleted(): Promise<number> {
    const deleted = this.cache
      .of('pods')
      .list()
      .filter(({ metadata }) => metadata.deletionTimestamp !== undefined);
    for (const { metadata } of deleted) {
      const ref = { resource: 'pods', namespace: metadata.namespace ?? '', name: metadata.name };
      await this.registry.delete(ref, { gracePeriodSeconds: 0 }, admin);
    }
    return deleted.length;
  }

  async changeDeployment(change: (spec: Deployment['spec']) => object): Promise<void> {
    const ref = { resource: 'deployments.apps', namespace: 'default', name: 'web' };
    const edit = (object: StoredObject): object => ({ ...object, spec: change(object['spec'] as Deployment['spec']) });
    await this.registry.modify(ref, 'object', edit, admin);
  }

  async setImage(image: string): Promise<void> {
    await this.changeDeployment((spec) => ({
      ...spec,
      template: { ...spec.template, spec: { containers: [{ name: 'web', image }] } },
    }));
  }

  #readyStatus(): object {
    const lastTransitionTime = new Date(this.world.clock.wallMs()).toISOString().replace('.000Z', 'Z');
    return {
      phase: 'Running',
      podIP: '10.244.0.9',
      conditions: [{ type: 'Ready', status: 'True', lastTransitionTime }],
    };
  }
}

/** A registry that adds a random delay of up to 20 ms before and after each write. */
export function slowRegistry(registry: Registry, world: FakeWorld): LoopRegistry {
  const slowly = async <T>(write: () => Promise<T>): Promise<T> => {
    await world.timers.sleep(world.random.integer(20));
    const answer = await write();
    await world.timers.sleep(world.random.integer(20));
    return answer;
  };
  return {
    ...registry,
    create: (...given) => slowly(() => registry.create(...given)),
    replace: (...given) => slowly(() => registry.replace(...given)),
    delete: (...given) => slowly(() => registry.delete(...given)),
  };
}

export function webDeployment(replicas: number, spec: object = {}): object {
  const labels = { app: 'web' };
  return {
    metadata: { name: 'web' },
    spec: {
      replicas,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers: [{ name: 'web', image: 'web:1' }] } },
      ...spec,
    },
  };
}

export function node(name: string): object {
  const allocatable = { cpu: '64', memory: '64Gi', pods: '110' };
  const conditions = [{ type: 'Ready', status: 'True', reason: 'AgentReady' }];
  return { metadata: { name }, status: { allocatable, conditions } };
}
