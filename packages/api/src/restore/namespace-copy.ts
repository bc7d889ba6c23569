import { type ComparedObject, isCustomResource, kindOf, restoredState, withMetadata } from './restorable-object.ts';

/** Tools search the whole cluster for these labels and annotations, whose values identify the original. */
const trackingKey =
  /^(?:(?:kustomize|helm)\.toolkit\.fluxcd\.io\/name(?:space)?$|argocd\.argoproj\.io\/(?:instance|tracking-id)$|applyset\.kubernetes\.io\/|config\.k8s\.io\/owning-inventory$|objectset\.rio\.cattle\.io\/)/;

const namespaceKey = /namespace|^ns$/i;

/** These only store data or control access. Without one, the copy could lose data or a protection. */
const passiveKind = /^(?:NetworkPolicy|PersistentVolumeClaim|ReferenceGrant|Role|RoleBinding)$/;

/** Fields that may resemble a reference, but make no controller act. */
const passiveKey = /^(?:affinity|image|imageName|labels|path|repository)$/;

/** The object for a copy of its namespace. Its labels, annotations, subjects and images name the copy instead of the source. */
export function copiedObject(original: ComparedObject, source: string, copy: string): ComparedObject {
  // The quote also finds the names in annotations that contain JSON, such as the seeds of volumes.
  const object: ComparedObject = isConfiguration(original)
    ? original
    : JSON.parse(JSON.stringify(original).replaceAll(`"berth.local/${source}/`, `"berth.local/${copy}/`));
  const redirected = (map: unknown): object =>
    Object.fromEntries(
      Object.entries((map ?? {}) as Readonly<Record<string, string>>)
        .filter(([key]) => !trackingKey.test(key))
        .map(([key, value]) => {
          const isReference = value === source ? namespaceKey.test(key) : isObjectKey(value, source);
          return [key, isReference ? copy + value.slice(source.length) : value];
        }),
    );
  const { annotations, labels } = object.metadata;
  const place = kindOf(object) === 'Namespace' ? { name: copy } : { namespace: copy };
  const moved = withMetadata(
    { ...object, metadata: { ...object.metadata, ...place } },
    { annotations: redirected(annotations), labels: redirected(labels) },
  );
  if (kindOf(object) !== 'RoleBinding') return moved;
  const subjects = object['subjects'] as readonly { readonly namespace?: string }[] | undefined;
  return {
    ...moved,
    subjects: subjects?.map((each) => (each.namespace === source ? { ...each, namespace: copy } : each)),
  };
}

/**
 * The first field through which a copy of the object could act in the namespace `source`. The name alone is no
 * reference, because applications are often named like their namespace.
 */
export function sourceReference(object: ComparedObject, source: string): string | undefined {
  if (passiveKind.test(kindOf(object))) return undefined;
  if (isConfiguration(object)) return isInventory(object, source) ? 'data' : undefined;
  const { metadata: _, ...content } = restoredState(object);
  const qualified = new RegExp(
    `(?:\\bnamespaces/|system:serviceaccounts?:|namespace["']?[:=] ?["']?)${source}(?![\\w-])`,
    'i',
  );
  return findText(content, [], (text, path) => {
    if (path.some((key) => namespaceKey.test(key)) && text.split(/[\s,]+/).includes(source)) return true;
    // An address in a status is a report, which the operator corrects.
    if (path[0] !== 'status' && hasAddress(text, source)) return true;
    return isCustomResource(object) && (isObjectKey(text, source) || qualified.test(text));
  })?.join('.');
}

/** Whether a ConfigMap or Secret has the address of a Service in the namespace. No controller acts on it, but a pod may. */
export function configuresSource(object: ComparedObject, source: string): boolean {
  if (!isConfiguration(object)) return false;
  const values = Object.values(object['data'] ?? {}) as readonly string[];
  return values.some((value) => hasAddress(kindOf(object) === 'Secret' ? atob(value) : value, source));
}

function isConfiguration(object: ComparedObject): boolean {
  return kindOf(object) === 'ConfigMap' || kindOf(object) === 'Secret';
}

/** The list of objects that a tool deletes with a release. Helm compresses it, and kapp stores a cluster-wide selector. */
function isInventory({ data, metadata }: ComparedObject, source: string): boolean {
  const labels = (metadata['labels'] ?? {}) as object;
  if (metadata.name.startsWith('sh.helm.release.') || 'kapp.k14s.io/is-app' in labels) return true;
  return Object.keys(data ?? {}).some((key) => isObjectKey(key, source));
}

/** `NAMESPACE/NAME`, or `NAMESPACE_NAME_GROUP_KIND` as in inventories. */
function isObjectKey(text: string, namespace: string): boolean {
  return (
    text.startsWith(namespace) &&
    /^(?:(?:\/[\w.-]+)+|_.+_[a-z\d.-]*_[A-Z][A-Za-z\d]*)$/.test(text.slice(namespace.length))
  );
}

function hasAddress(text: string, namespace: string): boolean {
  return text.includes(`.${namespace}.svc`);
}

/** The path of the first string or key that matches. */
function findText(
  value: unknown,
  path: readonly string[],
  matches: (text: string, path: readonly string[]) => boolean,
): readonly string[] | undefined {
  if (typeof value === 'string') return matches(value, path) ? path : undefined;
  for (const [key, item] of Object.entries(value ?? {})) {
    if (passiveKey.test(key)) continue;
    const found = matches(key, path) ? path : findText(item, [...path, key], matches);
    if (found !== undefined) return found;
  }
  return undefined;
}
