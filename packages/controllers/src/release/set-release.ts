import {
  type ControllerRevision,
  type DaemonSet,
  monitorSeconds,
  type Pod,
  type PodTemplateSpec,
  parseTime,
  resources,
  type StatefulSet,
  type Stored,
} from '@berth/api';
import type { AnyObject, Controller, Now, View, Write } from '../controller.ts';
import { keyOf } from '../object-key.ts';
import { controllerOf } from '../ownership.ts';
import { isActive, isReady } from '../pod-state.ts';
import { labelOf, type RevisionHistory, revisionHistory, revisionOfPod, templateOf } from '../revision-history.ts';
import { sameValue } from '../sameness.ts';
import { type CopyLimits, copyLimits } from './copy-trouble.ts';
import { isProven, provenAnnotation, type Undone, undoneAnnotation, undoneEvent, undoneOf } from './release-marks.ts';
import { judge } from './release-verdict.ts';

const { controllerRevisions } = resources;

/** A workload that makes its pods itself, and keeps its templates in ControllerRevisions. */
export type RevisedSet = Stored<StatefulSet> | Stored<DaemonSet>;
type Revision = Stored<ControllerRevision>;

export type ReleaseState =
  /** Nothing is undone: nobody asks for it, the release is proven, or there is none to go back to. */
  | { readonly kind: 'unjudged' }
  /** `suspect`: no old copy that serves may go for now. */
  | { readonly kind: 'open' | 'suspect'; readonly deadlineInMs: number; readonly lookAgainMs: number | undefined }
  /** To be written down before anything else is done: the failure, or the new revision numbers that come before it. */
  | { readonly kind: 'failed'; readonly write: Write }
  | ({ readonly kind: 'undone' } & Undone);

/** Which revision the pods of a set are to be of: that of its template, or the last good one once that was undone. */
export interface SetRelease {
  readonly history: RevisionHistory;
  readonly state: ReleaseState;
  readonly label: string;
  readonly template: PodTemplateSpec;
  readonly limits: CopyLimits;
  readonly good: Revision | undefined;
}

/** `kept`: the label of a revision that stays though no pod is of it. */
export function releaseOf(set: RevisedSet, pods: readonly Stored<Pod>[], view: View, now: Now, kept = ''): SetRelease {
  const good = isMonitored(set) ? lastGood(view.of(controllerRevisions).ownedBy(set.metadata.uid), pods) : undefined;
  const live = new Set([...pods.map(revisionOfPod), kept, good === undefined ? '' : labelOf(good)]);
  const history = revisionHistory(set, view, live);
  const { present, updateLabel: label } = history;
  const limits = copyLimits(set);
  const asked = { history, label, template: set.spec.template, limits, good };
  if (good === undefined || good === present || (present !== undefined && isProven(present)))
    return { ...asked, state: { kind: 'unjudged' } };
  const undone = undoneOf(present);
  const renumbering = present === undefined ? undefined : renumberingWrite(history.known, present, good);
  if (undone !== undefined && renumbering !== undefined)
    return { ...asked, state: { kind: 'failed', write: renumbering } };
  if (undone !== undefined)
    return { ...asked, label: labelOf(good), template: templateOf(good), state: { kind: 'undone', ...undone } };
  const { fresh = [], old = [] } = Object.groupBy(pods, (pod) => (revisionOfPod(pod) === label ? 'fresh' : 'old'));
  const movedMs = present === undefined ? now.wallMs : Math.max(...[present, ...fresh].map(madeMs));
  const deadlineInMs = movedMs + limits.deadlineMs - now.wallMs;
  const verdict = judge({ fresh, old, limits, isOverdue: deadlineInMs <= 0 }, view, now);
  if (verdict.kind !== 'failed') return { ...asked, state: { ...verdict, deadlineInMs } };
  // Somebody has deleted the revision: it is made anew first.
  if (present === undefined) return { ...asked, state: { kind: 'suspect', deadlineInMs, lookAgainMs: 1_000 } };
  if (renumbering !== undefined) return { ...asked, state: { kind: 'failed', write: renumbering } };
  const event = undoneEvent(set, verdict, { failed: present.revision, good: good.revision });
  const write = {
    ...annotated(present, { ...present.metadata.annotations, [undoneAnnotation]: event.message }),
    event,
  };
  return { ...asked, state: { kind: 'failed', write } };
}

