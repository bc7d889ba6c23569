import { type Pod, resources, type Stored } from '@berth/api';
import { revisionLabelOf } from '@berth/api/rollout';
import { claimDependents } from '../claim.ts';
import type { AnyObject, Controller, NewObject, Now, Plan, View, Write } from '../controller.ts';
import { exitedPodsOf } from '../endpoints/service-pods.ts';
import { keyOf, objectKey } from '../object-key.ts';
import { controllerOf, isDeleting } from '../ownership.ts';
import { revisionAdoptions } from '../revision-history.ts';
import { dryRunWrites, proofWrites, recordWrites, refusalWrites } from './revision-writes.ts';
import { requeueAfter } from './rollout.ts';
import { rolloutPhase } from './rollout-phase.ts';
import { type SetReplicas, setReport } from './set-progress.ts';
import { type RevisionedSet, type SetPods, type SetTarget, setRollout, setTarget } from './set-rollout.ts';

/** Writes of pods and claims in one plan; the rest follows in the next. */
export const burst = 500;

/** What a StatefulSet and a DaemonSet do differently. */
export interface SetKind<Set extends RevisionedSet> extends Pick<Controller, 'name' | 'watches'>, SetPods<Set> {
  readonly kind: typeof resources.statefulSets | typeof resources.daemonSets;
  mayOwn?(set: Set, pod: Stored<Pod>): boolean;
  replace(target: SetTarget<Set>): Replacement;
  /** The message of the event `FailedCreate`. */
  rejectionText(set: Set, object: NewObject, why: string): string;
}

export interface Replacement extends SetReplicas {
  /** Those of the claims, and then the next creations and deletions of pods. */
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
      { resource: 'services', whileAny: [resource], keys: (each, view) => exitedPodsOf(each, view).flatMap(ownerKeys) },
      ...own.watches,
      { resource: resources.controllerRevisions.resource, keys: ownerKeys },
    ],
    reconcile(view, key, now): Plan {
      const set = view.of(resource).get(key) as Set | undefined;
      return set === undefined || isDeleting(set) ? { writes: [] } : planOf(own, set, view, now);
    },
    rejected(view, key, now, rejection): Plan {
      const { message: why, write } = rejection;
      const about = view.of(resource).get(key) as Set | undefined;
      if (about === undefined || write.kind !== 'create') return { writes: refusalWrites(rejection) };
      const message = own.rejectionText(about, write.object, why);
      const event: Write = { kind: 'event', about, type: 'Warning', reason: 'FailedCreate', message };
      return { writes: [event, ...planOf(own, about, view, now, why).writes] };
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
  const adoptions = revisionAdoptions(set, view);
  // Without its revisions, a restored set would replace its stable pods with those of a rejected template.
  if (adoptions.length > 0) return { writes: [...claims.writes, ...adoptions] };
  const rollout = setRollout(own, set, claims.owned, view, now);
  const phase = rolloutPhase(rollout);
  const records = recordWrites(rollout, phase);
  const target = records.length > 0 ? undefined : setTarget(rollout, phase);
  if (target === undefined) return { writes: records, ...requeueAfter([phase.recheckInMs]) };
  const replacement = own.replace(target);
  const { waits, writes: report } = setReport(target, replacement, rejection);
  if (rejection !== undefined) return { writes: report };
  if (replacement.stepWrites !== undefined) return { writes: [...claims.writes, ...replacement.stepWrites, ...report] };
  const { history, revisions } = rollout;
  const hasCompleted = replacement.isComplete && replacement.wanted > 0 && phase.suspicion === undefined;
  const completed = revisions.find((each) => hasCompleted && revisionLabelOf(each) === target.label);
  // Both replace whole revisions, so they cannot be in the same plan.
  const proofs = history.writes.some(({ kind }) => kind === 'update') ? [] : proofWrites(rollout, completed);
  const writes = [...claims.writes, ...proofs, ...history.writes, ...replacement.writes.slice(0, burst), ...report];
  return { writes: [...writes, ...dryRunWrites(rollout, phase)], ...requeueAfter(waits) };
}
