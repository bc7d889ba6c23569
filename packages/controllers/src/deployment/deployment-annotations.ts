import {
  completionsAnnotation,
  type Deployment,
  imageDigestsAnnotation,
  type ObjectMeta,
  type ReplicaSet,
  restoreIncompleteAnnotation,
  type Stored,
  stoppedAnnotation,
} from '@berth/api';
import { isRevisionMark, revisionAnnotation, workloadMarksPatch } from '@berth/api/rollout';
import { type Annotations, revisionIn } from '../deployment-revision.ts';
import { rolloutBounds } from './rollout-bounds.ts';

const revisionHistoryAnnotation = 'deployment.kubernetes.io/revision-history';
const desiredReplicasAnnotation = 'deployment.kubernetes.io/desired-replicas';
const maxReplicasAnnotation = 'deployment.kubernetes.io/max-replicas';

/** Annotations of a Deployment that are not copied to its ReplicaSets. */
const notCopied: ReadonlySet<string> = new Set([
  'kubectl.kubernetes.io/last-applied-configuration',
  'deprecated.deployment.rollback.to',
  revisionAnnotation,
  revisionHistoryAnnotation,
  desiredReplicasAnnotation,
  maxReplicasAnnotation,
  restoreIncompleteAnnotation,
  imageDigestsAnnotation,
  stoppedAnnotation,
  completionsAnnotation,
  ...Object.keys(workloadMarksPatch({ isSleeping: false, stableHash: '', stableSeen: '', deferred: '' })),
]);

const historyLengthMax = 2_000;

export function desiredReplicas(replicaSet: Stored<ReplicaSet>): number | undefined {
  return wholeNumber(replicaSet.metadata.annotations?.[desiredReplicasAnnotation]);
}

export function maxReplicas(replicaSet: Stored<ReplicaSet>): number | undefined {
  return wholeNumber(replicaSet.metadata.annotations?.[maxReplicasAnnotation]);
}

export function withRevision(annotations: Annotations | undefined, revision: bigint): Annotations {
  return { ...annotations, [revisionAnnotation]: String(revision) };
}

/** Records the Deployment's size at the time the ReplicaSet is scaled, for later proportional scaling. */
export function withSizes(deployment: Deployment, annotations: Annotations | undefined): Annotations {
  const desired = deployment.spec.replicas ?? 1;
  const max = desired + rolloutBounds(deployment).maxSurge;
  return { ...annotations, [desiredReplicasAnnotation]: String(desired), [maxReplicasAnnotation]: String(max) };
}

/**
 * Annotations of the current ReplicaSet: those of its Deployment, the revision (which only grows: a rollback raises an old
 * ReplicaSet's), and the revisions it had before, the oldest dropped when the list grows too long.
 */
export function currentAnnotations(
  before: Annotations | undefined,
  deployment: ObjectMeta,
  revision: bigint,
): Annotations {
  // `kubectl rollout undo` copies the marks of a ReplicaSet to its Deployment.
  const copied = Object.entries(deployment.annotations ?? {}).filter(
    ([key]) => !notCopied.has(key) && !isRevisionMark(key),
  );
  const annotations = { ...before, ...Object.fromEntries(copied) };
  const previous = revisionIn(before);
  if (previous !== undefined && previous >= revision) return annotations;
  const raised = withRevision(annotations, revision);
  if (previous === undefined) return raised;
  return { ...raised, [revisionHistoryAnnotation]: extendHistory(before?.[revisionHistoryAnnotation], previous) };
}

function extendHistory(history: string | undefined, revision: bigint): string {
  const revisions = [...(history ?? '').split(',').filter((text) => text !== ''), String(revision)];
  while (revisions.length > 1 && revisions.join(',').length > historyLengthMax) revisions.shift();
  return revisions.join(',');
}

function wholeNumber(text: string | undefined): number | undefined {
  return text !== undefined && /^[0-9]{1,15}$/.test(text) ? Number(text) : undefined;
}
