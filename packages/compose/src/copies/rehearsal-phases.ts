// Rehearses a release on a copy. A new leader repeats the phase in the status, so each phase must be safe to repeat.
import { formatTime } from '@berth/api';
import {
  type ActiveCopyPhase,
  type CountedDatabase,
  hasVerdict,
  type RefusedConnection,
  type RehearsalLine,
  type UsualPage,
  usualPages,
} from '@berth/api/internal';
import { liveServices } from '../cluster/stack-view.ts';
import { objectName } from '../convert/object-parts.ts';
import {
  errorText,
  type HostAnswer,
  type HostRoute,
  hostRoutes,
  isError,
  patienceMs,
  requestHosts,
} from '../phases/host-verdicts.ts';
import type { ReleaseRequest } from '../phases/release-request.ts';
import { type CopyData, copyData } from './copy-data.ts';
import { copyObstacle, fillCopy } from './copy-filling.ts';
import { type CopiedRelease, type CopyInputs, copyInputs } from './copy-releases.ts';
import { CopyLimit, type Settled, serviceLines, settle, writeRelease, writeServices } from './copy-rollout.ts';
import { changedServices, countAfterStart, isUnobservable, untilListening, workerWatchMs } from './copy-starts.ts';
import { type CopyService, copiedObjects, copiedServices } from './copy-workloads.ts';
import { isBroken, pageLines, pagesOf, type WorkingPages, workingPages } from './page-checks.ts';
import { type CopyChange, type RehearsalPorts, RehearsalRun } from './rehearsal-run.ts';
import { drainingTables, latestCounts, listed, tableLines } from './table-losses.ts';
import {
  controlVerdict,
  isNewPath,
  notRehearsed,
  outsideDatabase,
  type ReleaseFailure,
  refusalLines,
  releaseVerdict,
} from './verdicts.ts';

interface Rehearsal extends CopyInputs {
  readonly run: RehearsalRun;
  readonly request: ReleaseRequest;
  readonly data: CopyData;
  servicesOf(release: CopiedRelease): readonly CopyService[];
}

/** What the serving release has done on the copy. */
interface Observations {
  readonly usual: readonly Pick<UsualPage, 'host' | 'path'>[];
  readonly working: WorkingPages;
  readonly tables: readonly CountedDatabase[];
  readonly draining: readonly string[];
  readonly refused: readonly RefusedConnection[];
}

type StepResult = CopyChange & { readonly lines?: readonly RehearsalLine[] };

const steps: Readonly<Record<ActiveCopyPhase, (rehearsal: Rehearsal) => Promise<StepResult>>> = {
  Preparing: prepare,
  Copying: async ({ data, run }) => ({ phase: 'StartingControl', lines: await fillCopy(run, data) }),
  StartingControl: runControl,
  Releasing: runRelease,
  Checking: runChecks,
  RollingBack: runEarlierCode,
};

/** As in a deploy, a service must stay ready this long. The pages and tables are read meanwhile. */
const steadyMs = 5_000;
/** The earlier code causes only a warning, so it gets less time. */
const rollbackLimits = { steadyMs: 2_000, restartsMax: 3, patienceMs: 3_000 };
/** Each count of the tables ends after this time, and the report names those that it has not reached. */
const countSeconds = 5;
/** A second count follows at the end of each run. It finds queues, and what a program has changed late in its start. */
const recountSeconds = 1;
/** In the control run, a proxy may give 502 to 504 for a usual page this long, while the program behind it starts. */
const pageStartMs = 20_000;
const pagesAtOnce = 4;
const pageRetryMs = 500;

/** Continues from the copy's status until it has a verdict. It rejects only if the status cannot be stored. */
export async function rehearse(ports: RehearsalPorts, request: ReleaseRequest): Promise<void> {
  const run = new RehearsalRun(ports);
  if (run.status.phase === undefined) await run.save({ phase: 'Preparing' });
  for (let rehearsal: Rehearsal | undefined; !hasVerdict(run); ) {
    let result: StepResult;
    try {
      rehearsal ??= await open(run, request);
      result = await steps[run.status.phase as ActiveCopyPhase](rehearsal);
    } catch (error) {
      if (run.isDetached) throw error;
      result = notRehearsed((error as Error).message);
    }
    const { lines = [], ...change } = result;
    if (!hasVerdict({ status: { phase: change.phase ?? 'Preparing' } })) {
      await run.save({ ...change, services: undefined }, lines);
      continue;
    }
    const { connections } = await ports.refusals();
    const finishedAt = formatTime(ports.world.clock.wallMs());
    await run.save({ ...change, control: undefined, finishedAt }, [...lines, ...refusalLines(connections)]);
  }
}

async function open(run: RehearsalRun, request: ReleaseRequest): Promise<Rehearsal> {
  const inputs = await copyInputs(run.source, request);
  const data = copyData(inputs, run.ports.copy);
  const place = { namespace: run.target.namespace, directories: data.directories };
  return { ...inputs, run, request, data, servicesOf: (release) => copiedServices(release, place) };
}

