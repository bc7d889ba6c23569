import { deepEqual, type Namespace, type Node, type Pod, resources } from '@berth/api';
import type { ObjectCache, ObjectChange } from '@berth/registry';
import type { DisruptionBudget } from '@berth/scheduler';
import { budgetChange, budgetResource } from './budget-change.ts';
import { ClaimFeed } from './claim-feed.ts';
import type { ClusterChange } from './placement-engine.ts';
import type { PodFailures } from './pod-failures.ts';
import { namespaceChange, slimNode, slimPod } from './slim-object.ts';

/** What scheduling needs of the object cache. */
export type SchedulingCache = Pick<ObjectCache, 'of' | 'onChange'>;

export interface FeedListener {
  /** Called when there are new changes. */
  onChanges(): void;
  /** The pod has a node. */
  onAssigned(uid: string): void;
  onGone(uid: string): void;
}

/**
 * Watches the object cache and buffers the changes that the scheduler has not received. Only the latest change of each
 * object is kept, so the buffer is bounded by the number of objects however far the scheduler falls behind.
 */
export class ClusterFeed implements Disposable {
  readonly #cache: SchedulingCache;
  readonly #listener: FeedListener;
  readonly #failures: Pick<PodFailures, 'viewOf'> | undefined;
  readonly #claims: ClaimFeed;
  readonly #following: Disposable;
  /** By kind and identity, in the order in which the objects first changed. */
  readonly #changes = new Map<string, ClusterChange>();
  /** As the cache has them, by uid. */
  readonly #pods = new Map<string, Pod>();

  constructor(cache: SchedulingCache, listener: FeedListener, failures?: Pick<PodFailures, 'viewOf'>) {
    this.#failures = failures;
    this.#cache = cache;
    this.#listener = listener;
    this.#claims = new ClaimFeed(cache);
    this.#following = cache.onChange((change) => this.#follow(change));
    this.restart();
  }

  get isEmpty(): boolean {
    return this.#changes.size === 0;
  }

  /** The pod as the cache has it, while it has no node. */
  unassigned(uid: string): Pod | undefined {
    const pod = this.#pods.get(uid);
    return pod === undefined || isAssigned(pod) ? undefined : pod;
  }

  pod(uid: string): Pod | undefined {
    return this.#pods.get(uid);
  }

  /** Queues the full state again, for a newly started scheduler. */
  restart(): void {
    this.#changes.clear();
    this.#pods.clear();
    for (const each of this.#cache.of('namespaces').list()) this.#put('namespaces', undefined, each);
    for (const each of this.#cache.of('nodes').list()) this.#put('nodes', undefined, each);
    for (const each of this.#cache.of(budgetResource).list()) this.#put(budgetResource, undefined, each);
    this.#putClaims(this.#claims.restart());
    for (const each of this.#cache.of('pods').list()) this.#put('pods', undefined, each);
    this.#listener.onChanges();
  }

  /** Reports that a pod's binding failed. */
  release(uid: string): void {
    this.#changes.set(`released ${uid}`, { kind: 'released', uid });
    this.#listener.onChanges();
  }

  /** Removes and returns up to `count` of the oldest changes. */
  take(count: number): readonly ClusterChange[] {
    const taken: ClusterChange[] = [];
    for (const [key, change] of this.#changes) {
      if (taken.length === count) break;
      taken.push(change);
      this.#changes.delete(key);
    }
    return taken;
  }

  [Symbol.dispose](): void {
    this.#following[Symbol.dispose]();
  }

  #follow(change: ObjectChange): void {
    const { resource, before, after } = change;
    const known = this.#changes.size;
    const isReplaced = before !== undefined && after !== undefined && before.metadata.uid !== after.metadata.uid;
    if (before !== undefined && (after === undefined || isReplaced)) this.#remove(resource, before);
    if (after !== undefined) this.#put(resource, isReplaced ? undefined : before, after);
    this.#putClaims(this.#claims.follow(change));
    if (resource === resources.podGroups.resource) this.#putMembers(change.key);
    if (this.#changes.size > 0 && known === 0) this.#listener.onChanges();
  }

  #put(resource: string, before: object | undefined, after: object): void {
    if (resource === 'nodes') this.#putNode(before as Node | undefined, after as Node);
    else if (resource === 'pods') this.#putPod(before as Pod | undefined, after as Pod);
    else if (resource === 'namespaces') this.#putNamespace(after as Namespace);
    else if (resource === budgetResource)
      this.#changes.set(`budget ${keyOf(after)}`, budgetChange(after as DisruptionBudget));
  }

  #putClaims(changes: readonly ClusterChange[]): void {
    for (const change of changes) {
      if (change.kind === 'drivers') this.#changes.set(`drivers ${change.nodeName}`, change);
      if (change.kind === 'claim') this.#changes.set(`claim ${change.claim.namespace}/${change.claim.name}`, change);
      if (change.kind === 'claim-gone') this.#changes.set(`claim ${change.namespace}/${change.name}`, change);
    }
  }

  #putNode(before: Node | undefined, after: Node): void {
    const node = slimNode(after);
    if (before !== undefined && deepEqual(slimNode(before), node)) return;
    this.#changes.set(`node ${node.metadata.name}`, { kind: 'node', node });
  }

  #putPod(before: Pod | undefined, after: Pod): void {
    const { uid = '' } = after.metadata;
    this.#pods.set(uid, after);
    if (isAssigned(after)) this.#listener.onAssigned(uid);
    const pod = slimPod(this.#cache, after);
    const isBinding = before?.spec.nodeName !== after.spec.nodeName;
    if (before !== undefined && !isBinding && deepEqual(slimPod(this.#cache, before), pod)) return;
    const avoiding = isAssigned(after) ? undefined : this.#failures?.viewOf(after, pod);
    this.#changes.set(`pod ${uid}`, { kind: 'pod', pod: avoiding ?? pod });
  }

  #putMembers(groupKey: string): void {
    const [namespace, name] = groupKey.split('/');
    for (const pod of this.#cache.of(resources.pods).list(namespace))
      if (pod.spec.schedulingGroup?.podGroupName === name) this.#putPod(undefined, pod);
  }

  #putNamespace(namespace: Namespace): void {
    this.#changes.set(`namespace ${namespace.metadata.name}`, namespaceChange(namespace));
  }

  #remove(resource: string, gone: object): void {
    const { namespace = '', name = '', uid = '' } = (gone as Pod).metadata;
    if (resource === 'nodes') this.#changes.set(`node ${name}`, { kind: 'node-gone', name });
    else if (resource === 'namespaces') this.#changes.set(`namespace ${name}`, { kind: 'namespace-gone', name });
    else if (resource === budgetResource)
      this.#changes.set(`budget ${namespace}/${name}`, { kind: 'budget-gone', namespace, name });
    else if (resource === 'pods') {
      this.#pods.delete(uid);
      this.#listener.onGone(uid);
      this.#changes.set(`pod ${uid}`, { kind: 'pod-gone', uid });
    }
  }
}

function isAssigned({ spec }: Pod): boolean {
  return spec.nodeName !== undefined && spec.nodeName !== '';
}

function keyOf(object: object): string {
  const { namespace = '', name = '' } = (object as Pod).metadata;
  return `${namespace}/${name}`;
}
