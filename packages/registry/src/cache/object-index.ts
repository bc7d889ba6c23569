import {
  type ApiObject,
  type ClusterRoleBinding,
  dependentKeys,
  type Event,
  isFinalPhase,
  keysOfSubjects,
  localVolumeLocation,
  type Node,
  type PersistentVolume,
  type Pod,
  type PodCertificateRequest,
  podClaims,
  type RoleBinding,
  resources,
  type Service,
  type Stored,
  serviceSelectorKeys,
} from '@berth/api';
import { parseTime } from '@berth/api/basics';
import type { NodeMaintenance } from '@berth/api/maintenance';
import { addressRecordOf, isTimelineEvent } from '@berth/api/stack';
import type { StoredObject } from '../contract/stored-object.ts';
import { LabelIndex } from './label-index.ts';
import { OrderedObjects } from './ordered-objects.ts';

/**
 * Indexes besides namespace, owner and label. `node`: pods, local volumes and maintenances by node name. `claim`: pods by the claims that they use, as
 * `NAMESPACE/NAME`. `pod`: PodCertificateRequests by pod UID. `dependent`: pods that depend on workloads, by their
 * `dependentKeys`. `selector`: Services by their `serviceSelectorKeys`. `subject`: role bindings by subject, as `NAMESPACE/SUBJECT` for namespaced ones.
 * `time`: Events other than those of timelines by the second of their last occurrence, and finished pods by the minute of their creation, in milliseconds.
 * `timeline`: the Events of timelines by their namespace.
 * `address`: nodes by their pod CIDR, and EndpointSlices by the addresses that they record for a stack's service.
 */
export type IndexName =
  'address' | 'claim' | 'dependent' | 'node' | 'pod' | 'selector' | 'subject' | 'time' | 'timeline';

/** For each resource, the function that returns an object's index values. */
type FieldIndex = Readonly<Record<string, (object: ApiObject) => readonly string[]>>;

export const fieldIndexes: Readonly<Record<IndexName, FieldIndex>> = {
  node: {
    [resources.pods.resource]: (pod) => [(pod as Pod).spec.nodeName ?? ''],
    [resources.persistentVolumes.resource]: (volume) => [
      localVolumeLocation(volume as PersistentVolume)?.nodeName ?? '',
    ],
    [resources.nodeMaintenances.resource]: (maintenance) => [(maintenance as NodeMaintenance).spec.nodeName],
  },
  address: {
    [resources.nodes.resource]: (node) => [(node as Partial<Node>).spec?.podCIDR ?? ''],
    [resources.endpointSlices.resource]: (slice) =>
      slice.metadata.annotations === undefined ? [] : addressRecordOf([slice]).addresses,
  },
  time: {
    [resources.events.resource]: (event) => {
      if (isTimelineEvent(event as Event)) return [];
      const { eventTime, lastTimestamp, series } = event as Event;
      return timeValues(event, 1_000, series?.lastObservedTime || lastTimestamp || eventTime);
    },
    [resources.pods.resource]: (pod) => (isFinalPhase((pod as Pod).status?.phase) ? timeValues(pod, 60_000) : []),
  },
  timeline: {
    [resources.events.resource]: (event) => (isTimelineEvent(event as Event) ? [event.metadata.namespace ?? ''] : []),
  },
  claim: {
    [resources.pods.resource]: (pod) => {
      const claims = podClaims(pod as Pod);
      return claims.length === 0 ? [] : [...new Set(claims.map(({ name }) => `${pod.metadata.namespace}/${name}`))];
    },
  },
  pod: {
    [resources.podCertificateRequests.resource]: (request) => [(request as PodCertificateRequest).spec.podUID],
  },
  dependent: {
    [resources.pods.resource]: (pod) => dependentKeys(pod as Pod),
  },
  selector: {
    [resources.services.resource]: (service) =>
      serviceSelectorKeys(service.metadata.namespace ?? '', service as Service),
  },
  subject: {
    [resources.clusterRoleBindings.resource]: (binding) => keysOfSubjects((binding as ClusterRoleBinding).subjects),
    [resources.roleBindings.resource]: (binding) => {
      const { namespace } = binding.metadata;
      return keysOfSubjects((binding as RoleBinding).subjects, namespace).map((key) => `${namespace}/${key}`);
    },
  },
};

/** Leaves out an object that only a finalizer keeps: it would stay the oldest, and block the deletion of the others. */
function timeValues({ metadata }: ApiObject, unitMs: number, time?: string): readonly string[] {
  if (metadata.deletionTimestamp !== undefined && !metadata.deletionGracePeriodSeconds) return [];
  const wallMs = parseTime(time ?? '') ?? parseTime(metadata.creationTimestamp ?? '') ?? 0;
  return [String(Math.ceil(wallMs / unitMs) * unitMs)];
}

/**
 * All objects of one kind, frozen. Keys are `namespace/name`, or `name` for cluster-scoped kinds. Lists are sorted by
 * key.
 */
export interface KindCache<T extends ApiObject> {
  readonly size?: number;
  get(key: string): Stored<T> | undefined;
  list(namespace?: string): readonly Stored<T>[];
  count(namespace: string): number;
  /** The objects whose controller owner reference has this UID. */
  ownedBy(uid: string): readonly Stored<T>[];
  /** The objects that have all of these labels; the whole namespace if `labels` is empty. */
  labelled(namespace: string, labels: Readonly<Record<string, string>>): readonly Stored<T>[];
  by(index: IndexName, value: string): readonly Stored<T>[];
  /** The values that the index has, in no order, with the number of objects for each. */
  groups(index: IndexName): ReadonlyMap<string, { readonly size: number }>;
}