async function prepare({ data, planned, request, run, servicesOf, serving }: Rehearsal): Promise<StepResult> {
  const [handover] = request.plan.handovers;
  if (handover !== undefined)
    return notRehearsed(
      `this release moves ${handover.path} from a container to a volume, and a copy has only volumes`,
    );
  const obstacle = await copyObstacle(run, [...(serving ? servicesOf(serving) : []), ...servicesOf(planned)], data);
  return obstacle === undefined ? { phase: 'Copying' } : notRehearsed(obstacle);
}

/** Starts a release, and calls `inspect` when it is ready. It then waits for the rest of `watchMs`. */
async function start<T>(
  { contents, data, run, servicesOf }: Rehearsal,
  release: CopiedRelease,
  inspect: () => Promise<T>,
  limits: { readonly steadyMs: number; readonly restartsMax?: number; readonly workers?: readonly string[] } = {
    steadyMs,
  },
): Promise<Settled & { readonly found?: T; readonly lines: readonly RehearsalLine[] }> {
  const { clock } = run.target.world;
  const services = servicesOf(release).filter(({ role }) => role !== 'check');
  const place = { namespace: run.target.namespace, directories: data.directories };
  await writeRelease(run, copiedObjects(release, contents, place), services);
  const withLines = (settled: Settled) => ({ ...settled, lines: serviceLines(release.title, services, settled) });
  const ready = await settle(run, services, { ...limits, steadyMs: () => 0 });
  if (ready.failures.length > 0) return withLines(ready);
  const readyMs = clock.wallMs();
  const found = await inspect();
  const leftMs = (each: CopyService): number =>
    Math.max(
      limits.steadyMs,
      limits.restartsMax ? 0 : each.monitorMs,
      limits.workers?.includes(each.name) ? workerWatchMs : 0,
    ) -
    (clock.wallMs() - readyMs);
  const watching = { ...limits, steadyMs: leftMs, awaitsRecovery: limits.restartsMax === undefined };
  return { ...withLines(await settle(run, services, watching)), found };
}

/** Requests the pages. One for which `patience` gives a time is requested again until that is over. */
async function requestPages(
  { ports, target }: RehearsalRun,
  { routes, wanted }: Readonly<Record<'routes' | 'wanted', readonly HostRoute[]>>,
  patience: (answer: HostAnswer) => number,
): Promise<readonly HostAnswer[]> {
  const { clock, timers } = target.world;
  const requestPod: Parameters<typeof requestHosts>[0]['requestPod'] = (each) =>
    ports.requestPod(target.namespace, each);
  const answers = new Map<string, HostAnswer>();
  const beginMs = clock.wallMs();
  for (let open = wanted; ; await timers.sleep(pageRetryMs)) {
    const live = await liveServices(target);
    for (let at = 0; at < open.length; at += pagesAtOnce)
      for (const answer of await requestHosts({ requestPod }, routes, live, {
        wanted: open.slice(at, at + pagesAtOnce),
      }))
        answers.set(answer.route.key, answer);
    open = [...answers.values()].filter((each) => clock.wallMs() - beginMs < patience(each)).map(({ route }) => route);
    if (open.length === 0) return [...answers.values()];
  }
}

/** The keys of the hosts that work in production. Every deploy requests these, but none requests another page. */
async function workingHosts({ ports, source }: RehearsalRun, routes: readonly HostRoute[]): Promise<readonly string[]> {
  const requestPod: Parameters<typeof requestHosts>[0]['requestPod'] = (each) =>
    ports.requestPod(source.namespace, each);
  return Object.keys(workingPages(await requestHosts({ requestPod }, routes, await liveServices(source))));
}

async function runControl(rehearsal: Rehearsal): Promise<StepResult> {
  const { run, serving } = rehearsal;
  const { ports, source } = run;
  const stored = (observations: Observations) => ({ observations: JSON.stringify(observations) });
  if (serving === undefined) {
    const control = stored({
      usual: [],
      working: {},
      tables: await ports.countTables(countSeconds),
      draining: [],
      refused: [],
    });
    const text = 'no release serves yet, so there is nothing to compare with';
    return { phase: 'Releasing', control, lines: [{ subject: 'control', result: 'unchecked', text }] };
  }
  const routes = hostRoutes(serving.objects);
  const [known, expected] = await Promise.all([
    usualPages(source.client, source).catch(() => undefined),
    workingHosts(run, routes),
  ]);
  const usual = (known?.items ?? []).flatMap(({ host, isAsset, path }) => (isAsset ? [] : { host, path }));
  const isMissing = (answer: HostAnswer): boolean => isError(answer) && expected.includes(answer.route.key);
  const pages = { routes, wanted: pagesOf(routes, usual) };
  // A usual page has worked in production, but may need something outside the copy.
  const patience = (each: HostAnswer): number => {
    if (isMissing(each)) return patienceMs(each, 0);
    if (!isError(each) || !usual.some(({ host, path }) => host + path === each.route.key)) return 0;
    return each.status > 500 ? pageStartMs : steadyMs;
  };
  const { failures, found, lines } = await start(rehearsal, serving, async () => ({
    first: await countAfterStart(run, countSeconds),
    answers: await requestPages(run, pages, patience),
  }));
  const { answers = [], first = [] } = found ?? {};
  const [second, { connections: refused }] = await Promise.all([ports.countTables(recountSeconds), ports.refusals()]);
  const [failure] = [...failures.map(({ text }) => text), ...answers.filter(isMissing).map(errorText)];
  if (failure !== undefined) return controlVerdict(serving.title, failure, refused);
  const control = stored({
    usual,
    working: workingPages(answers),
    tables: latestCounts(first, second),
    draining: drainingTables(first, second),
    refused,
  });
  const text = 'no usual pages are known yet, so only the hosts are requested';
  const unknown =
    routes.length > 0 && usual.length === 0 ? [{ subject: 'pages', result: 'unchecked', text } as const] : [];
  return outsideDatabase(refused) ?? { phase: 'Releasing', control, lines: [...lines, ...unknown] };
}

