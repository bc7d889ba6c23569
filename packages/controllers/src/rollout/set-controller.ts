import { isProven, type Pod, resources, revisionLabelOf, type Stored, waitsForWorkloads } from '@berth/api';
import { claimDependents } from '../claim.ts';
import type { AnyObject, Controller, NewObject, Now, Plan, View, Write } from '../controller.ts';
import { keyOf, objectKey } from '../object-key.ts';
import { controllerOf, isDeleting } from '../ownership.ts';
import { statusWrites } from '../status-write.ts';
import { jobWaitWrites, proofWrites, recordWrites } from './revision-writes.ts';
import { rolloutPhase, verdictIn } from './rollout-phase.ts';
import { progressOf, type SetReplicas } from './set-progress.ts';
import { type RevisionedSet, type SetTarget, setRollout, setTarget } from './set-rollout.ts';
import { dependencyPollMs } from './wait-condition.ts';

/** Creations or deletions in one plan; the rest follows in the next. */
export const burst = 500;

/** What a StatefulSet and a DaemonSet do differently. */
export interface SetKind<Set extends RevisionedSet> extends Pick<Controller, 'name' | 'watches'> {
  readonly kind: typeof resources.statefulSets | typeof resources.daemonSets;
  mayOwn?(set: Set, pod: Stored<Pod>): boolean;
  replace(set: Set, target: SetTarget, view: View, now: Now): Replacement;
  rejectionEvents(set: Set, object: NewObject, why: string): readonly Write[];
}

export interface Replacement extends SetReplicas {
  readonly status: object;
  /** The next creations and deletions. */
  readonly writes: readonly Write[];
  /** The position in the upgrade domains, if it must be recorded before these. */
  readonly stepWrites?: readonly Write[] | undefined;
}

export function setController<Set extends RevisionedSet>(own: SetKind<Set>): Controller {
  const { kind, resource } = own.kind;
  const ownerKeys = (object: AnyObject) => {
    const owner = controllerOf(object);
    return owner?.kind === kind ? [keyOf(object.metadata.namespace, owner.name)] : [];
  };
  return {
    name: own.name,
    watches: [
      { resource, keys: (object) => [objectKey(object)] },
      { resource: resources.pods.resource, whileAny: [resource], keys: ownerKeys },
      ...own.watches,
      { resource: resources.controllerRevisions.resource, keys: ownerKeys },
    ],
    reconcile(view, key, now): Plan {
      const set = view.of(resource).get(key) as Set | undefined;
      return set === undefined || isDeleting(set) ? { writes: [] } : planOf(own, set, view, now);
    },
    rejected(view, key, now, { message, write }): Plan {
      const set = view.of(resource).get(key) as Set | undefined;
      if (set === undefined || write.kind !== 'create') return { writes: [] };
      return {
        writes: [...own.rejectionEvents(set, write.object, message), ...planOf(own, set, view, now, message).writes],
      };
    },
  };
}

/** After a `rejection`, only the status is written. */
function planOf<Set extends RevisionedSet>(
  own: SetKind<Set>,
  set: Set,
  view: View,
  now: Now,
  rejection?: string,
): Plan {
  const claims = claimDependents(view, set, resources.pods, set.spec.selector, (pod) => own.mayOwn?.(set, pod) ?? true);
  const rollout = setRollout(set, claims.owned, view, now);
  const phase = rolloutPhase(rollout, view, now);
  const target = setTarget(rollout, phase);
  if (target === undefined) return { writes: [] };
  const [record] = [...jobWaitWrites(rollout, view, now), ...recordWrites(rollout, phase)];
  if (record !== undefined) return { writes: [record] };
  const replacement = own.replace(set, target, view, now);
  const { history, revisions, serving } = rollout;
  // Nothing runs, and the stable revision starts if the Job fails.
  const isGated = isProven(serving.stable) && phase.kind === 'rolling' && claims.owned.every(waitsForWorkloads);
  const verdict = verdictIn(phase);
  const recheckInMs =
    phase.kind === 'awaitingJob' || (isGated && claims.owned.length > 0)
      ? dependencyPollMs
      : verdict.kind === 'failed'
        ? undefined
        : verdict.recheckInMs;
  const progress = progressOf(target, replacement, { rejection, recheckInMs }, view, now);
  const status = { ...replacement.status, ...progress.status };
  const report = [...statusWrites<AnyObject & { readonly status?: object }>(own.kind, set, status), ...progress.events];
  if (rejection !== undefined) return { writes: report };
  if (replacement.stepWrites !== undefined) return { writes: [...claims.writes, ...replacement.stepWrites, ...report] };
  const isComplete = replacement.isComplete && replacement.wanted > 0 && target.pace.kind !== 'suspect';
  const completed = revisions.filter((each) =>
    revisionLabelOf(each) === target.label && target.pace.kind !== 'held' ? isComplete : each === serving.stable,
  );
  // Both replace whole revisions, so they cannot be in the same plan.
  const proofs = history.writes.some(({ kind }) => kind === 'update') ? [] : proofWrites(rollout, completed);
  return {
    writes: [...claims.writes, ...proofs, ...history.writes, ...replacement.writes, ...report],
    ...progress.requeue,
  };
}
