import { formatTime, type Pod, type PodStatus } from '@berth/api';
import { unhealthyCondition } from '@berth/api/stack';
import type { PodPorts } from '../pod-model/pod-ports.ts';
import { outlastsShutdown, terminated } from '../pod-plan/teardown-plan.ts';

/** How a pod is stopped for the shutdown of its host: with its own grace period, or at once. */
export type ShutdownStep = 'stop' | 'kill';

export const shutdownMessage = 'Pod was terminated in response to imminent node shutdown.';

/** Why a pod is not ready while it is stopped without a final phase. */
interface StopCause {
  readonly reason: string;
  readonly message: string;
}

export const holdCause: StopCause = {
  reason: 'StorageConversion',
  message: "Pod is stopped while the node's volumes move to another file system.",
};

export function isDaemonPod({ metadata }: Pod): boolean {
  return metadata.ownerReferences?.some(({ controller, kind }) => controller && kind === 'DaemonSet') === true;
}

/** Other pods keep their phase, so that they start again when the host is back. */
export function failsOnShutdown(pod: Pod, { previous }: Pick<PodPorts, 'previous'>): boolean {
  if (outlastsShutdown(pod) || previous?.startsAfterBoot(pod) === true) return false;
  return pod.metadata.ownerReferences?.some(({ controller }) => controller) === true && !isDaemonPod(pod);
}

/** The pod as the planner must see it to stop its containers. */
export function podInShutdown(pod: Pod, step: ShutdownStep, message: string = shutdownMessage): Pod {
  const failed = { ...pod, status: { ...pod.status, phase: 'Failed', reason: terminated, message } };
  if (step === 'stop') return failed;
  const metadata = { ...pod.metadata, deletionGracePeriodSeconds: 0 };
  return { ...failed, metadata, spec: { ...pod.spec, terminationGracePeriodSeconds: 0 } };
}

/** The last status, but not ready. A final phase would let a controller replace a pod that still runs. */
export function stoppingStatus(
  last: PodStatus,
  wallMs: number,
  cause: StopCause = { reason: 'NodeShutdown', message: shutdownMessage },
): PodStatus {
  const conditions = (last.conditions ?? []).map((condition) =>
    condition.status === 'True' && ['Ready', 'ContainersReady', unhealthyCondition].includes(condition.type)
      ? {
          ...condition,
          status: 'False',
          ...cause,
          lastTransitionTime: formatTime(wallMs),
        }
      : condition,
  );
  return { phase: 'Pending', ...last, conditions };
}
