import { formatTime, isOneOff, type Pod, resources, type Stored } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { withCondition } from './conditions.ts';
import type { AnyObject, Controller, Now, ObjectKey, Plan, View, Write } from './controller.ts';
import { evictionDelayMs } from './node-lifecycle/eviction-rate.ts';
import { compareAge, objectKey } from './object-key.ts';
import { oneOffExpiry } from './one-off-expiry.ts';
import { isDeleting } from './ownership.ts';
import { disconnection, outageDelayMs } from './pod-disconnection.ts';
import { isFinished } from './pod-state.ts';
import type { ControllerSettings } from './settings.ts';
import { oldestObjects, remainingDelayMs } from './stored-time.ts';
import { toleratedMs, unreachableTaint } from './toleration.ts';
import { usesExclusiveClaim } from './volume/claim-sharing.ts';

type Settings = Pick<ControllerSettings, 'lostPodLifetimeMs' | 'terminatedPodsMax'>;

/** A special key for checking the number of finished pods in the whole cluster. */
const finishedPods = '*finished';

/** Deletions in one plan. */
const batch = 500;

/** Removes pods that no agent will ever remove. */
export function podGarbageCollector(settings: Settings): Controller {
  return {
    name: 'pod-garbage-collector',
    watches: [
      { resource: 'pods', keys: keysOfPod },
      { resource: 'nodes', keys: podsOfGoneNode },
    ],
    reconcile(view, key, now): Plan {
      if (key === finishedPods) return { writes: beyondThreshold(view, settings.terminatedPodsMax) };
      const pod = view.of(resources.pods).get(key);
      if (pod === undefined) return { writes: [] };
      const plan = collect(pod, view, now, settings);
      return plan.writes.length > 0 || plan.requeueAfterMs !== undefined ? plan : (oneOffExpiry(pod, now) ?? plan);
    },
  };
}

function keysOfPod(object: AnyObject, view: View): readonly ObjectKey[] {
  const pod = object as Stored<Pod>;
  if (isFinished(pod)) return [objectKey(pod), finishedPods];
  if (isOneOff(pod)) return [objectKey(pod)];
  const hasNode = view.of(resources.nodes).get(pod.spec.nodeName ?? '') !== undefined;
  const isWaiting = (pod.spec.nodeName ?? '') === '' && !isDeleting(pod);
  return isWaiting || (hasNode && disconnection(pod) === undefined) ? [] : [objectKey(pod)];
}

function podsOfGoneNode({ metadata }: AnyObject, view: View): readonly ObjectKey[] {
  return view.of(resources.nodes).get(metadata.name) === undefined
    ? view.of(resources.pods).by('node', metadata.name).map(objectKey)
    : [];
}

/** How often a marked pod of a connected node is checked, because the node may be lost again before it reports. */
const returnCheckMs = 10_000;

function collect(pod: Stored<Pod>, view: View, now: Now, settings: Settings): Plan {
  const deletionPlan = { writes: [...failure(pod, now), ...(isRemoved(pod) ? [] : [removal(pod)])] };
  const nodeName = pod.spec.nodeName ?? '';
  if (nodeName === '') return isDeleting(pod) ? deletionPlan : { writes: [] };
  // No pod can be bound to a node that does not exist, so this one was deleted.
  if (view.of(resources.nodes).get(nodeName) === undefined) return deletionPlan;
  const disconnected = disconnection(pod);
  if (disconnected === undefined) return { writes: [] };
  if (isRemoved(pod) && !usesExclusiveClaim(pod, view)) return deletionPlan;
  const tolerated = toleratedMs(pod.spec.tolerations, { key: unreachableTaint, effect: 'NoExecute' });
  // The next user of the pod's volume would be a second writer. Only the node can confirm that the pod has stopped, or
  // an administrator that the node is down.
  if (tolerated === Number.POSITIVE_INFINITY || usesExclusiveClaim(pod, view)) return { writes: [] };
  // A node that has just returned no longer waits for its turn to be evicted, and its pods are about to lose the mark.
  if (view.nodeSession(nodeName)?.connected === true) return { writes: [], requeueAfterMs: returnCheckMs };
  const since = parseTime(disconnected.lastTransitionTime ?? '') ?? now.wallMs;
  const lifetimeMs = Math.max(settings.lostPodLifetimeMs, tolerated ?? 0);
  const remainingMs =
    Math.max(remainingDelayMs(since, lifetimeMs, now), outageDelayMs(view, now, lifetimeMs)) ||
    evictionDelayMs(nodeName, lifetimeMs, view, now);
  return remainingMs <= 0 ? deletionPlan : { writes: [], requeueAfterMs: remainingMs };
}

/** Only a finalizer keeps the pod. */
function isRemoved(pod: Stored<Pod>): boolean {
  return isDeleting(pod) && pod.metadata.deletionGracePeriodSeconds === 0;
}

/** Marks the pod as failed, because the owner of a finalizer, such as a Job, waits for a terminal phase. */
function failure(pod: Stored<Pod>, now: Now): readonly Write[] {
  const { metadata, spec, status } = pod;
  if (isFinished(pod) || (metadata.finalizers ?? []).length === 0) return [];
  const conditions = withCondition(status?.conditions, {
    type: 'DisruptionTarget',
    status: 'True',
    reason: 'DeletionByPodGC',
    message: `node ${spec.nodeName} was deleted or has been unreachable for too long`,
    lastTransitionTime: formatTime(now.wallMs),
  });
  const disrupted = (spec.nodeName ?? '') === '' ? {} : { conditions };
  const object: Stored<Pod> = { ...pod, status: { ...status, ...disrupted, phase: 'Failed' } };
  return [{ kind: 'updateStatus', resource: 'pods', object }];
}

/** Deletes immediately: no agent can stop the containers gracefully and confirm it. */
function removal(pod: Stored<Pod>): Write {
  const { uid, resourceVersion } = pod.metadata;
  return { kind: 'delete', resource: 'pods', key: objectKey(pod), uid, resourceVersion, gracePeriodSeconds: 0 };
}

function beyondThreshold(view: View, max: number): readonly Write[] {
  const pods = view.of(resources.pods);
  const finished = pods.groups('time');
  const excess = finished.values().reduce((sum, { size }) => sum + size, -max);
  return excess <= 0 ? [] : oldestObjects(pods, finished.keys(), Math.min(excess, batch), compareAge).map(removal);
}
