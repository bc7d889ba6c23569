import { type Pod, podTemplateHash, startDependencies } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { restartedForAnnotation, restartWithAnnotation } from '@berth/api/stack';
import { appliedTemplate, inStartOrder, type StackService, templateOf, type Workload } from '@berth/compose';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { isRolledOut, serviceState } from '../cluster/service-state.ts';
import { type LiveService, liveServices } from '../cluster/stack-view.ts';
import { canRestartInPlace, replacePods, restartInPlace } from './service-restart.ts';
import { patchWorkload } from './stack-writes.ts';

interface Rollout {
  readonly services: readonly Pick<StackService, 'name' | 'waitsFor' | 'workload'>[];
  /** The state before the release. */
  readonly live: ReadonlyMap<string, LiveService>;
}

/** Restarts these pods of a service, and waits for it. With false, no further service is restarted. */
type Restart = (dependent: LiveService, pods: readonly Pod[]) => Promise<boolean>;

const pollIntervalMs = 500;
const observedPollMs = 100;
/** After this time, the release ends anyway, and the next command finds out that it serves. */
const observedLimitMs = 5_000;
/** The progress deadline of a stack's Deployments. After it, the deploy fails, and the next one continues. */
const restartLimitMs = 600_000;

/** The names of the workloads after whose update or restart this one is restarted (`depends_on.restart`). */
export function restartsWith({ metadata }: Workload): readonly string[] {
  return metadata.annotations?.[restartWithAnnotation]?.split(',') ?? [];
}

/** Whether a service will have to be restarted once the rollout of one of its dependencies has succeeded. */
export async function hasDueRestarts(context: DeployContext, plan: Rollout): Promise<boolean> {
  if (dependentsIn(plan).length === 0) return false;
  const live = await liveServices(context, plan.services);
  return dependentsIn(plan).some((name) =>
    dependenciesOf(name, plan, live).some(({ known, wanted }) => known !== wanted),
  );
}

/**
 * Restarts the services whose dependencies have a new pod template. Each records the templates that it was last
 * restarted for, so a later deploy makes up for one that was interrupted. Throws if a service does not recover.
 */
export async function restartDependents(
  context: DeployContext,
  plan: Rollout,
  restart: Restart = (dependent, pods) => restartReplicas(context, plan, dependent, pods),
): Promise<void> {
  for (const name of dependentsIn(plan)) {
    const live = await liveServices(context, plan.services);
    const dependent = live.get(name);
    if (dependent === undefined) continue;
    const all = dependenciesOf(name, plan, live);
    const due = all.filter(({ known, wanted }) => known !== wanted);
    const updated = isRolledOut(dependent) ? due.filter((each) => isUpdated(each, dependent)) : [];
    const record = async (done: readonly Dependency[]): Promise<void> => {
      const text = all.map((each) => `${each.name}=${done.includes(each) ? each.wanted : each.known}`).join(',');
      if (text === dependent.workload.metadata.annotations?.[restartedForAnnotation]) return;
      await patchWorkload(context, dependent.workload, '', {
        metadata: { annotations: { [restartedForAnnotation]: text } },
      });
    };
    const pods = dependent.pods.filter((pod) => updated.some(({ service }) => predates(pod, service)));
    if (pods.length > 0) {
      await record([]);
      context.terminal.line(`restarting ${name} after the update of ${updated.map((each) => each.name).join(', ')}`);
      if (!(await restart(dependent, pods))) return;
    }
    await record(updated);
    if (isRolledOut(dependent)) await untilObserved(context, plan, name);
    if (updated.length < due.length)
      context.terminal.error(
        `Warning: ${name} is not restarted for \`depends_on.restart\` until you deploy again and the rollout succeeds`,
      );
  }
}

