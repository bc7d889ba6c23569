import {
  type Pod,
  resources,
  revisionTemplate,
  type StatefulSet,
  type StatefulSetStatus,
  type Stored,
  scaledValue,
} from '@berth/api';
import type { AnyObject, Controller, Now, ObjectKey, View, Write } from '../controller.ts';
import { objectKey } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import { disconnection, wasReadyWhenDisconnected } from '../pod-disconnection.ts';
import { availableInMs, isFinished, isReady, replacementDelayMs } from '../pod-state.ts';
import { revisionOfPod } from '../revision-history.ts';
import { burst, type Replacement, setController } from '../rollout/set-controller.ts';
import { isUpToDate, readySecondsOf, type SetTarget } from '../rollout/set-rollout.ts';
import { positiveCounts } from '../status-write.ts';
import {
  type DomainOf,
  inDomain,
  replicasToUpdate,
  upgradeDomains,
  waitsForEarlierDomain,
} from '../upgrade-domains.ts';
import { domainStepWrites, isUpdateHealthy, recordedStep } from './domain-step.ts';
import { claimName, missingClaims, retentionWrites } from './stateful-claims.ts';
import { ordinalOf, podCreation, podDeletion } from './stateful-pods.ts';

const { persistentVolumeClaims, statefulSets } = resources;

/** The state of the pod with one ordinal. */
interface Replica {
  readonly ordinal: number;
  readonly pod: Stored<Pod>;
  /** Ready for long enough, though perhaps terminating. */
  readonly isServing: boolean;
  readonly isAvailable: boolean;
  readonly isUpdated: boolean;
  /** For a finished pod: the time until it can be replaced. */
  readonly delayMs: number;
}

/** Maintains pods with stable names. They start in ascending order of ordinals and terminate in descending order. */
export const statefulSetController: Controller = setController<Stored<StatefulSet>>({
  name: 'stateful-set',
  kind: statefulSets,
  watches: [{ resource: persistentVolumeClaims.resource, keys: statefulSetOfClaim }],
  mayOwn: (set, pod) => ordinalOf(set, pod) !== undefined,
  replace,
  rejectionEvents(about, { kind, metadata }, why) {
    const message = `create ${kind} ${metadata.name} in StatefulSet ${about.metadata.name} failed error: ${why}`;
    return [{ kind: 'event', about, type: 'Warning', reason: 'FailedCreate', message }];
  },
});

function replace(statefulSet: Stored<StatefulSet>, target: SetTarget, view: View, now: Now): Replacement {
  const { replicas: wanted = 1, updateStrategy } = statefulSet.spec;
  const replicas = replicasOf(statefulSet, target, now);
  const unfinished = replicas.filter(({ pod }) => !isFinished(pod));
  const isHeld = target.pace.kind === 'held';
  const isComplete =
    !isHeld &&
    unfinished.length === wanted &&
    unfinished.every(({ isAvailable, isUpdated }) => isAvailable && isUpdated);
  const first = updateStrategy?.type === 'OnDelete' ? Number.POSITIVE_INFINITY : partitionOf(statefulSet);
  return {
    wanted,
    isComplete,
    notUpdated: unfinished.filter(({ isUpdated, ordinal, pod }) => !isUpdated && ordinal < first && !isDeleting(pod))
      .length,
    status: statusOf(statefulSet, unfinished, target, { isComplete }),
    stepWrites: isHeld ? undefined : domainStepWrites(statefulSet, { first, replicas }, target.rollout, view),
    writes: [
      ...claimWrites(statefulSet, replicas, view),
      ...nextSteps(statefulSet, replicas, target, view).slice(0, burst),
    ],
  };
}

/** The claim `data-db-0` belongs to the pod `db-0`, regardless of its owner references. */
function statefulSetOfClaim({ metadata: { name, namespace } }: AnyObject, view: View): readonly ObjectKey[] {
  return view
    .of(statefulSets)
    .list(namespace)
    .filter(({ metadata, spec }) =>
      spec.volumeClaimTemplates?.some((template) => name.startsWith(`${claimName(template, metadata.name)}-`)),
    )
    .map(objectKey);
}

function replicasOf(statefulSet: Stored<StatefulSet>, target: SetTarget, now: Now): readonly Replica[] {
  return target.rollout.pods
    .flatMap((pod): readonly Replica[] => {
      const ordinal = ordinalOf(statefulSet, pod);
      if (ordinal === undefined) return [];
      const isServing = !isFinished(pod) && availableInMs(pod, readySecondsOf(target, pod), now) === 0;
      const isAvailable = isServing && !isDeleting(pod);
      const isUpdated = isUpToDate(target, pod);
      return [{ ordinal, pod, isServing, isAvailable, isUpdated, delayMs: replacementDelayMs(pod, now) }];
    })
    .toSorted((left, right) => left.ordinal - right.ordinal);
}

function wantedOrdinals({ spec }: StatefulSet): { readonly first: number; readonly end: number } {
  const first = spec.ordinals?.start ?? 0;
  return { first, end: first + (spec.replicas ?? 1) };
}

