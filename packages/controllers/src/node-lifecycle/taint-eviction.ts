import type { Pod, Stored, Taint } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import type { Now, Plan, Write } from '../controller.ts';
import { objectKey } from '../object-key.ts';
import { isActive } from '../pod-state.ts';
import { remainingDelayMs } from '../stored-time.ts';
import { toleratedMs } from '../toleration.ts';
import { isManagedTaint } from './condition-taints.ts';

/**
 * Given how long a pod tolerates the failure of its node, returns how much longer its eviction must wait for other
 * reasons.
 */
export type EvictionDelay = (toleratedMs: number) => number;

/**
 * Deletes pods that do not tolerate the `NoExecute` taints of their node, or whose toleration has expired. Taints for
 * node failure evict only pods that set `tolerationSeconds`, and only after `delay`. Other pods are replaced elsewhere
 * without being deleted, and are kept if the node returns.
 */
export function evictions(
  pods: readonly Stored<Pod>[],
  taints: readonly Taint[],
  now: Now,
  delay: EvictionDelay,
): Plan {
  const executing = taints.filter(({ effect }) => effect === 'NoExecute');
  if (executing.length === 0) return { writes: [] };
  const writes: Write[] = [];
  let nextMs = Number.POSITIVE_INFINITY;
  for (const pod of pods) {
    if (!isActive(pod)) continue;
    const remainingMs = Math.min(...executing.map((taint) => stayMs(pod, taint, now, delay)));
    if (remainingMs <= 0) writes.push(eviction(pod));
    else nextMs = Math.min(nextMs, remainingMs);
  }
  return { writes, ...(Number.isFinite(nextMs) ? { requeueAfterMs: nextMs } : {}) };
}

/** How long the pod may still stay as far as this taint is concerned. */
function stayMs(pod: Stored<Pod>, taint: Taint, now: Now, delay: EvictionDelay): number {
  const allowed = toleratedMs(pod.spec.tolerations, taint);
  if (allowed === undefined) return isManagedTaint(taint) ? Number.POSITIVE_INFINITY : 0;
  const tainted = parseTime(taint.timeAdded ?? '') ?? now.wallMs;
  const started = parseTime(pod.status?.startTime ?? pod.metadata.creationTimestamp) ?? tainted;
  const sinceMs = Math.max(tainted, started);
  if (!isManagedTaint(taint) || allowed === Number.POSITIVE_INFINITY) return sinceMs + allowed - now.wallMs;
  return remainingDelayMs(sinceMs, allowed, now) || delay(allowed);
}

function eviction(pod: Stored<Pod>): Write {
  return {
    kind: 'delete',
    resource: 'pods',
    key: objectKey(pod),
    uid: pod.metadata.uid,
    disruption: { reason: 'DeletionByTaintManager', message: 'Taint manager: deleting due to NoExecute taint' },
    event: {
      about: pod,
      type: 'Normal',
      reason: 'TaintManagerEviction',
      message: `Marking for deletion Pod ${objectKey(pod)}`,
    },
  };
}
