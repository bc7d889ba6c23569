// Serves agents of 0.5.0 and earlier, which run a pod without the fields that they do not know, and without its seal.

import { agentLacks, features, isFinalPhase, type Namespace, type Node, type Pod } from '@berth/api';
import { neededFeatures } from '@berth/api/internal';

/**
 * The pod as an agent may receive it. If the agent was downgraded after the binding, it gets the pod as failed: it then
 * stops the pod and reports that, and the workload replaces it on another node. `node` is from the agent's hello.
 */
export function podForAgent<T extends Pod>(pod: T, node: Node | undefined, namespace?: Namespace): T {
  const missing = neededFeatures(pod.spec, namespace).find((feature) => agentLacks(node, feature));
  if (missing === undefined || isFinalPhase(pod.status?.phase)) return pod;
  const { since, title } = features[missing];
  const message = `the node's agent ignores ${title}; upgrade it to ${since} or later`;
  return { ...pod, status: { ...pod.status, phase: 'Failed', reason: 'PodFeatureUnsupported', message } };
}
