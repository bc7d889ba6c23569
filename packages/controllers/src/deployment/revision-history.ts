import { revisionNumber } from '@berth/api/rollout';
import type { Write } from '../controller.ts';
import { objectKey } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import { type ClaimedDeploymentState, isObserved } from './deployment-state.ts';

/** Deletes the oldest ReplicaSets beyond `revisionHistoryLimit`; one that is retained, or may get pods, is kept. */
export function cleanupWrites({ deployment, old, serving }: ClaimedDeploymentState): readonly Write[] {
  const limit = deployment.spec.revisionHistoryLimit;
  if (limit === undefined) return [];
  const candidates = old.filter((replicaSet) => !isDeleting(replicaSet) && !serving.barred.includes(replicaSet));
  const excess = candidates.length - limit;
  if (excess <= 0) return [];
  return [...candidates]
    .sort((left, right) => Number(revisionNumber(left) - revisionNumber(right)))
    .slice(0, excess)
    .filter((replicaSet) => !serving.retained.includes(replicaSet) && isObserved(replicaSet))
    .map((replicaSet) => ({
      kind: 'delete',
      resource: 'replicasets.apps',
      key: objectKey(replicaSet),
      uid: replicaSet.metadata.uid,
      resourceVersion: replicaSet.metadata.resourceVersion,
    }));
}
