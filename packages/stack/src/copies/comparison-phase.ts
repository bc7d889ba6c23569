// The last phase of a rehearsal: it reads the earlier values of what has changed, and lets the serving release excuse a loss.
import type { DataLoss, DataReport } from '@berth/api/databases';
import { stackCommandLine } from '../cluster/stack-scope.ts';
import { storedReleases } from '../records/release-records.ts';
import { hostRoutes } from '../releases/host-verdicts.ts';
import type { ReleaseRequest } from '../releases/release-request.ts';
import { acceptedSubjects, withStanding } from '../review/acceptances.ts';
import { onBaseline, removeBaseline, stopServices } from './baseline.ts';
import type { CopiedRelease } from './copy-releases.ts';
import { type CopySession, requestPages, type StepResult, start, startDatabases } from './copy-session.ts';
import { type DataEvidence, judgeData, openLosses, remedyText } from './data-verdicts.ts';
import { isolationOf, runIsolated, withOnly } from './isolated-scripts.ts';
import { pagesOf } from './page-checks.ts';
import { counted, listed, titleOf, volumeNames } from './report-words.ts';
import { inconclusive, type Verdict } from './verdicts.ts';

export interface ComparisonInputs {
  readonly request: ReleaseRequest;
  readonly usual: Parameters<typeof pagesOf>[1];
  /** How long services have run on the data until it was read. */
  readonly ranMs: number;
  /** The services that the release has run to their end. */
  readonly scripts: readonly string[];
  /** Stored once they have run alone, because a new leader could not repeat that on the baseline. */
  readonly isolation?: { readonly doubt?: Verdict | undefined } | undefined;
  saveIsolation(result: NonNullable<ComparisonInputs['isolation']>): Promise<void>;
}

/** `doubt` says why the evidence may be wrong. */
interface Finding {
  readonly evidence: DataEvidence;
  readonly doubt?: Verdict | undefined;
}

const sum = (losses: readonly DataLoss[], of: (loss: DataLoss) => number): number =>
  losses.reduce((all, each) => all + of(each), 0);
const scriptedCount = (evidence: DataEvidence): number => sum(openLosses(evidence), ({ scripted = 0 }) => scripted);
const excusableCount = (evidence: DataEvidence): number =>
  sum(openLosses(evidence), ({ change, count, scripted = 0 }) => (change === 'reset' ? 0 : count - scripted));

const roundMs = 2_000;
/** A worker that has lowered the losses within this time is still at work. */
const progressMs = 10_000;

async function acceptances(
  { run }: CopySession,
  { committed = [] }: ReleaseRequest,
): Promise<Pick<DataEvidence, 'accepted' | 'spent'>> {
  const { acceptedLocks = [], acceptedLosses = [] } = run.ports.copy.spec;
  const { standing = [] } = withStanding([], await storedReleases(run.source), committed);
  const accepted = {
    losses: [...acceptedLosses, ...acceptedSubjects(standing, 'data-loss')],
    locks: [...acceptedLocks, ...acceptedSubjects(standing, 'long-lock')],
  };
  return { accepted, spent: committed.filter((entry) => !standing.includes(entry)) };
}

export async function compareData(session: CopySession, inputs: ComparisonInputs): Promise<StepResult> {
  const { data, planned, run, serving } = session;
  const [names, baseline] = [volumeNames(data), onBaseline(session)];
  const consent = await acceptances(session, inputs.request);
  const watchCommand = inputs.request.details?.imageUpdates && stackCommandLine('updates watch', run.source);
  const evidenceOf = (report: DataReport): DataEvidence => ({ ...consent, names, report, watchCommand });
  // The nodes repeat the result of a step that they have carried out.
  const after = await run.readData('after');
  const needed = after.servers.filter(({ isNeeded }) => isNeeded).map(({ service }) => service);
  const usesBaseline = needed.length > 0 || (serving !== undefined && excusableCount(evidenceOf(after)) > 0);
  if (usesBaseline) await stopServices(run);
  const { failures } =
    needed.length === 0 ? { failures: [] } : await startDatabases(baseline, { release: serving, only: needed });
  if (failures.length > 0)
    return inconclusive(
      `the earlier data cannot be read: ${listed(
        failures.map(({ text }) => text),
        '; ',
      )}`,
    );
  const first = evidenceOf(await run.readData('before'));
  const { doubt, evidence } =
    serving !== undefined && excusableCount(first) > 0
      ? await attributeLosses(session, serving, inputs, first)
      : { doubt: undefined, evidence: first };
  const result = { ...judgeData(evidence), ...doubt };
  if (result.phase !== 'Passed' && run.ports.copy.spec.keep === true) {
    await stopServices(run);
    await removeBaseline(run, data);
    const workloads = planned.workloads.map((each) =>
      each.role === 'completes' ? { ...each, role: 'skipped' as const } : each,
    );
    await start(session, { ...planned, workloads }, async () => undefined, { steadyMs: 0 });
  }
  return { ...result, services: undefined };
}

