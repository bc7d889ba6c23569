import {
  type ControllerRevision,
  type DaemonSet,
  hasAutoRollback,
  isLastProven,
  isProven,
  type Pod,
  type PodTemplateSpec,
  parseTime,
  proofBeside,
  provenAnnotation,
  recordsProof,
  resources,
  revisionLabelOf,
  revisionTemplate,
  rolledBackAnnotation,
  type ServingRevisions,
  type StatefulSet,
  type Stored,
  sameValue,
  servingRevisions,
  upgradeDomainLabel,
  verdictOf,
  waitsForWorkloads,
} from '@berth/api';
import type { AnyObject, Controller, Now, View, Write } from '../controller.ts';
import { keyOf } from '../object-key.ts';
import { awaitsFailedJob, expectsJob, jobWaitWrites, unmetDependencies } from '../order/pod-dependency.ts';
import { hasPassedJobs } from '../order/upgrade-order.ts';
import { controllerOf } from '../ownership.ts';
import { type ReplicaLimits, replicaLimits } from '../replica-health.ts';
import { type RevisionHistory, revisionHistory, revisionLabel, revisionOfPod } from '../revision-history.ts';
import { type Rollback, rollbackEvent, rollbackOf } from './rollback-annotations.ts';
import { evaluateRollout, notEvaluated, type Verdict } from './rollout-verdict.ts';
import { awaitsResponse, unansweredWrites } from './unanswered-mark.ts';
import { dependencyPollMs, type Wait, waitBeforeRollout, waitForProbes } from './wait-condition.ts';

const { controllerRevisions } = resources;

/** A workload that creates its pods directly and stores its templates in ControllerRevisions. */
export type RevisionedSet = Stored<StatefulSet> | Stored<DaemonSet>;
type Revision = Stored<ControllerRevision>;

export type MonitorState =
  /** No automatic rollback: it is disabled, the revision is stable, or there is no revision to return to. */
  | { readonly kind: 'unmonitored' }
  /** The rollout has not begun, because its pods would only wait for a Job. */
  | { readonly kind: 'held'; readonly wait: Wait }
  /** `suspect`: no serving old replica may be deleted for now. */
  | (Exclude<Verdict, { kind: 'failed' }> & { readonly deadlineInMs: number })
  /** A write that must come before anything else: a mark, a renumbering, or the revision of a restart. */
  | { readonly kind: 'failed'; readonly write: Write }
  /** `recheckInMs` is set while the stable revision restarts. */
  | ({ readonly kind: 'rollback'; readonly recheckInMs?: number | undefined } & Rollback);

/** The revision that the pods of a set should run: that of its template or, if that is held or rolled back, the last good one. */
export interface RolloutState {
  readonly history: RevisionHistory;
  readonly state: MonitorState;
  readonly label: string;
  readonly template: PodTemplateSpec;
  readonly limits: ReplicaLimits;
  readonly serving: ServingRevisions<Revision>;
  /** Set while a change of a Job can change this state. */
  readonly pollMs?: number;
}

/** `kept` is the label of a revision to keep even if no pod uses it. */
export function rolloutStateOf(
  set: RevisionedSet,
  pods: readonly Stored<Pod>[],
  view: View,
  now: Now,
  kept = '',
): RolloutState {
  const rollout = monitoredStateOf(set, pods, view, now, kept);
  const { history, label, serving, state, template } = rollout;
  const monitored = state.kind === 'unmonitored' ? undefined : serving.candidate;
  const [write] = [
    ...jobWaitWrites(history.known, serving, view, now),
    ...unansweredWrites(history.known, monitored, 'isUnanswered' in state ? state.isUnanswered : undefined),
  ];
  if (write !== undefined) return { ...rollout, state: { kind: 'failed', write } };
  if (state.kind === 'failed' || ('replicas' in set.spec && set.spec.replicas === 0)) return rollout;
  const { namespace } = set.metadata;
  const hasPassed = () =>
    state.kind === 'rollback' || (hasPassedJobs(history.present) && !expectsJob(history.present, now));
  const unmet = unmetDependencies(template, namespace, () => undefined, view, hasPassed, 'Job');
  if (unmet.length === 0) return rollout;
  const started = new Set(pods.filter((pod) => !waitsForWorkloads(pod)).map(revisionOfPod));
  const served = [serving.stable, ...history.known].find(
    (each) => each && (started.has(revisionLabelOf(each)) || (each === serving.stable && isProven(each))),
  );
  if (served === undefined || revisionLabelOf(served) === label || started.has(label)) return rollout;
  const polled = { ...rollout, pollMs: dependencyPollMs };
  // The user may have stopped the set for the migration, so only a failure starts the earlier revision again.
  if (started.size === 0 && !awaitsFailedJob(template, namespace, view, serving.candidate)) return polled;
  // After a rollback, only the restart of the stable revision waits.
  if (state.kind === 'rollback' && served !== serving.stable) return rollout;
  const held = state.kind === 'rollback' ? state : ({ kind: 'held', wait: waitBeforeRollout(unmet) } as const);
  return { ...polled, label: revisionLabelOf(served), template: revisionTemplate(served), state: held };
}

