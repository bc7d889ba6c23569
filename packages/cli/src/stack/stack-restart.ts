import type { Workload } from '@berth/compose';
import { appliedBefore } from '../commands/applied-record.ts';
import { awaitServices, deployedServices, followed, patchWorkload, serviceNamed } from './deployed-services.ts';
import { inStartOrder } from './rollout.ts';
import type { WaitOptions } from './rollout-report.ts';
import { serviceState } from './service-state.ts';
import { applyObject, removeObject, type StackPlace, targetOfObject } from './stack-objects.ts';
import type { LiveService } from './stack-view.ts';

/** `berth stack restart`: replaces the pods of the named services, or of all but completed Jobs, at the pace of an update. */
export async function restartStack(given: StackPlace, names: readonly string[], options: WaitOptions): Promise<number> {
  const place = { ...given, client: given.client.patient(given.world) };
  const live = await deployedServices(place);
  const isDone = ({ pods, workload }: LiveService): boolean =>
    workload.kind === 'Job' && serviceState(workload, pods).isCompleted;
  const chosen =
    names.length === 0
      ? [...live.values()].filter((each) => !isDone(each))
      : names.map((name) => serviceNamed(name, live, place));
  const services = inStartOrder([...new Set(chosen)].map(followed));
  for (const { name, workload } of services) {
    if (workload.kind === 'Job') await runAgain(place, workload);
    else await restartPods(place, workload);
    place.terminal.line(`${name} restarted`);
  }
  return await awaitServices(given, services, options);
}

/** As `kubectl rollout restart` does it. A later deploy keeps the annotation. */
export async function restartPods(place: StackPlace, workload: Workload): Promise<void> {
  const annotations = { 'kubectl.kubernetes.io/restartedAt': new Date(place.world.clock.wallMs()).toISOString() };
  await patchWorkload(place, workload, '', { spec: { template: { metadata: { annotations } } } });
}

async function runAgain(place: StackPlace, job: Workload): Promise<void> {
  const applied = appliedBefore(job);
  if (applied === undefined)
    throw new Error(`the Job ${job.metadata.name} has lost its record of the last deploy: deploy the stack again`);
  await removeObject(place, targetOfObject(applied, place.namespace));
  await applyObject(place, applied, { dryRun: false });
}
