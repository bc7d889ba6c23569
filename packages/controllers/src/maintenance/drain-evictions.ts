import { disruptionBudgetExceeded, isFinalPhase, type Pod, resources, type Stored } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { isPodReady } from '@berth/api/health';
import { currentMaintenanceStatus, type DrainItem } from '@berth/api/maintenance';
import type { Now, View, Write } from '../controller.ts';
import { belongsToCopy } from '../copy-objects.ts';
import { isProtected } from '../disruption/disruption-budget-controller.ts';
import { controllerOf, isDeleting } from '../ownership.ts';
import { remainingDelayMs } from '../stored-time.ts';
import type { Maintenance } from './maintenance-state.ts';

/** How soon a rejected eviction is repeated, as in `kubectl drain`. */
const retryMs = 5_000;

type PodState = Omit<DrainItem, 'name' | 'namespace'>;

export interface Evictions {
  /** The pods that must still leave the node. */
  readonly pods: readonly DrainItem[];
  readonly writes: readonly Write[];
}

/** Evicts those of the remaining pods that `isDue` accepts and that nothing blocks. */
export function evictions(
  maintenance: Maintenance,
  isDue: (pod: Stored<Pod>) => boolean,
  view: View,
  now: Now,
): Evictions {
  const known = currentMaintenanceStatus(maintenance).pods ?? [];
  const charges = new Map<string, number>();
  const due: { readonly pod: Stored<Pod>; readonly rejectedMs: number }[] = [];
  const stateOf = (pod: Stored<Pod>): PodState => {
    if (isDeleting(pod)) return { state: 'Terminating' };
    if (controllerOf(pod) === undefined && maintenance.spec.drain?.unmanagedPods !== 'Evict')
      return { state: 'Denied', message: 'no controller would recreate the pod: delete it to continue the drain' };
    if (!isDue(pod)) return { state: 'Pending' };
    const rejected = known.find((item) => item.rejectedAt !== undefined && isItemOf(item, pod));
    const rejectedMs = parseTime(rejected?.rejectedAt ?? '') ?? 0;
    if (rejected !== undefined && remainingDelayMs(rejectedMs, retryMs, now) > 0) return rejected;
    const message = budgetObstacle(pod, charges, view);
    if (message !== undefined) return { state: 'Blocked', message };
    due.push({ pod, rejectedMs });
    return rejected ?? { state: 'Pending' };
  };
  const pods = view
    .of(resources.pods)
    .by('node', maintenance.spec.nodeName)
    .filter((pod) => mustLeave(pod, maintenance) && !belongsToCopy(pod, view))
    .map((pod) => ({ namespace: pod.metadata.namespace ?? '', name: pod.metadata.name, ...stateOf(pod) }));
  // A rejection aborts the plan, so the pods that were rejected last come last.
  const ordered = due.toSorted((a, b) => a.rejectedMs - b.rejectedMs);
  return { pods, writes: ordered.map(({ pod }) => ({ kind: 'evict', object: pod })) };
}

export function isItemOf({ name, namespace }: DrainItem, { metadata }: Pick<Pod, 'metadata'>): boolean {
  return name === metadata.name && namespace === metadata.namespace;
}

function mustLeave(pod: Stored<Pod>, { spec }: Maintenance): boolean {
  const { keepFinishedPods, podUIDs = [], unmanagedPods } = spec.drain ?? {};
  const owner = controllerOf(pod);
  if (owner === undefined ? unmanagedPods === 'Keep' : owner.kind === 'DaemonSet') return false;
  if (podUIDs.length > 0 && !podUIDs.includes(pod.metadata.uid)) return false;
  // An evicted pod reaches its final phase before the agent has released its volumes.
  return keepFinishedPods !== true || isDeleting(pod) || !isFinalPhase(pod.status?.phase);
}

/**
 * The Eviction API enforces the budgets. This predicts its usual rejection, so that a drain that waits for hours writes
 * nothing. `charges` counts the evictions of this plan by the UID of their budget.
 */
function budgetObstacle(pod: Stored<Pod>, charges: Map<string, number>, view: View): string | undefined {
  const budget = view
    .of(resources.podDisruptionBudgets)
    .list(pod.metadata.namespace)
    .find((each) => isProtected(each, pod, view));
  if (budget === undefined || pod.status?.phase !== 'Running' || !isPodReady(pod)) return undefined;
  const { name, uid } = budget.metadata;
  const { currentHealthy = 0, desiredHealthy = 0, disruptionsAllowed = 0 } = budget.status ?? {};
  const charged = charges.get(uid) ?? 0;
  charges.set(uid, charged + 1);
  if (charged < disruptionsAllowed) return undefined;
  const cause = `The disruption budget ${name} needs ${desiredHealthy} healthy pods and has ${currentHealthy} currently`;
  return `${disruptionBudgetExceeded(cause).message} ${cause}`;
}
