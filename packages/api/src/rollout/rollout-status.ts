import { monitorSeconds } from '../annotation/auto-rollback.ts';
import { type CanaryStep, canarySteps } from '../annotation/canary.ts';
import type { Deployment } from '../apps/v1/deployment.ts';
import type { ReplicaSet } from '../apps/v1/replica-set.ts';
import type { DomainStep } from '../apps/v1/upgrade-domains.ts';
import type { ApiObject } from '../kind/api-object.ts';
import { formatDuration } from '../text/age.ts';
import type { CanaryState } from './canary-state.ts';
import { canaryStateOf, canaryWeight, domainStepOf, isLastProven, isPromoted } from './revision-marks.ts';
import { rolloutStateOf } from './rollout-state.ts';
import { type ServingRevisions, servingRevisions } from './serving-revisions.ts';
import { type RequestCounts, sumOfPaths, trafficShortage } from './step-traffic.ts';

/** The reasons of the condition `Waiting` while a step runs for its time, and while it waits for a promotion. */
export const canaryWaitReasons = { timed: 'CanaryStep', manual: 'Promotion' } as const;

export interface RolloutStatus {
  /** `pending`: the controller has not seen the latest spec. `stalled`: the progress deadline has passed. */
  readonly phase: 'pending' | 'progressing' | 'manual' | 'stalled' | 'rolledBack' | 'complete';
  readonly revision: string;
  /** The ReplicaSet of that revision. */
  readonly replicaSet: ReplicaSet | undefined;
  /** What the rollout waits for, or why it was rolled back. */
  readonly message: string | undefined;
  readonly domain: DomainStep | undefined;
  /** Undefined if the rollout is complete, or has skipped the steps. */
  readonly canary: CanaryStatus | undefined;
  readonly canAbort: boolean;
  /** Set while the template has no ReplicaSet. `revision` is then an earlier one. */
  readonly isHeld?: true;
}

export interface CanaryStatus {
  readonly state: CanaryState;
  readonly steps: readonly CanaryStep[];
  /** Whether steps remain that a user can promote. */
  readonly isInSteps: boolean;
  /** The new revision, and then the stable one. */
  readonly revisions: readonly RevisionFigures[];
  readonly shortage: string | undefined;
}

export interface RevisionFigures extends RequestCounts {
  readonly role: 'new' | 'stable';
  readonly name: string;
  readonly revision: string;
  readonly ready: number;
  readonly desired: number;
  /** Undefined if traffic follows the number of pods. */
  readonly percent: number | undefined;
}

/** Reads the state of a Deployment's rollout. `replicaSets` may include those of other Deployments. */
export function rolloutStatusOf(deployment: Deployment, replicaSets: readonly ReplicaSet[]): RolloutStatus {
  const { metadata, status } = deployment;
  const serving = servingRevisions(deployment, replicaSets);
  const { candidate, current, retained, verdict } = serving;
  // A paused or held rollout has no ReplicaSet for its template yet.
  const replicaSet = current ?? retained.at(-1);
  const revision = revisionOf(replicaSet ?? deployment);
  const isPending = (status?.observedGeneration ?? 0) < (metadata.generation ?? 0) || replicaSet === undefined;
  const phase = isPending ? 'pending' : verdict === undefined ? phaseOf(deployment, replicaSet) : 'rolledBack';
  const isOpen = phase !== 'pending' && phase !== 'complete' && !isLastProven(replicaSet);
  return {
    phase,
    revision,
    replicaSet,
    message: isPending ? undefined : (verdict ?? conditionOf(deployment, 'Waiting')?.message),
    domain: isOpen ? domainStepOf(replicaSet) : undefined,
    canary: isOpen ? canaryStatusOf(deployment, serving) : undefined,
    canAbort: isOpen && verdict === undefined && candidate !== undefined && monitorSeconds(metadata) !== undefined,
    ...(!isPending && current === undefined && { isHeld: true }),
  };
}

