import type { LifecycleHandler, StopCause } from '@berth/api';
import type { ObservedContainer } from '../pod-model/observed-container.ts';
import type { PodWorkerStateView, StopProgress } from '../pod-model/pod-worker-state-view.ts';
import type { PlanDraft } from './pod-action.ts';

/**
 * As in Kubernetes, a container gets at least this long, even if a hook or other containers used up the grace period.
 */
export const graceMsMin = 2000;
/** SIGKILL is repeated, because an engine restart can lose a signal. */
const repeatKillMs = 5000;

export interface StopRequest {
  readonly name: string;
  /** The time from the start of the stop until SIGKILL. 0 kills at once, without the hook. */
  readonly graceMs: number;
  readonly reason: string;
  /** Undefined if a user or a controller has asked for the stop. */
  readonly cause: StopCause | undefined;
  readonly preStop: LifecycleHandler | undefined;
  readonly stopSignal: string | undefined;
}

/** Plans the next step of stopping a container: preStop hook, stop signal, then SIGKILL. */
export function planStop(
  draft: PlanDraft,
  workerState: PodWorkerStateView,
  nowMs: number,
  container: ObservedContainer,
  request: StopRequest,
): void {
  const containerId = container.id;
  const stop = workerState.stops.get(containerId);
  if (stop === undefined) {
    const { cause, name, graceMs, reason } = request;
    const preStop = graceMs === 0 ? undefined : request.preStop;
    draft.add({ kind: 'begin-stop', containerId, name, graceMs, reason, preStop, ...(cause && { cause }) });
    return;
  }
  const endMs = deadlineOf(stop, request.graceMs);
  if (nowMs >= endMs) {
    const killedAtMs = stop.killedAtMs ?? Number.NEGATIVE_INFINITY;
    if (nowMs >= killedAtMs + repeatKillMs) draft.add({ kind: 'signal', containerId, signal: 'SIGKILL', final: true });
    draft.wakeAt((Number.isFinite(killedAtMs) ? killedAtMs : nowMs) + repeatKillMs);
    return;
  }
  draft.wakeAt(endMs);
  if (stop.signalledAtMs === undefined && stop.hook.kind === 'ended') {
    const signal = request.stopSignal ?? container.stopSignal;
    draft.add({ kind: 'signal', containerId, signal, final: false });
  }
}

/** A second deletion with a shorter grace period shortens the deadline, counted from the same start. */
function deadlineOf(stop: StopProgress, graceMs: number): number {
  const endMs = stop.sinceMs + Math.min(stop.graceMs, graceMs);
  if (graceMs === 0) return endMs;
  if (stop.hook.kind === 'running') return endMs + graceMsMin;
  return stop.hook.atMs > stop.sinceMs ? Math.max(endMs, stop.hook.atMs + graceMsMin) : endMs;
}