/** Whether the pod needs no replacement. A held rollout replaces only gated pods. */
export function isUpToDate({ label, state }: RolloutState, pod: Stored<Pod>): boolean {
  return revisionOfPod(pod) === label || (state.kind === 'held' && !waitsForWorkloads(pod));
}

function monitoredStateOf(
  set: RevisionedSet,
  pods: readonly Stored<Pod>[],
  view: View,
  now: Now,
  kept: string,
): RolloutState {
  const owned = view.of(controllerRevisions).ownedBy(set.metadata.uid);
  const serving = servingRevisions(set, owned, pods);
  const { candidate, restart, stable: good } = serving;
  const retained = recordsProof(set) ? serving.retained.map(revisionLabelOf) : [];
  const live = new Set([...pods.map(revisionOfPod), kept, ...retained]);
  const history = revisionHistory(set, view, live);
  const limits = replicaLimits(set);
  const own = { history, label: history.updateLabel, template: set.spec.template, limits, serving };
  if (!hasAutoRollback(set) || good === undefined || good === serving.current || good === history.present)
    return { ...own, state: { kind: 'unmonitored' } };
  const rollback = rollbackOf(serving.verdict);
  const renumbering = renumberingWrite(history.known, history.present, good);
  // A template that follows a rejected one gets its number after the good revision has been renumbered.
  const isDue = rollback ? history.present !== undefined : verdictOf(history.known.at(-1)) !== undefined;
  const [first = isDue ? renumbering : undefined] =
    restart && !candidate
      ? revisionHistory({ ...set, spec: { ...set.spec, template: restart } }, view, live).writes
      : [];
  if (first !== undefined) return { ...own, state: { kind: 'failed', write: first } };
  const requested = rollback
    ? { ...own, label: revisionLabelOf(candidate ?? good), template: revisionTemplate(candidate ?? good) }
    : own;
  if (rollback && !candidate) return { ...requested, state: { kind: 'rollback', ...rollback } };
  const { label } = requested;
  const { fresh = [], old = [] } = Object.groupBy(pods, (pod) => (revisionOfPod(pod) === label ? 'fresh' : 'old'));
  const progressedMs = candidate === undefined ? now.wallMs : Math.max(...[candidate, ...fresh].map(createdMs));
  const deadlineInMs = progressedMs + limits.deadlineMs - now.wallMs;
  const comparesZones = upgradeDomainLabel(set.metadata) !== undefined;
  const isReturning = isProven(candidate);
  // An undo replaces the pods without pauses, and has one monitoring period at its end.
  const isHurried =
    isReturning && (old.length > 0 || ('replicas' in set.spec && fresh.length < (set.spec.replicas ?? 1)));
  const wasUnanswered = awaitsResponse(candidate);
  const sample = { fresh, old, limits, isReturning, comparesZones, wasUnanswered, isOverdue: deadlineInMs <= 0 };
  // An old pod must be replaced before a new one can answer.
  const needsPod = wasUnanswered && fresh.length === 0 && old.length > 0;
  const verdict = needsPod ? notEvaluated : evaluateRollout(sample, view, now);
  if (verdict.kind !== 'failed')
    return {
      ...requested,
      ...(isHurried && { limits: { ...limits, minReadySeconds: set.spec.minReadySeconds ?? 0 } }),
      state: rollback ? { ...verdict, ...rollback, kind: 'rollback' } : { ...verdict, deadlineInMs },
    };
  // The ControllerRevision was deleted. It has to be created again first.
  if (candidate === undefined)
    return { ...requested, state: { kind: 'suspect', wait: waitForProbes, deadlineInMs, recheckInMs: 1_000 } };
  if (renumbering !== undefined) return { ...requested, state: { kind: 'failed', write: renumbering } };
  const selector = `${revisionLabel}=${revisionLabelOf(candidate)}`;
  const event = rollbackEvent(set, verdict, { failed: candidate.revision, good: good.revision }, selector);
  const write = {
    ...annotated(candidate, { ...candidate.metadata.annotations, [rolledBackAnnotation]: event.message }),
    event,
  };
  return { ...requested, state: { kind: 'failed', write } };
}

