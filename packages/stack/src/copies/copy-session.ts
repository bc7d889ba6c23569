// The steps that the purposes of a copy share.

import { startDependencies } from '@berth/api';
import type { ActiveCopyPhase, ReportLine } from '@berth/api/stack';
import { dependencyOf, inStartOrder, templateOf } from '@berth/compose';
import { liveServices } from '../cluster/stack-view.ts';
import { beginRestart, restartDependents } from '../releases/dependent-restarts.ts';
import { type HostAnswer, type HostRoute, requestHosts } from '../releases/host-verdicts.ts';
import type { CopyData } from './copy-data.ts';
import { type DatabaseSigns, databaseSigns, runsDatabase, untilDatabases } from './copy-databases.ts';
import { type CopiedRelease, type CopyInputs, runsAlone } from './copy-releases.ts';
import { type Settled, serviceLines, settle, writeObjects, writeRelease, writeServices } from './copy-rollout.ts';
import type { CopyChange, CopyRun } from './copy-run.ts';
import { isUnobservable, workerWatchMs } from './copy-starts.ts';
import { type CopyPlace, type CopyService, copiedObjects, copiedServices } from './copy-workloads.ts';
import { type WorkingPages, workingPages } from './page-checks.ts';
import { listed } from './report-words.ts';
import type { ReleaseFailure, Verdict } from './verdicts.ts';

/** What a leader has read about a copy. It is read again by the next one. */
export interface CopySession extends CopyInputs {
  readonly run: CopyRun;
  readonly data: CopyData;
  servicesOf(release: CopiedRelease): readonly CopyService[];
  /** Those of its services that run a database server. The copy must have its data. */
  databasesOf(release: CopiedRelease): Promise<readonly CopyService[]>;
}

export type StepResult = CopyChange & { readonly lines?: readonly ReportLine[] };
/** A new leader repeats the phase in the status, so each step must be safe to repeat. */
export type CopySteps<Session> = Readonly<Partial<Record<ActiveCopyPhase, (session: Session) => Promise<StepResult>>>>;

/** As in a deploy, a service must stay ready this long. The pages are requested meanwhile. */
export const steadyMs = 5_000;
const pagesAtOnce = 4;
const pageRetryMs = 500;

export function sessionOf(
  run: CopyRun,
  inputs: CopyInputs,
  data: CopyData,
  settings: Pick<CopyPlace, 'images' | 'serviceVariables' | 'variables'> = {},
): CopySession {
  const { images: _images, ...variables } = settings;
  const place = { namespace: run.target.namespace, directories: data.directories, ...variables };
  const imagesOf = (release: CopiedRelease) => (release.title === inputs.planned.title ? settings.images : undefined);
  const servicesOf = (release: CopiedRelease) => copiedServices(release, { ...place, images: imagesOf(release) });
  let signs: DatabaseSigns | undefined;
  const databasesOf = async (release: CopiedRelease): Promise<readonly CopyService[]> => {
    const known = signs ?? (await databaseSigns(run));
    signs = known;
    return servicesOf(release).filter((each) => runsDatabase(each, known));
  };
  return { ...inputs, run, data, servicesOf, databasesOf };
}

/** Starts a release, and calls `inspect` when it is ready and its databases answer. It then waits for the rest of its steady time. */
export async function start<T>(
  session: CopySession,
  release: CopiedRelease,
  inspect: () => Promise<T>,
  limits: {
    readonly steadyMs: number;
    readonly restartsMax?: number;
    readonly workers?: readonly string[];
    readonly timeoutSeconds?: number;
  } = {
    steadyMs,
  },
): Promise<Settled & { readonly found?: T; readonly lines: readonly ReportLine[] }> {
  const { contents, data, databasesOf, run, servicesOf } = session;
  const { clock } = run.target.world;
  const services = servicesOf(release).filter((each) => !runsAlone(each));
  const place = { namespace: run.target.namespace, directories: data.directories };
  const withLines = (settled: Settled) => ({ ...settled, lines: serviceLines(release.title, services, settled) });
  const [before, databases] = await Promise.all([liveServices(run.target), databasesOf(release)]);
  // The first start of a copied database is a recovery from a crash, for which no service of production has to wait.
  const recovered = before.size === 0 ? await startDatabases(session, { release }) : undefined;
  if (recovered?.failures.length) return withLines(recovered);
  await writeRelease(run, copiedObjects(release, contents, place), services);
  const untilReady = async (): Promise<Settled> => {
    const settled = await settle(run, services, { ...limits, databases, steadyMs: () => 0 });
    return settled.failures.length > 0
      ? settled
      : { ...settled, failures: await untilDatabases(run, services, databases) };
  };
  let ready = await untilReady();
  const restarted = new Set<string | undefined>();
  if (ready.failures.length === 0)
    await restartDependents(run.target, { services, live: before }, async (dependent, pods) => {
      restarted.add(dependent.workload.metadata.name);
      await beginRestart(run.target, dependent, pods, { wait: false });
      ready = await untilReady();
      return ready.failures.length === 0;
    });
  if (ready.failures.length > 0) return withLines(ready);
  const readyMs = clock.wallMs();
  const found = await inspect();
  const isWorker = (each: CopyService): boolean =>
    limits.workers !== undefined &&
    (limits.workers.includes(each.name) || (restarted.has(each.name) && isUnobservable(each)));
  const leftMs = (each: CopyService): number =>
    Math.max(limits.steadyMs, limits.restartsMax ? 0 : each.monitorMs, isWorker(each) ? workerWatchMs : 0) -
    (clock.wallMs() - readyMs);
  const watching = { ...limits, databases, steadyMs: leftMs, awaitsRecovery: limits.restartsMax === undefined };
  return { ...withLines(await settle(run, services, watching)), found };
}