function phaseOf(deployment: Deployment, replicaSet: ReplicaSet): RolloutStatus['phase'] {
  const { phase } = rolloutStateOf('Deployment', deployment);
  const state = canaryStateOf(replicaSet);
  if (phase === 'stalled' || phase === 'rolledBack' || (phase === 'complete' && state?.phase !== 'steps')) return phase;
  // The condition follows the ReplicaSet, so it may still describe a step that is promoted.
  if (state?.phase !== 'steps' || state.timer === undefined || isPromoted(replicaSet, state.step)) return 'progressing';
  const isManual = canarySteps(deployment.metadata)[state.step - 1]?.durationMs === undefined;
  return isManual && waitsForPromotion(deployment) ? 'manual' : 'progressing';
}

/** Whether the latest spec has reached a manual step. */
export function waitsForPromotion(deployment: Deployment): boolean {
  const isObserved = (deployment.status?.observedGeneration ?? 0) >= (deployment.metadata.generation ?? 0);
  return isObserved && conditionOf(deployment, 'Waiting')?.reason === canaryWaitReasons.manual;
}

/** Whether the rollout waits as its steps say, for a time or for a promotion. */
export function waitsInCanaryStep(deployment: Deployment): boolean {
  return Object.values<string>(canaryWaitReasons).includes(conditionOf(deployment, 'Waiting')?.reason ?? '');
}

function canaryStatusOf(
  deployment: Deployment,
  { current: replicaSet, hasOpenSteps, stable }: ServingRevisions<ReplicaSet>,
): CanaryStatus | undefined {
  const state = canaryStateOf(replicaSet);
  if (replicaSet === undefined || state === undefined || stable === undefined || stable === replicaSet)
    return undefined;
  const weight = canaryWeight(replicaSet);
  const { fresh, old } = sumOfPaths(state.traffic);
  return {
    state,
    steps: canarySteps(deployment.metadata),
    isInSteps: hasOpenSteps,
    revisions: [
      { role: 'new', ...sizeOf(replicaSet), ...fresh, percent: weight },
      { role: 'stable', ...sizeOf(stable), ...old, percent: weight === undefined ? undefined : 100 - weight },
    ],
    shortage: trafficShortage(state.traffic),
  };
}

function sizeOf(set: ReplicaSet): Pick<RevisionFigures, 'name' | 'revision' | 'ready' | 'desired'> {
  const { metadata, spec, status } = set;
  const counts = { ready: status?.readyReplicas ?? 0, desired: spec.replicas ?? 0 };
  return { name: metadata.name ?? '', revision: revisionOf(set), ...counts };
}

/** For example `5% for 2m`. */
export function canaryStepText({ percent, durationMs }: CanaryStep): string {
  return `${percent}% ${durationMs === undefined ? 'until promoted' : `for ${formatDuration(durationMs)}`}`;
}

export const revisionColumns: readonly string[] = ['Revision', 'Ready', 'Traffic', 'Requests', 'Errors', 'Latency'];

/** In the order of `revisionColumns`. */
export function revisionCells(figures: RevisionFigures): readonly string[] {
  const { desired, errors, percent, ready, requests, responseMs, revision, role } = figures;
  return [
    `${revision} (${role})`,
    `${ready}/${desired}`,
    percent === undefined ? 'by pods' : `${Number(percent.toFixed(2))}%`,
    String(requests),
    requests === 0 ? '-' : `${((100 * errors) / requests).toFixed(1)}%`,
    requests === 0 ? '-' : `${Math.round(responseMs / requests)} ms`,
  ];
}

function revisionOf({ metadata }: ApiObject): string {
  return metadata.annotations?.['deployment.kubernetes.io/revision'] ?? '';
}

function conditionOf({ status }: Deployment, wanted: string) {
  return status?.conditions?.find(({ type }) => type === wanted);
}