/** `kubectl rollout undo` goes to the second highest revision: that has to be the last good one, and the highest the present one. */
function renumberingWrite(known: readonly Revision[], present: Revision, good: Revision): Write | undefined {
  const revision = Math.max(...known.map((each) => Number(each.revision))) + 1;
  const next = known.findLast((each) => each !== present) === good ? present : good;
  if (next === present && known.at(-1) === present) return undefined;
  const object: Revision = { ...next, revision };
  return { kind: 'update', resource: controllerRevisions.resource, object };
}

/** How long a copy has to be ready before it counts: one of a release on trial proves itself first. */
export function readySecondsOf({ spec }: RevisedSet, { label, limits, state }: SetRelease, pod: Stored<Pod>): number {
  const isOnTrial = (state.kind === 'open' || state.kind === 'suspect') && revisionOfPod(pod) === label;
  return isOnTrial ? limits.minReadySeconds : (spec.minReadySeconds ?? 0);
}

/** Keeps the history, notes which releases are good, and forgets that one failed once another is wanted: it may be tried again. */
export function revisionWrites(
  set: RevisedSet,
  { good, history, state }: SetRelease,
  { isComplete }: { readonly isComplete: boolean },
): readonly Write[] {
  const { known, present, writes } = history;
  // Both write revisions whole, so one after the other.
  if (writes.some(({ kind }) => kind === 'update')) return writes;
  const marks = known.flatMap((revision) => {
    const { annotations = {} } = revision.metadata;
    const { [provenAnnotation]: proven, [undoneAnnotation]: undone, ...others } = annotations;
    const isPresent = revision === present;
    const isGood = proven !== undefined || (isPresent ? isComplete && state.kind !== 'undone' : revision === good);
    const own = {
      ...(isGood ? { [provenAnnotation]: 'true' } : {}),
      ...(isPresent && undone !== undefined ? { [undoneAnnotation]: undone } : {}),
    };
    const next = isMonitored(set) ? { ...others, ...own } : others;
    return sameValue(annotations, next) ? [] : [annotated(revision, next)];
  });
  return [...marks, ...writes];
}

/** A set goes on when what it has written on a revision is stored. */
export function revisionWatch(kind: 'DaemonSet' | 'StatefulSet'): Controller['watches'][number] {
  return {
    resource: controllerRevisions.resource,
    keys(revision) {
      const owner = controllerOf(revision);
      return owner?.kind === kind ? [keyOf(revision.metadata.namespace, owner.name)] : [];
    },
  };
}

/** With `OnDelete` the owner alone replaces pods. */
function isMonitored({ metadata, spec }: RevisedSet): boolean {
  return monitorSeconds(metadata) !== undefined && spec.updateStrategy?.type !== 'OnDelete';
}

/** The latest that was rolled out to its end, or else the oldest that serves. */
function lastGood(revisions: readonly Revision[], pods: readonly Stored<Pod>[]): Revision | undefined {
  const inOrder = revisions.toSorted((left, right) => Number(BigInt(left.revision) - BigInt(right.revision)));
  const serves = (revision: Revision): boolean =>
    pods.some((pod) => revisionOfPod(pod) === labelOf(revision) && isActive(pod) && isReady(pod));
  return inOrder.findLast(isProven) ?? inOrder.find(serves);
}

function madeMs({ metadata }: AnyObject): number {
  return parseTime(metadata.creationTimestamp) ?? 0;
}

function annotated(
  revision: Revision,
  annotations: Readonly<Record<string, string>>,
): Extract<Write, { kind: 'update' }> {
  const object: Revision = { ...revision, metadata: { ...revision.metadata, annotations } };
  return { kind: 'update', resource: controllerRevisions.resource, object };
}
