import { type Pod, podClaims, resources, type Stored, waitsForWorkloads } from '@berth/api';
import {
  podCondition,
  readySinceMs,
  repeatedCrashesCondition,
  type StackMove,
  stackLabel,
  worksAgain,
} from '@berth/api/stack';
import type { Now, View, Write } from '../controller.ts';
import { dependenciesReady } from '../order/pod-dependency.ts';
import { workloadOf } from '../order/pod-workload.ts';
import { isDeleting } from '../ownership.ts';
import { isActive, isFinished, isReady } from '../pod-state.ts';
import { isConnected, isReady as isNodeReady } from '../volume-copy/claimed-volume.ts';
import { podDeletion } from '../volume-copy/pod-stopping.ts';

const { deployments, pods, statefulSets } = resources;

function podsOf({ metadata: { namespace = '' }, spec }: StackMove, view: View): readonly Stored<Pod>[] {
  return view.of(pods).labelled(namespace, { [stackLabel]: spec.stack });
}

/** The services without a working replica. One replica suffices, because the others may not fit without the lost node. */
export function unreadyServices(move: StackMove, view: View, now: Now): readonly string[] {
  const { namespace = '' } = move.metadata;
  const labels = { [stackLabel]: move.spec.stack };
  const works = (pod: Stored<Pod>): boolean =>
    isReady(pod) && worksAgain([pod], { sinceMs: readySinceMs(pod), steadyMs: 0, nowMs: now.wallMs });
  const serving = podsOf(move, view)
    .filter((pod) => !isDeleting(pod) && (works(pod) || pod.status?.phase === 'Succeeded'))
    .filter(({ spec }) => isNodeReady(spec.nodeName ?? '', view))
    .map((pod) => workloadOf(pod, view)?.name);
  return [...view.of(deployments).labelled(namespace, labels), ...view.of(statefulSets).labelled(namespace, labels)]
    .filter(({ metadata, spec }) => spec.replicas !== 0 && !serving.includes(metadata.name))
    .map(({ metadata }) => metadata.name + causeOf(metadata.name, move, view));
}

/** A migration that a cancelled release has stopped would otherwise hold the service without a word. */
function causeOf(service: string, move: StackMove, view: View): string {
  const gated = podsOf(move, view).find((pod) => waitsForWorkloads(pod) && workloadOf(pod, view)?.name === service);
  const message = gated && podCondition(gated, dependenciesReady)?.message;
  return message === undefined ? '' : ` (${message})`;
}

/**
 * Replaces the replicas that have failed while their data was away. A new pod has no restart delay, and waits for its
 * dependencies. A replica with data of its own is replaced only if it crashes, because it may be recovering that data.
 */
export function restartWrites(move: StackMove, view: View): readonly Write[] {
  const hasFailed = (pod: Stored<Pod>): boolean =>
    (!isReady(pod) && podClaims(pod).length === 0) || podCondition(pod, repeatedCrashesCondition)?.status === 'True';
  return podsOf(move, view)
    .filter((pod) => isActive(pod) && pod.status?.phase === 'Running' && isNodeReady(pod.spec.nodeName ?? '', view))
    .filter((pod) => (workloadOf(pod, view)?.kind ?? 'Job') !== 'Job' && hasFailed(pod))
    .map((pod) => podDeletion(pod, 'StackMove', "The pod has failed while its stack's data was unavailable"));
}

/**
 * Removes the pods that the lost node cannot remove, because Jobs and updates that stop the old replica first wait for
 * them. The user has confirmed that the node is off. Only the failover of a volume removes the pods that use it.
 */
export function lostPodWrites(move: StackMove, view: View): readonly Write[] {
  const { node = '' } = move.status ?? {};
  if (move.spec.mode !== 'Failover' || isNodeReady(node, view) || isConnected(node, view)) return [];
  return podsOf(move, view)
    .filter((pod) => pod.spec.nodeName === node && !isFinished(pod) && podClaims(pod).length === 0)
    .filter((pod) => pod.metadata.deletionGracePeriodSeconds !== 0 && workloadOf(pod, view)?.kind !== 'DaemonSet')
    .map((pod) => ({
      ...podDeletion(pod, 'StackMove', `The stack fails over from node ${node}`),
      gracePeriodSeconds: 0,
    }));
}
