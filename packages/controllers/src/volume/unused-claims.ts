import {
  formatTime,
  type PersistentVolumeClaimCondition,
  type Pod,
  podClaims,
  resources,
  type Stored,
} from '@berth/api';
import { withCondition } from '../conditions.ts';
import type { AnyObject, Controller, ObjectKey, Plan } from '../controller.ts';
import { keyOf, objectKey } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import { isFinished } from '../pod-state.ts';
import { statusWrites } from '../status-write.ts';

const { persistentVolumeClaims, pods } = resources;

const used = { status: 'False', reason: 'PodUsingPVC', message: 'a pod that has not finished refers to this claim' };
const unused = { status: 'True', reason: 'NoPodsUsingPVC', message: 'no pod uses this claim' };

/** Maintains the condition `Unused` from the binding of a claim on. Pods that wait for a node or terminate count as users. */
export const unusedClaimController: Controller = {
  name: 'unused-claim',
  watches: [
    { resource: persistentVolumeClaims.resource, keys: (claim) => [objectKey(claim)] },
    {
      resource: pods.resource,
      whileAny: [persistentVolumeClaims.resource],
      keys: (pod, _view, _resource, other) => affectedClaims(pod as Stored<Pod>, other),
    },
  ],
  reconcile(view, key, now): Plan {
    const claim = view.of(persistentVolumeClaims).get(key);
    if (claim === undefined || isDeleting(claim) || (claim.status?.phase ?? 'Pending') === 'Pending')
      return { writes: [] };
    const conditions = withCondition<PersistentVolumeClaimCondition>(claim.status?.conditions, {
      type: 'Unused',
      ...(view.of(pods).by('claim', key).every(isFinished) ? unused : used),
      lastTransitionTime: formatTime(now.wallMs),
    });
    return { writes: statusWrites(persistentVolumeClaims, claim, { ...claim.status, conditions }) };
  },
};

function affectedClaims(pod: Stored<Pod>, other: AnyObject | undefined): readonly ObjectKey[] {
  if (other?.metadata.uid === pod.metadata.uid && isFinished(other as Stored<Pod>) === isFinished(pod)) return [];
  return podClaims(pod).map(({ name }) => keyOf(pod.metadata.namespace, name));
}
