import { type Kind, storedKinds } from '@berth/api';
import type { AnyObject, View } from '../controller.ts';
import { isDeleting } from '../ownership.ts';

/** What is left of one kind in a namespace. */
export interface Remainder {
  readonly kind: Kind;
  readonly objects: readonly AnyObject[];
}

/** Kinds with objects left, sorted by resource. */
export function contentOf(namespace: string, view: View): readonly Remainder[] {
  return storedKinds(view.kinds())
    .filter(({ namespaced }) => namespaced)
    .toSorted((left, right) => (left.resource < right.resource ? -1 : 1))
    .map((kind) => ({ kind, objects: view.of(kind).list(namespace) }))
    .filter(({ objects }) => objects.length > 0);
}

/** Pods are deleted first, so that a running pod never outlives its configuration, Secrets and policies. */
export function deletable(content: readonly Remainder[]): readonly Remainder[] {
  const pods = content.filter(({ kind }) => kind.resource === 'pods');
  const due = pods.length > 0 ? pods : content;
  return due.map(({ kind, objects }) => ({ kind, objects: objects.filter((object) => !isDeleting(object)) }));
}
