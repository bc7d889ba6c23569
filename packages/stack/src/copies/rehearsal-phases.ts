// Rehearses a release on a copy.

import type { RefusedConnection } from '@berth/api';
import { type UsualPage, usualPages } from '@berth/api/requests';
import type { ActiveCopyPhase, ReportLine } from '@berth/api/stack';
import { objectName } from '@berth/compose';
import { serviceState } from '../cluster/service-state.ts';
import { errorText, type HostAnswer, hostRoutes, isError, patienceMs } from '../releases/host-verdicts.ts';
import { templatesHash } from '../releases/release-gate.ts';
import type { ReleaseRequest } from '../releases/release-request.ts';
import { createBaseline } from './baseline.ts';
import { type ComparisonInputs, compareData } from './comparison-phase.ts';
import { copyObstacle, fillCopy, missingRoom } from './copy-filling.ts';
import { CopyLimit, restartsOf, serviceLines } from './copy-rollout.ts';
import type { CopyChange, CopyRun } from './copy-run.ts';
import { untilScriptsEnd } from './copy-scripts.ts';
import {
  type CopySession,
  type CopySteps,
  requestPages,
  runOnce,
  type StepResult,
  start,
  startDatabases,
  steadyMs,
  workingHosts,
} from './copy-session.ts';
import { changedServices, isUnobservable, untilListening, workerWatchMs } from './copy-starts.ts';
import { databaseOutage } from './database-outages.ts';
import { deliveredFiles } from './delivered-files.ts';
import { isBroken, pageLines, pagesOf, type WorkingPages, workingPages } from './page-checks.ts';
import { listed } from './report-words.ts';
import { triedShareLines } from './tried-share.ts';
import {
  controlVerdict,
  inconclusive,
  isNewPath,
  outsideDatabase,
  type ReleaseFailure,
  releaseVerdict,
} from './verdicts.ts';

export interface Rehearsal extends CopySession {
  readonly request: ReleaseRequest;
}

/** What the serving release has done on the copy. */
interface Observations extends Partial<Pick<ComparisonInputs, 'isolation' | 'scripts'>> {
  readonly usual: readonly Pick<UsualPage, 'host' | 'path'>[];
  readonly working: WorkingPages;
  readonly refused: readonly RefusedConnection[];
  /** By service. */
  readonly restarts?: Readonly<Record<string, number>>;
  /** When the first service started, and when the data of the new release was read. */
  readonly startedMs: number;
  readonly readMs?: number;
}

export const rehearsalSteps: CopySteps<Rehearsal> = {
  Preparing: prepare,
  async Copying({ data, databasesOf, planned, run }) {
    const lines = await fillCopy(run, data);
    // The search for databases lists every file, and the session keeps its result.
    await Promise.all([createBaseline(run, data), databasesOf(planned)]);
    return { phase: 'StartingControl', lines };
  },
  StartingControl: runControl,
  Releasing: runRelease,
  Checking: runChecks,
  RollingBack: runEarlierCode,
  Comparing(rehearsal) {
    const { request, run } = rehearsal;
    const observations = observationsOf(run);
    const { isolation, readMs = 0, scripts = [], startedMs, usual } = observations;
    return compareData(rehearsal, {
      ...{ isolation, request, scripts, usual, ranMs: readMs - startedMs },
      saveIsolation: (result) => run.save({ control: stored({ ...observations, isolation: result }) }),
    });
  },
};

/** The earlier code causes only a warning, so it gets less time. */
const rollbackLimits = { steadyMs: 2_000, restartsMax: 3, patienceMs: 3_000 };
/** In the control run, a proxy may give 502 to 504 for a usual page this long, while the program behind it starts. */
const pageStartMs = 20_000;

async function prepare({ data, planned, request, run, servicesOf, serving }: Rehearsal): Promise<StepResult> {
  const [handover] = request.plan.handovers;
  if (handover !== undefined)
    return inconclusive(
      `this release moves ${handover.path} from a container to a volume, and a copy has only volumes`,
    );
  const services = [...(serving ? servicesOf(serving) : []), ...servicesOf(planned)];
  const obstacle = (await copyObstacle(run, services, data)) ?? (await missingRoom(run, data));
  return obstacle === undefined ? { phase: 'Copying', templates: templatesHash(request.plan) } : inconclusive(obstacle);
}

