import {
  type ControllerRevision,
  type DaemonSet,
  hasAutoRollback,
  int64Of,
  isProven,
  marksOf,
  type Pod,
  type PodTemplateSpec,
  parseTime,
  recordsProof,
  resources,
  revisionLabelOf,
  revisionTemplate,
  type StatefulSet,
  type Stored,
  servingRevisions,
  unreachable,
  waitsForWorkloads,
} from '@berth/api';
import type { AnyObject, Now, View } from '../controller.ts';
import { replicaLimits } from '../replica-health.ts';
import { type RevisionHistory, revisionHistory, revisionOfPod } from '../revision-history.ts';
import type { Rollout } from './rollout.ts';
import type { Phase } from './rollout-phase.ts';
import type { Wait } from './wait-condition.ts';

/** A workload that creates its pods directly and stores its templates in ControllerRevisions. */
export type RevisionedSet = Stored<StatefulSet> | Stored<DaemonSet>;
type Revision = Stored<ControllerRevision>;

export interface SetRollout extends Rollout<Revision> {
  readonly workload: RevisionedSet;
  readonly pods: readonly Stored<Pod>[];
  readonly history: RevisionHistory;
  /** Undefined unless a candidate can be rolled back. */
  readonly deadlineInMs: number | undefined;
}

export function setRollout(set: RevisionedSet, pods: readonly Stored<Pod>[], view: View, now: Now): SetRollout {
  const serving = servingRevisions(set, view.of(resources.controllerRevisions).ownedBy(set.metadata.uid), pods);
  const { candidate, current, rejected, stable } = serving;
  const retained = recordsProof(set) ? serving.retained.map(revisionLabelOf) : [];
  const kept = (set as Stored<StatefulSet>).status?.currentRevision ?? '';
  const live = new Set([...pods.map(revisionOfPod), kept, ...retained]);
  const history = revisionHistory(set, view, live);
  const isMonitored = hasAutoRollback(set) && ![undefined, current, history.present].includes(stable);
  const label = rejected && candidate ? revisionLabelOf(candidate) : history.updateLabel;
  const { fresh = [], old = [] } = isMonitored
    ? Object.groupBy(pods, (pod) => (revisionOfPod(pod) === label ? 'fresh' : 'old'))
    : {};
  const progressedMs = candidate === undefined ? now.wallMs : Math.max(...[candidate, ...fresh].map(createdMs));
  const deadlineInMs = progressedMs + replicaLimits(set).deadlineMs - now.wallMs;
  // An old pod must be replaced before a new one can answer.
  const needsPod = marksOf(candidate).isUnanswered && fresh.length === 0 && old.length > 0;
  return {
    workload: set,
    pods,
    history,
    serving,
    revisions: history.known,
    newest: history.present,
    stopsFirst: true,
    deadlineInMs: isMonitored ? deadlineInMs : undefined,
    hasStarted: (each) => pods.some((pod) => revisionOfPod(pod) === revisionLabelOf(each) && !waitsForWorkloads(pod)),
    sample: () => (isMonitored && !needsPod ? { fresh, old, isOverdue: deadlineInMs <= 0 } : undefined),
    creationWrites: (template) => revisionHistory({ ...set, spec: { ...set.spec, template } }, view, live).writes,
    renumbered: (each, number) => ({ ...each, revision: int64Of(number) }),
  };
}

function createdMs({ metadata }: AnyObject): number {
  return parseTime(metadata.creationTimestamp) ?? 0;
}

/** The revision that the pods of a set should run, and how they get there. */
export interface SetTarget {
  readonly rollout: SetRollout;
  readonly label: string;
  readonly template: PodTemplateSpec;
  /** `held`: only gated pods are replaced. `suspect`: no serving old replica is deleted. */
  readonly pace: { readonly kind: 'free' } | { readonly kind: 'held' | 'suspect'; readonly wait: Wait };
  /** How long a pod of this revision must be ready to count as available, if that includes a monitoring period. */
  readonly monitoredSeconds?: number | undefined;
}

/** Undefined while the set must not change. */
export function setTarget(rollout: SetRollout, phase: Phase<Revision>): SetTarget | undefined {
  const { history, serving, workload } = rollout;
  const pace = { kind: 'free' } as const;
  const own = { rollout, pace, label: history.updateLabel, template: workload.spec.template };
  const of = (revision: Revision | undefined): SetTarget =>
    revision ? { ...own, label: revisionLabelOf(revision), template: revisionTemplate(revision) } : own;
  switch (phase.kind) {
    case 'restoring':
    case 'waking':
    case 'paused':
      return undefined;
    case 'awaitingJob':
      return { ...of(phase.served), pace: serving.rejected ? pace : { kind: 'held', wait: phase.wait } };
    case 'rollingBack':
      return of(serving.stable);
    case 'restartingStable':
      return monitored(of(serving.candidate));
    case 'canary':
    case 'rolling':
      return monitored({ ...own, pace: phase.verdict.kind === 'suspect' ? phase.verdict : pace });
    case 'complete':
      return own;
    default:
      return unreachable(phase);
  }
}

function monitored(target: SetTarget): SetTarget {
  const { deadlineInMs, pods, serving, workload } = target.rollout;
  const fresh = pods.filter((pod) => revisionOfPod(pod) === target.label).length;
  const wanted = Math.max(pods.length, 'replicas' in workload.spec ? (workload.spec.replicas ?? 1) : 0);
  // An undo replaces the pods without pauses, and has one monitoring period at its end.
  const isHurried = isProven(serving.candidate) && fresh < wanted;
  if (deadlineInMs === undefined || isHurried) return target;
  return { ...target, monitoredSeconds: replicaLimits(workload).minReadySeconds };
}

/** Whether the pod needs no replacement. */
export function isUpToDate({ label, pace }: SetTarget, pod: Stored<Pod>): boolean {
  return revisionOfPod(pod) === label || (pace.kind === 'held' && !waitsForWorkloads(pod));
}

/** How long a replica must be ready to count as available. */
export function readySecondsOf({ label, monitoredSeconds, rollout }: SetTarget, pod: Stored<Pod>): number {
  return (revisionOfPod(pod) === label ? monitoredSeconds : undefined) ?? rollout.workload.spec.minReadySeconds ?? 0;
}
