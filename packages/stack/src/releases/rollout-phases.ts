// The phases from the last write of a release to its outcome.

import { waitsForWorkloads } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { isPodReady } from '@berth/api/health';
import { optionalSurgeAnnotation, podCondition, type ServiceReport, startPeriodAnnotation } from '@berth/api/stack';
import { isIdle, type StackService } from '@berth/compose';
import { contentKey } from '../cluster/content-versions.ts';
import { podProblem } from '../cluster/pod-problem.ts';
import { isStoppedService, serviceState } from '../cluster/service-state.ts';
import { type LiveService, liveServices } from '../cluster/stack-view.ts';
import { surplusObjects } from '../planning/stack-pruning.ts';
import { previous } from '../planning/stack-transition.ts';
import { isAwaited } from '../records/release-content.ts';
import {
  errorText,
  type HostAnswer,
  type HostRoute,
  hostRoutes,
  isError,
  patienceMs,
  requestHosts,
} from './host-verdicts.ts';
import { endWaitMs } from './one-off-services.ts';
import type { ReleaseRun, StatusChange } from './release-run.ts';
import { givenUp, RolloutProgress, rejectReplaced, verdictOf } from './rollout-progress.ts';
import { isStartedBy, mayRevert, revertObstacles, usedServices, withReverted } from './safe-reverts.ts';
import { hasAppliedTemplate } from './stack-completion.ts';
import { write } from './stack-writes.ts';

type Live = ReadonlyMap<string, LiveService>;

/** The stack is read again after these times even without a change, and sooner if a verdict follows from time alone. */
const pollMs = { idle: 30_000, timing: 500 };
const hostRetryMs = 500;
const outcomes = { ready: 'Succeeded', failed: 'Failed', rolledBack: 'RolledBack' } as const;
const interruptions = {
  cancelled: { outcome: 'Cancelled', message: 'it was cancelled' },
  replaced: { outcome: 'Superseded', message: 'a later release has replaced it' },
} as const;

const nameOf = ({ workload }: Pick<StackService, 'workload'>): string => workload.metadata.name ?? '';

/** The Jobs whose completion a service or a schedule waits for. */
export function migrationsOf({ request: { plan } }: ReleaseRun): readonly StackService[] {
  const workloads = plan.services.map(({ workload }) => workload);
  return plan.services.filter(({ workload }) => workload.kind === 'Job' && isAwaited(workload, workloads));
}

export async function followRollout(run: ReleaseRun): Promise<StatusChange> {
  const { plan } = run.request;
  const services = plan.services.filter(({ workload }) => !isIdle(workload) && workload.kind !== 'CronJob');
  const { live, reports, ...ending } = await untilSettled(run, services, (all) => all);
  const crashed = services.filter(
    (each) =>
      reports.some(({ name, step }) => name === each.name && step === 'failed') &&
      !isRolledBack(live.get(nameOf(each))),
  );
  const [job, ...others] = crashed.map((each) => live.get(nameOf(each))?.workload);
  // After several failures, the message would not show whose line it is.
  const lastLine = job?.kind === 'Job' && others.length === 0 ? await run.ports.lastLineOf?.(job) : undefined;
  return { ...ending, lastLine, reverted: ending.outcome === 'Failed' ? revertedOf(run, crashed, live) : undefined };
}

function isRolledBack(live: LiveService | undefined): boolean {
  return live !== undefined && serviceState(live.workload, live.pods).isRolledBack;
}