/** Updates the owners of claims before any pod is deleted, and creates the missing claims of pending pods. */
function claimWrites(statefulSet: Stored<StatefulSet>, replicas: readonly Replica[], view: View): readonly Write[] {
  if ((statefulSet.spec.volumeClaimTemplates ?? []).length === 0) return [];
  const { end, first } = wantedOrdinals(statefulSet);
  const isSurplus = (ordinal: number): boolean => ordinal < first || ordinal >= end;
  const byOrdinal = new Map(replicas.map(({ ordinal, pod }) => [ordinal, pod]));
  const waiting = replicas.filter(
    ({ ordinal, pod }) => !isSurplus(ordinal) && !isDeleting(pod) && (pod.status?.phase ?? 'Pending') === 'Pending',
  );
  return [
    ...retentionWrites(
      statefulSet,
      (ordinal) => ({ pod: byOrdinal.get(ordinal), isSurplus: isSurplus(ordinal) }),
      view,
    ),
    ...waiting.flatMap(({ pod }) => missingClaims(statefulSet, pod.metadata.name, statefulSet.spec.template, view)),
  ];
}

/**
 * With `OrderedReady`, each step waits until the preceding pods are available. `Parallel` waits only during updates.
 */
function nextSteps(
  statefulSet: Stored<StatefulSet>,
  replicas: readonly Replica[],
  target: SetTarget,
  view: View,
): readonly Write[] {
  const isOrdered = statefulSet.spec.podManagementPolicy !== 'Parallel';
  const { end, first } = wantedOrdinals(statefulSet);
  const byOrdinal = new Map(replicas.map((replica) => [replica.ordinal, replica]));
  const steps: Write[] = [];
  let waitsForNode = false;
  const step = target.pace.kind === 'held' ? undefined : recordedStep(target.rollout);
  const [confined, later] = [new Set(step?.ordinals), new Set(step?.later)];
  const templateAt = (ordinal: number) => inDomain(target.template, confined.has(ordinal) ? step : undefined);
  const misplaced = replicas.filter(
    ({ isUpdated, ordinal, pod }) => isUpdated && waitsForEarlierDomain(pod, templateAt(ordinal)),
  );
  if (misplaced.length > 0) return misplaced.map(({ pod }) => podDeletion(statefulSet, pod));
  const isProtected = protectedRevision(statefulSet, replicas) !== undefined;
  const createPod = (ordinal: number) =>
    missingPod(
      statefulSet,
      ordinal,
      { ...target, template: templateAt(ordinal), isHeld: isProtected && later.has(ordinal) },
      view,
    );
  for (let ordinal = first; ordinal < end; ordinal += 1) {
    const replica = byOrdinal.get(ordinal);
    if (replica === undefined) steps.push(...createPod(ordinal));
    else if (isFinished(replica.pod) && !isDeleting(replica.pod))
      steps.push(...(replica.delayMs > 0 ? [] : [podDeletion(statefulSet, replica.pod)]));
    else if (replica.isAvailable || !isOrdered) continue;
    else if (wasReadyWhenDisconnected(replica.pod)) {
      // This pod has already started, so later pods may be created. Nothing is deleted until it is back.
      waitsForNode = true;
      continue;
    } else if (isStuckInOldRevision(statefulSet, replica, replicas)) steps.push(podDeletion(statefulSet, replica.pod));
    if (isOrdered) return steps;
  }
  if (waitsForNode) return steps;
  const condemned = replicas.filter(({ ordinal }) => ordinal < first || ordinal >= end).toReversed();
  // Pods that have already finished are deleted without waiting.
  const finished = condemned.filter(({ pod }) => isFinished(pod) && !isDeleting(pod));
  if (finished.length > 0) return [...steps, ...finished.map(({ pod }) => podDeletion(statefulSet, pod))];
  const toDelete = isOrdered ? condemned.slice(0, 1).filter((last) => canScaleDown(last, replicas)) : condemned;
  steps.push(...toDelete.filter(({ pod }) => !isDeleting(pod)).map(({ pod }) => podDeletion(statefulSet, pod)));
  if ((condemned.length > 0 && isOrdered) || target.pace.kind === 'suspect') return steps;
  return [
    ...steps,
    ...updates(
      statefulSet,
      replicas.filter(({ ordinal }) => ordinal >= first && ordinal < end),
      upgradeDomains(statefulSet, view),
    ),
  ];
}

/**
 * Scaling down does not fix an unhealthy pod. An unavailable last pod is deleted only if it is the only unavailable
 * one.
 */
function canScaleDown(last: Replica, replicas: readonly Replica[]): boolean {
  return isDeleting(last.pod) || replicas.every((other) => other === last || other.isAvailable) || last.isAvailable;
}

/**
 * Pods below the partition are created again with their previous revision. So is a pod that `isHeld` in a later upgrade
 * domain while a new pod is unavailable.
 */
