import type { ObjectMeta } from '@berth/api';

/** The label that identifies the template of a Deployment's ReplicaSets and pods. */
export const templateHashLabel = 'pod-template-hash';

/** What `kubectl rollout history` and `undo` read. */
export const revisionAnnotation = 'deployment.kubernetes.io/revision';

export type Annotations = Readonly<Record<string, string>>;

/** Returns 0 if there is no revision. Kubernetes uses 64 bits, and migrated objects may have high revisions. */
export function revisionOf({ metadata }: { readonly metadata: ObjectMeta }): bigint {
  return revisionIn(metadata.annotations) ?? 0n;
}

export function revisionIn(annotations: Annotations | undefined): bigint | undefined {
  const text = annotations?.[revisionAnnotation] ?? '';
  return /^[0-9]{1,19}$/.test(text) ? BigInt(text) : undefined;
}
