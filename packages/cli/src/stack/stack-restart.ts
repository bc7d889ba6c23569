import { inStartOrder, objectName, templateOf } from '@berth/compose';
import {
  canRestartInPlace,
  isStoppedService,
  type LiveService,
  type RestartFailure,
  replacePods,
  resolveService,
  restartInPlace,
  restartsWith,
  serviceState,
} from '@berth/stack';
import { deployedServices } from './deployed-services.ts';
import { awaitServices, followed } from './followed-services.ts';
import { rollOut } from './rollout.ts';
import { exitCodes, reportRollout, type WaitOptions } from './rollout-report.ts';
import type { StackContext } from './stack-context.ts';
import { logTail } from './stack-logs.ts';
import { maskedLines } from './stack-secrets.ts';

/**
 * `berth stack restart`: restarts the named services and those that restart with them, or all but completed Jobs, in
 * start order. The replicas of a service take turns even without `wait`, so that it keeps serving.
 */
export async function restartStack(
  given: StackContext,
  names: readonly string[],
  options: WaitOptions,
): Promise<number> {
  const context = { ...given, client: given.client.withRetries(given.world) };
  const { terminal, world } = context;
  const chosen = chosenServices(context, await deployedServices(context), names);
  const services = inStartOrder([...chosen].map(([live, containers]) => ({ ...followed(live), live, containers })));
  const deadlineMs = world.clock.wallMs() + options.timeoutSeconds * 1_000;
  const leftMs = (): number => Math.max(0, deadlineMs - world.clock.wallMs());
  const skipFrom = (index: number): void => {
    const skipped = services.slice(index).map(({ name }) => name);
    if (skipped.length > 0) terminal.error(`berth: not restarted: ${skipped.join(', ')}`);
  };
  if (services.some(({ live }) => hasContents(live)))
    terminal.line(
      'a restart keeps the deployed configs and secrets; if you have edited them, run `berth stack deploy`',
    );
  let replaced: typeof services = [];
  for (const [index, service] of services.entries()) {
    const { containers, live, name } = service;
    if (canRestartInPlace(live)) {
      // New pods wait for their dependencies by themselves, but a restart in place does not.
      if (options.wait && replaced.length > 0) {
        const result = await rollOut(given, replaced, { timeoutMs: leftMs() });
        if (result.outcome !== 'ready') {
          skipFrom(index);
          return await reportRollout(given, result, options);
        }
        replaced = [];
      }
      const failure = await restartInPlace(context, live, { containers, deadlineMs, wait: options.wait });
      if (failure !== undefined) {
        await reportFailure(context, name, failure);
        skipFrom(index + 1);
        return exitCodes[failure.outcome];
      }
    } else {
      await replacePods(context, live.workload);
      replaced = [...replaced, service];
    }
    terminal.line(`${name} restarted`);
  }
  return await awaitServices(given, services, { ...options, timeoutSeconds: Math.ceil(leftMs() / 1_000) });
}

/** The services, each with its chosen containers if only some services of a shared pod are named. */
function chosenServices(
  context: StackContext,
  live: ReadonlyMap<string, LiveService>,
  names: readonly string[],
): ReadonlyMap<LiveService, ReadonlySet<string> | undefined> {
  const unfinished = [...live.values()]
    .filter(({ workload }) => workload.kind !== 'CronJob' && !isStoppedService(workload))
    .filter(({ pods, workload }) => workload.kind !== 'Job' || !serviceState(workload, pods).isCompleted);
  const stopped = [...live].flatMap(([name, { workload }]) => (isStoppedService(workload) ? name : []));
  if (names.length === 0 && stopped.length > 0)
    context.terminal.error(`Warning: stopped services stay stopped until \`berth stack start\`: ${stopped.join(', ')}`);
  if (names.length === 0) return new Map(unfinished.map((service) => [service, undefined]));
  const containers = new Set(names.map(objectName));
  const chosen = new Map<LiveService, ReadonlySet<string> | undefined>(
    names.map((name) => [restartable(resolveService(context, live, name).live), containers]),
  );
  // The iteration also visits the entries that it adds.
  for (const { workload } of chosen.keys())
    for (const other of unfinished)
      if (restartsWith(other.workload).includes(workload.metadata.name ?? '')) chosen.set(other, undefined);
  return chosen;
}

function restartable(service: LiveService): LiveService {
  const { kind, metadata } = service.workload;
  if (isStoppedService(service.workload))
    throw new Error(`${metadata.name} is stopped; \`berth stack start\` starts it`);
  if (kind === 'CronJob') throw new Error(`${metadata.name} runs on a schedule; \`berth stack run\` runs it now`);
  return service;
}

function hasContents({ workload }: LiveService): boolean {
  const { volumes = [] } = templateOf(workload).spec ?? {};
  return volumes.some(({ configMap, projected, secret }) => (configMap ?? projected ?? secret) !== undefined);
}

async function reportFailure(context: StackContext, service: string, failure: RestartFailure): Promise<void> {
  for (const line of await maskedLines(context, await logTail(context, failure)))
    context.terminal.error(`${service} | ${line}`);
  context.terminal.error(`berth: ${failure.message}; no further replica of ${service} was restarted`);
}
