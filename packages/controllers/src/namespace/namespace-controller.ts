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
import { postponeDeletion, terminationPollMs } from '../order/termination-order.ts';
import { isDeleting } from '../ownership.ts';
import { statusWrites } from '../status-write.ts';
import { deletionConditions } from './namespace-conditions.ts';
import { contentOf, deletable, type Remainder } from './namespace-content.ts';

/** The finalizer in `spec.finalizers` of every namespace. It keeps the namespace until its content is deleted. */
const finalizer = 'kubernetes';

/** Deletions in one plan. */
const batch = 500;

/** The polling interval while waiting for extension API servers. */
const extensionPollMs = 500;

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
    const { isPostponed, writes } = deletions(remaining, view, now);
    const extensionContent = view.extensionContent(namespace);
    const waitsForExtensions =
      extensionContent === undefined || Object.values(extensionContent).some(({ length }) => length > 0);
    const isEmpty = remaining.length === 0 && !waitsForExtensions;
    const status: NamespaceStatus = {
      ...namespace.status,
      phase: 'Terminating',
      conditions: deletionConditions(namespace.status?.conditions, remaining, extensionContent, now),
    };
    return {
      writes: [
        ...writes,
        ...(isEmpty ? finalization(namespace) : statusWrites(resources.namespaces, namespace, status)),
      ],
      ...(isPostponed ? { requeueAfterMs: terminationPollMs } : {}),
      ...(waitsForExtensions ? { requeueAfterMs: extensionPollMs } : {}),
    };
  },
};

/** While a namespace is being deleted, every change in it may be the one that was waited for. */
function terminatingNamespace({ metadata }: AnyObject, view: View): readonly ReconcileKey[] {
  if (metadata.namespace === undefined) return [];
  const namespace = view.of(resources.namespaces).get(metadata.namespace);
  return namespace !== undefined && isDeleting(namespace) ? [namespace.metadata.name] : [];
}

/** `isPostponed` is true if some pods are kept running for their dependents. */
function deletions(
  remaining: readonly Remainder[],
  view: View,
  now: Now,
): { readonly writes: readonly Write[]; readonly isPostponed: boolean } {
  const writes: Write[] = [];
  let isPostponed = false;
  for (const { kind, objects } of deletable(remaining))
    for (const object of objects) {
      if (writes.length >= batch) break;
      const instead = kind.resource === 'pods' ? postponeDeletion(object as Stored<Pod>, view, now) : undefined;
      isPostponed ||= instead !== undefined;
      writes.push(...(instead ?? [deletion(kind.resource, object)]));
    }
  return { writes, isPostponed };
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