/** `shown` turns the reports of these services into those of the status. */
async function untilSettled(
  run: ReleaseRun,
  services: readonly StackService[],
  shown: (reports: readonly ServiceReport[]) => readonly ServiceReport[],
): Promise<StatusChange & { readonly live: Live; readonly reports: readonly ServiceReport[] }> {
  const { context, ports, request } = run;
  const isReverting = run.status.phase === 'Reverting';
  const migrations = migrationsOf(run);
  const followed = services.map((each) => ({
    ...each,
    steadyMs: migrations.includes(each) ? Infinity : endWaitMs(request, each),
    mayBeReverted: mayRevert(request, each),
  }));
  const progress = new RolloutProgress(followed, isReverting ? [] : run.status.services);
  const deadlineMs = (parseTime(run.status.rolloutStartedAt ?? '') ?? 0) + (ports.timeoutSeconds ?? Infinity) * 1_000;
  for (let first: Live | undefined, stopped: StackService | undefined; ;) {
    const live = await liveServices(context, request.plan.services);
    first ??= live;
    for (const each of services) {
      const [applied, present] = [first, live].map((state) => state.get(nameOf(each))?.workload);
      const isOwn = present && hasAppliedTemplate(present, each.workload);
      if (present) rejectReplaced(each.name, isOwn ? (applied ?? present) : undefined, present);
      if (yieldsCapacity(live.get(nameOf(each))))
        context.terminal.error(
          `Warning: no node has capacity for a further replica of ${each.name}, so an old one stops first`,
        );
    }
    // Without replicas it would count as ready, although its new version has not been tried.
    stopped ??= services
      .filter((each) => isStoppedIn(live, each) && !isStoppedIn(first, each))
      .find((each) => progress.reports.some(({ name, step }) => name === each.name && step !== 'ready'));
    const nowMs = context.world.clock.wallMs();
    progress.advance(({ workload }) => live.get(workload.metadata.name ?? ''), nowMs);
    const { reports } = progress;
    const verdict = verdictOf(reports);
    const ending = { live, reports, services: shown(reports) };
    const migration = migrations.find((each) => isRunning(live.get(nameOf(each))))?.name;
    if (stopped !== undefined && migration === undefined)
      return { ...ending, outcome: 'Cancelled', message: `${stopped.name} was stopped` };
    if (verdict !== undefined && verdict !== 'manualStep')
      return { ...ending, outcome: outcomes[verdict], message: failureOf(ending.services) };
    const overdue = nowMs >= deadlineMs;
    const isFailing =
      reports.some(({ step }) => givenUp.has(step)) || services.some((each) => hasProblem(live.get(nameOf(each))));
    const replaceable = migration === undefined && (isReverting || isFailing || overdue || verdict === 'manualStep');
    const interruption = ports.interruption();
    if (interruption === 'cancelled' || (interruption === 'replaced' && replaceable))
      return { ...ending, ...interruptions[interruption] };
    const phase = isReverting ? 'Reverting' : verdict === 'manualStep' ? 'AwaitingApproval' : 'RollingOut';
    await run.save({ phase, services: ending.services, migration, overdue, replaceable });
    await run.untilChange(
      progress.isTiming ? pollMs.timing : Math.min(pollMs.idle, overdue ? Infinity : deadlineMs - nowMs),
    );
  }
}

function isStoppedIn(live: Live | undefined, service: StackService): boolean {
  const found = live?.get(nameOf(service));
  return found !== undefined && isStoppedService(found.workload);
}

/** Whether an old replica stops because the new one cannot be scheduled beside it. */
function yieldsCapacity(live: LiveService | undefined): boolean {
  if (live?.workload.metadata.annotations?.[optionalSurgeAnnotation] === undefined) return false;
  const isPending = live.pods.some((pod) => podCondition(pod, 'PodScheduled')?.reason === 'Unschedulable');
  return isPending && live.allPods.some((pod) => pod.metadata.deletionTimestamp && !live.pods.includes(pod));
}

function failureOf(reports: readonly ServiceReport[]): string | undefined {
  const failed = reports.filter(({ step }) => givenUp.has(step) && step !== 'blocked');
  return failed.map(({ name, note }) => `${name}: ${note}`).join('; ') || undefined;
}

/** A replica that has not passed its first health check may only be slow. */
function hasProblem(live: LiveService | undefined): boolean {
  const problems = live?.pods.flatMap((pod) => (waitsForWorkloads(pod) ? [] : (podProblem(pod) ?? [])));
  return problems?.some(({ isStarting }) => !isStarting) ?? true;
}

/** Whether a Job has a running container, or is about to get one. */
function isRunning(live: LiveService | undefined): boolean {
  if (live === undefined || isStoppedService(live.workload)) return false;
  const { isCompleted, phase } = serviceState(live.workload, live.pods);
  if (isCompleted || phase === 'failed') return false;
  const containers = live.pods.flatMap(({ status }) => status?.containerStatuses ?? []);
  return containers.some(({ state }) => state?.running) || !(hasProblem(live) || live.pods.some(waitsForWorkloads));
}

/** The names of those failed services that return to their last version. It warns of the others. */
function revertedOf(run: ReleaseRun, failed: readonly StackService[], live: Live): readonly string[] {
  const obstacles = revertObstacles(run.request, failed, live);
  const { returning = [], staying = [] } = Object.groupBy(failed, (each) =>
    obstacles.has(each) && obstacles.get(each) === undefined ? 'returning' : 'staying',
  );
  for (const service of staying) {
    const { allPods = [], pods = [] } = live.get(nameOf(service)) ?? {};
    const [{ name }, { terminal }] = [service, run.context];
    if (allPods.some((pod) => !pods.includes(pod) && isPodReady(pod) && !pod.metadata.deletionTimestamp))
      terminal.error(`Warning: the last version of ${name} keeps serving until a new replica works`);
    else if (obstacles.has(service))
      terminal.error(`Warning: ${name} does not return to its last version by itself: ${obstacles.get(service)}`);
  }
  return returning.map(({ name }) => name);
}

