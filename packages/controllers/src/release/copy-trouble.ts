import type { ContainerStatus, ObjectMeta, Pod, Stored } from '@berth/api';
import { monitorSeconds, parseTime } from '@berth/api';
import { findCondition } from '../conditions.ts';
import type { Now, View } from '../controller.ts';
import { disconnection } from '../pod-disconnection.ts';
import { availableInMs, isActive, readyCondition } from '../pod-state.ts';

/** What is wrong with a copy, by which a release can be told to be bad. */
export type Signal = 'ImagePull' | 'Configuration' | 'Crash' | 'LostReadiness' | 'NeverReady' | 'ProbeLatency';

export interface Trouble {
  readonly signal: Signal;
  /** What its node says, e.g. `web-1: ImagePullBackOff: …`. */
  readonly detail: string;
}

export type CopyState =
  | { readonly kind: 'fine' }
  /** It says nothing about its release: it ends, has no node yet, or its node is lost. */
  | { readonly kind: 'aside' }
  /** Not in order, but not for long enough. */
  | { readonly kind: 'doubtful'; readonly trouble: Trouble; readonly remainingMs: number }
  | { readonly kind: 'troubled'; readonly trouble: Trouble };

export interface CopyLimits {
  /** What is wrong for so long does not mend itself. */
  readonly monitorMs: number;
  /** A copy has so long to become available. */
  readonly deadlineMs: number;
  readonly minReadySeconds: number;
  /** Containers that have been left in peace since this time are not held to have crashed, however often they ended before. */
  readonly endsSinceMs?: number;
}

/** Also that of the kinds that have no `progressDeadlineSeconds`. */
const deadlineSecondsDefault = 600;

interface Workload {
  readonly metadata: ObjectMeta;
  readonly spec: { readonly minReadySeconds?: number; readonly progressDeadlineSeconds?: number };
}

export function copyLimits({ metadata, spec }: Workload): CopyLimits {
  const monitor = monitorSeconds(metadata) ?? 0;
  const minReadySeconds = Math.max(spec.minReadySeconds ?? 0, monitor);
  const deadline = spec.progressDeadlineSeconds ?? deadlineSecondsDefault;
  // No copy could keep a deadline that ends before it has proven itself.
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

/** One end may be chance, e.g. since something was not there yet that the program needs. */
const endsMax = 1;

/** Whether a change of this pod may say something about its release. */
export function looksTroubled({ status }: Stored<Pod>): boolean {
  return statusesOf(status).some(
    ({ restartCount, state }) => restartCount > endsMax || signalByReason[state?.waiting?.reason ?? ''] !== undefined,
  );
}

export function copyState(pod: Stored<Pod>, limits: CopyLimits, view: View, now: Now): CopyState {
  const { name } = pod.metadata;
  const { status } = pod;
  const isDisrupted = findCondition(status?.conditions, 'DisruptionTarget')?.status === 'True';
  const startedMs = parseTime(status?.startTime ?? '');
  if (isDisrupted || disconnection(pod) !== undefined) return { kind: 'aside' };
  if (status?.phase === 'Failed')
    return troubled('Crash', `${name}: ${status.reason ?? status.message ?? 'it has failed'}`);
  if (!isActive(pod) || startedMs === undefined) return { kind: 'aside' };
  const ageMs = now.wallMs - startedMs;
  const seenMs = watchedMs(pod, view, now);
  const statuses = statusesOf(status);
  const held = statuses.find(({ state }) => signalByReason[state?.waiting?.reason ?? ''] !== undefined);
  if (held !== undefined) {
    const { message = '', reason = '' } = held.state?.waiting ?? {};
    const signal = signalByReason[reason] ?? 'Configuration';
    return after(limits.monitorMs - ageMs, signal, `${name}: ${[reason, message].filter(Boolean).join(': ')}`);
  }
  const crashed = statuses.find(
    (each) => each.restartCount > endsMax && !isSettledBefore(each, limits.endsSinceMs ?? 0),
  );
  if (crashed !== undefined) return troubled('Crash', `${name}: ${lastEnd(crashed)}`);
  if (availableInMs(pod, limits.minReadySeconds, now) === 0) return { kind: 'fine' };
  const ready = readyCondition(pod);
  const changedMs = parseTime(ready?.lastTransitionTime ?? '') ?? startedMs;
  // It became ready in time, and only has to stay so.
  if (ready?.status === 'True' && changedMs - startedMs < limits.deadlineMs) return { kind: 'fine' };
  // The condition is as old as the pod until that is ready for the first time; times have whole seconds.
  if (ready?.status === 'False' && changedMs - startedMs > 1_000) {
    // Whoever was ready once needs less patience, unless it has to start all over.
    const startsAnew = statuses.some((each) => !isSettledBefore(each, changedMs));
    const patienceMs = startsAnew ? limits.deadlineMs : limits.monitorMs;
    const detail = `${name}: it was ready, and is not any more`;
    return after(patienceMs - Math.min(now.wallMs - changedMs, seenMs), 'LostReadiness', detail);
  }
  return after(
    limits.deadlineMs - Math.min(ageMs, seenMs),
    'NeverReady',
    `${name}: ${ready?.message ?? 'it does not stay ready'}`,
  );
}

/** The time in which its node was lost, or the cluster off, is not held against a copy. */
function watchedMs({ spec }: Stored<Pod>, view: View, now: Now): number {
  const session = view.nodeSession(spec.nodeName ?? '');
  if (session?.connected === false) return 0;
  return now.monotonicMs - (session?.sinceMonotonicMs ?? now.hearingSinceMonotonicMs);
}

/** It has been running since before that time, or had done its work by then. */
function isSettledBefore({ state }: ContainerStatus, timeMs: number): boolean {
  const since = state?.terminated?.exitCode === 0 ? state.terminated.finishedAt : state?.running?.startedAt;
  return (parseTime(since ?? '') ?? timeMs) < timeMs;
}

function statusesOf(status: Pod['status']): readonly ContainerStatus[] {
  return [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
}

function lastEnd({ lastState, name, restartCount }: ContainerStatus): string {
  const ended = lastState?.terminated;
  const how = ended === undefined ? '' : `, last with exit code ${ended.exitCode}`;
  return `container ${name} has ended ${restartCount} times${how}`;
}

function troubled(signal: Signal, detail: string): CopyState {
  return { kind: 'troubled', trouble: { signal, detail } };
}

function after(remainingMs: number, signal: Signal, detail: string): CopyState {
  if (remainingMs <= 0) return troubled(signal, detail);
  return { kind: 'doubtful', trouble: { signal, detail }, remainingMs };
}