/**
 * `kubectl rollout undo` selects the second highest revision. That must be the last good one, and the highest must be
 * the current one.
 */
function renumberingWrite(
  known: readonly Revision[],
  present: Revision | undefined,
  good: Revision,
): Write | undefined {
  const revision = Math.max(...known.map((each) => Number(each.revision))) + 1;
  const next = known.findLast((each) => each !== present) === good ? present : good;
  if (next === undefined || (next === present && known.at(-1) === present)) return undefined;
  const object: Revision = { ...next, revision };
  return { kind: 'update', resource: controllerRevisions.resource, object };
}

/**
 * How long a replica must be ready to count as available. For a monitored revision this includes the monitoring period.
 */
export function readySecondsOf(
  { spec }: RevisionedSet,
  { label, limits, state }: RolloutState,
  pod: Stored<Pod>,
): number {
  const isInMonitoring = 'recheckInMs' in state && revisionOfPod(pod) === label;
  return isInMonitoring ? limits.minReadySeconds : (spec.minReadySeconds ?? 0);
}

/**
 * Maintains the history, marks good revisions, and clears the rollback mark of a revision that may be tried again.
 */
export function revisionWrites(
  set: RevisionedSet,
  { history, label, serving: { barred, stable }, state }: RolloutState,
  { isComplete }: { readonly isComplete: boolean },
): readonly Write[] {
  const { known, writes } = history;
  // Both replace whole revisions, so they cannot be in the same plan.
  if (writes.some(({ kind }) => kind === 'update')) return writes;
  const marks = known.flatMap((revision) => {
    const { annotations = {} } = revision.metadata;
    const { [provenAnnotation]: _proof, [rolledBackAnnotation]: rollback, ...others } = annotations;
    const isTarget = revisionLabelOf(revision) === label && state.kind !== 'held';
    const isGood = isTarget ? isComplete && state.kind !== 'suspect' : revision === stable;
    const own = {
      ...(isGood ? { [provenAnnotation]: 'true' } : proofBeside(revision, [stable].find(isLastProven))),
      ...(barred.includes(revision) && rollback !== undefined ? { [rolledBackAnnotation]: rollback } : {}),
    };
    const next = recordsProof(set) ? { ...others, ...own } : others;
    return sameValue(annotations, next) ? [] : [annotated(revision, next)];
  });
  return [...marks, ...writes];
}

/** Reconciles a set again once its write to a revision is stored. */
export function revisionWatch(kind: 'DaemonSet' | 'StatefulSet'): Controller['watches'][number] {
  return {
    resource: controllerRevisions.resource,
    keys(revision) {
      const owner = controllerOf(revision);
      return owner?.kind === kind ? [keyOf(revision.metadata.namespace, owner.name)] : [];
    },
  };
}

function createdMs({ metadata }: AnyObject): number {
  return parseTime(metadata.creationTimestamp) ?? 0;
}

function annotated(
  revision: Revision,
  annotations: Readonly<Record<string, string>>,
): Extract<Write, { kind: 'update' }> {
  const object: Revision = { ...revision, metadata: { ...revision.metadata, annotations } };
  return { kind: 'update', resource: controllerRevisions.resource, object };
}
