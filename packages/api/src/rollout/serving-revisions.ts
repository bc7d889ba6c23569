import { monitorSeconds } from '../annotation/auto-rollback.ts';
import type { ReplicaSet } from '../apps/v1/replica-set.ts';
import { startDependencies } from '../core/v1/dependency-conditions.ts';
import type { Pod } from '../core/v1/pod.ts';
import type { PodTemplateSpec } from '../core/v1/pod-template.ts';
import {
  canaryStateOf,
  canaryWeight,
  isAborted,
  isLastProven,
  isProven,
  marksOf,
  renumberedVerdict,
  verdictOf,
  verdictText,
} from './revision-marks.ts';
import { workloadMarksOf } from './workload-marks.ts';
import {
  configHashAnnotation,
  followsConfig,
  type RevisionedWorkload,
  revisionLabelOf,
  revisionNumber,
  revisionTemplate,
  sameTemplate,
  type WorkloadRevision,
  withConfigHash,
} from './workload-revision.ts';

/** The roles of a workload's revisions. They also hold at zero replicas. */
export interface ServingRevisions<Revision> {
  /** The revision of the template in the spec. Undefined until the controller has created it. */
  readonly current: Revision | undefined;
  /** It has the traffic that the candidate does not have, and a rollback returns to it. It may be `current`. */
  readonly stable: Revision | undefined;
  /** The revision that is replacing the stable one. */
  readonly candidate: Revision | undefined;
  /** The candidate's percentage of the traffic. Undefined if traffic follows the number of pods. */
  readonly share: number | undefined;
  /** Whether the candidate has canary steps left. */
  readonly hasOpenSteps: boolean;
  /** `current`, if it was rolled back or aborted. */
  readonly rejected: Revision | undefined;
  /** Why, as `SIGNAL: why`, with the present revision numbers. */
  readonly verdict: string | undefined;
  /** The stable template with a configuration that changed after the rejection. It is the candidate's template. */
  readonly restart: PodTemplateSpec | undefined;
  /** Whether a new pod would read the ConfigMaps and Secrets with which a rollout was rejected. */
  readonly isConfigRejected: boolean;
  /** The revisions whose verdicts still hold. Any other may be tried again. */
  readonly barred: readonly Revision[];
  /** All of the above and the revisions that have pods, by ascending number. No history limit deletes them. */
  readonly retained: readonly Revision[];
}

/** Beyond this number, the oldest abort of a workload is forgotten. */
const abortsMax = 20;

/**
 * Says which revisions of a workload serve. `revisions` may include those of other workloads. `pods` are the pods of a
 * StatefulSet or DaemonSet, whose revisions have no counts. Without them, only marks decide.
 */
export function servingRevisions<Revision extends WorkloadRevision>(
  workload: RevisionedWorkload,
  revisions: readonly Revision[],
  pods: readonly Pod[] = [],
): ServingRevisions<Revision> {
  const owned = revisions.filter(({ metadata }) =>
    metadata.ownerReferences?.some(({ uid }) => uid === workload.metadata.uid),
  );
  return rolesOfRevisions(workload, owned, pods);
}

