import { type ReplicaSet, resources, type Stored } from '@berth/api';
import { revisionAnnotation, revisionNumber } from '@berth/api/rollout';
import type { AnyObject, View } from './controller.ts';
import { keyOf } from './object-key.ts';
import { controllerOf } from './ownership.ts';

/** The label that identifies the template of a Deployment's ReplicaSets and pods. */
export const templateHashLabel = 'pod-template-hash';

export type Annotations = Readonly<Record<string, string>>;

export function revisionIn(annotations: Annotations | undefined): bigint | undefined {
  const text = annotations?.[revisionAnnotation] ?? '';
  return /^[0-9]{1,19}$/.test(text) ? BigInt(text) : undefined;
}

export function highestRevision(revisions: readonly AnyObject[]): bigint {
  const numbers = revisions.map(revisionNumber).sort((left, right) => (left < right ? -1 : 1));
  return numbers.at(-1) ?? 0n;
}

export function replicaSetOf(pod: AnyObject, view: Pick<View, 'of'>): Stored<ReplicaSet> | undefined {
  const owner = controllerOf(pod);
  if (owner?.kind !== 'ReplicaSet') return undefined;
  return view.of(resources.replicaSets).get(keyOf(pod.metadata.namespace, owner.name));
}
