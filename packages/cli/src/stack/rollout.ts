import { deepEqual, kindOfName, waitsForWorkloads } from '@berth/api';
import { isPodReady } from '@berth/api/health';
import { monitorSeconds, waitsForPromotion } from '@berth/api/rollout';
import {
  hasAppliedTemplate,
  inStartOrder,
  type LiveService,
  liveServices,
  type RolledOutWorkload,
  type ServiceState,
  type StackService,
  serviceState,
  templateOf,
} from '@berth/compose';
import { isTransient } from '../client/api-client.ts';
import { type ProgressRow, progressDisplay } from '../terminal/progress-display.ts';
import type { StackContext } from './stack-context.ts';
import { jobLogTail, logTail } from './stack-logs.ts';
import { StackWatch } from './stack-watch.ts';

export interface RolloutResult {
  readonly outcome: 'ready' | 'failed' | 'rolledBack' | 'timedOut' | 'manualStep';
  /** The last log lines of the containers that made a service fail. */
  readonly failures: readonly { readonly service: string; readonly logTail: readonly string[] }[];
}

export interface FollowedService extends Pick<StackService, 'name' | 'waitsFor'> {
  readonly workload: RolledOutWorkload;
  /** How long it must be ready, unless it has completed. */
  readonly steadyMs?: number;
}

export type RolloutContext = Pick<StackContext, 'client' | 'terminal' | 'world'>;

/** The present state of a followed service; undefined if it does not exist yet. */
type LiveLookup = (service: FollowedService) => LiveService<RolledOutWorkload> | undefined;

interface FollowOptions {
  readonly timeoutMs: number;
  read(): Promise<LiveLookup>;
  /** Waits between two reads, for at most this time. */
  pause?(limitMs: number): Promise<void>;
}

/** `blocked`: it waits for a service that has failed. `manual`: it, or a dependency, waits for a promotion. */
type Step = 'waiting' | 'starting' | 'ready' | 'failed' | 'rolling back' | 'rolled back' | 'blocked' | 'manual';

interface Progress {
  readonly service: FollowedService;
  step: Step;
  /** Empty until the service has been seen. */
  namespace: string;
  state: ServiceState | undefined;
  /** When it reached its current phase, on the monotonic clock. */
  sinceMs: number;
  logLines: readonly string[];
}

const pollIntervalMs = 500;
/** A Job that runs this long is treated as a long-running service. */
const jobSteadyMs = 5_000;
/** How long after the monitoring period the controller may take to start rolling back a failed service. */
const rollbackGraceMs = 30_000;
/** These restart the applied template, and do not replace it. */
const restartAnnotations = ['berth.dev/config-hash', 'kubectl.kubernetes.io/restartedAt'];

const settled: ReadonlySet<Step> = new Set<Step>(['ready', 'failed', 'rolled back', 'blocked', 'manual']);
const givenUp: ReadonlySet<Step> = new Set<Step>(['failed', 'rolling back', 'rolled back', 'blocked']);

/** Follows the services of a stack. With `isRelease`, it throws if their templates are replaced. */
export async function rollOut(
  context: StackContext,
  all: readonly FollowedService[],
  { isRelease, timeoutMs }: { readonly isRelease?: boolean; readonly timeoutMs: number },
): Promise<RolloutResult> {
  // A scheduled service has no rollout, but the Jobs that it waits for must complete.
  const { others = [], scheduled = [] } = Object.groupBy(all, ({ workload }) =>
    workload.kind === 'CronJob' ? 'scheduled' : 'others',
  );
  const awaited = scheduled
    .flatMap(({ waitsFor }) => waitsFor)
    .filter(({ condition }) => condition === 'service_completed_successfully');
  const services = others.map((each) =>
    awaited.some(({ service }) => service === each.name) ? { ...each, steadyMs: Infinity } : each,
  );
  const kinds = services.flatMap(({ workload }) => kindOfName(workload.kind) ?? []);
  using watch = new StackWatch(context, kinds, () => liveServices(context, services));
  let first: ReadonlyMap<string, LiveService> | undefined;
  const read = async (): Promise<LiveLookup> => {
    const live = await watch.state();
    first ??= live;
    for (const { name, workload } of isRelease ? services : []) {
      const [applied, present] = [first, live].map((each) => each.get(workload.metadata.name ?? '')?.workload);
      if (present)
        rejectReplaced(name, hasAppliedTemplate(present, workload) ? (applied ?? present) : undefined, present);
    }
    return ({ workload }) => live.get(workload.metadata.name ?? '');
  };
  return await followRollouts(context, services, { timeoutMs, read, pause: (ms) => watch.pause(ms) });
}

