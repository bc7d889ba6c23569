// A rolling update that starts its new pods first, unless the nodes or a quota have no capacity for that.
import { cpuMillis, type Pod, resources, type Stored, wholeAmount } from '@berth/api';
import { optionalSurgeAnnotation, podCondition } from '@berth/api/stack';
import { findCondition } from '../conditions.ts';
import type { AnyObject, View } from '../controller.ts';
import { isDeleting } from '../ownership.ts';
import { isActive, isFinished } from '../pod-state.ts';
import type { DeploymentRollout } from './deployment-state.ts';
import { rolloutBounds } from './rollout-bounds.ts';

const amounts = { cpu: cpuMillis, memory: wholeAmount };

export function hasOptionalSurge({ metadata }: AnyObject): boolean {
  return metadata.annotations?.[optionalSurgeAnnotation] === 'true';
}

/** How many old pods may stop beyond `maxUnavailable`, because new ones wait for their capacity. */
export function yieldingPods({ podsOf, target, view }: DeploymentRollout): number {
  const { current, deployment, old } = target;
  if (current === undefined || !hasOptionalSurge(deployment)) return 0;
  const earlier = old.flatMap(podsOf).filter((pod) => pod.spec.nodeName && !isFinished(pod));
  // A pod that is stopping may free enough.
  if (earlier.some(isDeleting)) return 0;
  const waiting = podsOf(current).filter(
    (pod) =>
      isActive(pod) &&
      /Insufficient|Too many pods/.test(podCondition(pod, 'PodScheduled')?.message ?? '') &&
      earlier.some((each) => fitsInPlaceOf(pod, each, view)),
  );
  const isOverQuota = findCondition(current.status?.conditions, 'ReplicaFailure')?.message?.includes('exceeded quota');
  return Math.min(isOverQuota ? 1 : waiting.length, rolloutBounds(deployment).maxSurge);
}

/** A pod that asks for too much in any case must not end the one that serves. */
function fitsInPlaceOf(pod: Pod, earlier: Stored<Pod>, view: View): boolean {
  const { nodeName = '' } = earlier.spec;
  const { allocatable = {} } = view.of(resources.nodes).get(nodeName)?.status ?? {};
  const others = view
    .of(resources.pods)
    .by('node', nodeName)
    .filter((each) => isActive(each) && each.metadata.uid !== earlier.metadata.uid);
  const containers = [pod, ...others].flatMap(({ spec }) => spec.containers);
  return Object.entries(amounts).every(
    ([name, amountOf]) =>
      containers.reduce((sum, each) => sum + amountOf(each.resources?.requests?.[name] ?? '0'), 0) <=
      amountOf(allocatable[name] ?? '0'),
  );
}
