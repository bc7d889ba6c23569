import {
  type ControllerRevision,
  type DaemonSet,
  monitorSeconds,
  type Pod,
  type PodTemplateSpec,
  parseTime,
  provenAnnotation,
  resources,
  rolledBackAnnotation,
  type StatefulSet,
  type Stored,
  upgradeDomainLabel,
} from '@berth/api';
import type { AnyObject, Controller, Now, View, Write } from '../controller.ts';
import { keyOf } from '../object-key.ts';
import { controllerOf } from '../ownership.ts';
import { isActive, isReady } from '../pod-state.ts';
import { type ReplicaLimits, replicaLimits } from '../replica-health.ts';
import { labelOf, type RevisionHistory, revisionHistory, revisionOfPod, templateOf } from '../revision-history.ts';
import { sameValue } from '../semantic-equality.ts';
import { isProven, type Rollback, rollbackEvent, rollbackOf } from './rollback-annotations.ts';
import { evaluateRollout } from './rollout-verdict.ts';

const { controllerRevisions } = resources;

/** A workload that creates its pods directly and stores its templates in ControllerRevisions. */
export type RevisionedSet = Stored<StatefulSet> | Stored<DaemonSet>;
type Revision = Stored<ControllerRevision>;

export type MonitorState =
  /** No automatic rollback: it is disabled, the revision is proven, or there is no revision to return to. */
  | { readonly kind: 'unmonitored' }
  /** `suspect`: no serving old replica may be deleted for now. */
  | { readonly kind: 'open' | 'suspect'; readonly deadlineInMs: number; readonly recheckInMs: number | undefined }
  /** A write that must come before anything else: the failure mark, or the renumbering that precedes it. */
  | { readonly kind: 'failed'; readonly write: Write }
  | ({ readonly kind: 'rollback' } & Rollback);

/** The revision that the pods of a set should run: that of its template or, after a rollback, the last good one. */
export interface RolloutState {
  readonly history: RevisionHistory;
  readonly state: MonitorState;
  readonly label: string;
  readonly template: PodTemplateSpec;
  readonly limits: ReplicaLimits;
  readonly good: Revision | undefined;
}

/** `kept` is the label of a revision to keep even if no pod uses it. */
export function rolloutStateOf(
  set: RevisionedSet,
  pods: readonly Stored<Pod>[],
  view: View,
  now: Now,
  kept = '',
): RolloutState {
  const good = isMonitored(set) ? lastGood(view.of(controllerRevisions).ownedBy(set.metadata.uid), pods) : undefined;
  const live = new Set([...pods.map(revisionOfPod), kept, good === undefined ? '' : labelOf(good)]);
  const history = revisionHistory(set, view, live);
  const { present, updateLabel: label } = history;
  const limits = replicaLimits(set);
  const requested = { history, label, template: set.spec.template, limits, good };
  if (good === undefined || good === present || (present !== undefined && isProven(present)))
    return { ...requested, state: { kind: 'unmonitored' } };
  const rollback = rollbackOf(present);
  const renumbering = present === undefined ? undefined : renumberingWrite(history.known, present, good);
  if (rollback !== undefined && renumbering !== undefined)
    return { ...requested, state: { kind: 'failed', write: renumbering } };
  if (rollback !== undefined)
    return { ...requested, label: labelOf(good), template: templateOf(good), state: { kind: 'rollback', ...rollback } };
  const { fresh = [], old = [] } = Object.groupBy(pods, (pod) => (revisionOfPod(pod) === label ? 'fresh' : 'old'));
  const progressedMs = present === undefined ? now.wallMs : Math.max(...[present, ...fresh].map(createdMs));
  const deadlineInMs = progressedMs + limits.deadlineMs - now.wallMs;
  const comparesZones = upgradeDomainLabel(set.metadata) !== undefined;
  const verdict = evaluateRollout({ fresh, old, limits, comparesZones, isOverdue: deadlineInMs <= 0 }, view, now);
  if (verdict.kind !== 'failed') return { ...requested, state: { ...verdict, deadlineInMs } };
  // The ControllerRevision was deleted. It has to be created again first.
  if (present === undefined) return { ...requested, state: { kind: 'suspect', deadlineInMs, recheckInMs: 1_000 } };
  if (renumbering !== undefined) return { ...requested, state: { kind: 'failed', write: renumbering } };
  const event = rollbackEvent(set, verdict, { failed: present.revision, good: good.revision });
  const write = {
    ...annotated(present, { ...present.metadata.annotations, [rolledBackAnnotation]: event.message }),
    event,
  };
  return { ...requested, state: { kind: 'failed', write } };
}

/**
 * `kubectl rollout undo` selects the second highest revision. That must be the last good one, and the highest must be
 * the current one.
 */
function renumberingWrite(known: readonly Revision[], present: Revision, good: Revision): Write | undefined {
  const revision = Math.max(...known.map((each) => Number(each.revision))) + 1;
  const next = known.findLast((each) => each !== present) === good ? present : good;
  if (next === present && known.at(-1) === present) return undefined;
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
  const isInMonitoring = (state.kind === 'open' || state.kind === 'suspect') && revisionOfPod(pod) === label;
  return isInMonitoring ? limits.minReadySeconds : (spec.minReadySeconds ?? 0);
}

/**
 * Maintains the history, marks good revisions, and clears the rollback mark of a revision that is no longer current, so
 * that it can be tried again.
 */
export function revisionWrites(
  set: RevisionedSet,
  { good, history, state }: RolloutState,
  { isComplete }: { readonly isComplete: boolean },
): readonly Write[] {
  const { known, present, writes } = history;
  // Both replace whole revisions, so they cannot be in the same plan.
  if (writes.some(({ kind }) => kind === 'update')) return writes;
  const marks = known.flatMap((revision) => {
    const { annotations = {} } = revision.metadata;
    const { [provenAnnotation]: proven, [rolledBackAnnotation]: rollback, ...others } = annotations;
    const isPresent = revision === present;
    const isGood = proven !== undefined || (isPresent ? isComplete && state.kind !== 'rollback' : revision === good);
    const own = {
      ...(isGood ? { [provenAnnotation]: 'true' } : {}),
      ...(isPresent && rollback !== undefined ? { [rolledBackAnnotation]: rollback } : {}),
    };
    const next = isMonitored(set) ? { ...others, ...own } : others;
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

/** With `OnDelete`, only the user replaces pods. */
function isMonitored({ metadata, spec }: RevisionedSet): boolean {
  return monitorSeconds(metadata) !== undefined && spec.updateStrategy?.type !== 'OnDelete';
}

/** The latest revision that was rolled out completely or, if there is none, the oldest that has a ready pod. */
function lastGood(revisions: readonly Revision[], pods: readonly Stored<Pod>[]): Revision | undefined {
  const inOrder = revisions.toSorted((left, right) => Number(BigInt(left.revision) - BigInt(right.revision)));
  const serves = (revision: Revision): boolean =>
    pods.some((pod) => revisionOfPod(pod) === labelOf(revision) && isActive(pod) && isReady(pod));
  return inOrder.findLast(isProven) ?? inOrder.find(serves);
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
