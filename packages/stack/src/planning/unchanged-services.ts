import { type ApiObject, completionsAnnotation, formatMicroTime } from '@berth/api';
import { behavesAsDocker } from '@berth/api/stack';
import { isIdle, nodePaths, type StackService, templateOf, type Workload, withPodAnnotations } from '@berth/compose';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { serviceState } from '../cluster/service-state.ts';
import { nameOf } from '../cluster/stack-objects.ts';
import { hasSameTemplate, type LiveService } from '../cluster/stack-view.ts';
import type { StackPlan } from './stack-plan.ts';

/** Why a deploy starts the service again although its template is unchanged; undefined if it does not. */
export function restartReason(
  plan: Pick<StackPlan, 'forceRecreate' | 'live'>,
  { isServer, mayBeServer, workload }: StackService,
): string | undefined {
  const live = plan.live.get(workload.metadata.name ?? '');
  if (isIdle(workload)) return undefined;
  if (live === undefined || live.workload.kind === 'CronJob' || workload.kind === 'CronJob') return undefined;
  if (plan.forceRecreate) return 'is unchanged: it is recreated because of --force-recreate';
  const { isCompleted, isRolledBack, isStarting, phase } = serviceState(live.workload, live.pods);
  // A repeated deploy must not overrule the user who aborted the revision.
  if (isRolledBack && live.workload.status?.conditions?.some(({ reason }) => reason === 'Aborted')) return undefined;
  // A completed service of 0.3.0 stays as it is, unless the file says that it is a server.
  const isCurrent = behavesAsDocker(templateOf(workload).metadata);
  const shouldRun = (isServer && workload.kind === 'Job') || (mayBeServer && isCurrent);
  if ((phase === 'failed' && !isStarting) || isRolledBack || (isCompleted && shouldRun))
    return 'is unchanged but was not running: it is started again';
  // A restore stops the Jobs whose results are not in its data.
  if (isCompleted && isStoppedJob(live.workload) && !isStoppedJob(workload)) return 'was stopped: it runs again';
  if ((isCompleted || live.allPods.length === 0) && hasEarlierCompletion(live))
    return 'runs again, because its pod or its data has been replaced';
  const hasInputs = isCurrent && nodePaths(workload).length > 0;
  return isCompleted && hasInputs ? 'runs again, because the files in its bind mounts may have changed' : undefined;
}

/** Whether a release replaces the pods of the service although it does not change its workload. */
export function isRetried(
  { plan, unchanged }: { readonly plan: StackPlan; readonly unchanged: ReadonlySet<string> },
  service: StackService,
): boolean {
  return unchanged.has(service.workload.metadata.name ?? '') && restartReason(plan, service) !== undefined;
}

/** The script has completed in a pod that is gone, perhaps on other data. Only a new revision runs it. */
function hasEarlierCompletion({ allPods, workload }: LiveService): boolean {
  const hasRun = allPods.some(({ status }) => status?.containerStatuses?.every(({ containerID }) => containerID));
  return workload.metadata.annotations?.[completionsAnnotation] !== undefined && !hasRun;
}

function isStoppedJob({ spec }: Pick<Workload, 'spec'>): boolean {
  return 'parallelism' in spec && spec.parallelism === 0;
}

/** The unchanged workloads that a deploy would start again, each with the line that the deploy prints for it. */
export function plannedRestarts(context: DeployContext, plan: StackPlan): ReadonlyMap<Workload, string> {
  const restarts = new Map<Workload, string>();
  for (const service of plan.services) {
    const { workload } = service;
    const isSame = hasSameTemplate(workload, plan.live.get(workload.metadata.name ?? '')?.workload);
    const reason = isSame ? restartReason(plan, service) : undefined;
    if (reason !== undefined) restarts.set(workload, `${nameOf(workload, context)} ${reason}`);
  }
  return restarts;
}

/** The objects for `berth plan`, with the restarts of the unchanged services that a deploy would start again. */
export function objectsWithRetries(context: DeployContext, plan: StackPlan): readonly ApiObject[] {
  const restarts = plannedRestarts(context, plan);
  const workloads = plan.services.map(({ workload }) =>
    restarts.has(workload) ? withPodAnnotations(workload, restartAnnotations(context)) : workload,
  );
  return [...plan.shared, ...workloads];
}

export function restartAnnotations(
  { world }: DeployContext,
  atMs: number = world.clock.wallMs(),
): Readonly<Record<string, string>> {
  return { 'kubectl.kubernetes.io/restartedAt': formatMicroTime(atMs) };
}
