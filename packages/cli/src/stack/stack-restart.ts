import { lastApplied } from '@berth/api';
import type { ManifestObject } from '@berth/client';
import {
  applyObject,
  inStartOrder,
  type LiveService,
  removeObject,
  restartPods,
  serviceState,
  targetOfObject,
  type Workload,
} from '@berth/compose';
import { awaitServices, deployedServices, followed, serviceNamed } from './deployed-services.ts';
import type { WaitOptions } from './rollout-report.ts';
import type { StackContext } from './stack-context.ts';

/** `berth stack restart`: replaces the pods of the named services, or of all but completed Jobs, at the pace of an update. */
export async function restartStack(
  given: StackContext,
  names: readonly string[],
  options: WaitOptions,
): Promise<number> {
  const context = { ...given, client: given.client.withRetries(given.world) };
  const live = await deployedServices(context);
  const isDone = ({ pods, workload }: LiveService): boolean =>
    workload.kind === 'Job' && serviceState(workload, pods).isCompleted;
  const chosen =
    names.length === 0
      ? [...live.values()].filter((each) => !isDone(each))
      : names.map((name) => serviceNamed(name, live, context));
  const services = inStartOrder([...new Set(chosen)].map(followed));
  for (const { name, workload } of services) {
    if (workload.kind === 'Job') await runAgain(context, workload);
    else await restartPods(context, workload);
    context.terminal.line(`${name} restarted`);
  }
  return await awaitServices(given, services, options);
}

async function runAgain(context: StackContext, job: Workload): Promise<void> {
  const applied = lastApplied(job) as ManifestObject | undefined;
  if (applied === undefined)
    throw new Error(`the Job ${job.metadata.name} has lost its record of the last deploy: deploy the stack again`);
  await removeObject(context, targetOfObject(applied, context.namespace));
  await applyObject(context, applied, { dryRun: false });
}
