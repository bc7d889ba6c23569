import {
  type HorizontalPodAutoscaler,
  isStopped,
  type Job,
  type Pod,
  rolloutStateOf,
  type StatefulSet,
} from '@berth/api';
import { sleepStateOf, wakesOnRequest } from '@berth/api/autoscaling';
import { isPodReady, jobFailureText } from '@berth/api/health';
import type { Workload } from '@berth/compose';
import { type FailingContainer, isDoneContainer, type PodProblem, podProblem } from './pod-problem.ts';
import { runResult } from './schedule-state.ts';

/** A stack has no StatefulSet, but `berth apply --wait` follows one in the same way. */
export type RolledOutWorkload = Workload | (StatefulSet & { readonly kind: 'StatefulSet' });

/** The rollout state of a service. */
export interface ServiceState {
  readonly phase: 'progressing' | 'ready' | 'failed';
  /** Its containers are running or have exited successfully. */
  readonly isStarted: boolean;
  /** It runs to completion and has succeeded. */
  readonly isCompleted: boolean;
  /** Its latest template has failed. The other fields describe the earlier revision that replaces it. */
  readonly isRolledBack: boolean;
  /** All new replicas are ready, and must stay so for this long. */
  readonly watchSeconds?: number;
  readonly rollbackReason?: string;
  /** A short status, such as `1/2 ready` or the reason for a delay. */
  readonly note: string;
  /** The container that failed or is not ready, whose logs may explain why. */
  readonly failingContainer?: FailingContainer;
  /** A replica runs and has not been healthy yet. Even in the phase `failed`, it may only be slow. */
  readonly isStarting?: true;
}

/** Whether a user or a restore has stopped the service. A Job that has finished keeps its result. */
export function isStoppedService(workload: Workload): boolean {
  return isStopped(workload) && (workload.kind !== 'Job' || runResult(workload) === 'running');
}

/** Derives the state from a workload and its newest pods. */
export function serviceState(
  workload: RolledOutWorkload,
  pods: readonly Pod[],
  autoscaler?: HorizontalPodAutoscaler,
): ServiceState {
  // The result of a run says nothing about a release.
  if (workload.kind === 'CronJob')
    return { phase: 'ready', isStarted: false, isCompleted: false, isRolledBack: false, note: 'scheduled' };
  const activePods = pods.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
  const problems = activePods.flatMap((pod) => podProblem(pod) ?? []);
  const problem = hostPortConflict(workload, activePods) ?? problems.find((each) => each.isPermanent) ?? problems[0];
  const isStarted = activePods.some(({ status }) => status?.phase === 'Running' || status?.phase === 'Succeeded');
  const rollbackReason = rollbackOf(workload);
  const count = rollbackReason === undefined ? countOf(workload, activePods) : countAfterRollback(workload, activePods);
  const isDone = count.isReady && hasSucceeded(activePods);
  const common = {
    isStarted,
    isCompleted: count.isCompleted || isDone,
    isRolledBack: rollbackReason !== undefined,
    ...(rollbackReason !== undefined && { rollbackReason }),
    ...(problem?.isStarting && { isStarting: problem.isStarting }),
  };
  if (count.failure !== undefined && problem?.isStarting) {
    const { isPermanent: _isPermanent, note, ...failingContainer } = problem;
    return { ...common, phase: 'failed', note: `${count.failure}: ${note}`, ...failingContainer };
  }
  if (count.failure !== undefined)
    return { ...common, phase: 'failed', note: count.failure, ...failedContainerOf(activePods) };
  const sleep =
    autoscaler &&
    !isStopped(workload) &&
    wakesOnRequest(autoscaler) &&
    (workload.kind === 'Deployment' || workload.kind === 'StatefulSet') &&
    sleepStateOf({ autoscaler, workload });
  if (count.isReady && sleep && sleep.kind === 'failed') return { ...common, phase: 'failed', note: sleep.message };
  if (count.isReady && sleep && sleep.kind === 'sleeping')
    return { ...common, phase: 'ready', note: sleepingNote(workload, common) };
  if (count.isReady) return { ...common, phase: 'ready', note: isDone ? 'done' : count.note };
  const rejection = workload.status?.conditions?.find(({ type }) => type === 'ReplicaFailure')?.message;
  if (problem === undefined)
    return {
      ...common,
      phase: 'progressing',
      note: rejection && !count.note.includes(rejection) ? `${count.note}: ${rejection}` : count.note,
      ...unreadyOf(activePods),
      ...(count.watchSeconds !== undefined && { watchSeconds: count.watchSeconds }),
    };
  const { isPermanent, note, ...failingContainer } = problem;
  return {
    ...common,
    phase: isPermanent ? 'failed' : 'progressing',
    note: `${count.note}: ${note}`,
    ...failingContainer,
  };
}