function missingPod(
  statefulSet: Stored<StatefulSet>,
  ordinal: number,
  { isHeld, label, rollout: { history, serving }, template }: SetTarget & { readonly isHeld: boolean },
  view: View,
): readonly Write[] {
  const { status } = statefulSet;
  const current = history.known.find(({ metadata }) => metadata.name === status?.currentRevision) ?? serving.stable;
  const keepsOld = current !== undefined && (isHeld || ordinal < partitionOf(statefulSet));
  return keepsOld
    ? podCreation(statefulSet, ordinal, current.metadata.name, revisionTemplate(current), view)
    : podCreation(statefulSet, ordinal, label, template, view);
}

/** The first ordinal that is updated: a partition counts from the first pod. */
function partitionOf({ spec }: StatefulSet): number {
  return (spec.ordinals?.start ?? 0) + (spec.updateStrategy?.rollingUpdate?.partition ?? 0);
}

/**
 * A pod that never becomes ready blocks all others. If the template has been corrected since, the pod is not waited
 * for.
 */
function isStuckInOldRevision(
  statefulSet: Stored<StatefulSet>,
  replica: Replica,
  replicas: readonly Replica[],
): boolean {
  const { isUpdated, ordinal, pod } = replica;
  const isRolling = statefulSet.spec.updateStrategy?.type !== 'OnDelete';
  const isStuck = isRolling && !isUpdated && !isDeleting(pod) && !isReady(pod) && ordinal >= partitionOf(statefulSet);
  if (!isStuck || disconnection(pod) !== undefined) return false;
  const revision = revisionOfPod(pod);
  // A later pod was only created after this one had been ready, so the serving revision is not the cause.
  const hasServed =
    revision === statefulSet.status?.currentRevision &&
    replicas.some((other) => other.ordinal > ordinal && other.isAvailable && revisionOfPod(other.pod) === revision);
  return !hasServed && revision !== protectedRevision(statefulSet, replicas);
}

/**
 * While a new replica is unhealthy, replicas of the previous revision are not updated, even if they are unready. One
 * that fails a probe or has lost its node may recover, but not with a broken revision, and a database would then be
 * missing two replicas.
 */
function protectedRevision({ status }: Stored<StatefulSet>, replicas: readonly Replica[]): string | undefined {
  return replicas.some(({ isAvailable, isUpdated }) => isUpdated && !isAvailable) ? status?.currentRevision : undefined;
}

/** Updates pods from the highest ordinal to the lowest, within `maxUnavailable`. */
function updates(
  statefulSet: Stored<StatefulSet>,
  replicas: readonly Replica[],
  domainOf: DomainOf | undefined,
): readonly Write[] {
  const { replicas: wanted = 1, updateStrategy } = statefulSet.spec;
  if (updateStrategy?.type === 'OnDelete') return [];
  const maxUnavailable = Math.max(1, scaledValue(updateStrategy?.rollingUpdate?.maxUnavailable ?? 1, wanted, 'up'));
  let unavailable = wanted - replicas.filter(({ isAvailable }) => isAvailable).length;
  const steps: Write[] = [];
  const old = replicas.filter(
    ({ isUpdated, ordinal, pod }) => !isUpdated && !isDeleting(pod) && ordinal >= partitionOf(statefulSet),
  );
  const isHealthy = isUpdateHealthy(statefulSet, replicas);
  const inTurn = replicasToUpdate(old, domainOf, { isHealthy, nodeOf: ({ pod }) => pod.spec.nodeName });
  const keptRevision = protectedRevision(statefulSet, replicas);
  for (const replica of old.toReversed()) {
    // A disconnected pod may still serve, and could not be replaced before its node is back.
    if (disconnection(replica.pod) !== undefined) continue;
    if (!replica.isAvailable && revisionOfPod(replica.pod) === keptRevision) continue;
    if (replica.isAvailable) {
      if (!inTurn.includes(replica)) continue;
      if (unavailable >= maxUnavailable) break;
      unavailable += 1;
    }
    steps.push(podDeletion(statefulSet, replica.pod));
  }
  return steps;
}

/** A revision that was rolled back stays the `updateRevision`, so that clients do not consider the rollout complete. */
function statusOf(
  { metadata, status: before }: Stored<StatefulSet>,
  unfinished: readonly Replica[],
  { label, rollout: { history, serving } }: SetTarget,
  { isComplete }: { readonly isComplete: boolean },
): StatefulSetStatus {
  const { updateRevision } = history;
  const countOf = (revision: string): number =>
    unfinished.filter(({ pod }) => revisionOfPod(pod) === revision && !isDeleting(pod)).length;
  const currentRevision = isComplete
    ? label
    : (before?.currentRevision ?? serving.stable?.metadata.name ?? updateRevision);
  return {
    observedGeneration: metadata.generation ?? 0,
    replicas: unfinished.length,
    ...positiveCounts({
      readyReplicas: unfinished.filter(({ pod }) => isReady(pod)).length,
      currentReplicas: countOf(currentRevision),
      updatedReplicas: countOf(updateRevision),
    }),
    currentRevision,
    updateRevision,
    collisionCount: before?.collisionCount ?? 0,
    availableReplicas: unfinished.filter(({ isServing }) => isServing).length,
  };
}
