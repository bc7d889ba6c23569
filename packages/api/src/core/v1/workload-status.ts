import type { FieldErrorList } from '../../errors/field-error-list.ts';

interface Counts {
  readonly replicas?: number;
  readonly readyReplicas?: number;
  readonly availableReplicas?: number;
}

interface WithCollisions {
  readonly status?: { readonly collisionCount?: number };
}

/** No count of pods may exceed that of all pods. `others` are the counts that the kind has besides ready and available. */
export function checkReplicaCounts<Name extends string>(
  status: (Counts & { readonly [Key in NoInfer<Name>]?: number }) | undefined,
  others: readonly Name[],
  errors: FieldErrorList,
): void {
  const { replicas = 0, readyReplicas = 0, availableReplicas = 0 } = status ?? {};
  for (const field of [...others, 'readyReplicas', 'availableReplicas'] as const) {
    const count = status?.[field] ?? 0;
    if (count > replicas) errors.invalid(`status.${field}`, count, 'cannot be greater than status.replicas');
  }
  if (availableReplicas > readyReplicas)
    errors.invalid('status.availableReplicas', availableReplicas, 'cannot be greater than readyReplicas');
}

/** A lower count would bring back the hash that collided. */
export function checkCollisionCount({ status }: WithCollisions, old: WithCollisions, errors: FieldErrorList): void {
  const count = status?.collisionCount ?? 0;
  if (count < (old.status?.collisionCount ?? 0))
    errors.invalid('status.collisionCount', count, 'cannot be decremented');
}
