import { formatAge } from '../../text/age.ts';
import type { ContainerStatus } from './container-status.ts';
import type { Pod } from './pod.ts';
import { isFinalPhase } from './pod-phase.ts';

/** The summary of a pod that `kubectl get pods` prints. */
export interface PodSummary {
  readonly status: string;
  readonly ready: number;
  /** The number of regular containers and sidecars. */
  readonly total: number;
  readonly restarts: number;
  /** When the last restart began, as RFC 3339. */
  readonly lastRestart: string | undefined;
}

export function podSummary(pod: Pod): PodSummary {
  const { initContainerStatuses = [], containerStatuses = [] } = pod.status ?? {};
  const sidecars = new Set((pod.spec.initContainers ?? []).filter(isSidecar).map(({ name }) => name));
  const runningSidecars = initContainerStatuses.filter(({ name }) => sidecars.has(name));
  const initialization = initializationOf(pod, sidecars);
  const isInitialized = initialization === undefined || hasCondition(pod, 'Initialized');
  // Once the pod is initialized, restarts of completed init containers no longer count.
  const counted = isInitialized ? [...runningSidecars, ...containerStatuses] : initContainerStatuses;
  const longRunning = isInitialized ? counted : runningSidecars;
  return {
    status: overriding(pod) ?? (isInitialized ? runningText(pod, initialization) : initialization),
    ready: longRunning.filter(isReady).length,
    total: pod.spec.containers.length + sidecars.size,
    restarts: counted.reduce((sum, container) => sum + container.restartCount, 0),
    lastRestart: lastRestart(counted),
  };
}

/** `3 (5m ago)`. */
export function restartsText({ restarts, lastRestart: time }: PodSummary, nowMs: number): string {
  return restarts === 0 || time === undefined ? String(restarts) : `${restarts} (${formatAge(time, nowMs)} ago)`;
}

function isSidecar({ restartPolicy }: { readonly restartPolicy?: string }): boolean {
  return restartPolicy === 'Always';
}

/** A status that takes precedence over the container states. */
function overriding({ metadata, status }: Pod): string | undefined {
  const isTerminal = isFinalPhase(status?.phase);
  // The container states on a lost node are unknown.
  if (status?.reason === 'NodeLost' && !isTerminal) return 'Unknown';
  return metadata.deletionTimestamp !== undefined && !isTerminal ? 'Terminating' : undefined;
}

function phaseText({ status }: Pod): string {
  const gated = status?.conditions?.some(({ type, reason }) => type === 'PodScheduled' && reason === 'SchedulingGated');
  return gated === true ? 'SchedulingGated' : (status?.reason ?? status?.phase ?? '');
}

/** The progress of the init containers; undefined once all have finished, or if there are none. */
function initializationOf({ spec, status }: Pod, sidecars: ReadonlySet<string>): string | undefined {
  const containers = status?.initContainerStatuses ?? [];
  const at = containers.findIndex(
    ({ name, state, started }) => state?.terminated?.exitCode !== 0 && !(sidecars.has(name) && started === true),
  );
  const current = containers[at]?.state;
  if (current === undefined) return undefined;
  if (current.terminated !== undefined) return `Init:${terminationText(current.terminated)}`;
  const waiting = current.waiting?.reason;
  if (waiting !== undefined && waiting !== 'PodInitializing') return `Init:${waiting}`;
  return `Init:${at}/${spec.initContainers?.length ?? 0}`;
}

function runningText(pod: Pod, initialization: string | undefined): string {
  const containers = pod.status?.containerStatuses ?? [];
  // The first container that has a reason determines the status.
  const containerReason = containers.map(containerText).find((text) => text !== undefined);
  const text = containerReason ?? initialization ?? phaseText(pod);
  if (text !== 'Completed') return text;
  const isRunning = containers.some(isReady);
  if (isRunning && hasCondition(pod, 'Ready')) return 'Running';
  const failed = containers.find(({ state }) => state?.terminated?.exitCode);
  return (failed && containerText(failed)) ?? (isRunning ? 'NotReady' : text);
}

function containerText({ state }: ContainerStatus): string | undefined {
  if (state?.waiting?.reason !== undefined && state.waiting.reason !== '') return state.waiting.reason;
  return state?.terminated === undefined ? undefined : terminationText(state.terminated);
}

interface Termination {
  readonly reason?: string;
  readonly signal?: number;
  readonly exitCode: number;
}

function terminationText({ reason, signal, exitCode }: Termination): string {
  if (reason !== undefined && reason !== '') return reason;
  return signal === undefined ? `ExitCode:${exitCode}` : `Signal:${signal}`;
}

function isReady({ ready, state }: ContainerStatus): boolean {
  return ready && state?.running !== undefined;
}

function hasCondition({ status }: Pod, wanted: string): boolean {
  return status?.conditions?.some(({ type, status: value }) => type === wanted && value === 'True') === true;
}

function lastRestart(containers: readonly ContainerStatus[]): string | undefined {
  const ends = containers.map(({ lastState }) => lastState?.terminated?.finishedAt).filter((end) => end !== undefined);
  return ends.sort().at(-1);
}