/** A record raises the generation. Until the controller has seen that, the release would not count as served. */
async function untilObserved(context: DeployContext, plan: Rollout, name: string): Promise<void> {
  for (let waitedMs = 0; waitedMs < observedLimitMs; waitedMs += observedPollMs) {
    if (isRolledOut((await liveServices(context, plan.services)).get(name))) return;
    await context.world.timers.sleep(observedPollMs);
  }
}

function dependentsIn({ services }: Rollout): readonly string[] {
  return inStartOrder(services).flatMap(({ workload }) =>
    restartsWith(workload).length === 0 ? [] : (workload.metadata.name ?? ''),
  );
}

interface Dependency {
  readonly name: string;
  readonly service: LiveService;
  /** The hashes of the pod template for which the dependent was last restarted, and of the present one. */
  readonly known: string;
  readonly wanted: string;
}

/** Without a record, only what the present deploy has changed counts. */
function dependenciesOf(dependent: string, plan: Rollout, live: ReadonlyMap<string, LiveService>): Dependency[] {
  const workload = live.get(dependent)?.workload;
  const recorded = workload?.metadata.annotations?.[restartedForAnnotation]?.split(',') ?? [];
  const hashOf = (service: LiveService): string => podTemplateHash(appliedTemplate(service.workload) ?? {});
  return (workload === undefined ? [] : restartsWith(workload)).flatMap((name) => {
    const service = live.get(name);
    if (service === undefined) return [];
    const known = recorded.find((entry) => entry.startsWith(`${name}=`))?.slice(name.length + 1);
    return { name, service, known: known ?? hashOf(plan.live.get(name) ?? service), wanted: hashOf(service) };
  });
}

/** A Job that the dependent waits for must have completed, and not only be running. */
function isUpdated({ name, service }: Dependency, { workload }: LiveService): boolean {
  const awaitsEnd = startDependencies(templateOf(workload)).some(
    (each) => each.kind === 'Job' && each.name === name && each.until === undefined,
  );
  return awaitsEnd ? serviceState(service.workload, service.pods).isCompleted : isRolledOut(service);
}

/** A replica that has started since the update, because it was replaced or restarted, needs no further restart. */
function predates({ status }: Pod, { pods }: LiveService): boolean {
  const timesOf = (times: readonly (string | undefined)[]): number[] =>
    times.flatMap((time) => parseTime(time ?? '') ?? []);
  const updates = timesOf(pods.map((pod) => pod.status?.startTime));
  const starts = timesOf((status?.containerStatuses ?? []).map(({ state }) => state?.running?.startedAt));
  return updates.length > 0 && Math.min(...starts) < Math.min(...updates);
}

/** It waits for all replicas but the last one, unless `wait` is set. */
export async function beginRestart(
  context: DeployContext,
  dependent: LiveService,
  pods: readonly Pod[],
  { wait }: { readonly wait: boolean },
): Promise<void> {
  const { workload } = dependent;
  if (!canRestartInPlace(dependent)) return await replacePods(context, workload);
  const deadlineMs = context.world.clock.wallMs() + restartLimitMs;
  const failure = await restartInPlace(context, { workload, pods }, { deadlineMs, wait });
  if (failure !== undefined) throw new Error(`${workload.metadata.name}: ${failure.message}`);
}

async function restartReplicas(
  context: DeployContext,
  plan: Rollout,
  dependent: LiveService,
  pods: readonly Pod[],
): Promise<true> {
  const { clock, timers } = context.world;
  const { name = '' } = dependent.workload.metadata;
  const deadlineMs = clock.wallMs() + restartLimitMs;
  await beginRestart(context, dependent, pods, { wait: true });
  for (; ; await timers.sleep(pollIntervalMs)) {
    const live = (await liveServices(context, plan.services)).get(name);
    if (live === undefined || isRolledOut(live)) return true;
    const { isRolledBack, note, phase } = serviceState(live.workload, live.pods, live.autoscaler);
    if (isRolledBack || phase === 'failed' || clock.wallMs() >= deadlineMs)
      throw new Error(`${name} is not ready after its restart: ${note}`);
  }
}
