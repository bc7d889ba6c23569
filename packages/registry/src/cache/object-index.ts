import {
  type ApiObject,
  type ClusterRoleBinding,
  dependentKeys,
  keysOfSubjects,
  type Pod,
  type PodCertificateRequest,
  podClaims,
  type RoleBinding,
  resources,
  type Stored,
} from '@berth/api';
import type { StoredObject } from '../registry.ts';
import { LabelIndex } from './label-index.ts';
import { OrderedObjects } from './ordered-objects.ts';

/**
 * What objects of some kinds can be looked up by, besides namespace, owner and label. `node`: pods by the node they are bound to. `claim`: pods by the
 * volume claims that they use, as `NAMESPACE/NAME`. `pod`: requests for certificates by the uid of the pod that they are for. `dependent`: pods
 * that depend on workloads, by their `dependentKeys`. `subject`: bindings of roles by whom they name, within a namespace as `NAMESPACE/SUBJECT`.
 */
export type IndexName = 'claim' | 'dependent' | 'node' | 'pod' | 'subject';

/** By resource, the values under which an object is found. */
type FieldIndex = Readonly<Record<string, (object: ApiObject) => readonly string[]>>;

const fieldIndexes: Readonly<Record<IndexName, FieldIndex>> = {
  node: { [resources.pods.resource]: (pod) => [(pod as Pod).spec.nodeName ?? ''] },
  claim: {
    [resources.pods.resource]: (pod) => {
      const { namespace } = pod.metadata;
      return [...new Set(podClaims(pod as Pod).map(({ name }) => `${namespace}/${name}`))];
    },
  },
  pod: {
    [resources.podCertificateRequests.resource]: (request) => [(request as PodCertificateRequest).spec.podUID],
  },
  dependent: {
    [resources.pods.resource]: (pod) => dependentKeys(pod as Pod),
  },
  subject: {
    [resources.clusterRoleBindings.resource]: (binding) => keysOfSubjects((binding as ClusterRoleBinding).subjects),
    [resources.roleBindings.resource]: (binding) => {
      const { namespace } = binding.metadata;
      return keysOfSubjects((binding as RoleBinding).subjects, namespace).map((key) => `${namespace}/${key}`);
    },
  },
};

/** All objects of one kind, frozen. Keys are `namespace/name`, or `name` for cluster-scoped kinds; lists are in their order. */
export interface KindCache<T extends ApiObject> {
  get(key: string): Stored<T> | undefined;
  list(namespace?: string): readonly Stored<T>[];
  /** Whose controlling owner reference has this uid. */
  ownedBy(uid: string): readonly Stored<T>[];
  /** With all of these labels; all of the namespace when there are none. */
  labelled(namespace: string, labels: Readonly<Record<string, string>>): readonly Stored<T>[];
  by(index: IndexName, value: string): readonly Stored<T>[];
}

const nothing: readonly StoredObject[] = Object.freeze([]);

/** Objects that have something in common, by the name of it. */
type Group = readonly [groups: Map<string, OrderedObjects>, name: string];

export class ObjectIndex implements KindCache<ApiObject> {
  readonly #all = new OrderedObjects();
  readonly #byNamespace = new Map<string, OrderedObjects>();
  readonly #byController = new Map<string, OrderedObjects>();
  /** By owners that do not control them. */
  readonly #byOwner = new Map<string, OrderedObjects>();
  readonly #byField = new Map<IndexName, Map<string, OrderedObjects>>();
  readonly #resource: string;
  /** Made when first asked for: most kinds are never looked up by label. */
  #labels: LabelIndex | undefined;

  constructor(resource: string) {
    this.#resource = resource;
    for (const [name, index] of Object.entries(fieldIndexes))
      if (index[resource] !== undefined) this.#byField.set(name as IndexName, new Map());
  }

  get size(): number {
    return this.#all.size;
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

  ownedBy(uid: string): readonly StoredObject[] {
    return this.#byController.get(uid)?.list() ?? nothing;
  }

  /** With any owner reference to this uid, whether controlling or not. */
  withOwner(uid: string): readonly StoredObject[] {
    const controlled = this.ownedBy(uid);
    const others = this.#byOwner.get(uid)?.list() ?? nothing;
    if (others.length === 0) return controlled;
    return controlled.length === 0 ? others : [...new Set([...controlled, ...others])].sort(byKey);
  }

  labelled(namespace: string, labels: Readonly<Record<string, string>>): readonly StoredObject[] {
    if (Object.keys(labels).length === 0) return this.list(namespace);
    if (this.#labels === undefined) {
      this.#labels = new LabelIndex();
      for (const key of this.#all.keys()) this.#labels.update(key, undefined, this.#all.get(key));
    }
    return this.#labels.find(namespace, labels);
  }

  by(index: IndexName, value: string): readonly StoredObject[] {
    return this.#byField.get(index)?.get(value)?.list() ?? nothing;
  }

  put(key: string, object: StoredObject): void {
    const before = this.#all.get(key);
    const next = this.#groupsOf(object);
    // Where it stays it keeps its place: finding one again takes longer the more objects there are.
    if (before !== undefined)
      for (const old of this.#groupsOf(before)) if (!next.some((each) => isSame(each, old))) dropFrom(old, key);
    this.#all.set(key, object);
    for (const [groups, name] of next) {
      const group = groups.get(name) ?? new OrderedObjects();
      groups.set(name, group);
      group.set(key, object);
    }
    this.#labels?.update(key, before, object);
  }

  delete(key: string): void {
    const before = this.#all.get(key);
    if (before === undefined) return;
    this.#all.delete(key);
    for (const group of this.#groupsOf(before)) dropFrom(group, key);
    this.#labels?.update(key, before, undefined);
  }

  #groupsOf(object: StoredObject): readonly Group[] {
    const groups: Group[] = [];
    const { namespace, ownerReferences } = object.metadata;
    if (namespace !== undefined) groups.push([this.#byNamespace, namespace]);
    for (const { controller, uid } of ownerReferences ?? [])
      groups.push([controller === true ? this.#byController : this.#byOwner, uid]);
    for (const [name, members] of this.#byField)
      for (const value of fieldIndexes[name][this.#resource]?.(object) ?? [])
        if (value !== '') groups.push([members, value]);
    return groups;
  }
}

function byKey({ metadata: left }: StoredObject, { metadata: right }: StoredObject): number {
  const [a, b] = [left, right].map(({ name, namespace }) => (namespace === undefined ? name : `${namespace}/${name}`));
  return (a ?? '') < (b ?? '') ? -1 : 1;
}

function isSame([leftGroups, leftName]: Group, [groups, name]: Group): boolean {
  return leftGroups === groups && leftName === name;
}

function dropFrom([groups, name]: Group, key: string): void {
  const group = groups.get(name);
  group?.delete(key);
  if (group?.size === 0) groups.delete(name);
}