/** Fails the release if a host that has to answer gives only errors. */
export async function checkHosts(run: ReleaseRun): Promise<StatusChange> {
  const { context, request, status } = run;
  const { plan } = request;
  const surplus = surplusObjects(context, plan, plan.members);
  const unjudged = plan.services.filter(({ failureAction }) => failureAction === 'continue').map(nameOf);
  // The earlier form of an Ingress has the host names that this release gives up.
  const written = new Set(plan.shared.map(contentKey));
  const kept = plan.members.filter((each) => !surplus.includes(each) && !written.has(contentKey(each)));
  const routes = hostRoutes([...plan.shared, ...kept]);
  const judged = routes.filter(({ key }) => status.judgedHosts?.includes(key));
  const { errors, live } = await lastingErrors(run, routes, judged, unjudged);
  const interruption = errors.length > 0 ? run.ports.interruption() : undefined;
  if (errors.length === 0) return { message: undefined };
  const errorOf = (service: StackService) => errors.find(({ workload }) => workload === nameOf(service));
  const services = (status.services ?? []).map((report): ServiceReport => {
    const own = plan.services.find(({ name }) => name === report.name);
    const error = own && errorOf(own);
    if (error === undefined) return report;
    return {
      ...report,
      step: 'failed',
      note: errorText(error),
      evidence: { pod: error.pod, container: error.container, isReady: true },
    };
  });
  // If the host had failed before, the last version is no better.
  const broken = plan.services.filter((each) => status.workingHosts?.includes(errorOf(each)?.route.key ?? ''));
  return {
    services,
    failedHosts: errors.map(({ route }) => route.key),
    ...(interruption
      ? interruptions[interruption]
      : { outcome: 'Failed', message: errors.map(errorText).join('; '), reverted: revertedOf(run, broken, live) }),
  };
}

/** Requests `judged` until each has answered once without an error, unless it is interrupted. `unjudged` are workloads. */
async function lastingErrors(
  run: ReleaseRun,
  routes: readonly HostRoute[],
  judged: readonly HostRoute[],
  unjudged: readonly string[] = [],
): Promise<{ readonly errors: readonly HostAnswer[]; readonly live: Live }> {
  const { context, ports, request } = run;
  const { clock, timers } = context.world;
  const startMs = clock.wallMs();
  for (let [wanted, turn] = [judged, 0]; ; turn++) {
    const live = await liveServices(context, request.plan.services);
    const answers = await requestHosts(ports, routes, live, { turn, wanted });
    const errors = answers.filter((each) => isError(each, run.status.pageHosts) && !unjudged.includes(each.workload));
    const isPatient = errors.some((each) => clock.wallMs() - startMs < patienceMs(each, startSecondsOf(run, each)));
    if (!isPatient || ports.interruption() !== undefined) return { errors, live };
    wanted = errors.map(({ route }) => route);
    run.change({ message: `${errors.map(errorText).join('; ')}; retrying`, replaceable: true });
    await timers.sleep(hostRetryMs);
  }
}

/** The longest `start_period` of the service that has answered, and of those that it uses. */
function startSecondsOf({ request }: ReleaseRun, answer: HostAnswer): number {
  const own = request.plan.services.filter((each) => nameOf(each) === answer.workload);
  const started = own
    .flatMap((each) => [each, ...usedServices(request.plan, each)])
    .filter((each) => isStartedBy(request, each));
  return Math.max(
    0,
    ...started.map(({ workload }) => Number(workload.metadata.annotations?.[startPeriodAnnotation]) || 0),
  );
}

/** The release counts as rolled back only if all that has failed works again. */
export async function revertServices(run: ReleaseRun): Promise<StatusChange> {
  const { context, request, status } = run;
  const { failedHosts = [], reverted = [], services: before = [] } = status;
  const plan = withReverted(request.plan, reverted);
  const services = plan.services.filter(({ name }) => reverted.includes(name));
  const schedules = plan.services.filter(({ workload }) => workload.kind === 'CronJob' && previous(workload, plan));
  for (const { workload } of [...services, ...schedules]) await write(context, workload);
  const steps: Partial<Record<ServiceReport['step'], ServiceReport['step']>> = {
    ready: 'rolled back',
    failed: 'failed',
  };
  const shown = (reports: readonly ServiceReport[]) =>
    before.map((each) => {
      const own = reports.find(({ name }) => name === each.name);
      return own ? { ...each, step: steps[own.step] ?? 'rolling back' } : each;
    });
  const { live: _live, reports: _reports, ...ending } = await untilSettled(run, services, shown);
  if (ending.outcome === 'Cancelled' || ending.outcome === 'Superseded') return ending;
  const routes = hostRoutes(request.plan.members);
  const { errors } = await lastingErrors(
    run,
    routes,
    routes.filter(({ key }) => failedHosts.includes(key)),
  );
  const isRecovered = errors.length === 0 && ending.services?.every(({ step }) => step !== 'failed');
  return {
    services: ending.services,
    outcome: isRecovered ? 'RolledBack' : 'Failed',
    message: failureOf(before),
    failedHosts: errors.map(({ route }) => route.key),
  };
}
