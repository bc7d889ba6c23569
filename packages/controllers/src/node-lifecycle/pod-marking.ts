import { formatTime, type Node, type Pod, type PodCondition, type PodStatus, resources, type Stored } from '@berth/api';
import { withCondition, withoutCondition } from '../conditions.ts';
import type { Now, View, Write } from '../controller.ts';
import { disconnectedCondition, disconnection, nodeLostReason, outageDelayMs } from '../pod-disconnection.ts';
import { isFinished, readyCondition } from '../pod-state.ts';
import type { NodeLossSettings } from '../settings.ts';

/** After an outage of all nodes, the others have so long after the first one to reconnect. */
const outageRecoveryMs = 30_000;

/**
 * How long to wait before marking the pods of a lost node. If all nodes are unreachable at once, the control plane is
 * the likely cause and the pods are still serving. `lostSinceMs` is on the monotonic clock.
 */
export function markingDelayMs(
  nodeName: string,
  lostSinceMs: number,
  view: View,
  now: Now,
  settings: NodeLossSettings,
): number {
  // If the unreported session still exists, its server sets the node to Ready again within this time.
  const isUnreported = view.nodeSession(nodeName)?.isUnreported === true;
  const unreportedMs = isUnreported ? lostSinceMs + settings.nodeLossAfterMs - now.monotonicMs : 0;
  // The loss of the only node says nothing about the control plane.
  const isCommonOutage =
    lostSinceMs <= (view.agentsConnectedSinceMs() ?? Number.POSITIVE_INFINITY) &&
    view.of(resources.nodes).list().length > 1;
  return Math.max(0, unreportedMs, isCommonOutage ? outageDelayMs(view, now, outageRecoveryMs) : 0);
}

/** Marks every unfinished pod of a lost node as disconnected, meaning that its state is unknown. */
export function markDisconnected(node: Stored<Node>, pods: readonly Stored<Pod>[], now: Now): readonly Write[] {
  return pods
    .filter((pod) => !isFinished(pod) && (disconnection(pod) === undefined || isReported(pod)))
    .flatMap((pod): readonly Write[] => [
      statusWrite(pod, disconnectedStatus(node, pod, now)),
      {
        kind: 'event',
        about: pod,
        type: 'Warning',
        reason: 'NodeNotReady',
        message: `Node ${node.metadata.name} is not ready`,
      },
    ]);
}

/**
 * Removes the mark from the pods of a reconnected node, but only after the agent has reported their status. Until then
 * they would look unready, and a ReplicaSet with running replacements would delete them.
 */
export function unmarkReported(pods: readonly Stored<Pod>[]): readonly Write[] {
  return pods
    .filter((pod) => disconnection(pod) !== undefined && isReported(pod))
    .map((pod) => statusWrite(pod, reconnectedStatus(pod)));
}

/** Whether the agent has reported the pod's status since it was marked. */
function isReported(pod: Stored<Pod>): boolean {
  return readyCondition(pod)?.reason !== nodeLostReason;
}

function disconnectedStatus(node: Stored<Node>, pod: Stored<Pod>, now: Now): PodStatus {
  const message = `node ${node.metadata.name} is unreachable; its containers may still be running`;
  const because = { reason: nodeLostReason, message, lastTransitionTime: formatTime(now.wallMs) };
  const notReady = withCondition<PodCondition>(pod.status?.conditions, { type: 'Ready', status: 'False', ...because });
  return {
    ...pod.status,
    reason: nodeLostReason,
    message,
    conditions: withCondition<PodCondition>(notReady, { type: disconnectedCondition, status: 'True', ...because }),
  };
}

function reconnectedStatus({ status }: Stored<Pod>): PodStatus {
  const conditions = withoutCondition(status?.conditions, disconnectedCondition);
  if (status?.reason !== nodeLostReason) return { ...status, conditions };
  const { reason: _reason, message: _message, ...rest } = status;
  return { ...rest, conditions };
}

function statusWrite(pod: Stored<Pod>, status: PodStatus): Write {
  const object: Stored<Pod> = { ...pod, status };
  return { kind: 'updateStatus', resource: 'pods', object };
}