function observationsOf({ status }: RehearsalRun): Observations {
  return JSON.parse(status.control?.observations ?? '') as Observations;
}

/** The verdict of these failures, or else the next phase. */
async function judged(
  { data, planned, run, servicesOf, serving }: Rehearsal,
  failures: readonly ReleaseFailure[],
  next: ActiveCopyPhase,
): Promise<CopyChange> {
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
  });
  if (verdict !== undefined || silentNodes.length === 0) return verdict ?? { phase: next };
  return notRehearsed(`the node ${listed(silentNodes)} has not said which connections it has refused`);
}

async function runRelease(rehearsal: Rehearsal): Promise<StepResult> {
  const { planned, run, servicesOf, serving } = rehearsal;
  const { draining, tables: before, usual, working } = observationsOf(run);
  const routes = hostRoutes(planned.objects);
  const patience = (each: HostAnswer): number => (isBroken(each, working, routes) ? patienceMs(each, 0) : 0);
  const changed = changedServices(servicesOf(planned), serving ? servicesOf(serving) : []);
  const workers = changed.filter(isUnobservable).map(({ name }) => name);
  const inspect = async () => {
    const late = await untilListening(run, changed);
    const answers = await requestPages(run, { routes, wanted: pagesOf(routes, usual) }, patience);
    // A program that migrates at its start has done so when it answers.
    return { answers, late, after: await countAfterStart(run, countSeconds) };
  };
  const { failures, found, lines } = await start(rehearsal, planned, inspect, { steadyMs, workers });
  if (found === undefined) return { ...(await judged(rehearsal, failures, 'Checking')), lines };
  const tables = tableLines({
    before,
    after: latestCounts(found.after, await run.ports.countTables(recountSeconds)),
    draining,
    accepted: run.ports.copy.spec.acceptedLosses ?? [],
  });
  const broken = found.answers.filter((each) => isBroken(each, working, routes));
  const all = [
    ...failures,
    ...broken.map((each) => ({ service: each.workload, text: errorText(each) })),
    ...tables
      .filter(({ result }) => result === 'failed')
      .map(({ text }) => ({ text: text.replace(/\. If that is intended.*/, '') })),
  ];
  // The command prints the last lines of the services behind the broken pages.
  const services = run.status.services?.map((report) => {
    const own = broken.find(({ workload }) => workload === report.name);
    return own ? { ...report, evidence: { pod: own.pod, container: own.container, isReady: true } } : report;
  });
  return {
    ...(await judged(rehearsal, all, 'Checking')),
    services,
    lines: [
      ...lines,
      ...pageLines(found.answers, working, routes),
      ...tables,
      ...found.late,
      ...omissionLines(rehearsal, workers),
    ],
  };
}

function omissionLines(
  { data, omitted, planned, request, servicesOf }: Rehearsal,
  workers: readonly string[],
): readonly RehearsalLine[] {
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
  await writeServices(run, checks);
  const settled = await settle(run, checks, { steadyMs: () => 0 });
  return {
    ...(await judged(rehearsal, settled.failures, 'RollingBack')),
    lines: serviceLines('checks', checks, settled),
  };
}

/** The release has passed by now, whatever the earlier code does. */
async function runEarlierCode(rehearsal: Rehearsal): Promise<StepResult> {
  const { run, serving } = rehearsal;
  if (serving === undefined) return { phase: 'Passed' };
  const { usual, working } = observationsOf(run);
  const routes = hostRoutes(serving.objects);
  const isFailing = (each: HostAnswer): boolean => isBroken(each, working, routes);
  const patience = (each: HostAnswer) =>
    !isFailing(each) ? 0 : each.status > 500 ? patienceMs(each, 0) : rollbackLimits.patienceMs;
  const passed = (result: RehearsalLine['result'], text: string): StepResult => ({
    phase: 'Passed',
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