/** Like `servingRevisions`, for a controller that has claimed `owned`. Of two equal revisions, the first is current. */
export function rolesOfRevisions<Revision extends WorkloadRevision>(
  workload: RevisionedWorkload,
  owned: readonly Revision[],
  pods: readonly Pod[] = [],
): ServingRevisions<Revision> {
  const { template } = workload.spec;
  const isMonitored = hasAutoRollback(workload);
  const inOrder = owned.toSorted((left, right) => Number(revisionNumber(left) - revisionNumber(right)));
  const aborted = inOrder.filter((each) => isAborted(each) && !wasReleased(each, owned)).slice(-abortsMax);
  const current =
    aborted.findLast((each) => isMonitored && holds(each, template, [configHashAnnotation])) ??
    owned.find((each) => holds(each, template));
  const good = lastGood(current, inOrder, pods, { isMonitored });
  const rejected = isMonitored && good !== undefined && verdictOf(current) !== undefined ? current : undefined;
  const wanted = rejected && good && restartTemplate(workload, good);
  const restarted = wanted && owned.find((each) => holds(each, wanted));
  const next = rejected === undefined ? current : restarted;
  const stable = isMonitored && isLastProven(next) ? next : (good ?? lastCompleted(workload, current, inOrder, pods));
  const hasRestartFailed = verdictOf(restarted) !== undefined;
  const candidate = next === stable || hasRestartFailed ? undefined : next;
  const misconfigured = inOrder.filter((each) => isMonitored && hasRejectedConfig(each, workload, stable));
  const barred = inOrder.filter((each) => {
    if (each === current) return isMonitored && verdictOf(each) !== undefined;
    return each === restarted ? hasRestartFailed : aborted.includes(each) || misconfigured.includes(each);
  });
  return {
    current,
    stable,
    candidate,
    share: canaryWeight(candidate),
    hasOpenSteps: rejected === undefined && canaryStateOf(current)?.phase === 'steps',
    rejected,
    verdict: rejected && stable && numberedVerdict(rejected, stable),
    restart: restarted === stable || hasRestartFailed ? undefined : wanted,
    isConfigRejected: hasRestartFailed || misconfigured.length > 0,
    barred,
    retained: inOrder.filter((each) => [current, stable, candidate, ...barred].includes(each) || hasPods(each, pods)),
  };
}

/** With `OnDelete`, only the user replaces pods. */
export function hasAutoRollback({ metadata, spec }: RevisionedWorkload): boolean {
  return monitorSeconds(metadata) !== undefined && spec.updateStrategy?.type !== 'OnDelete';
}

/** Whether completed revisions are marked as proven: a rollback returns to them, and they outlast a failed Job. */
export function recordsProof(workload: RevisionedWorkload): boolean {
  return hasAutoRollback(workload) || startDependencies(workload.spec.template).some(({ kind }) => kind === 'Job');
}

/** The stable revision if no earlier one is available. Without automatic rollback, a ready pod makes `current` stable. */
function lastCompleted<Revision extends WorkloadRevision>(
  workload: RevisionedWorkload,
  current: Revision | undefined,
  inOrder: readonly Revision[],
  pods: readonly Pod[],
): Revision | undefined {
  if (hasAutoRollback(workload) || !recordsProof(workload) || (current && availability(current, pods) > 0))
    return current;
  return inOrder.findLast((each) => isLastProven(each) && each.metadata.deletionTimestamp === undefined) ?? current;
}

function holds(revision: WorkloadRevision, template: PodTemplateSpec, ignored?: readonly string[]): boolean {
  return sameTemplate(revisionTemplate(revision), template, ignored);
}

/** An abort says nothing against a template that is stable with another configuration, or after a restart. */
function wasReleased(aborted: WorkloadRevision, owned: readonly WorkloadRevision[]): boolean {
  const ignored = [configHashAnnotation, 'kubectl.kubernetes.io/restartedAt'];
  const hasServed = (each: WorkloadRevision) =>
    isLastProven(each) || each.metadata.name === canaryStateOf(aborted)?.stable;
  return owned.some((each) => hasServed(each) && holds(each, revisionTemplate(aborted), ignored));
}

/** The revision, other than the current one, to which a rollback would return. */
function lastGood<Revision extends WorkloadRevision>(
  current: Revision | undefined,
  inOrder: readonly Revision[],
  pods: readonly Pod[],
  { isMonitored }: { readonly isMonitored: boolean },
): Revision | undefined {
  const others = inOrder.filter(
    (each) => each !== current && each.metadata.deletionTimestamp === undefined && verdictOf(each) === undefined,
  );
  const [running] = others
    .filter((each) => availability(each, pods) > 0)
    .toSorted((left, right) => availability(right, pods) - availability(left, pods));
  if (!isMonitored) return running;
  const canary = canaryStateOf(current);
  const named = others.find(({ metadata }) => metadata.name === canary?.stable);
  // Other revisions may have been rolled out since a canary was stopped.
  if (named !== undefined && (canary?.phase !== 'stopped' || availability(named, pods) > 0)) return named;
  // A rollback gives its target the highest number of these.
  const target = verdictOf(current) === undefined ? undefined : others.at(-1);
  return (
    others.findLast((each) => each === named || isLastProven(each)) ?? running ?? others.findLast(isProven) ?? target
  );
}