/** A reader that is further behind compares all objects. */
const keptChanges = 512;
const nothing: readonly StoredObject[] = Object.freeze([]);

/** Takes an index and the value that selects one group of objects in it. */
type GroupVisitor = (groups: Map<string, OrderedObjects>, name: string, key: string, object: StoredObject) => void;

export class ObjectIndex implements KindCache<ApiObject> {
  readonly #all = new OrderedObjects();
  readonly #byNamespace = new Map<string, OrderedObjects>();
  readonly #byController = new Map<string, OrderedObjects>();
  /** By the UID of non-controller owners. */
  readonly #byOwner = new Map<string, OrderedObjects>();
  readonly #byField = new Map<IndexName, Map<string, OrderedObjects>>();
  readonly #resource: string;
  /** Built on first use: most kinds are never looked up by label. */
  #labels: LabelIndex | undefined;
  /** The keys of the latest changes, the oldest first. */
  readonly #changes: string[] = [];
  #version = 0;

  constructor(resource: string) {
    this.#resource = resource;
    for (const [name, index] of Object.entries(fieldIndexes))
      if (index[resource] !== undefined) this.#byField.set(name as IndexName, new Map());
  }

  get size(): number {
    return this.#all.size;
  }

  /** Counts the changes. */
  get version(): number {
    return this.#version;
  }

  /** The keys that were written or deleted after a version. Undefined if it is too old. */
  changedSince(version: number): readonly string[] | undefined {
    const start = this.#changes.length - (this.#version - version);
    return start < 0 ? undefined : this.#changes.slice(start);
  }

  get(key: string): StoredObject | undefined {
    return this.#all.get(key);
  }

  keys(): readonly string[] {
    return this.#all.keys();
  }

  list(namespace?: string): readonly StoredObject[] {
    return namespace === undefined ? this.#all.list() : (this.#byNamespace.get(namespace)?.list() ?? nothing);
  }

  count(namespace: string): number {
    return this.#byNamespace.get(namespace)?.size ?? 0;
  }

  ownedBy(uid: string): readonly StoredObject[] {
    return this.#byController.get(uid)?.list() ?? nothing;
  }

  /** The objects with any owner reference to this UID, controller or not. */
  withOwner(uid: string): readonly StoredObject[] {
    const controlled = this.ownedBy(uid);
    const others = this.#byOwner.get(uid)?.list() ?? nothing;
    if (others.length === 0) return controlled;
    return controlled.length === 0 ? others : [...new Set([...controlled, ...others])].sort(byKey);
  }

  labelled(namespace: string, labels: Readonly<Record<string, string>>): readonly StoredObject[] {
    if (Object.keys(labels).length === 0) return this.list(namespace);
    if (this.#labels === undefined) {
      // A reader can be terminated at its timeout, which must not leave a partial index.
      const index = new LabelIndex();
      for (const key of this.#all.keys()) index.update(key, undefined, this.#all.get(key));
      this.#labels = index;
    }
    return this.#labels.find(namespace, labels);
  }

  by(index: IndexName, value: string): readonly StoredObject[] {
    return this.#byField.get(index)?.get(value)?.list() ?? nothing;
  }

  groups(index: IndexName): ReadonlyMap<string, { readonly size: number }> {
    return this.#byField.get(index) ?? new Map();
  }

  put(key: string, object: StoredObject): void {
    const before = this.#all.get(key);
    this.#all.set(key, object);
    this.#record(key);
    // Leave the object in the groups that it stays in: reinserting costs more the larger a group is.
    this.#visitGroups(key, object, addTo);
    if (before !== undefined && before !== object) this.#visitGroups(key, before, dropFrom);
    this.#labels?.update(key, before, object);
  }

  delete(key: string): void {
    const before = this.#all.get(key);
    if (before === undefined) return;
    this.#all.delete(key);
    this.#record(key);
    this.#visitGroups(key, before, dropFrom);
    this.#labels?.update(key, before, undefined);
  }

  #record(key: string): void {
    this.#version += 1;
    if (this.#changes.push(key) > 2 * keptChanges) this.#changes.splice(0, keptChanges);
  }

  #visitGroups(key: string, object: StoredObject, visit: GroupVisitor): void {
    const { namespace, ownerReferences } = object.metadata;
    if (namespace !== undefined) visit(this.#byNamespace, namespace, key, object);
    ownerReferences?.forEach(({ controller, uid }) => {
      visit(controller === true ? this.#byController : this.#byOwner, uid, key, object);
    });
    this.#byField.forEach((members, name) => {
      const values = fieldIndexes[name][this.#resource]?.(object);
      if (values?.length) for (const value of values) if (value !== '') visit(members, value, key, object);
    });
  }
}

function byKey({ metadata: left }: StoredObject, { metadata: right }: StoredObject): number {
  const [a, b] = [left, right].map(({ name, namespace }) => (namespace === undefined ? name : `${namespace}/${name}`));
  return (a ?? '') < (b ?? '') ? -1 : 1;
}

function addTo(groups: Map<string, OrderedObjects>, name: string, key: string, object: StoredObject): void {
  const group = groups.get(name) ?? new OrderedObjects();
  if (group.size === 0) groups.set(name, group);
  group.set(key, object);
}

/** Does nothing if the group has a later version of the object. */
function dropFrom(groups: Map<string, OrderedObjects>, name: string, key: string, object: StoredObject): void {
  const group = groups.get(name);
  if (group?.get(key) === object) group.delete(key);
  if (group?.size === 0) groups.delete(name);
}
