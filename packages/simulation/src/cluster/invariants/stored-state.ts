import { type ApiObject, isFinalPhase, type Kind, type Pod, parseQuantity, resources, type Stored } from '@berth/api';
import {
  decodeStored,
  type KindCache,
  type ObjectChange,
  ObjectIndex,
  objectKey,
  parseStorageKey,
} from '@berth/registry';
import type { KeyValue, Revision, StoreEvent } from '@berth/store';
import { sleeperName } from '../scenario/scenario.ts';

export type StoredPod = Stored<Pod>;

/** The committed state of the cluster. No server is ahead of it. */
export class StoredState {
  readonly #indexes = new Map<string, ObjectIndex>();
  /** The keys that are not objects, such as allocations. */
  readonly internalKeys: Set<string> = new Set();
  revision = 0;

  of<T extends ApiObject>(kind: Kind<T>): KindCache<T> {
    return this.#indexOf(kind.resource) as KindCache<ApiObject> as KindCache<T>;
  }

  get indexes(): ReadonlyMap<string, ObjectIndex> {
    return this.#indexes;
  }

  get pods(): readonly StoredPod[] {
    return this.of(resources.pods).list();
  }

  objectsIn(namespace: string): readonly Stored<ApiObject>[] {
    return [...this.#indexes.values()].flatMap((index) => index.list(namespace));
  }

  podWithUid(uid: string): StoredPod | undefined {
    return this.pods.find(({ metadata }) => metadata.uid === uid);
  }

  /** The pods of the workload with this name. */
  podsOf({ namespace = '', name }: { readonly namespace?: string; readonly name: string }): readonly StoredPod[] {
    return this.of(resources.pods).labelled(namespace, { app: name });
  }

  /** Events are left out, because decoding them would take much of the time. */
  apply(events: readonly StoreEvent[], revision: Revision): ObjectChange[] {
    this.revision = revision;
    return events.flatMap((event) => {
      const storageKey = event.kind === 'put' ? event.kv.key : event.key;
      const name = parseStorageKey(storageKey);
      if (name === undefined) this.internalKeys[event.kind === 'put' ? 'add' : 'delete'](storageKey);
      if (name === undefined || name.resource === resources.events.resource) return [];
      const index = this.#indexOf(name.resource);
      const key = objectKey(name);
      const before = index.get(key);
      const after = event.kind === 'put' ? decodeStored(event.kv) : undefined;
      if (after === undefined) index.delete(key);
      else index.put(key, after);
      return [{ resource: name.resource, key, revision, ...(before && { before }), ...(after && { after }) }];
    });
  }

  /** Continues with the state of a recovered or restored server. */
  replace(kvs: readonly KeyValue[], revision: Revision): void {
    this.#indexes.clear();
    this.internalKeys.clear();
    this.apply(
      kvs.map((kv) => ({ kind: 'put', kv, previous: undefined })),
      revision,
    );
  }

  #indexOf(resource: string): ObjectIndex {
    const index = this.#indexes.get(resource) ?? new ObjectIndex(resource);
    this.#indexes.set(resource, index);
    return index;
  }
}

// The checks have their own definitions of these terms, so that a bug in the product's does not hide itself.

interface Condition {
  readonly type: string;
  readonly status: string;
  readonly reason?: string;
}

export function conditionOf(
  object: { readonly status?: { readonly conditions?: readonly Condition[] } } | undefined,
  type: string,
): Condition | undefined {
  return object?.status?.conditions?.find((condition) => condition.type === type);
}

export function isReady(pod: StoredPod): boolean {
  return conditionOf(pod, 'Ready')?.status === 'True';
}

export function isDisconnected(pod: StoredPod | undefined): boolean {
  return conditionOf(pod, 'berth.dev/Disconnected')?.status === 'True';
}

export function isDeleting({ metadata }: ApiObject): boolean {
  return metadata.deletionTimestamp !== undefined;
}

export function isFinished(pod: StoredPod): boolean {
  return isFinalPhase(pod.status?.phase);
}

export function isActive(pod: StoredPod): boolean {
  return !isDeleting(pod) && !isFinished(pod);
}

export function appOf({ metadata }: ApiObject): string {
  return metadata.labels?.['app'] ?? '';
}

export function cpuMillisOf({ spec }: StoredPod): number {
  return Number(parseQuantity(spec.containers[0]?.resources?.requests?.['cpu'] ?? '0').nanos / 1_000_000n);
}

/** Undefined if the run has no workload that scales to zero. */
export function sleeperReplicas(state: StoredState): number | undefined {
  const key = `${sleeperName.namespace}/${sleeperName.name}`;
  return (state.of(resources.deployments).get(key) ?? state.of(resources.statefulSets).get(key))?.spec.replicas;
}
