import {
  type ContainerStatus,
  formatTime,
  isFinalPhase,
  type Pod,
  type PodCondition,
  volumesUnmountedCondition,
} from '@berth/api';
import { resumeFailedCondition } from '@berth/api/backup';
import { databaseCondition, runningDatabases } from '@berth/api/databases';
import { isStackPod, restartPendingReason, unhealthyCondition } from '@berth/api/stack';
import type { CgroupFeature } from '../engine/engine.ts';
import { missingControllersText } from '../node/missing-controllers.ts';
import { isBeingDeleted } from '../pod-model/pod-situation.ts';
import type { PodWorkerStateView } from '../pod-model/pod-worker-state-view.ts';
import type { PodProgress } from '../pod-plan/pod-progress.ts';
import { evicted, terminated } from '../pod-plan/teardown-plan.ts';
import { featuresUsedBy } from '../pod-spec/resource-settings.ts';
import type { PodPhase } from './pod-phase.ts';

interface Verdict {
  readonly type: string;
  readonly status: 'True' | 'False';
  readonly reason?: string;
  readonly message?: string;
}

const restartsDisabled = { reason: 'RestartsDisabled', message: 'x-berth-restart-unhealthy is false' };

export interface ConditionFacts {
  readonly pod: Pod;
  readonly progress: PodProgress;
  readonly phase: PodPhase;
  readonly sandboxReady: boolean;
  readonly initStatuses: readonly ContainerStatus[];
  readonly mainStatuses: readonly ContainerStatus[];
  readonly previous: readonly PodCondition[];
  readonly wallMs: number;
  /** Whether the pod and its containers have their allocated resources. */
  readonly isSized: boolean;
  readonly workerState: Pick<
    PodWorkerStateView,
    'files' | 'resizeFailure' | 'resizeRejection' | 'resumeFailure' | 'stops' | 'unenforced'
  >;
}

/**
 * The conditions that the node owns, with the kubelet's order and messages. Other components own the rest
 * (PodScheduled, Disconnected, readiness gates). A transition time changes only when the status does.
 */
export function podConditions(facts: ConditionFacts): readonly PodCondition[] {
  const containersReady = containersReadyVerdict(facts);
  const verdicts: readonly Verdict[] = [
    { type: 'PodReadyToStartContainers', status: facts.sandboxReady ? 'True' : 'False' },
    initializedVerdict(facts),
    readyVerdict(facts, containersReady),
    containersReady,
    ...resizeVerdicts(facts),
    ...restartVerdicts(facts),
    ...evictionVerdicts(facts),
    ...unmountVerdicts(facts),
    ...resumeVerdicts(facts),
    ...enforcementVerdicts(facts),
    ...databaseVerdicts(facts),
    ...unhealthyVerdicts(facts),
  ];
  const { generation } = facts.pod.metadata;
  const observed = generation === undefined ? {} : { observedGeneration: generation };
  return verdicts.map((verdict) => {
    const before = facts.previous.find(({ type }) => type === verdict.type);
    const since = before?.status === verdict.status ? before.lastTransitionTime : undefined;
    return { ...verdict, ...observed, lastTransitionTime: since ?? formatTime(facts.wallMs) };
  });
}

/** Present only while a resize is pending or in progress. */
function resizeVerdicts({ isSized, workerState, phase }: ConditionFacts): readonly Verdict[] {
  if (isFinalPhase(phase)) return [];
  const { resizeFailure, resizeRejection } = workerState;
  const error = resizeFailure === undefined ? {} : { reason: 'Error', message: resizeFailure.message };
  return [
    ...(resizeRejection === undefined
      ? []
      : [{ type: 'PodResizePending', status: 'True', ...resizeRejection } as const]),
    ...(isSized ? [] : [{ type: 'PodResizeInProgress', status: 'True', ...error } as const]),
  ];
}

function restartVerdicts({ previous, progress: { restarts } }: ConditionFacts): readonly Verdict[] {
  const type = 'AllContainersRestarting';
  const { cause, count } = restarts;
  if (cause === undefined)
    return count > 0 || previous.some((known) => known.type === type) ? [{ type, status: 'False' }] : [];
  const message = `container ${cause.identity.container} exited with code ${cause.state.exitCode}`;
  return [{ type, status: 'True', reason: 'RestartAllContainersStarted', message }];
}

/** Lets controllers distinguish an eviction from a failure of the pod itself. */
function evictionVerdicts({ pod: { status } }: ConditionFacts): readonly Verdict[] {
  if (status?.reason !== evicted && status?.reason !== terminated) return [];
  const message = status.message === undefined ? {} : { message: status.message };
  return [{ type: 'DisruptionTarget', status: 'True', reason: 'TerminationByKubelet', ...message }];
}

/** Stays true once set, because a finished pod never mounts its volumes again. */
function unmountVerdicts({ workerState, previous }: ConditionFacts): readonly Verdict[] {
  const type = volumesUnmountedCondition;
  const isUnmounted = workerState.files.kind === 'unmounted' || previous.some((known) => known.type === type);
  return isUnmounted ? [{ type, status: 'True' }] : [];
}

