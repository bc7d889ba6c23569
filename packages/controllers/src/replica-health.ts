import { type ContainerStatus, type ObjectMeta, type Pod, type Stored, stopCauseText } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { memoryKillReason } from '@berth/api/health';
import { monitorSeconds } from '@berth/api/rollout';
import {
  hasPendingRestart,
  healthCheckCondition,
  kubernetesBackoffMs,
  pacedRestartCount,
  podCondition,
  startLimitReason,
  startupWindowMs,
} from '@berth/api/stack';
import { findCondition } from './conditions.ts';
import type { Now, View } from './controller.ts';
import { hasExitedBehindService } from './endpoints/service-pods.ts';
import { disconnection } from './pod-disconnection.ts';
import { availableInMs, isActive, readyCondition } from './pod-state.ts';

/** The kinds of replica failure that can fail a rollout. */
export type Signal =
  | 'ImagePull'
  | 'Configuration'
  | 'Crash'
  | 'LostReadiness'
  | 'NeverReady'
  | 'ProbeLatency'
  | 'RequestErrors'
  | 'HealthReport'
  | 'RequestLatency';

export interface ReplicaProblem {
  readonly signal: Signal;
  /** The details that the node reports, for example `web-1: ImagePullBackOff: …`. */
  readonly detail: string;
}

export type ReplicaHealth =
  | { readonly kind: 'healthy' }
  /** The replica says nothing about its revision: it is terminating, is not scheduled yet, or its node is lost. */
  | { readonly kind: 'ignored' }
  /** Unhealthy, but not yet for long enough to count as failing. */
  | { readonly kind: 'degraded'; readonly problem: ReplicaProblem; readonly remainingMs: number }
  | { readonly kind: 'failing'; readonly problem: ReplicaProblem };

export interface ReplicaLimits {
  /** A problem that lasts this long is considered permanent. */
  readonly monitorMs: number;
  /** The time that a replica has to become available. */
  readonly deadlineMs: number;
  readonly minReadySeconds: number;
  /** A container that has been stable since this time does not count as crashing, however often it restarted before. */
  readonly restartsSinceMs?: number;
}

/** Also applies to kinds without `progressDeadlineSeconds`. */
const deadlineSecondsDefault = 600;

interface Workload {
  readonly metadata: ObjectMeta;
  readonly spec: { readonly minReadySeconds?: number; readonly progressDeadlineSeconds?: number };
}

export function replicaLimits({ metadata, spec }: Workload): ReplicaLimits {
  const monitor = monitorSeconds(metadata) ?? 0;
  const minReadySeconds = Math.max(spec.minReadySeconds ?? 0, monitor);
  const deadline = spec.progressDeadlineSeconds ?? deadlineSecondsDefault;
  // Extend a deadline that would expire before a replica can become available.
  const deadlineMs = (minReadySeconds < deadline ? deadline : deadline + minReadySeconds) * 1_000;
  return { monitorMs: monitor * 1_000, deadlineMs, minReadySeconds };
}

const signalByReason: Readonly<Record<string, Signal>> = {
  ErrImagePull: 'ImagePull',
  ImagePullBackOff: 'ImagePull',
  InvalidImageName: 'ImagePull',
  ErrImageNeverPull: 'ImagePull',
  ImageInspectError: 'ImagePull',
  RegistryUnavailable: 'ImagePull',
  CreateContainerConfigError: 'Configuration',
  CreateContainerError: 'Configuration',
  RunContainerError: 'Configuration',
};

/** A single restart may be harmless, for example because something that the program needs was not ready yet. */
const restartsMax = 1;

/** Whether this pod shows a problem that can affect its rollout. */
export function looksUnhealthy(pod: Stored<Pod>): boolean {
  if (podCondition(pod, healthCheckCondition)?.reason === startLimitReason) return true;
  return statusesOf(pod.status).some(
    (each) =>
      pacedRestartCount(pod, each) > restartsMax || signalByReason[each.state?.waiting?.reason ?? ''] !== undefined,
  );
}

export function replicaHealth(pod: Stored<Pod>, limits: ReplicaLimits, view: View, now: Now): ReplicaHealth {
  const { name } = pod.metadata;
  const { status } = pod;
  const isDisrupted = findCondition(status?.conditions, 'DisruptionTarget')?.status === 'True';
  const startedMs = parseTime(status?.startTime ?? '');
  if (isDisrupted || disconnection(pod) !== undefined) return { kind: 'ignored' };
  // A deleted pod also fails if the signal has ended its program.
  if (status?.phase === 'Failed' && (pod.metadata.deletionTimestamp === undefined || status.reason !== undefined))
    return failing('Crash', `${name}: ${status.reason ?? status.message ?? 'the pod failed'}`);
  if (!isActive(pod) || startedMs === undefined) return { kind: 'ignored' };
  if (hasExitedBehindService(pod, view))
    return failing('Crash', `${name}: it has exited with code 0, but a Service sends requests to it`);
  const seenMs = watchedMs(pod, view, now);
  const ageMs = Math.min(now.wallMs - startedMs, seenMs);
  const statuses = statusesOf(status);
  const held = statuses.find(({ state }) => signalByReason[state?.waiting?.reason ?? ''] !== undefined);
  if (held !== undefined) {
    const { message = '', reason = '' } = held.state?.waiting ?? {};
    const signal = signalByReason[reason] ?? 'Configuration';
    return failingAfter(limits.monitorMs - ageMs, signal, `${name}: ${[reason, message].filter(Boolean).join(': ')}`);
  }
  const crashed = statuses.find(
    (each) =>
      pacedRestartCount(pod, each) > restartsMax &&
      !isSettledBefore(each, limits.restartsSinceMs ?? 0) &&
      !wasKilledBefore(each, now.wallMs - seenMs),
  );
  if (crashed !== undefined) return failing('Crash', `${name}: ${restartSummary(crashed)}`);
  if (availableInMs(pod, limits.minReadySeconds, now) === 0) return { kind: 'healthy' };
  const unchecked = failedCheck(pod, seenMs, now);
  if (unchecked !== undefined) return unchecked;
  const ready = readyCondition(pod);
  const changedMs = parseTime(ready?.lastTransitionTime ?? '') ?? startedMs;
  // The pod became ready in time and only has to stay ready.
  if (ready?.status === 'True' && changedMs - startedMs < limits.deadlineMs) return { kind: 'healthy' };
  // The condition is as old as the pod until the pod is first ready. Timestamps have a resolution of one second.
  if (ready?.status === 'False' && changedMs - startedMs > 1_000) {
    // A pod that was ready before gets the shorter timeout, unless its containers have restarted.
    const hasRestarted = hasPendingRestart(pod) || statuses.some((each) => !isSettledBefore(each, changedMs));
    const timeoutMs = hasRestarted ? limits.deadlineMs : limits.monitorMs;
    const detail = `${name}: the pod was ready but is no longer ready`;
    return failingAfter(timeoutMs - Math.min(now.wallMs - changedMs, seenMs), 'LostReadiness', detail);
  }
  return failingAfter(
    limits.deadlineMs - ageMs,
    'NeverReady',
    `${name}: ${ready?.message ?? 'the pod does not stay ready'}`,
  );
}