/** The available replicas of a ReplicaSet. ControllerRevisions with a ready pod rank equally, so the oldest wins. */
function availability(revision: WorkloadRevision, pods: readonly Pod[]): number {
  if ('revision' in revision) return Number(pods.some((pod) => isPodOf(revision, pod) && isUp(pod)));
  return Math.min(revision.status?.availableReplicas ?? 0, revision.spec.replicas ?? 0);
}

function hasPods(revision: WorkloadRevision, pods: readonly Pod[]): boolean {
  if ('revision' in revision) return pods.some((pod) => isPodOf(revision, pod));
  return (revision.spec.replicas ?? 0) + (revision.status?.replicas ?? 0) > 0;
}

function isPodOf(revision: WorkloadRevision, { metadata }: Pod): boolean {
  return metadata.labels?.['controller-revision-hash'] === revisionLabelOf(revision);
}

function restartTemplate(workload: RevisionedWorkload, good: WorkloadRevision): PodTemplateSpec | undefined {
  const wanted = workloadMarksOf(workload).stableHash;
  return wanted !== undefined && followsConfig(workload) ? withConfigHash(revisionTemplate(good), wanted) : undefined;
}

/** Whether the user's template was rejected with the present configuration, which the stable revision has not run. */
function hasRejectedConfig(revision: WorkloadRevision, workload: RevisionedWorkload, stable = revision): boolean {
  if (verdictOf(revision) === undefined || !followsConfig(workload)) return false;
  const [own, good] = [revision, stable].map(
    (each) => revisionTemplate(each).metadata?.annotations?.[configHashAnnotation],
  );
  return (
    own !== good &&
    own === workloadMarksOf(workload).configSeen &&
    holds(revision, workload.spec.template, [configHashAnnotation])
  );
}

function numberedVerdict(rejected: WorkloadRevision, stable: WorkloadRevision): string | undefined {
  const { verdict } = marksOf(rejected);
  const numbers = { rejected: revisionNumber(rejected), stable: revisionNumber(stable) };
  return verdict && verdictText(renumberedVerdict(verdict, numbers));
}

function isUp(pod: Pod): boolean {
  const isReady = pod.status?.conditions?.find(({ type }) => type === 'Ready')?.status === 'True';
  return isReady && pod.metadata.deletionTimestamp === undefined;
}

/** Returns the ReplicaSet that controls a pod, if there is one. */
type ReplicaSetOf<Member> = (pod: Member) => ReplicaSet | undefined;

/** The pods that get traffic: they are ready, not terminating, and not withheld by a canary. */
export function servingPods<Member extends Pod>(
  pods: readonly Member[],
  setOf: ReplicaSetOf<Member>,
): readonly Member[] {
  const withheld = withheldPods(pods, setOf);
  return pods.filter((pod) => isUp(pod) && !withheld.has(pod));
}

/** The pods whose revision has 0% of the traffic, and the canary pods that cannot take their share. */
export function withheldPods<Member extends Pod>(
  pods: readonly Member[],
  setOf: ReplicaSetOf<Member>,
): ReadonlySet<Member> {
  const revisions = [...Map.groupBy(pods, setOf)].map(([set, own]) => ({
    own,
    weight: canaryWeight(set),
    owner: set?.metadata.ownerReferences?.find(({ controller }) => controller)?.uid,
  }));
  const switched = revisions.filter(({ own, weight }) => weight === 100 && own.some(isUp)).map(({ owner }) => owner);
  return new Set(
    revisions.flatMap(({ own, owner, weight }) => {
      if (owner === undefined) return [];
      if (weight === undefined) return switched.includes(owner) ? own : [];
      return own.filter((pod) => weight === 0 || !isUp(pod));
    }),
  );
}