/** Turns false instead of disappearing, because a server of an earlier release keeps conditions that it does not know. */
function resumeVerdicts({ workerState: { resumeFailure }, previous }: ConditionFacts): readonly Verdict[] {
  const type = resumeFailedCondition;
  if (resumeFailure !== undefined) return [{ type, status: 'True', ...resumeFailure }];
  return previous.some((known) => known.type === type) ? [{ type, status: 'False' }] : [];
}

/** Undefined if the node enforces all requests and limits of the pod. */
export function unenforcedMessage(pod: Pod, unenforced: readonly CgroupFeature[] = []): string | undefined {
  const used = featuresUsedBy(pod, unenforced);
  return used.length === 0 ? undefined : missingControllersText(used);
}

/** Turns false instead of disappearing, because servers keep conditions that they do not know. */
function enforcementVerdicts({ pod, previous, workerState }: ConditionFacts): readonly Verdict[] {
  const type = 'berth.dev/LimitsNotEnforced';
  const message = unenforcedMessage(pod, workerState.unenforced);
  if (message !== undefined) return [{ type, status: 'True', reason: 'CgroupControllersMissing', message }];
  return previous.some((known) => known.type === type) ? [{ type, status: 'False' }] : [];
}

/** The first container that has been healthy, fails its check and is not being stopped. */
function unhealthyVerdicts({ pod, previous, progress: { due }, workerState }: ConditionFacts): readonly Verdict[] {
  const type = unhealthyCondition;
  const before = previous.find((known) => known.type === type);
  for (const { progress, spec } of isStackPod(pod) && !isBeingDeleted(pod) ? due : []) {
    if (progress.kind !== 'running' || spec.readinessProbe === undefined || progress.isRequested) continue;
    const { checkOutput, readiness, restartObstacle, startup, unhealthy } = progress.run;
    if (startup !== true || readiness === true || unhealthy !== undefined || workerState.stops.has(progress.member.id))
      continue;
    // A restarted agent keeps the condition until it has run the check itself.
    if (readiness === undefined) {
      if (before?.status === 'True') return [{ ...before, status: 'True' }];
      continue;
    }
    const obstacle = spec.livenessProbe === undefined ? restartsDisabled : restartObstacle;
    const consequence = obstacle === undefined ? '' : `; Berth does not restart it, because ${obstacle.message}`;
    const message = `the health check of ${spec.name} fails (${checkOutput})${consequence}`;
    return [{ type, status: 'True', reason: obstacle?.reason ?? restartPendingReason, message }];
  }
  return before === undefined ? [] : [{ type, status: 'False' }];
}

/** A finding outlasts its run, because the files are still those of a database. */
function databaseVerdicts({ previous, progress }: ConditionFacts): readonly Verdict[] {
  const found = progress.containers.flatMap(({ progress: own, spec: { name: container } }) =>
    own.kind === 'running' ? (own.run.databases ?? []).map((server) => ({ ...server, container })) : [],
  );
  const all = [...runningDatabases({ status: { conditions: previous } }), ...found].map(databaseCondition);
  return [...new Map(all.map((condition) => [condition.type, condition])).values()];
}

function initializedVerdict({ progress, initStatuses, phase }: ConditionFacts): Verdict {
  const type = 'Initialized';
  if (phase === 'Succeeded') return { type, status: 'True', reason: 'PodCompleted' };
  if (progress.initialized) return { type, status: 'True' };
  const incomplete = initStatuses.filter(({ ready, started }) => !ready && !started).map(({ name }) => name);
  return {
    type,
    status: 'False',
    reason: 'ContainersNotInitialized',
    message: `containers with incomplete status: [${incomplete.join(' ')}]`,
  };
}

function containersReadyVerdict({ phase, progress, initStatuses, mainStatuses }: ConditionFacts): Verdict {
  const type = 'ContainersReady';
  if (phase === 'Succeeded') return { type, status: 'False', reason: 'PodCompleted' };
  if (phase === 'Failed') return { type, status: 'False', reason: 'PodFailed' };
  const sidecars = new Set(progress.containers.filter(({ sidecar }) => sidecar).map(({ spec }) => spec.name));
  const counted = [...initStatuses.filter(({ name }) => sidecars.has(name)), ...mainStatuses];
  const unready = counted.filter(({ ready }) => !ready).map(({ name }) => name);
  if (unready.length === 0) return { type, status: 'True' };
  return {
    type,
    status: 'False',
    reason: 'ContainersNotReady',
    message: `containers with unready status: [${unready.join(' ')}]`,
  };
}

function readyVerdict({ pod }: ConditionFacts, containersReady: Verdict): Verdict {
  if (containersReady.status === 'False') return { ...containersReady, type: 'Ready' };
  const given = pod.status?.conditions ?? [];
  const closed = (pod.spec.readinessGates ?? []).flatMap(({ conditionType: gate }) => {
    const status = given.find(({ type }) => type === gate)?.status;
    if (status === undefined) return [`corresponding condition of pod readiness gate "${gate}" does not exist.`];
    return status === 'True' ? [] : [`the status of pod readiness gate "${gate}" is not "True", but ${status}`];
  });
  if (closed.length === 0) return { type: 'Ready', status: 'True' };
  return {
    type: 'Ready',
    status: 'False',
    reason: 'ReadinessGatesNotReady',
    message: closed.join(', '),
  };
}
