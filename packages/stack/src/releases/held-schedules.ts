// A CronJob has no earlier revision that could keep running, so it gets new code only after the release's migrations.

import { type ApiObject, startDependencies } from '@berth/api';
import { pruneWaitSeconds, type RolloutOutcome } from '@berth/client';
import { isIdle, templateOf, type Workload } from '@berth/compose';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { serviceState } from '../cluster/service-state.ts';
import { hasSameTemplate, liveServices } from '../cluster/stack-view.ts';
import type { StackPlan } from '../planning/stack-plan.ts';

const pollIntervalMs = 500;

/** Whether the object is a CronJob that this deploy writes only after its Jobs have succeeded. */
export function isHeldSchedule(object: ApiObject, plan: StackPlan): boolean {
  if (object.kind !== 'CronJob' || isIdle(object) || jobsOf(plan).size === 0) return false;
  return !hasSameTemplate(object as Workload, plan.live.get(object.metadata.name ?? '')?.workload);
}

/** The held CronJobs, if they may be written now. Waits a short time for Jobs that the caller has not seen to the end. */
export async function releasedSchedules(
  context: DeployContext,
  plan: StackPlan,
  outcome: RolloutOutcome,
): Promise<readonly Workload[]> {
  const held = plan.services.filter(({ workload }) => isHeldSchedule(workload, plan));
  if (held.length === 0) return [];
  const deadlineMs = context.world.clock.wallMs() + (outcome === 'succeeded' ? pruneWaitSeconds * 1_000 : 0);
  for (; ; await context.world.timers.sleep(pollIntervalMs)) {
    const live = await liveServices(context, plan.services);
    const [open] = [...jobsOf(plan)].flatMap(([name, mustComplete]) => {
      const job = live.get(name);
      const { isCompleted, phase } = job
        ? serviceState(job.workload, job.pods)
        : { isCompleted: false, phase: 'failed' };
      return isCompleted || (!mustComplete && phase === 'ready') ? [] : { name, phase };
    });
    if (open === undefined) return held.map(({ workload }) => workload);
    if (open.phase !== 'failed' && context.world.clock.wallMs() < deadlineMs) continue;
    context.terminal.error(
      `Warning: ${held.map(({ name }) => name).join(', ')}: the new code is not scheduled, because ${open.name} has not succeeded; deploy again to schedule it`,
    );
    return [];
  }
}

/** By name, whether a service waits for the Job to complete. Any other Job may be a server. */
function jobsOf({ services }: StackPlan): ReadonlyMap<string, boolean> {
  const workloads = services.map(({ workload }) => workload).filter((each) => !isIdle(each));
  const awaited = workloads
    .flatMap((each) => startDependencies(templateOf(each)))
    .filter(({ isOptional, kind, until }) => kind === 'Job' && until === undefined && !isOptional);
  return new Map<string, boolean>([
    ...workloads.filter(({ kind }) => kind === 'Job').map(({ metadata }) => [metadata.name ?? '', false] as const),
    ...awaited.map(({ name }) => [name, true] as const),
  ]);
}
