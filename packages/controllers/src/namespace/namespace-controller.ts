import { type Namespace, type NamespaceStatus, type Pod, resources, type Stored } from '@berth/api';
import {
  type AnyObject,
  type Controller,
  everyKind,
  type Now,
  type Plan,
  type ReconcileKey,
  type View,
  type Write,
} from '../controller.ts';
import { objectKey } from '../object-key.ts';
import { endLookAgainMs, postponedEnd } from '../order/end-order.ts';
import { isDeleting } from '../ownership.ts';
import { statusWrites } from '../status-write.ts';
import { deletionConditions } from './namespace-conditions.ts';
import { contentOf, deletable, type Remainder } from './namespace-content.ts';

/** The finalizer in `spec.finalizers` of every namespace. It keeps the namespace until its content is deleted. */
const finalizer = 'kubernetes';

/** Deletions in one plan. */
const batch = 500;

/** The polling interval while waiting for extension API servers. */
const lookElsewhereMs = 500;

/** Deletes the content of terminating namespaces, then finalizes them. */
export const namespaceController: Controller = {
  name: 'namespace',
  watches: [
    { resource: 'namespaces', keys: ({ metadata }) => [metadata.name] },
    { resource: everyKind, keys: terminatingNamespace },
  ],
  reconcile(view, key, now): Plan {
    const namespace = view.of(resources.namespaces).get(key);
    if (namespace === undefined || !isDeleting(namespace)) return { writes: [] };
    const remaining = contentOf(key, view);
    const { isPutOff, writes } = deletions(remaining, view, now);
    const elsewhere = view.extensionContent(namespace);
    const waitsElsewhere = elsewhere === undefined || Object.values(elsewhere).some(({ length }) => length > 0);
    const isEmpty = remaining.length === 0 && !waitsElsewhere;
    const status: NamespaceStatus = {
      ...namespace.status,
      phase: 'Terminating',
      conditions: deletionConditions(namespace.status?.conditions, remaining, elsewhere, now),
    };
    return {
      writes: [
        ...writes,
        ...(isEmpty ? finalization(namespace) : statusWrites(resources.namespaces, namespace, status)),
      ],
      ...(isPutOff ? { requeueAfterMs: endLookAgainMs } : {}),
      ...(waitsElsewhere ? { requeueAfterMs: lookElsewhereMs } : {}),
    };
  },
};

/** While a namespace is being deleted, every change in it may be the one that was waited for. */
function terminatingNamespace({ metadata }: AnyObject, view: View): readonly ReconcileKey[] {
  if (metadata.namespace === undefined) return [];
  const namespace = view.of(resources.namespaces).get(metadata.namespace);
  return namespace !== undefined && isDeleting(namespace) ? [namespace.metadata.name] : [];
}

/** `isPutOff` is true if some pods are kept running for their dependents. */
function deletions(
  remaining: readonly Remainder[],
  view: View,
  now: Now,
): { readonly writes: readonly Write[]; readonly isPutOff: boolean } {
  const writes: Write[] = [];
  let isPutOff = false;
  for (const { kind, objects } of deletable(remaining))
    for (const object of objects) {
      if (writes.length >= batch) break;
      const instead = kind.resource === 'pods' ? postponedEnd(object as Stored<Pod>, view, now) : undefined;
      isPutOff ||= instead !== undefined;
      writes.push(...(instead ?? [deletion(kind.resource, object)]));
    }
  return { writes, isPutOff };
}

function deletion(resource: string, object: AnyObject): Write {
  return { kind: 'delete', resource, key: objectKey(object), uid: object.metadata.uid };
}

/** The registry removes the namespace when its last finalizer is gone. */
function finalization(namespace: Stored<Namespace>): readonly Write[] {
  const finalizers = namespace.spec.finalizers ?? [];
  if (!finalizers.includes(finalizer)) return [];
  const object: Stored<Namespace> = {
    ...namespace,
    spec: { ...namespace.spec, finalizers: finalizers.filter((other) => other !== finalizer) },
  };
  return [{ kind: 'finalizeNamespace', object }];
}
