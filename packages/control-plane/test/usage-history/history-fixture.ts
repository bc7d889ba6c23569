import { kinds, type Pod } from '@berth/api';
import type { RouteTraffic } from '@berth/api/ingress';
import type { ObjectCache, ObjectChange } from '@berth/registry';
import { FakeWorld } from '@berth/testing';
import type { agentV1 } from '@berth/wire';
import { reportedUsage } from '../../src/usage/reported-usage.ts';
import { UsageDirectory } from '../../src/usage/usage-directory.ts';
import { HistoryQueries } from '../../src/usage-history/history-queries.ts';
import { stepMs } from '../../src/usage-history/series.ts';
import { UsageHistory } from '../../src/usage-history/usage-history.ts';

interface Named {
  readonly metadata: { readonly name: string; readonly namespace?: string; readonly [field: string]: unknown };
  readonly [field: string]: unknown;
}

/** Objects that a test sets directly, so that it can give pods any status without running their nodes. */
export class Objects {
  readonly #byResource = new Map<string, Map<string, Named>>();
  readonly #listeners = new Set<(change: ObjectChange) => void>();
  readonly cache = {
    of: (kind: string | { readonly resource: string }) => {
      const objects = this.#of(typeof kind === 'string' ? kind : kind.resource);
      const list = (namespace?: string) =>
        [...objects.values()].filter(({ metadata }) => namespace === undefined || metadata.namespace === namespace);
      const by = (_index: 'node', name: string) =>
        list().filter((pod) => (pod as unknown as Pod).spec.nodeName === name);
      return { get: (key: string) => objects.get(key), list, by };
    },
    onChange: (listener: (change: ObjectChange) => void) => {
      this.#listeners.add(listener);
      return { [Symbol.dispose]: () => this.#listeners.delete(listener) };
    },
  } as unknown as ObjectCache;

  put(resource: string, object: Named): void {
    const { name, namespace } = object.metadata;
    const key = namespace === undefined ? name : `${namespace}/${name}`;
    const before = this.#of(resource).get(key);
    const after = { ...object, metadata: { uid: name, creationTimestamp: '2023-01-01T00:00:00Z', ...object.metadata } };
    this.#of(resource).set(key, after);
    for (const listener of this.#listeners) listener({ resource, key, before, after } as unknown as ObjectChange);
  }

  delete(resource: string, key: string): void {
    this.#of(resource).delete(key);
  }

  #of(resource: string): Map<string, Named> {
    const objects = this.#byResource.get(resource) ?? new Map<string, Named>();
    this.#byResource.set(resource, objects);
    return objects;
  }
}

export const ownedBy = (apiVersion: string, kind: string, name: string): object => ({
  ownerReferences: [{ apiVersion, kind, name, uid: name, controller: true }],
});

/** A server's history, with the nodes `n1` and `n2` and the Deployment `shop/web`. */
export class HistoryFixture {
  readonly world: FakeWorld;
  readonly objects: Objects = new Objects();
  readonly history: UsageHistory;
  readonly queries: HistoryQueries;
  readonly #directory: UsageDirectory;
  traffic: readonly RouteTraffic[] | undefined;

  constructor(world: FakeWorld = new FakeWorld(), shouldSample: (slot: number) => boolean = () => true) {
    const { objects } = this;
    this.world = world;
    this.#directory = new UsageDirectory(world);
    this.history = new UsageHistory({
      ...{ world, shouldSample, cache: objects.cache, kinds: { all: kinds }, isSimulated: false },
      usageOf: (name) => this.#directory.get(name, stepMs),
      trafficOf: () => this.traffic,
    });
    this.queries = new HistoryQueries(this.history, objects.cache);
    objects.put('namespaces', { metadata: { name: 'shop' } });
    for (const name of ['n1', 'n2'])
      objects.put('nodes', { metadata: { name }, status: { allocatable: { cpu: '4', memory: '8Gi' } } });
    const metadata = { name: 'web-abc', namespace: 'shop', ...ownedBy('apps/v1', 'Deployment', 'web') };
    objects.put('replicasets.apps', { metadata });
  }

  /** A pod of `shop/web` that requests 250m and 64Mi, with a memory limit and the claim `data`. */
  pod(name: string, nodeName: string, restartCount = 0): void {
    const resources = { requests: { cpu: '250m', memory: '64Mi' }, limits: { memory: '128Mi' } };
    const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }];
    this.objects.put('pods', {
      metadata: { name, namespace: 'shop', ...ownedBy('apps/v1', 'ReplicaSet', 'web-abc') },
      spec: { nodeName, volumes, containers: [{ name: 'main', resources }] },
      status: { phase: 'Running', containerStatuses: [{ name: 'main', restartCount }] },
    });
  }

  /** Reports the cores that pods use, from a node whose clock shows 1970. The machine uses one core. */
  report(nodeName: string, cores: Readonly<Record<string, number>>, activity?: Partial<agentV1.Activity>): void {
    const usageOf = (used: number) => ({ cpuNanocores: used * 1e9, memoryBytes: 1_000, windowMs: 5_000 });
    const pods = Object.entries(cores).map(([uid, used]) => ({
      uid,
      containers: [{ name: 'main', usage: usageOf(used) }],
      activity: activity && { cpuNanocores: used * 1e9, volumes: [], ...activity },
    }));
    const usage = { takenAtMs: 0, node: usageOf(1), pods, series: [] };
    this.#directory.put(nodeName, reportedUsage(this.objects.cache, nodeName, usage));
  }

  /** Runs until the next step has been recorded. */
  step(): Promise<void> {
    return this.world.advance(stepMs - (this.world.clock.wallMs() % stepMs));
  }
}