/** Finds the losses of the one-off services, and lets the serving release excuse the others. */
async function attributeLosses(
  session: CopySession,
  serving: CopiedRelease,
  inputs: ComparisonInputs,
  first: DataEvidence,
): Promise<Finding> {
  const isolated = inputs.isolation
    ? { ...inputs.isolation, evidence: first }
    : await findScriptedLosses(session, serving, inputs, first);
  await inputs.saveIsolation({ doubt: isolated.doubt });
  if (excusableCount(isolated.evidence) === 0) return isolated;
  const routes = hostRoutes(serving.objects);
  const pages = { routes, wanted: pagesOf(routes, inputs.usual) };
  // A request can change data too.
  const inspect = () => requestPages(session.run, pages, ({ status }) => (status > 500 ? inputs.ranMs : 0));
  const replay = { release: serving, inspect, ranMs: inputs.ranMs, excusesScripts: false };
  const { doubt, evidence } = await runOnBaseline(session, replay, isolated.evidence);
  if (scriptedCount(evidence) > 0) return { evidence };
  return { evidence, doubt: doubt ?? (judgeData(evidence).phase === 'Passed' ? isolated.doubt : undefined) };
}

/**
 * A database can change data by itself, so the databases then run once more without the scripts. What another
 * dependency changes too is neither a loss nor excused.
 */
async function findScriptedLosses(
  session: CopySession,
  serving: CopiedRelease,
  { ranMs, scripts }: ComparisonInputs,
  first: DataEvidence,
): Promise<Finding> {
  if (scripts.length === 0) return { evidence: first };
  const isolation = await isolationOf(session, scripts, first.report);
  const { claims, databases, dependencies } = isolation;
  if (!openLosses(first).some(({ claim }) => claims.includes(claim))) return { evidence: first };
  const result = await runIsolated(session, isolation, ranMs);
  if ('doubt' in result) return { ...result, evidence: first };
  const runOnly = async (names: readonly string[], evidence: DataEvidence): Promise<Finding> => {
    const release = withOnly(serving, names);
    if (scriptedCount(evidence) === 0 || release.workloads.length === 0) return { evidence };
    const replay = { release, inspect: async () => [], ranMs: result.ranMs, excusesScripts: true };
    return await runOnBaseline(session, replay, evidence);
  };
  const alone = await runOnly(databases, { ...first, report: result.report });
  if (dependencies.length === 0 || alone.doubt !== undefined || scriptedCount(alone.evidence) === 0) return alone;
  const { doubt, evidence } = await runOnly([...databases, ...dependencies], alone.evidence);
  const unclear = openLosses(alone.evidence).filter(({ scripted = 0 }) => scripted > 0);
  const titles = listed(unclear.map((each) => titleOf(each, evidence.names)));
  const text = `${listed(scripts)} needs ${listed(dependencies)}, which changes ${titles} by itself, so their changes cannot be distinguished. If ${listed(scripts)} leaves that data alone, ${remedyText(unclear, [], evidence)}`;
  return { evidence, doubt: doubt ?? (scriptedCount(evidence) === 0 ? inconclusive(text) : undefined) };
}

interface Replay {
  readonly release: CopiedRelease;
  inspect(): Promise<unknown>;
  readonly ranMs: number;
  readonly excusesScripts: boolean;
}

/** Runs services on the captured data for at least `ranMs`, and then while they explain further losses. */
async function runOnBaseline(session: CopySession, replay: Replay, first: DataEvidence): Promise<Finding> {
  const { excusesScripts, inspect, ranMs, release } = replay;
  const { run } = session;
  const { clock, timers } = run.target.world;
  const beginMs = clock.wallMs();
  const [failure] = (await start(onBaseline(session), release, inspect, { steadyMs: 0 })).failures;
  const openCount = excusesScripts ? scriptedCount : excusableCount;
  for (let [open, progressedMs] = [openCount(first), -Infinity]; ; await timers.sleep(roundMs)) {
    const nowMs = clock.wallMs();
    const evidence = { ...first, report: await run.readData('control', { excusesScripts }) };
    if (openCount(evidence) < open) progressedMs = clock.wallMs();
    open = openCount(evidence);
    if (open === 0) return { evidence };
    if (failure !== undefined)
      return {
        evidence,
        doubt: inconclusive(
          `data has changed, and ${release.title} does not run again to show whether it does the same: ${failure.text}`,
        ),
      };
    if (nowMs >= Math.max(beginMs + ranMs, progressedMs + progressMs)) return { evidence };
    if (nowMs >= beginMs + ranMs + run.timeoutSeconds * 1_000)
      return {
        evidence,
        doubt: inconclusive(`${release.title} is still changing the same data itself. To wait longer, pass --timeout`),
      };
    await run.save({ message: `checking whether ${release.title} makes the same ${counted(open, 'change')}` });
  }
}