async function runControl(rehearsal: Rehearsal): Promise<StepResult> {
  const { run, serving } = rehearsal;
  const { ports, source } = run;
  const startedMs = source.world.clock.wallMs();
  if (serving === undefined) {
    // Imported data is real before any release has served.
    const [failure] = (await startDatabases(rehearsal)).failures;
    if (failure !== undefined) return inconclusive(`the earlier data cannot be read: ${failure.text}`);
    await run.readData('mark');
    const control = stored({ usual: [], working: {}, refused: [], startedMs });
    const text = 'no release serves yet, so there are no pages to compare with';
    return { phase: 'Releasing', control, lines: [{ subject: 'control', result: 'unchecked', text }] };
  }
  const routes = hostRoutes(serving.objects);
  const [known, expected] = await Promise.all([
    usualPages(source.client, source).catch(() => undefined),
    workingHosts(run, routes),
  ]);
  const usual = (known?.items ?? []).flatMap(({ host, isAsset, path }) => (isAsset ? [] : { host, path }));
  const isMissing = (answer: HostAnswer): boolean => isError(answer) && Object.hasOwn(expected, answer.route.key);
  const pages = { routes, wanted: pagesOf(routes, usual) };
  // A usual page has worked in production, but may need something outside the copy.
  const patience = (each: HostAnswer): number => {
    if (isMissing(each)) return patienceMs(each, 0);
    if (!isError(each) || !usual.some(({ host, path }) => host + path === each.route.key)) return 0;
    return each.status > 500 ? pageStartMs : steadyMs;
  };
  // The nodes note the state of the data while the services show that they stay ready.
  const inspect = async () => {
    const found = await requestPages(run, pages, patience);
    if (!found.some(isMissing)) await run.readData('mark');
    return found;
  };
  const { failures, found: answers = [], lines, live } = await start(rehearsal, serving, inspect);
  const { connections: refused } = await ports.refusals();
  const [failure] = [...failures.map(({ text }) => text), ...answers.filter(isMissing).map(errorText)];
  if (failure !== undefined) return controlVerdict(serving.title, failure, refused);
  const restarts = Object.fromEntries([...live].map(([name, own]) => [name, restartsOf(own)]));
  const control = stored({ usual, working: workingPages(answers), refused, restarts, startedMs });
  const text = 'no usual pages are known yet, so only the hosts are requested';
  const unknown =
    routes.length > 0 && usual.length === 0 ? [{ subject: 'pages', result: 'unchecked', text } as const] : [];
  return outsideDatabase(refused) ?? { phase: 'Releasing', control, lines: [...lines, ...unknown] };
}

const stored = (observations: Observations) => ({ observations: JSON.stringify(observations) });

function observationsOf({ status }: CopyRun): Observations {
  return JSON.parse(status.control?.observations ?? '') as Observations;
}

/** The verdict of these failures, or else the next phase. */
async function judged(
  rehearsal: Rehearsal,
  failures: readonly ReleaseFailure[],
  next: ActiveCopyPhase,
): Promise<CopyChange> {
  const { data, planned, run, servicesOf, serving } = rehearsal;
  const { connections, silentNodes } = await run.ports.refusals();
  // A service that the release has removed is not outside, and production would not find it either.
  const isRemoved = (name: string) =>
    serving?.workloads.some(({ workload }) => workload.metadata.name === objectName(name));
  const refused = connections.filter(({ host }) => !isRemoved(host));
  const services = servicesOf(planned);
  const readOnlyPaths = new Map(services.map((each) => [each.name, each.readOnlyPaths]));
  const refusedInControl = observationsOf(run).refused;
  const emptyDirectories = new Map(
    services.map(({ directories, name }) => [name, directories.filter((path) => data.emptyDirectories.includes(path))]),
  );
  const { newDirectories } = data;
  const verdict = releaseVerdict(failures, {
    refused,
    refusedInControl,
    readOnlyPaths,
    newDirectories,
    emptyDirectories,
    outage: failures.length > 0 ? await databaseOutage(rehearsal, observationsOf(run).restarts ?? {}) : undefined,
  });
  if (verdict !== undefined || silentNodes.length === 0) return verdict ?? { phase: next };
  return inconclusive(`the node ${listed(silentNodes)} has not said which connections it has refused`);
}

