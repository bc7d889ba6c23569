import { type Namespace, type Node, notFound, type Pod } from '@berth/api';
import type { Registry, StoredObject } from '@berth/registry';
import { FakeWorld, until } from '@berth/testing';
import { Registry as MetricsRegistry } from 'prom-client';
import { type SchedulerConfig, standardSchedulers } from '../../src/scheduling/placement-engine.ts';
import { type SchedulingEvent, startScheduling } from '../../src/scheduling/scheduling-loop.ts';

type Change = Parameters<Parameters<Parameters<typeof startScheduling>[0]['cache']['onChange']>[0]>[0];

/**
 * A fake store, cache and registry: objects are kept in maps, and listeners are called synchronously. `rejections`
 * makes bindings fail, and `hold` leaves them unanswered.
 */
export class SmallCluster {
  readonly world: FakeWorld = new FakeWorld();
  readonly events: SchedulingEvent[] = [];
  readonly metrics: MetricsRegistry = new MetricsRegistry();
  readonly bindingCalls: string[] = [];
  /** What was logged as an error. */
  readonly errors: unknown[] = [];
  /** Fences that came with writes. */
  readonly fences: Set<string | undefined> = new Set();
  /** The error that the next binding of a pod gets, by name of the pod. */
  readonly rejections: Map<string, Error> = new Map();
  /** While it is pending, the cache does not catch up with the store. */
  cacheLag: PromiseWithResolvers<void> | undefined;
  readonly #objects = new Map<string, Map<string, StoredObject>>();
  readonly #listeners = new Set<(change: Change) => void>();
  #held: PromiseWithResolvers<void> | undefined;
  readonly #onChange = new Set<() => void>();
  #revision = 0;

  start(
    engine: 'thread' | 'in-process' = 'in-process',
    schedulers: readonly SchedulerConfig[] = standardSchedulers,
  ): AsyncDisposable {
    return startScheduling({
      registry: this.#registry(),
      cache: {
        of: ((resource: string) => ({
          list: () => [...(this.#objects.get(resource)?.values() ?? [])],
          get: (key: string) => this.#objects.get(resource)?.get(key),
        })) as never,
        onChange: (notify, filter) => {
          const listener = (change: Change) =>
            void (filter?.resources?.includes(change.resource) !== false && notify(change));
          this.#listeners.add(listener);
          return { [Symbol.dispose]: () => this.#listeners.delete(listener) };
        },
      },
      catchUp: async () => await this.cacheLag?.promise,
      fence: { token: 'term-1' },
      world: this.world,
      log: { info: () => undefined, warn: () => undefined, error: (...all: unknown[]) => this.errors.push(all) },
      metrics: this.metrics,
      recordEvent: (event) => this.events.push(event),
      engine,
      schedulers,
    });
  }

  get listeners(): number {
    return this.#listeners.size;
  }

  put(resource: 'pods' | 'nodes' | 'namespaces', object: Pod | Node | Namespace): void {
    const { namespace, name = '' } = object.metadata;
    const key = namespace === undefined ? name : `${namespace}/${name}`;
    const objects = this.#objects.get(resource) ?? new Map<string, StoredObject>();
    this.#objects.set(resource, objects);
    const before = objects.get(key);
    this.#revision += 1;
    const after = {
      ...object,
      metadata: { ...object.metadata, resourceVersion: String(this.#revision) },
    } as unknown as StoredObject;
    objects.set(key, after);
    this.#notify({
      resource,
      key,
      after,
      ...(before === undefined ? {} : { before }),
      revision: this.#revision as never,
    });
  }

  remove(resource: 'pods' | 'nodes', key: string): void {
    const before = this.#objects.get(resource)?.get(key);
    if (before === undefined) return;
    this.#objects.get(resource)?.delete(key);
    this.#revision += 1;
    this.#notify({ resource, key, before, revision: this.#revision as never });
  }

  pod(name: string): Pod {
    return this.#objects.get('pods')?.get(`default/${name}`) as unknown as Pod;
  }

  /** Bindings are not answered until `answer` is called. */
  hold(): void {
    this.#held = Promise.withResolvers();
  }

  answer(): void {
    this.#held?.resolve();
    this.#held = undefined;
  }

  /** Lets the loop run until `condition` holds; turns of the event loop, not time, are the limit. */
  async until(condition: () => boolean, turns = 2_000): Promise<void> {
    for (let turn = 0; turn < turns && !condition(); turn += 1) await new Promise((resolve) => setImmediate(resolve));
    if (!condition()) throw new Error(`condition not met after ${turns} turns: ${condition.toString()}`);
  }

  /** Resolves when a change makes `condition` true: for what happens in another thread. */
  async when(condition: () => boolean): Promise<void> {
    await until(condition, () => new Promise<void>((resolve) => this.#onChange.add(resolve)));
  }

  /** Lets the loop do all it has to do. */
  async settle(): Promise<void> {
    for (let turn = 0; turn < 20; turn += 1) await new Promise((resolve) => setImmediate(resolve));
  }

  #registry(): Pick<Registry, 'bind' | 'modify' | 'delete'> {
    return {
      delete: async (_kind, { name }, { preconditions }) => {
        const pod = this.pod(name);
        if (pod?.metadata.uid !== preconditions?.uid) throw notFound({ group: '', resource: 'pods' }, name);
        this.put('pods', { ...pod, metadata: { ...pod.metadata, deletionTimestamp: '2026-01-01T00:00:30Z' } });
        return unread;
      },
      bind: async ({ namespace, pod: name, uid, nodeName, annotations }, { fence }) => {
        this.bindingCalls.push(`${name} ${nodeName}`);
        this.fences.add(fence?.token);
        await this.#held?.promise;
        const rejection = this.rejections.get(name);
        this.rejections.delete(name);
        if (rejection !== undefined) throw rejection;
        const pod = this.pod(name);
        if (pod === undefined || pod.metadata.uid !== uid) throw notFound({ group: '', resource: 'pods' }, name);
        const metadata = { ...pod.metadata, namespace };
        if (annotations !== undefined) metadata.annotations = { ...metadata.annotations, ...annotations };
        this.put('pods', { ...pod, metadata, spec: { ...pod.spec, nodeName } });
      },
      modify: async (_kind, { name }, _part, change, { fence }) => {
        this.fences.add(fence?.token);
        const current = this.#objects.get('pods')?.get(`default/${name}`);
        if (current === undefined) throw notFound({ group: '', resource: 'pods' }, name);
        const next = change(current as never);
        if (next !== undefined) this.put('pods', next as Pod);
        return unread;
      },
    };
  }

  #notify(change: Change): void {
    for (const listener of this.#listeners) listener(change);
    for (const resolve of this.#onChange) resolve();
    this.#onChange.clear();
  }
}

/** The scheduling loop ignores the results of its writes. */
const unread = undefined as never;

export function clusterNode(name: string, cpu = '4'): Node {
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name, uid: name },
    spec: {},
    status: { allocatable: { cpu, memory: '8Gi', pods: '110' } },
  };
}

export function clusterPod(name: string, cpu = '1', uid: string = name): Pod {
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, namespace: 'default', uid, creationTimestamp: '2026-01-01T00:00:00Z' },
    spec: { containers: [{ name: 'main', resources: { requests: { cpu } } }], schedulerName: 'default-scheduler' },
  };
}