/** The outcome of another revision says nothing about the applied one, which is undefined if it is known to be gone. */
export function rejectReplaced(name: string, applied: RolledOutWorkload | undefined, present: RolledOutWorkload): void {
  if (applied === undefined || (applied.kind !== 'Job' && !deepEqual(revisionOf(present), revisionOf(applied))))
    throw new Error(`${name}: a later change has replaced the pod template that was applied`);
}

function revisionOf(workload: RolledOutWorkload): unknown {
  const template = templateOf(workload);
  const annotations = Object.entries(template.metadata?.annotations ?? {});
  const own = Object.fromEntries(annotations.filter(([key]) => !restartAnnotations.includes(key)));
  return [template.metadata?.labels, own, template.spec];
}

/**
 * Watches services until all are ready or have failed. It writes nothing, because the controllers enforce the start
 * order and roll back. It tolerates server restarts and leader changes.
 */
export async function followRollouts(
  context: RolloutContext,
  services: readonly FollowedService[],
  { pause = (ms) => context.world.timers.sleep(ms), read, timeoutMs }: FollowOptions,
): Promise<RolloutResult> {
  const { clock } = context.world;
  const display = progressDisplay(context.terminal);
  const all = new Map(
    inStartOrder(services).map((service): [string, Progress] => [
      service.name,
      { service, step: 'waiting', namespace: '', state: undefined, sinceMs: 0, logLines: [] },
    ]),
  );
  const deadline = clock.monotonicMs() + timeoutMs;
  let isTimedOut = false;
  for (;;) {
    const problem = await advanceAll(context, all, read);
    const rows = [...all.values()].map((each) => rowOf(each, all));
    display.show(problem === undefined ? rows : [...rows, { name: 'the cluster', note: problem, mark: 'running' }]);
    if ([...all.values()].every(({ step }) => settled.has(step))) break;
    isTimedOut = clock.monotonicMs() > deadline;
    if (isTimedOut) break;
    await pause(pollIntervalMs);
  }
  // The logs of a service that is still starting may explain the timeout.
  for (const each of all.values()) {
    const { namespace, state, step } = each;
    if (state !== undefined && step === 'starting') each.logLines = await logTail({ ...context, namespace }, state);
  }
  display.end();
  const steps = new Set([...all.values()].map(({ step }) => step));
  const outcome = isTimedOut
    ? 'timedOut'
    : steps.has('failed')
      ? 'failed'
      : steps.has('rolled back')
        ? 'rolledBack'
        : steps.has('manual')
          ? 'manualStep'
          : 'ready';
  const failures = [...all.values()].map(({ service, step, logLines }) => ({
    service: service.name,
    logTail: step === 'ready' || step === 'manual' ? [] : logLines,
  }));
  return { outcome, failures };
}

/** Updates the progress of all services. Returns a message if a transient error prevented that. */
async function advanceAll(
  context: RolloutContext,
  all: ReadonlyMap<string, Progress>,
  read: () => Promise<LiveLookup>,
): Promise<string | undefined> {
  try {
    const liveOf = await read();
    for (const each of all.values()) {
      const present = liveOf(each.service);
      // Keep the first failure, because restarts continue to change the state.
      if (present !== undefined && each.step !== 'failed' && each.step !== 'rolled back')
        each.step = await nextStep(context, each, all, present);
    }
    return undefined;
  } catch (error) {
    if (!isTransient(error)) throw error;
    return `${error.message}; retrying`;
  }
}

