import { type PodSpec, regionLabel, resources, zoneLabel } from '@berth/api';
import type { AdmissionStep, ObjectCache } from '@berth/registry';

/**
 * Copies the node's zone and region to a pod, in the write that gives the pod its node. A label that the pod already has
 * stays, because its workload or a Service may select it.
 */
export function podTopologyLabels(cache: Pick<ObjectCache, 'of'>): AdmissionStep {
  return {
    name: 'pod-topology-labels',
    admitsTemplate: true,
    appliesTo: ({ resource }, operation) =>
      resource === resources.pods.resource && (operation === 'create' || operation === 'bind'),
    admit(draft) {
      const node = cache.of(resources.nodes).get((draft['spec'] as PodSpec).nodeName ?? '');
      for (const key of [regionLabel, zoneLabel]) {
        const value = draft.metadata.labels?.[key] ?? node?.metadata.labels?.[key];
        if (value !== undefined) draft.metadata.labels = { ...draft.metadata.labels, [key]: value };
      }
    },
  };
}
