import { clientSeenAnnotation, isOneOff, type Pod, resources, type Stored } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import type { Now, Plan } from './controller.ts';
import { objectKey } from './object-key.ts';
import { isDeleting } from './ownership.ts';
import { isFinished } from './pod-state.ts';

/** Long enough that a restart of the servers does not interrupt a command. */
const lingerMs = 600_000;

/** Deletes a pod of `berth stack run` that no client will delete. Undefined for a pod that does not expire. */
export function oneOffExpiry(pod: Stored<Pod>, now: Now): Plan | undefined {
  const sinceMs = isOneOff(pod) && !isDeleting(pod) ? unusedSinceMs(pod) : undefined;
  if (sinceMs === undefined) return undefined;
  const requeueAfterMs = sinceMs + lingerMs - now.wallMs;
  if (requeueAfterMs > 0) return { writes: [], requeueAfterMs };
  const { resourceVersion, uid } = pod.metadata;
  return { writes: [{ kind: 'delete', resource: resources.pods.resource, key: objectKey(pod), uid, resourceVersion }] };
}

/** Undefined while a detached command runs. */
function unusedSinceMs(pod: Stored<Pod>): number | undefined {
  const createdMs = parseTime(pod.metadata.creationTimestamp) ?? 0;
  const seenSeconds = Number(pod.metadata.annotations?.[clientSeenAnnotation]);
  if (Number.isFinite(seenSeconds)) return createdMs + seenSeconds * 1_000;
  const finishedAt = pod.status?.containerStatuses?.[0]?.state?.terminated?.finishedAt ?? '';
  return isFinished(pod) ? (parseTime(finishedAt) ?? createdMs) : undefined;
}
