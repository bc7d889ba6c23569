import { resources, type StatefulSet, type StatefulSetStatus, type Stored } from '@berth/api';
import { revisionTemplate } from '@berth/api/rollout';
import type { AnyObject, Controller, ObjectKey, View, Write } from '../controller.ts';
import { objectKey } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import { disconnection, wasReadyWhenDisconnected } from '../pod-disconnection.ts';
import { isFinished, replacementDelayMs } from '../pod-state.ts';
import { revisionOfPod } from '../revision-history.ts';
import { burst, type Replacement, setController } from '../rollout/set-controller.ts';
import { maxUnavailableOf, type SetTarget } from '../rollout/set-rollout.ts';
import { positiveCounts } from '../status-write.ts';
import { inDomain, replicasToUpdate, upgradeDomains, waitsForEarlierDomain } from '../upgrade-domains.ts';
import { domainStepWrites, isUpdateHealthy, type Replica, recordedStep, type StatefulTarget } from './domain-step.ts';
import { claimName, missingClaims, retentionWrites } from './stateful-claims.ts';
import { ordinalOf, podCreation, podDeletion, statefulPod } from './stateful-pods.ts';

const { persistentVolumeClaims, statefulSets } = resources;

/** Maintains pods with stable names. They start in ascending order of ordinals and terminate in descending order. */
export const statefulSetController: Controller = setController<Stored<StatefulSet>>({
  name: 'stateful-set',
  kind: statefulSets,
  watches: [{ resource: persistentVolumeClaims.resource, keys: statefulSetOfClaim }],
  mayOwn: (set, pod) => ordinalOf(set, pod) !== undefined,
  replace,
  wantsReplica: (set) => wantedOrdinals(set).end > partitionOf(set),
  podOf: (set, label, template) => statefulPod(set, partitionOf(set), label, template),
  rejectionText: (set, { kind, metadata }, why) =>
    `create ${kind} ${metadata.name} in StatefulSet ${set.metadata.name} failed error: ${why}`,
});