/** Requests the pages. One for which `patience` gives a time is requested again until that is over. */
export async function requestPages(
  { ports, target }: CopyRun,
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

/** The hosts that work in production. Every deploy requests these, but none requests another page. */
export async function workingHosts({ ports, source }: CopyRun, routes: readonly HostRoute[]): Promise<WorkingPages> {
  const requestPod: Parameters<typeof requestHosts>[0]['requestPod'] = (each) =>
    ports.requestPod(source.namespace, each);
  return workingPages(await requestHosts({ requestPod }, routes, await liveServices(source)));
}

interface DatabaseStart {
  /** Default: the planned one. */
  readonly release?: CopiedRelease | undefined;
  /** The names of the database services. Default: all of them. */
  readonly only?: readonly string[];
  /** The names of further services. */
  readonly also?: readonly string[];
}

/** Starts only the database servers and what they depend on, and waits until they answer. */
export async function startDatabases(
  { contents, data, databasesOf, planned, run, servicesOf }: CopySession,
  { also = [], only, release = planned }: DatabaseStart = {},
): Promise<Settled & { readonly started: readonly CopyService[] }> {
  const all = servicesOf(release).filter((each) => !runsAlone(each));
  const names = only ?? (await databasesOf(release)).map(({ name }) => name);
  const wanted = all.filter(({ name }) => names.includes(name));
  const chosen = new Set([...wanted, ...all.filter(({ name }) => also.includes(name))]);
  for (const { waitsFor } of chosen)
    for (const other of all) if (waitsFor.some(({ service }) => service === other.name)) chosen.add(other);
  const [started, place] = [[...chosen], { namespace: run.target.namespace, directories: data.directories }];
  await writeObjects(run, copiedObjects(release, contents, place));
  await writeServices(run, started);
  const { failures, live } = await settle(run, started, { steadyMs: () => 0, databases: wanted });
  return { live, started, failures: failures.length > 0 ? failures : await untilDatabases(run, started, wanted) };
}

/** Runs checks or preparing services to their end. */
export async function runOnce(run: CopyRun, services: readonly CopyService[]): Promise<Settled> {
  await writeServices(run, services);
  return await settle(run, services, { steadyMs: () => 0 });
}

export function failed(failures: readonly ReleaseFailure[]): Verdict {
  return {
    phase: 'Failed',
    message: listed(
      failures.map(({ text }) => text),
      '; ',
    ),
  };
}

/** Runs the preparing services one after another, before any service that they do not need has seen the data. */
export async function prepareData(session: CopySession, next: ActiveCopyPhase): Promise<StepResult> {
  const { planned, run, servicesOf } = session;
  const preparing = inStartOrder(
    planned.workloads
      .filter(({ role }) => role === 'prepare')
      .map(({ workload }) => ({
        name: workload.metadata.name ?? '',
        waitsFor: startDependencies(templateOf(workload)).map((each) => dependencyOf(each, each.name)),
      })),
  );
  if (preparing.length === 0) {
    const text = 'no service has "x-berth-copy: {run: prepare}", so the copy has the real data of production';
    return { phase: next, lines: [{ subject: 'data', result: 'warning', text }] };
  }
  const also = preparing.flatMap(({ waitsFor }) => waitsFor.map(({ service }) => service));
  const needed = await startDatabases(session, { also });
  const lines = [...serviceLines(planned.title, needed.started, needed)];
  if (needed.failures.length > 0) return { ...failed(needed.failures), lines };
  for (const { name } of preparing) {
    const own = servicesOf(planned).filter((each) => each.name === name);
    const settled = await runOnce(run, own);
    lines.push(...serviceLines(name, own, settled));
    if (settled.failures.length > 0) return { ...failed(settled.failures), lines };
  }
  return { phase: next, lines };
}

/** What the copy lacks of its stack. */
export function unusedLines({ omitted, planned, servicesOf }: CopySession): readonly ReportLine[] {
  return [
    ...(omitted.length > 0 ? [`${listed(omitted)} did not run, because of x-berth-copy`] : []),
    ...servicesOf(planned)
      .filter(({ readOnlyPaths }) => readOnlyPaths.length > 0)
      .map(
        ({ name, readOnlyPaths }) =>
          `${name} can only read ${listed(readOnlyPaths)}, and sees the files of production there`,
      ),
  ].map((text) => ({ subject: 'services', result: 'unchecked', text }));
}
