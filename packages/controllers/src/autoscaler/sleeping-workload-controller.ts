import { type HorizontalPodAutoscaler, resources, type Stored } from '@berth/api';
import type { WakeableWorkload } from '@berth/api/autoscaling';
import { withWorkloadMarks, workloadMarksOf } from '@berth/api/rollout';
import type { AnyObject, Controller, Plan, ReconcileKey } from '../controller.ts';
import { keyOf, objectKey } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import { wakerOf } from '../wakeables.ts';

const { deployments, horizontalPodAutoscalers, statefulSets } = resources;
const workloadKinds = [deployments, statefulSets];

/** Starts a sleeping workload whose autoscaler was deleted, or no longer wakes it. Nothing else would. */
export const sleepingWorkloadController: Controller = {
  name: 'sleeping-workload',
  watches: [
    ...workloadKinds.map(({ resource }) => ({
      resource,
      keys: (workload: AnyObject) => (workloadMarksOf(workload).isSleeping ? [objectKey(workload)] : []),
    })),
    { resource: horizontalPodAutoscalers.resource, keys: targetOf },
  ],
  reconcile(view, key): Plan {
    const writes = workloadKinds.flatMap(({ resource }) => {
      const workload = view.of(resource).get(key) as Stored<WakeableWorkload> | undefined;
      if (workload === undefined || !workloadMarksOf(workload).isSleeping || isDeleting(workload)) return [];
      // The Deployment controller needs the mark when it starts the first pods.
      const isObserved = (workload.status?.observedGeneration ?? 0) >= (workload.metadata.generation ?? 0);
      if (workload.spec.replicas !== 0)
        return isObserved
          ? ({ kind: 'update', resource, object: withWorkloadMarks(workload, { isSleeping: false }) } as const)
          : [];
      if (wakerOf(view, workload) !== undefined) return [];
      const message = 'Scaled to 1 replica, because no autoscaler wakes the sleeping workload any longer';
      const event = { about: workload, type: 'Normal', reason: 'Woken', message } as const;
      const object = { ...workload, spec: { ...workload.spec, replicas: 1 } };
      return { kind: 'update', resource, object, event } as const;
    });
    return { writes };
  },
};

function targetOf(autoscaler: AnyObject): readonly ReconcileKey[] {
  const { metadata, spec } = autoscaler as Stored<HorizontalPodAutoscaler>;
  return spec.minReplicas === 0 ? [keyOf(metadata.namespace, spec.scaleTargetRef.name)] : [];
}
