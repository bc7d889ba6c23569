// The last phase of a rehearsal: it reads the earlier values of what has changed, and lets the serving release excuse a loss.
import type { DataReport } from '@berth/api/databases';
import { stackCommandLine } from '../cluster/stack-scope.ts';
import { storedReleases } from '../records/release-records.ts';
import { hostRoutes } from '../releases/host-verdicts.ts';
import type { ReleaseRequest } from '../releases/release-request.ts';
import { acceptedSubjects, withStanding } from '../review/acceptances.ts';
import { onBaseline, removeBaseline, stopServices } from './baseline.ts';
import type { CopiedRelease } from './copy-releases.ts';
import { type CopySession, requestPages, type StepResult, start, startDatabases } from './copy-session.ts';
import { type DataEvidence, judgeData, openLosses } from './data-verdicts.ts';
import { pagesOf } from './page-checks.ts';
import { counted, listed, volumeNames } from './report-words.ts';
import { inconclusive, type Verdict } from './verdicts.ts';

export interface ComparisonInputs {
  readonly request: ReleaseRequest;
  readonly usual: Parameters<typeof pagesOf>[1];
  /** How long services have run on the data until it was read. */
  readonly ranMs: number;
}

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
  const usesBaseline = needed.length > 0 || (serving !== undefined && openLosses(evidenceOf(after)).length > 0);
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
  let evidence = evidenceOf(await run.readData('before'));
  let doubt: Verdict | undefined;
  if (serving !== undefined && openLosses(evidence).length > 0)
    ({ doubt, evidence } = await runServingRelease(baseline, serving, inputs, evidence));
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

/**
 * Runs the serving release on the captured data, at least as long as the rehearsal has run services, and then while it
 * explains further losses. `doubt` says why the remaining losses may be its own too.
 */
async function runServingRelease(
  baseline: CopySession,
  serving: CopiedRelease,
  { ranMs, usual }: ComparisonInputs,
  first: DataEvidence,
): Promise<{ readonly evidence: DataEvidence; readonly doubt?: Verdict }> {
  const { run } = baseline;
  const { clock, timers } = run.target.world;
  const beginMs = clock.wallMs();
  const routes = hostRoutes(serving.objects);
  // A request can change data too.
  const request = () =>
    requestPages(run, { routes, wanted: pagesOf(routes, usual) }, ({ status }) => (status > 500 ? ranMs : 0));
  const { failures } = await start(baseline, serving, request, { steadyMs: 0 });
  const openCount = (evidence: DataEvidence): number => openLosses(evidence).reduce((sum, { count }) => sum + count, 0);
  for (let [open, progressedMs] = [openCount(first), -Infinity]; ; await timers.sleep(roundMs)) {
    const nowMs = clock.wallMs();
    const evidence = { ...first, report: await run.readData('control') };
    if (openCount(evidence) < open) [open, progressedMs] = [openCount(evidence), clock.wallMs()];
    if (open === 0) return { evidence };
    const [failure] = failures;
    if (failure !== undefined)
      return {
        evidence,
        doubt: inconclusive(
          `data has changed, and ${serving.title} does not run again to show whether it does the same: ${failure.text}`,
        ),
      };
    if (nowMs >= Math.max(beginMs + ranMs, progressedMs + progressMs)) return { evidence };
    if (nowMs >= beginMs + ranMs + run.timeoutSeconds * 1_000)
      return {
        evidence,
        doubt: inconclusive(`${serving.title} is still changing the same data itself. To wait longer, pass --timeout`),
      };
    await run.save({ message: `checking whether ${serving.title} makes the same ${counted(open, 'change')}` });
  }
}