/** Whether all pods run the workload's present template, and are ready. */
export function isRolledOut(
  live:
    | {
        readonly workload: RolledOutWorkload;
        readonly pods: readonly Pod[];
        readonly autoscaler?: HorizontalPodAutoscaler | undefined;
      }
    | undefined,
): boolean {
  const state = live && serviceState(live.workload, live.pods, live.autoscaler);
  return state?.phase === 'ready' && !state.isRolledBack;
}

/** Only a Deployment is woken for a new revision. */
function sleepingNote({ kind }: RolledOutWorkload, { isRolledBack }: Pick<ServiceState, 'isRolledBack'>): string {
  if (isRolledBack) return 'Sleeping, rolled back';
  return kind === 'StatefulSet' ? 'Sleeping; a new revision is not tried before the next request' : 'Sleeping';
}

/** Whether all containers of a Deployment have completed successfully. */
function hasSucceeded(pods: readonly Pod[]): boolean {
  const containers = pods.flatMap(({ status }) => status?.containerStatuses ?? []);
  return containers.length > 0 && containers.every(isDoneContainer);
}

interface Count {
  readonly isReady: boolean;
  readonly isCompleted: boolean;
  readonly note: string;
  readonly failure?: string;
  readonly watchSeconds?: number;
}

/** Why the controller has rolled the present template back; undefined when it has not. */
export function rollbackOf(workload: RolledOutWorkload): string | undefined {
  if (workload.kind === 'Job' || workload.kind === 'CronJob') return undefined;
  const { cause, phase } = rolloutStateOf(workload.kind, workload);
  return phase === 'rolledBack' ? (cause?.message ?? cause?.reason ?? '') : undefined;
}

/** `pods` are those of the earlier revision. */
function countAfterRollback(workload: Exclude<RolledOutWorkload, { kind: 'CronJob' }>, pods: readonly Pod[]): Count {
  const wanted = workload.kind === 'Job' ? 0 : rolloutStateOf(workload.kind, workload).wanted;
  const ready = readyCount(pods);
  return { isReady: ready >= wanted, isCompleted: false, note: `${ready}/${wanted} ready, rolled back` };
}

function readyCount(pods: readonly Pod[]): number {
  return pods.filter(isPodReady).length;
}

/** `pods` are those of the newest revision. The available replicas in a status include old ones. */
function countOf(workload: Exclude<RolledOutWorkload, { kind: 'CronJob' }>, pods: readonly Pod[]): Count {
  if (workload.kind === 'Job') return countOfJob(workload, pods);
  const { available, phase, updated, wanted } = rolloutStateOf(workload.kind, workload);
  const conditions = phase === 'pending' ? [] : (workload.status?.conditions ?? []);
  const { message, reason = '' } = conditions.find(({ type }) => type === 'Waiting') ?? {};
  const wait = `waits ${message}`;
  // The update strategy leaves the remaining replicas to the user.
  if (['OnDelete', 'Partition'].includes(reason)) return { isReady: true, isCompleted: false, note: wait };
  // All new pods may be ready, so a count would not explain these waits.
  const isHeld = ['NoEndpoint', 'UnansweredRequests', 'PodsRefused'].includes(reason);
  if (workload.kind === 'DaemonSet' && (isHeld || (wanted === 0 && reason === 'NoNode')))
    return { isReady: false, isCompleted: false, note: wait };
  const isReady = phase === 'complete';
  const ready = phase === 'pending' ? 0 : Math.min(available, updated, isReady ? wanted : readyCount(pods));
  const isInStep = conditions.some((each) => each.reason === 'CanaryWaiting');
  const isLive = phase !== 'pending' && !isInStep && !isHeld && wanted > 0 && readyCount(pods) >= wanted;
  const watchSeconds = workload.spec.minReadySeconds ?? 0;
  const failure = `${ready}/${wanted} ready, progress deadline exceeded${isHeld ? `: ${wait}` : ''}`;
  return {
    isReady,
    isCompleted: false,
    note: isInStep || isHeld ? wait : `${ready}/${wanted} ready`,
    ...(phase === 'stalled' && { failure }),
    ...(isLive && watchSeconds > 0 && { watchSeconds }),
  };
}

