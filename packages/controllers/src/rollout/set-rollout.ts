import {
  type ControllerRevision,
  type DaemonSet,
  int64Of,
  type Pod,
  type PodTemplateSpec,
  resources,
  type StatefulSet,
  type Stored,
  scaledValue,
  unreachable,
  waitsForWorkloads,
} from '@berth/api';
import { parseTime } from '@berth/api/basics';
import {
  isProven,
  marksOf,
  recordsProof,
  revisionLabelOf,
  revisionTemplate,
  servingRevisions,
} from '@berth/api/rollout';
import type { NewObject, Now, View } from '../controller.ts';
import { servingInMs } from '../endpoints/service-pods.ts';
import { isDeleting } from '../ownership.ts';
import { isFinished } from '../pod-state.ts';
import { replicaLimits } from '../replica-health.ts';
import { type RevisionHistory, revisionHistory, revisionOfPod } from '../revision-history.ts';
import { canRollBack, type Pods, type Rollout } from './rollout.ts';
import type { Phase } from './rollout-phase.ts';

/** A workload that creates its pods directly and stores its templates in ControllerRevisions. */
export type RevisionedSet = Stored<StatefulSet> | Stored<DaemonSet>;
type Revision = Stored<ControllerRevision>;

/** What a StatefulSet and a DaemonSet know of their pods before they have a target. */
export interface SetPods<Set extends RevisionedSet> {
  /** Whether the set should have a pod of the new template, if one of these is the stable template. */
  wantsReplica(set: Set, templates: readonly PodTemplateSpec[], view: View): boolean;
  podOf(set: Set, label: string, template: PodTemplateSpec): NewObject;
}

export interface SetRollout<Set extends RevisionedSet = RevisionedSet> extends Rollout<Revision> {
  readonly workload: Set;
  readonly pods: Pods;
  readonly history: RevisionHistory;
  /** It counts from the creation of the newest pod, once the candidate has an available one. */
  deadlineInMs(): number | undefined;
}

export function setRollout<Set extends RevisionedSet>(
  own: SetPods<Set>,
  set: Set,
  pods: Pods,
  view: View,
  now: Now,
): SetRollout<Set> {
  const serving = servingRevisions(set, view.of(resources.controllerRevisions).ownedBy(set.metadata.uid), pods);
  const { candidate, current, stable } = serving;
  const retained = recordsProof(set) ? serving.retained.map(revisionLabelOf) : [];
  const byLabel = Map.groupBy(pods, revisionOfPod);
  const live = new Set([...byLabel.keys(), (set as Stored<StatefulSet>).status?.currentRevision ?? '', ...retained]);
  const history = revisionHistory(set, view, live);
  // Two revisions can have equal templates, and only one of them gets pods.
  const labelOf = (each: Revision) =>
    each === current && each === candidate ? history.updateLabel : revisionLabelOf(each);
  const podsOf = (each: Revision) => byLabel.get(labelOf(each)) ?? [];
  const deadlineInMs = () => {
    const times = (candidate ? podsOf(candidate) : []).map(
      ({ metadata }) => parseTime(metadata.creationTimestamp) ?? 0,
    );
    const sinceMs = marksOf(candidate).unavailableSinceMs ?? (times.length > 0 ? Math.max(...times) : undefined);
    return sinceMs && sinceMs + replicaLimits(set).deadlineMs - now.wallMs;
  };
  return {
    workload: set,
    view,
    now,
    pods,
    history,
    serving,
    revisions: history.known,
    newest: history.present,
    maxUnavailable: maxUnavailableOf(set, pods.length),
    stopsFirst: true,
    deadlineInMs,
    wantsReplica: () => own.wantsReplica(set, [set.spec.template, ...(stable ? [revisionTemplate(stable)] : [])], view),
    podsOf,
    hasStarted: (each) => !podsOf(each).every(waitsForWorkloads),
    evidence: () => ({ isOverdue: (deadlineInMs() ?? 1) <= 0 }),
    podOf: (each) => own.podOf(set, labelOf(each), revisionTemplate(each)),
    creationWrites: (template) => revisionHistory({ ...set, spec: { ...set.spec, template } }, view, live).writes,
    renumbered: (each, number) => ({ ...each, revision: int64Of(number) }),
  };
}

export function maxUnavailableOf({ spec }: RevisionedSet, wanted: number): number {
  return Math.max(1, scaledValue(spec.updateStrategy?.rollingUpdate?.maxUnavailable ?? 1, wanted, 'up'));
}

/** A pod of a set, as its target sees it. */
export interface SetReplica {
  readonly pod: Stored<Pod>;
  /** It needs no replacement. */
  readonly isUpdated: boolean;
  /** The time until it is available, though perhaps terminating. Undefined while it is not ready. */
  readonly servingInMs: number | undefined;
  readonly isAvailable: boolean;
}

/** The revision that the pods of a set should run, and how they get there. */
export interface SetTarget<Set extends RevisionedSet = RevisionedSet> extends SetRollout<Set> {
  readonly phase: Phase;
  readonly label: string;
  readonly template: PodTemplateSpec;
  /** The rollout has not begun, and only gated pods are replaced. */
  readonly isHeld: boolean;
  readonly replicas: readonly SetReplica[];
}

/** Undefined while the set must not change. */
export function setTarget<Set extends RevisionedSet>(
  rollout: SetRollout<Set>,
  phase: Phase<Revision>,
): SetTarget<Set> | undefined {
  const { history, now, pods, serving, view, workload } = rollout;
  const of = (revision: Revision | undefined, { isHeld = false, isMonitored = false } = {}): SetTarget<Set> => {
    const label = revision ? revisionLabelOf(revision) : history.updateLabel;
    const template = revision ? revisionTemplate(revision) : workload.spec.template;
    const ownSeconds = workload.spec.minReadySeconds ?? 0;
    const newSeconds = isMonitored && !isHurried(rollout) ? replicaLimits(workload).minReadySeconds : ownSeconds;
    const replicas = pods.map((pod) => {
      const isNew = revisionOfPod(pod) === label;
      const inMs = isFinished(pod) ? undefined : servingInMs(pod, isNew ? newSeconds : ownSeconds, view, now);
      const isUpdated = isNew || (isHeld && !waitsForWorkloads(pod));
      return { pod, isUpdated, servingInMs: inMs, isAvailable: inMs === 0 && !isDeleting(pod) };
    });
    return { ...rollout, phase, label, template, isHeld, replicas };
  };
  switch (phase.kind) {
    case 'restoring':
    case 'waking':
    case 'paused':
      return undefined;
    case 'awaitingJob':
    case 'awaitingAdmission':
      return phase.served && of(phase.served, { isHeld: true });
    case 'rollingBack':
      return of(serving.stable);
    case 'restartingStable':
      return of(serving.candidate, { isMonitored: true });
    case 'canary':
    case 'rolling':
    case 'complete':
      return of(undefined, { isMonitored: canRollBack(rollout) });
    default:
      return unreachable(phase);
  }
}

/** An undo replaces the pods without pauses, and has one monitoring period at its end. */
function isHurried({ pods, podsOf, serving: { candidate }, workload }: SetRollout): boolean {
  const wanted = Math.max(pods.length, 'replicas' in workload.spec ? (workload.spec.replicas ?? 1) : 0);
  return candidate !== undefined && isProven(candidate) && podsOf(candidate).length < wanted;
}
