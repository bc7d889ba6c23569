import { monitorSeconds } from '@berth/api';
import type { View, Write } from '../controller.ts';
import { unmetDependencies } from '../order/pod-dependency.ts';
import { isProven, rollbackOf } from '../rollout/rollback-annotations.ts';
import type { Wait } from '../rollout/wait-condition.ts';
import { provenWrite } from './auto-rollback.ts';
import { type DeploymentState, guaranteedAvailable, specSize } from './deployment-state.ts';
import { isRollingUpdate, rolloutBounds } from './rollout-bounds.ts';

/** Nothing wakes a Deployment when a workload that it depends on changes. */
export const dependencyPollMs = 1_000;

/**
 * A rollout without surge stops old pods first. It does not begin while its new pods would only wait for their dependencies, so the old ones keep serving
 * during a migration, and after one that failed.
 */
export function waitForDependencies({ current, deployment, old }: DeploymentState, view: View): Wait | undefined {
  const isServing = old.some((set) => specSize(set) > 0 && (set.status?.readyReplicas ?? 0) > 0);
  if (!isServing || specSize(current) > 0 || rollbackOf(current) !== undefined) return undefined;
  if (isRollingUpdate(deployment) && rolloutBounds(deployment).maxSurge > 0) return undefined;
  const { name, namespace } = deployment.metadata;
  const unmet = unmetDependencies(deployment.spec.template, namespace, () => ({ kind: 'Deployment', name }), view);
  if (unmet.length === 0) return undefined;
  return { reason: 'Dependencies', what: `for its dependencies before it stops old pods: ${unmet.join('; ')}` };
}

/** When automatic rollback is switched on together with a new template, the revision that serves is marked before it is scaled down: it is the one to return to. */
export function rollbackTargetWrites({ current, deployment, old }: DeploymentState): readonly Write[] {
  if (current !== undefined || monitorSeconds(deployment.metadata) === undefined || old.some(isProven)) return [];
  const [only, another] = old.filter((set) => specSize(set) > 0);
  const isAvailable = only !== undefined && another === undefined && guaranteedAvailable(only) >= specSize(only);
  return isAvailable ? [provenWrite(only)] : [];
}