/**
 * After a start of its node or of the whole cluster, replicas recover in any order, and the old ones may be first. So a
 * replica that had lasted for its monitoring period before has the whole deadline again, whatever its problem is.
 */
export function recoveringHealth(pod: Stored<Pod>, limits: ReplicaLimits, view: View, now: Now): ReplicaHealth {
  // A leader may not have begun to observe a node without a session.
  const seenMs = Math.max(0, watchedMs(pod, view, now));
  // The start time comes from the node, whose clock may be behind.
  const times = [pod.status?.startTime ?? '', pod.metadata.creationTimestamp];
  const unseenMs = now.wallMs - seenMs - Math.max(...times.map((time) => parseTime(time) ?? now.wallMs));
  if (unseenMs <= limits.monitorMs) return replicaHealth(pod, limits, view, now);
  const remainingMs = limits.deadlineMs - seenMs;
  const health = replicaHealth(pod, { ...limits, restartsSinceMs: now.wallMs + remainingMs }, view, now);
  return health.kind === 'failing' ? failingAfter(remainingMs, health.problem.signal, health.problem.detail) : health;
}

/**
 * A container that behaves as in Docker is not killed by its startup probe. It counts as failing when Kubernetes would
 * have restarted it twice, or when a deploy gives up if that is earlier.
 */
function failedCheck(pod: Stored<Pod>, seenMs: number, now: Now): ReplicaHealth | undefined {
  const { lastTransitionTime = '', message, reason, status } = podCondition(pod, healthCheckCondition) ?? {};
  if (status !== 'False') return undefined;
  const unhealthyMs = Math.min(seenMs, now.wallMs - (parseTime(lastTransitionTime) ?? now.wallMs));
  const limitMs = Math.max(...pod.spec.containers.map(startupWindowMs)) + kubernetesBackoffMs;
  const remainingMs = reason === startLimitReason ? 0 : limitMs - unhealthyMs;
  return failingAfter(remainingMs, 'NeverReady', `${pod.metadata.name}: ${message}`);
}

/**
 * The time for which the pod has been observed. Time in which its node was lost or the cluster was down does not count.
 */
export function watchedMs({ spec }: Stored<Pod>, view: View, now: Now): number {
  const session = view.nodeSession(spec.nodeName ?? '');
  if (session?.connected === false) return 0;
  return now.monotonicMs - (session?.sinceMonotonicMs ?? now.observingSinceMonotonicMs);
}

/** The container has been running since before that time, or had completed by then. */
function isSettledBefore({ state }: ContainerStatus, timeMs: number): boolean {
  const since = state?.terminated?.exitCode === 0 ? state.terminated.finishedAt : state?.running?.startedAt;
  return (parseTime(since ?? '') ?? timeMs) < timeMs;
}

/** Its last run ended as it does when a node loses power, before the node's present session began. */
function wasKilledBefore({ lastState, state }: ContainerStatus, timeMs: number): boolean {
  const { exitCode = 0, finishedAt = '', reason } = state?.terminated ?? lastState?.terminated ?? {};
  return [137, 255].includes(exitCode) && reason !== memoryKillReason && (parseTime(finishedAt) ?? timeMs) < timeMs;
}

function statusesOf(status: Pod['status']): readonly ContainerStatus[] {
  const statuses = status?.containerStatuses ?? [];
  return status?.initContainerStatuses?.concat(statuses) ?? statuses;
}

function restartSummary({ lastState, name, restartCount }: ContainerStatus): string {
  const ended = lastState?.terminated;
  const cause = stopCauseText(name, ended);
  const how = cause ? `: ${cause}` : ended === undefined ? '' : `, last exit code ${ended.exitCode}`;
  return `container ${name} has restarted ${restartCount} times${how}`;
}

function failing(signal: Signal, detail: string): ReplicaHealth {
  return { kind: 'failing', problem: { signal, detail } };
}

function failingAfter(remainingMs: number, signal: Signal, detail: string): ReplicaHealth {
  if (remainingMs <= 0) return failing(signal, detail);
  return { kind: 'degraded', problem: { signal, detail }, remainingMs };
}
