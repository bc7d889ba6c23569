import type { StoredObject } from '../contract/stored-object.ts';
import { OrderedObjects } from './ordered-objects.ts';

const nothing: readonly StoredObject[] = Object.freeze([]);

/**
 * Indexes the objects of one kind by namespace and label, so that Services and ReplicaSets find their pods without a
 * full scan. Lists are sorted by key.
 */
export class LabelIndex {
  readonly #groups = new Map<string, OrderedObjects>();

  add(key: string, object: StoredObject): void {
    for (const name of groupNames(object)) {
      const group = this.#groups.get(name) ?? new OrderedObjects();
      this.#groups.set(name, group);
      group.set(key, object);
    }
  }

  /** `before` is the previous object under the key, `after` the current one. */
  update(key: string, before: StoredObject | undefined, after: StoredObject | undefined): void {
    const keepsLabels = after !== undefined && before?.metadata.labels === after.metadata.labels;
    if (before !== undefined && !keepsLabels)
      for (const name of new Set(groupNames(before)).difference(new Set(after && groupNames(after)))) {
        const group = this.#groups.get(name);
        group?.delete(key);
        if (group?.size === 0) this.#groups.delete(name);
      }
    if (after !== undefined) this.add(key, after);
  }

  /** The objects that have all of these labels. At least one label is required. */
  find(namespace: string, labels: Readonly<Record<string, string>>): readonly StoredObject[] {
    const wanted = Object.entries(labels);
    const groups = wanted.map(([name, value]) => this.#groups.get(groupName(namespace, name, value)));
    const rarest = groups.reduce(
      (least, group) => ((group?.size ?? 0) < (least?.size ?? 0) ? group : least),
      groups[0],
    );
    const candidates = rarest?.list() ?? nothing;
    if (wanted.length === 1) return candidates;
    return candidates.filter(({ metadata }) => {
      for (const name in labels) if (metadata.labels?.[name] !== labels[name]) return false;
      return true;
    });
  }
}

/** The versions of a pod, and the pods of one template, share their labels and often change together. */
let last:
  | { readonly labels: object | undefined; readonly namespace: string; readonly names: readonly string[] }
  | undefined;

function groupNames({ metadata: { labels, namespace = '' } }: StoredObject): readonly string[] {
  if (last?.namespace !== namespace || last.labels !== labels)
    last = {
      labels,
      namespace,
      names: Object.entries(labels ?? {}).map(([name, value]) => groupName(namespace, name, value)),
    };
  return last.names;
}

/** Neither namespaces nor labels contain a space. */
function groupName(namespace: string, name: string, value: string): string {
  return `${namespace} ${name} ${value}`;
}
