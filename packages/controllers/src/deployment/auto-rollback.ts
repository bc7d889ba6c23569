import {
  hasAutoRollback,
  isLastProven,
  proofBeside,
  provenAnnotation,
  type ReplicaSet,
  recordsProof,
  resources,
  revisionNumber,
  rolledBackAnnotation,
  type Stored,
  sameValue,
  verdictOf,
} from '@berth/api';
import type { Write } from '../controller.ts';
import { templateHashLabel } from '../deployment-revision.ts';
import { type Rollback, rollbackEvent, rollbackOf } from '../rollout/rollback-annotations.ts';
import type { Failure } from '../rollout/rollout-verdict.ts';
import { currentAnnotations, highestRevision, withRevision } from './deployment-annotations.ts';
import { allSets, type ClaimedDeploymentState, type DeploymentState, specSize } from './deployment-state.ts';
import type { Sizing } from './rolling-update.ts';

/** The revision that the pods should run. */
export interface RolloutTarget {
  /** The state with the rollback target as the current ReplicaSet. Without a rollback, this is the unchanged state. */
  readonly state: DeploymentState;
  /** Set if the revision in the Deployment's spec was rolled back. */
  readonly rollback: Rollback | undefined;
}

/**
 * After an automatic rollback, the failed template stays in the Deployment, so that applying it again does not restart
 * the rollout. Its ReplicaSet is treated as old, and the stable one, or its restart, as current.
 */
export function rolloutTargetOf(state: ClaimedDeploymentState): RolloutTarget {
  const { candidate, stable, verdict } = state.serving;
  if (verdict === undefined) return { state, rollback: undefined };
  const current = candidate ?? stable;
  const old = allSets(state).filter((set) => set !== current);
  return { state: { deployment: state.deployment, current, old }, rollback: rollbackOf(verdict) };
}

/**
 * Converts sizes that were calculated for the rollout target to the Deployment's actual current and old ReplicaSets.
 */
export function sizesOf(own: DeploymentState, { state, rollback }: RolloutTarget, sizing: Sizing): Sizing {
  const { current } = own;
  if (rollback === undefined || current === undefined || state.current === undefined) return sizing;
  const { [current.metadata.name]: failedSize = specSize(current), ...others } = Object.fromEntries(sizing.old);
  return {
    current: failedSize,
    old: new Map([...Object.entries(others), [state.current.metadata.name, sizing.current]]),
  };
}

/**
 * `kubectl rollout undo` selects the second highest revision. After several failed rollouts in a row, that would be a
 * failed one. So the last good revision is renumbered, and then the current one above it.
 */
export function renumberingWrites(state: ClaimedDeploymentState): readonly Write[] {
  const { current, deployment, old } = state;
  const good = state.serving.stable;
  if (good === undefined) return [];
  const highest = highestRevision(old);
  if (revisionNumber(good) < highest) return [annotated(good, withRevision(good.metadata.annotations, highest + 1n))];
  if (current === undefined || revisionNumber(current) > highest) return [];
  return [annotated(current, currentAnnotations(current.metadata.annotations, deployment.metadata, highest + 1n))];
}

/** Whether a new template is about to get the number after that of a rejected revision. */
export function followsRejection(state: ClaimedDeploymentState): boolean {
  if (!hasAutoRollback(state.deployment) || state.serving.stable === state.current) return false;
  const highest = highestRevision(allSets(state));
  return state.old.some((set) => revisionNumber(set) === highest && verdictOf(set) !== undefined);
}

/** Marks the candidate as rolled back. The next reconciliation starts to restore the last good revision. */
export function rollbackWrites(state: ClaimedDeploymentState, failure: Failure): readonly Write[] {
  const { deployment } = state;
  const current = state.serving.candidate;
  const good = state.serving.stable;
  if (current === undefined || good === undefined) return [];
  const selector = `${templateHashLabel}=${current.metadata.labels?.[templateHashLabel]}`;
  const event = rollbackEvent(
    deployment,
    failure,
    { failed: revisionNumber(current), good: revisionNumber(good) },
    selector,
  );
  return [{ ...annotated(current, { ...current.metadata.annotations, [rolledBackAnnotation]: event.message }), event }];
}

/** Marks the revision that is `completed` as proven, then supersedes the others, and clears the verdicts that no longer hold. */
export function markWrites(state: ClaimedDeploymentState, completed: Stored<ReplicaSet> | undefined): readonly Write[] {
  const { barred, stable } = state.serving;
  // Without replicas, nothing has shown that the revision works.
  const working = specSize(completed) > 0 ? completed : undefined;
  if (recordsProof(state.deployment) && working !== undefined && !isLastProven(working)) return [provenWrite(working)];
  const last = working ?? [stable].find(isLastProven);
  return allSets(state).flatMap((set) => {
    const { annotations = {} } = set.metadata;
    const { [rolledBackAnnotation]: _verdict, ...cleared } = annotations;
    const next = { ...(barred.includes(set) ? annotations : cleared), ...proofBeside(set, last) };
    return sameValue(annotations, next) ? [] : [annotated(set, next)];
  });
}

export function provenWrite(set: Stored<ReplicaSet>): Write {
  return annotated(set, { ...set.metadata.annotations, [provenAnnotation]: 'true' });
}

function annotated(
  set: Stored<ReplicaSet>,
  annotations: Readonly<Record<string, string>>,
): Extract<Write, { kind: 'update' }> {
  const object: Stored<ReplicaSet> = { ...set, metadata: { ...set.metadata, annotations } };
  return { kind: 'update', resource: resources.replicaSets.resource, object };
}
