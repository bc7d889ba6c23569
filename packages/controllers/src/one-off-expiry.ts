import { clientSeenAnnotation, isOneOff, type Pod, parseTime, resources, type Stored } from '@berth/api';
import type { Controller, Plan } from './controller.ts';
import { objectKey } from './object-key.ts';
import { isDeleting } from './ownership.ts';
import { isFinished } from './pod-state.ts';

/** Long enough that a restart of the servers does not interrupt a command. */
const lingerMs = 600_000;

/** Deletes the pods of `berth stack run` that no client will delete. */
export const oneOffExpiry: Controller = {
  name: 'one-off-expiry',
  watches: [{ resource: resources.pods.resource, keys: (pod) => (isOneOff(pod) ? [objectKey(pod)] : []) }],
  reconcile(view, key, now): Plan {
    const pod = view.of(resources.pods).get(key);
    if (pod === undefined || !isOneOff(pod) || isDeleting(pod)) return { writes: [] };
    const sinceMs = unusedSinceMs(pod);
    if (sinceMs === undefined) return { writes: [] };
    const requeueAfterMs = sinceMs + lingerMs - now.wallMs;
    if (requeueAfterMs > 0) return { writes: [], requeueAfterMs };
    const { resourceVersion, uid } = pod.metadata;
    return { writes: [{ kind: 'delete', resource: resources.pods.resource, key, uid, resourceVersion }] };
  },
};

/** Undefined while a detached command runs. */
function unusedSinceMs(pod: Stored<Pod>): number | undefined {
  const createdMs = parseTime(pod.metadata.creationTimestamp) ?? 0;
  const seenSeconds = Number(pod.metadata.annotations?.[clientSeenAnnotation]);
  if (Number.isFinite(seenSeconds)) return createdMs + seenSeconds * 1_000;
  const finishedAt = pod.status?.containerStatuses?.[0]?.state?.terminated?.finishedAt ?? '';
  return isFinished(pod) ? (parseTime(finishedAt) ?? createdMs) : undefined;
}
