import type { ContainerStatus } from '@berth/api';
import type { PodProgress } from '../pod-plan/pod-progress.ts';

/** Kubernetes' five phases without `Unknown`, which no node reports of itself. */
export type PodPhase = 'Pending' | 'Running' | 'Succeeded' | 'Failed';

/**
 * `ended` means that the pod is being deleted and no container runs. `idle` means that none is being started either.
 */
export function podPhase(
  progress: PodProgress,
  statuses: readonly ContainerStatus[],
  { ended, idle }: { readonly ended: boolean; readonly idle: boolean },
): PodPhase {
  if (progress.outcome.kind === 'succeeded') return 'Succeeded';
  if (progress.outcome.kind === 'failed') return 'Failed';
  if (ended && (idle || statuses.every(({ state }) => state?.terminated !== undefined))) {
    return statuses.every(({ state }) => state?.terminated?.exitCode === 0) ? 'Succeeded' : 'Failed';
  }
  if (!progress.initialized && progress.restarts.count === 0) return 'Pending';
  // Waiting for the first time keeps a pod Pending; waiting for a restart does not.
  const fresh = statuses.some(
    ({ state, lastState }) => state?.waiting !== undefined && lastState?.terminated === undefined,
  );
  return fresh ? 'Pending' : 'Running';
}
