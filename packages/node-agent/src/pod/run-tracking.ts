import { isMember, type ObservedContainer, type ObservedMember } from '../pod-model/observed-container.ts';
import { lastRunOf } from '../pod-model/restart-record.ts';
import type { PodWorkerState } from './pod-worker-state.ts';

/**
 * Records the container runs that the engine reports. A changed start time means a restart of the same container, which is counted.
 * Exits are dated on the monotonic clock. The engine's timestamp is used only once, to compute how long ago an exit
 * happened. If the wall clock was set back, the exit counts as just now, never as in the future.
 */
export function recordRuns(
  containers: readonly ObservedContainer[],
  workerState: PodWorkerState,
  { nowMs, wallMs }: { readonly nowMs: number; readonly wallMs: number },
): void {
  for (const container of containers) {
    const { id, state } = container;
    if (state.kind === 'created') continue;
    const known = workerState.run(id).startedAtMs;
    if (state.startedAtMs !== undefined && known !== state.startedAtMs) {
      if (known === undefined) workerState.changeRun(id, { startedAtMs: state.startedAtMs });
      else {
        workerState.startedAgain(id, state.startedAtMs);
        if (isNewestRun(container, containers)) countRestart(workerState, container.identity.container);
      }
    }
    if (isMember(container)) workerState.sawAttempt(container.identity.container, lastRunOf(container).count);
    if (state.kind !== 'exited' || workerState.run(id).endedAtMs !== undefined) continue;
    workerState.changeRun(id, { endedAtMs: nowMs - Math.max(0, wallMs - state.finishedAtMs) });
  }
}

function isNewestRun(container: ObservedContainer, all: readonly ObservedContainer[]): container is ObservedMember {
  if (!isMember(container)) return false;
  const { container: name, attempt } = container.identity;
  return !all.some((other) => isMember(other) && other.identity.container === name && other.identity.attempt > attempt);
}

/** Consumes an attempt number, although no container carries it. */
function countRestart(workerState: PodWorkerState, name: string): void {
  workerState.sawAttempt(name, workerState.container(name).attempt + 1);
}
