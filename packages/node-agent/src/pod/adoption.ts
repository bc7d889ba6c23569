import { type ContainerStatus, formatTime, type Pod } from '@berth/api';
import { isMember, type ObservedContainer } from '../pod-model/observed-container.ts';
import { engineId } from '../status/container-status.ts';
import type { PodWorkerState } from './pod-worker-state.ts';

/**
 * Adopts a running pod after an agent restart. Its postStart hooks count as done, and restart counts continue from the
 * status. Probes keep their last reported results, so that a ready pod stays in its services.
 */
export function adoptPod(pod: Pod, containers: readonly ObservedContainer[], workerState: PodWorkerState): void {
  const statuses = [...(pod.status?.initContainerStatuses ?? []), ...(pod.status?.containerStatuses ?? [])];
  for (const status of statuses) {
    if (status.containerID !== undefined) workerState.sawAttempt(status.name, status.restartCount);
  }
  for (const container of containers.filter(isMember)) {
    workerState.sawAttempt(container.identity.container, container.identity.attempt);
    if (container.state.kind !== 'running') continue;
    const reported = statuses.find(({ containerID }) => containerID === engineId(container.id));
    const { container: name, attempt } = container.identity;
    workerState.changeContainer(name, { image: { kind: 'present', attempt } });
    const { startedAtMs } = container.state;
    const knownStart = (reported?.state?.running ?? reported?.state?.terminated)?.startedAt;
    // It was restarted externally while no agent was running, so the reported state is stale.
    if (reported !== undefined && knownStart !== undefined && knownStart !== formatTime(startedAtMs)) {
      workerState.startedAgain(container.id, startedAtMs);
      workerState.sawAttempt(name, reported.restartCount + 1);
    } else workerState.changeRun(container.id, { postStart: 'done', ...reportedProbes(reported) });
  }
}

function reportedProbes(status: ContainerStatus | undefined): { startup?: boolean; readiness?: boolean } {
  if (status === undefined) return {};
  return { ...(status.started === true ? { startup: true } : {}), ...(status.ready ? { readiness: true } : {}) };
}