function countOfJob(job: Job, pods: readonly Pod[]): Count {
  const { spec, status } = job;
  const wanted = spec?.completions ?? 1;
  const { ready = 0, succeeded = 0 } = status ?? {};
  const condition = (type: string) => status?.conditions?.find((each) => each.type === type && each.status === 'True');
  const failure = jobFailureText(job, pods);
  const isCompleted = condition('Complete') !== undefined;
  const end = wanted === 0 ? 'skipped' : 'done';
  return {
    isReady: isCompleted || ready + succeeded >= wanted,
    isCompleted,
    note: isCompleted ? end : succeeded > 0 ? `${succeeded}/${wanted} done` : ready > 0 ? 'running' : 'starting',
    ...(failure !== undefined && { failure: `failed: ${failure}` }),
  };
}

/** The old pods wait for a new one, and hold its host port on every node where it may run. */
function hostPortConflict(workload: RolledOutWorkload, pods: readonly Pod[]): PodProblem | undefined {
  if (workload.kind !== 'Deployment' && workload.kind !== 'DaemonSet') return undefined;
  const [strategy, wanted = 1, available] =
    workload.kind === 'Deployment'
      ? [workload.spec.strategy, workload.spec.replicas, workload.status?.availableReplicas]
      : [workload.spec.updateStrategy, workload.status?.desiredNumberScheduled, workload.status?.numberAvailable];
  const isBlocked = ({ status }: Pod): boolean => {
    const { message = '' } = status?.conditions?.find(({ type }) => type === 'PodScheduled') ?? {};
    // On any further node, another pod holds the port, and may be about to stop.
    const nodes = Number(/(\d+) node\(s\) didn't have free ports/.exec(message)?.[1]);
    return nodes <= wanted && !/Insufficient|Too many|unschedulable|node\.kubernetes\.io/.test(message);
  };
  if (strategy?.rollingUpdate?.maxUnavailable !== 0 || available !== wanted) return undefined;
  if (pods.length === 0 || !pods.every(isBlocked)) return undefined;
  const note =
    'the update cannot finish, because the old pods hold the host port on every eligible node; stop them first (`order: stop-first` or `maxUnavailable: 1`, without a canary), or publish the port on all nodes';
  return { note, isPermanent: true };
}

function failedContainerOf(pods: readonly Pod[]): Pick<ServiceState, 'failingContainer'> {
  for (const { metadata, status } of pods) {
    const failed = status?.containerStatuses?.find(({ state }) => (state?.terminated?.exitCode ?? 0) !== 0);
    if (failed !== undefined) return { failingContainer: { pod: metadata.name ?? '', container: failed.name } };
  }
  return {};
}

/** Finds a container that is running but has not passed its readiness probe yet. */
function unreadyOf(pods: readonly Pod[]): Pick<ServiceState, 'failingContainer'> {
  for (const { metadata, status } of pods) {
    const found = status?.containerStatuses?.find(({ ready, state }) => !ready && state?.running !== undefined);
    if (found !== undefined) return { failingContainer: { pod: metadata.name ?? '', container: found.name } };
  }
  return {};
}