async function runRelease(rehearsal: Rehearsal): Promise<StepResult> {
  const { planned, run, servicesOf, serving } = rehearsal;
  const observations = observationsOf(run);
  const { usual, working } = observations;
  const routes = hostRoutes(planned.objects);
  const patience = (each: HostAnswer): number => (isBroken(each, working, routes) ? patienceMs(each, 0) : 0);
  const changed = changedServices(servicesOf(planned), serving ? servicesOf(serving) : []);
  const workers = changed.filter(isUnobservable).map(({ name }) => name);
  const inspect = async () => {
    await untilScriptsEnd(rehearsal);
    const late = await untilListening(run, changed);
    const answers = await requestPages(run, { routes, wanted: pagesOf(routes, usual) }, patience);
    return { answers, late };
  };
  const { failures, found, lines, live } = await start(rehearsal, planned, inspect, { steadyMs, workers });
  if (found === undefined) return { ...(await judged(rehearsal, failures, 'Checking')), lines };
  const broken = found.answers.filter((each) => isBroken(each, working, routes));
  const all = [...failures, ...broken.map((each) => ({ service: each.workload, text: errorText(each) }))];
  // The checks and the earlier code write too, so the data is read before they run.
  if (all.length === 0) await run.readData('after', { delivered: deliveredFiles(rehearsal) });
  // The command prints the last lines of the services behind the broken pages.
  const services = run.status.services?.map((report) => {
    const own = broken.find(({ workload }) => workload === report.name);
    return own ? { ...report, evidence: { pod: own.pod, container: own.container, isReady: true } } : report;
  });
  const scripts = planned.workloads.flatMap(({ lifetime, workload: { metadata } }) => {
    const own = lifetime === undefined ? undefined : live.get(metadata.name ?? '');
    return own && serviceState(own.workload, own.pods).isCompleted ? (metadata.name ?? []) : [];
  });
  return {
    ...(await judged(rehearsal, all, 'Checking')),
    control: stored({ ...observations, scripts, readMs: run.source.world.clock.wallMs() }),
    services,
    lines: [
      ...lines,
      ...pageLines(found.answers, working, routes),
      ...(await triedShareLines(run.source, found.answers)),
      ...found.late,
      ...omissionLines(rehearsal, workers),
    ],
  };
}

function omissionLines(
  { data, omitted, planned, request, servicesOf }: Rehearsal,
  workers: readonly string[],
): readonly ReportLine[] {
  const schedules = request.plan.services.filter(({ workload }) => workload.kind === 'CronJob').map(({ name }) => name);
  const checks = servicesOf(planned).filter(({ role }) => role === 'check');
  const missing = Object.entries(request.plan.copyRuns ?? {}).filter(
    ([name, run]) => run === 'check' && !checks.some((each) => each.name === name),
  );
  return [
    ...(omitted.length > 0 ? [`${listed(omitted)} did not run, because of x-berth-copy`] : []),
    ...(schedules.length > 0 ? [`no schedule ran: ${listed(schedules)}`] : []),
    ...(workers.length > 0
      ? [
          `${listed(workers)} ran for ${workerWatchMs / 1_000} s, and no healthcheck says whether that includes the whole start`,
        ]
      : []),
    ...data.emptyDirectories.map((path) => `${path} is new, so it started empty, whatever files its node has there`),
    ...missing.map(([name]) => `the check ${name} is not part of this release`),
    ...servicesOf(planned).flatMap(({ name, readOnlyPaths }) =>
      [...Map.groupBy(readOnlyPaths, (path) => isNewPath(path, data.newDirectories))].map(
        ([isNew, paths]) =>
          `${name} could only read ${listed(paths)}, which ${isNew ? 'this release is the first to keep' : 'backups leave out too'}`,
      ),
    ),
  ].map((text) => ({ subject: 'services', result: 'unchecked', text }));
}

async function runChecks(rehearsal: Rehearsal): Promise<StepResult> {
  const { planned, run, servicesOf } = rehearsal;
  const checks = servicesOf(planned).filter(({ role }) => role === 'check');
  if (checks.length === 0) return { phase: 'RollingBack' };
  const settled = await runOnce(run, checks);
  return {
    ...(await judged(rehearsal, settled.failures, 'RollingBack')),
    lines: serviceLines('checks', checks, settled),
  };
}

/** Whatever the earlier code does, it does not change the verdict. */
async function runEarlierCode(rehearsal: Rehearsal): Promise<StepResult> {
  const { run, serving } = rehearsal;
  if (serving === undefined) return { phase: 'Comparing' };
  const { usual, working } = observationsOf(run);
  const routes = hostRoutes(serving.objects);
  const isFailing = (each: HostAnswer): boolean => isBroken(each, working, routes);
  const patience = (each: HostAnswer) =>
    !isFailing(each) ? 0 : each.status > 500 ? patienceMs(each, 0) : rollbackLimits.patienceMs;
  const passed = (result: ReportLine['result'], text: string): StepResult => ({
    phase: 'Comparing',
    services: undefined,
    lines: [{ subject: 'rollback', result, text }],
  });
  try {
    const inspect = () => requestPages(run, { routes, wanted: pagesOf(routes, usual) }, patience);
    const { failures, found = [] } = await start(rehearsal, serving, inspect, rollbackLimits);
    const [failure] = [...failures.map(({ text }) => text), ...found.filter(isFailing).map(errorText)];
    if (failure === undefined)
      return { ...passed('passed', `${serving.title} also runs on the migrated data`), rollback: 'works' };
    const text = `${serving.title} fails on the migrated data, so a rollback will need --data: ${failure}`;
    return { ...passed('warning', text), rollback: 'fails' };
  } catch (error) {
    if (!(error instanceof CopyLimit)) throw error;
    return passed('unchecked', error.message);
  }
}