function replace(own: SetTarget<Stored<StatefulSet>>): Replacement {
  const { isHeld, workload: statefulSet } = own;
  const { replicas: wanted = 1, updateStrategy } = statefulSet.spec;
  const replicas = own.replicas
    .map((replica) => ({ ...replica, ordinal: ordinalOf(statefulSet, replica.pod) ?? -1 }))
    .filter(({ ordinal }) => ordinal >= 0)
    .toSorted((left, right) => left.ordinal - right.ordinal);
  const target = { ...own, replicas };
  const unfinished = replicas.filter(({ pod }) => !isFinished(pod));
  const isUpToDate = unfinished.every(({ isAvailable, isUpdated }) => isAvailable && isUpdated);
  const isComplete = !isHeld && unfinished.length === wanted && isUpToDate;
  const first = updateStrategy?.type === 'OnDelete' ? Number.POSITIVE_INFINITY : partitionOf(statefulSet);
  const kept = unfinished.filter(({ isUpdated, ordinal, pod }) => !isUpdated && ordinal < first && !isDeleting(pod));
  return {
    wanted,
    isComplete,
    notUpdated: kept.length,
    status: statusOf({ ...own, replicas: unfinished }, { isComplete }),
    stepWrites: isHeld ? undefined : domainStepWrites(target, first),
    writes: [...claimWrites(target), ...nextSteps(target)],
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

function wantedOrdinals({ spec }: StatefulSet): { readonly first: number; readonly end: number } {
  const first = spec.ordinals?.start ?? 0;
  return { first, end: first + (spec.replicas ?? 1) };
}

/** Updates the owners of claims before any pod is deleted, and creates the missing claims of pending pods. */
function claimWrites({ replicas, view, workload: statefulSet }: StatefulTarget): readonly Write[] {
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
function nextSteps(target: StatefulTarget): readonly Write[] {
  const { now, replicas, view, workload: statefulSet } = target;
  const isOrdered = statefulSet.spec.podManagementPolicy !== 'Parallel';
  const { end, first } = wantedOrdinals(statefulSet);
  const byOrdinal = new Map(replicas.map((replica) => [replica.ordinal, replica]));
  const steps: Write[] = [];
  let waitsForNode = false;
  const step = target.isHeld ? undefined : recordedStep(target);
  const [confined, later] = [new Set(step?.ordinals), new Set(step?.later)];
  const templateAt = (ordinal: number) => inDomain(target.template, confined.has(ordinal) ? step : undefined);
  const misplaced = replicas.filter(
    ({ isUpdated, ordinal, pod }) => isUpdated && waitsForEarlierDomain(pod, templateAt(ordinal)),
  );
  if (misplaced.length > 0) return misplaced.map(({ pod }) => podDeletion(statefulSet, pod));
  const isProtected = protectedRevision(statefulSet, replicas) !== undefined;
  // Pods below the partition get their previous revision, and so do those of later domains while a new pod is unavailable.
  const previous =
    target.revisions.find(({ metadata }) => metadata.name === statefulSet.status?.currentRevision) ??
    target.serving.stable;
  const createPod = (ordinal: number) =>
    previous !== undefined && (ordinal < partitionOf(statefulSet) || (isProtected && later.has(ordinal)))
      ? podCreation(statefulSet, ordinal, previous.metadata.name, revisionTemplate(previous), view)
      : podCreation(statefulSet, ordinal, target.label, templateAt(ordinal), view);
  for (let ordinal = first; ordinal < end; ordinal += 1) {
    const replica = byOrdinal.get(ordinal);
    if (replica === undefined) steps.push(...createPod(ordinal));
    else if (isFinished(replica.pod) && !isDeleting(replica.pod))
      steps.push(...(replacementDelayMs(replica.pod, now) > 0 ? [] : [podDeletion(statefulSet, replica.pod)]));
    else if (replica.isAvailable || !isOrdered) continue;
    else if (wasReadyWhenDisconnected(replica.pod)) {
      // This pod has already started, so later pods may be created. Nothing is deleted until it is back.
      waitsForNode = true;
      continue;
    } else if (isStuckInOldRevision(target, replica)) steps.push(podDeletion(statefulSet, replica.pod));
    if (isOrdered || steps.length >= burst) return steps;
  }
  if (waitsForNode) return steps;
  const condemned = replicas.filter(({ ordinal }) => ordinal < first || ordinal >= end).toReversed();
  // Pods that have already finished are deleted without waiting.
  const finished = condemned.filter(({ pod }) => isFinished(pod) && !isDeleting(pod));
  if (finished.length > 0) return [...steps, ...finished.map(({ pod }) => podDeletion(statefulSet, pod))];
  const toDelete = isOrdered ? condemned.slice(0, 1).filter((last) => canScaleDown(last, replicas)) : condemned;
  steps.push(...toDelete.filter(({ pod }) => !isDeleting(pod)).map(({ pod }) => podDeletion(statefulSet, pod)));
  if ((condemned.length > 0 && isOrdered) || target.phase.suspicion !== undefined) return steps;
  return [
    ...steps,
    ...updates({ ...target, replicas: replicas.filter(({ ordinal }) => ordinal >= first && ordinal < end) }),
  ];
}

/**
 * Scaling down does not fix an unhealthy pod. An unavailable last pod is deleted only if it is the only unavailable
 * one.
 */
function canScaleDown(last: Replica, replicas: readonly Replica[]): boolean {
  return isDeleting(last.pod) || replicas.every((other) => other === last || other.isAvailable) || last.isAvailable;
}

/** The first ordinal that is updated: a partition counts from the first pod. */
function partitionOf({ spec }: StatefulSet): number {
  return (spec.ordinals?.start ?? 0) + (spec.updateStrategy?.rollingUpdate?.partition ?? 0);
}

/**
 * A pod that never becomes ready blocks all others. If the template has been corrected since, the pod is not waited
 * for.
 */
function isStuckInOldRevision({ replicas, workload: statefulSet }: StatefulTarget, replica: Replica): boolean {
  const { isUpdated, ordinal, pod, servingInMs } = replica;
  const isRolling = statefulSet.spec.updateStrategy?.type !== 'OnDelete';
  const isStuck =
    isRolling && !isUpdated && !isDeleting(pod) && servingInMs === undefined && ordinal >= partitionOf(statefulSet);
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
function updates({ replicas, view, workload: statefulSet }: StatefulTarget): readonly Write[] {
  const domainOf = upgradeDomains(statefulSet, view);
  const { replicas: wanted = 1, updateStrategy } = statefulSet.spec;
  if (updateStrategy?.type === 'OnDelete') return [];
  const maxUnavailable = maxUnavailableOf(statefulSet, wanted);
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
function statusOf(target: StatefulTarget, { isComplete }: { readonly isComplete: boolean }): StatefulSetStatus {
  const { label, replicas: unfinished, serving } = target;
  const { metadata, status: before } = target.workload;
  const { updateRevision } = target.history;
  const countOf = (revision: string): number =>
    unfinished.filter(({ pod }) => revisionOfPod(pod) === revision && !isDeleting(pod)).length;
  const currentRevision = isComplete
    ? label
    : (before?.currentRevision ?? serving.stable?.metadata.name ?? updateRevision);
  return {
    observedGeneration: metadata.generation ?? 0,
    replicas: unfinished.length,
    ...positiveCounts({
      readyReplicas: unfinished.filter(({ servingInMs }) => servingInMs !== undefined).length,
      currentReplicas: countOf(currentRevision),
      updatedReplicas: countOf(updateRevision),
    }),
    currentRevision,
    updateRevision,
    collisionCount: before?.collisionCount ?? 0,
    availableReplicas: unfinished.filter(({ servingInMs }) => servingInMs === 0).length,
  };
}