async function nextStep(
  context: RolloutContext,
  each: Progress,
  all: ReadonlyMap<string, Progress>,
  { autoscaler, pods, workload }: LiveService<RolledOutWorkload>,
): Promise<Step> {
  const state = serviceState(workload, pods, autoscaler);
  const nowMs = context.world.clock.monotonicMs();
  const before = each.state;
  each.namespace = workload.metadata.namespace ?? '';
  if (state.isRolledBack) {
    each.state = { ...state, note: state.rollbackReason ?? state.note };
    return state.phase === 'ready' ? 'rolled back' : state.phase === 'failed' ? 'failed' : 'rolling back';
  }
  if (before?.phase !== state.phase) each.sinceMs = nowMs;
  each.state = state;
  const { steadyMs = workload.kind === 'Job' ? jobSteadyMs : 0 } = each.service;
  if (state.phase === 'ready') return state.isCompleted || nowMs - each.sinceMs >= steadyMs ? 'ready' : 'starting';
  const awaited = pendingDependencies(each, all);
  if (workload.kind === 'Deployment' && waitsForPromotion(workload)) return 'manual';
  const followsManual = each.service.waitsFor.some(({ service }) => all.get(service)?.step === 'manual');
  if (followsManual && pods.every(waitsForWorkloads)) return 'manual';
  if (awaited.length > 0 && pods.every(waitsForWorkloads))
    return awaited.some(({ step }) => givenUp.has(step)) ? 'blocked' : 'waiting';
  // A first rollout has no earlier revision.
  const monitor = (workload.metadata.generation ?? 0) > 1 ? monitorSeconds(workload.metadata) : undefined;
  const hasFailed =
    state.phase === 'failed' && (monitor === undefined || nowMs - each.sinceMs > monitor * 1_000 + rollbackGraceMs);
  // A check that has passed since does not explain a later failure.
  if (before?.isStarting && pods.some(isPodReady) && !state.isStarting) each.logLines = [];
  // A rollback deletes the failed pods, so their output is read as soon as there is any.
  if (hasFailed || (monitor !== undefined && state.failingContainer !== undefined && before?.note !== state.note))
    each.logLines = await logTail({ ...context, namespace: each.namespace }, state);
  if (hasFailed && workload.kind === 'Job' && state.failingContainer === undefined)
    each.logLines = await jobLogTail({ ...context, namespace: each.namespace }, workload.metadata.uid).catch(() => []);
  return hasFailed ? 'failed' : 'starting';
}

/** The dependencies that have not met their condition. A failed optional dependency does not block. */
function pendingDependencies({ service }: Progress, all: ReadonlyMap<string, Progress>): readonly Progress[] {
  return service.waitsFor.flatMap(({ condition, isRequired, service: name }) => {
    const other = all.get(name);
    if (other === undefined) return [];
    if (givenUp.has(other.step)) return isRequired ? [other] : [];
    const { state } = other;
    const isMet = {
      service_started: state?.isStarted,
      service_healthy: state?.phase === 'ready',
      service_completed_successfully: state?.isCompleted,
    }[condition];
    return isMet === true ? [] : [other];
  });
}

function rowOf(progress: Progress, all: ReadonlyMap<string, Progress>): ProgressRow {
  const { name } = progress.service;
  const awaited = pendingDependencies(progress, all);
  const namesOf = (some: readonly Progress[]): string => some.map(({ service }) => service.name).join(', ');
  const note = progress.state?.note ?? 'starting';
  switch (progress.step) {
    case 'manual':
    case 'waiting':
      return { name, note: awaited.length === 0 ? note : `waiting for ${namesOf(awaited)}`, mark: 'running' };
    case 'starting':
      return { name, note, mark: 'running' };
    case 'ready':
      return { name, note, mark: 'done' };
    case 'failed':
      return { name, note, mark: 'failed' };
    case 'rolling back':
      return { name, note: `rolling back: ${note}`, mark: 'running' };
    case 'rolled back':
      return { name, note: `rolled back: ${note}`, mark: 'failed' };
    case 'blocked':
      return {
        name,
        note: `not started: ${namesOf(awaited.filter(({ step }) => givenUp.has(step)))} failed`,
        mark: 'failed',
      };
  }
}
