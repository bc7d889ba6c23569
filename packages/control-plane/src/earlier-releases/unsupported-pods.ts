// Serves agents of 0.2.0 and earlier, which run a pod without the fields that they do not know.

import { agentLacks, features, isFinalPhase, type Node, type Pod, podFeatures } from '@berth/api';

/**
 * The pod as an agent may receive it. If the agent was downgraded after the binding, it gets the pod as failed: it then
 * stops the pod and reports that, and the workload replaces it on another node. `node` is from the agent's hello.
 */
export function podForAgent<T extends Pod>(pod: T, node: Node | undefined): T {
  const missing = podFeatures(pod.spec).find((feature) => agentLacks(node, feature));
  if (missing === undefined || isFinalPhase(pod.status?.phase)) return pod;
  const { since, title } = features[missing];
  const message = `the node's agent ignores ${title}; upgrade it to ${since} or later`;
  return { ...pod, status: { ...pod.status, phase: 'Failed', reason: 'PodFeatureUnsupported', message } };
}
