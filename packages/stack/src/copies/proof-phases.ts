// Starts a stack on earlier data: to prove a backup, or to let a user look at the data.

import { formatTime } from '@berth/api';
import { choiceText } from '@berth/api/archive';
import { isPinClaim } from '@berth/api/backup';
import { parseTime } from '@berth/api/basics';
import type { DataReport } from '@berth/api/databases';
import { type ActiveCopyPhase, type ReportLine, snapshotPartAnnotation } from '@berth/api/stack';
import { errorText, type HostAnswer, hostRoutes, isError, patienceMs } from '../releases/host-verdicts.ts';
import {
  placeBackup,
  restoreCopy,
  type SavedStack,
  savedBytes,
  savedContents,
  savedDirectories,
} from './backup-data.ts';
import { type DatabaseSigns, runsDatabase } from './copy-databases.ts';
import { copyObstacle, fillCopy, missingRoom } from './copy-filling.ts';
import { serviceLines } from './copy-rollout.ts';
import {
  type CopySession,
  type CopySteps,
  failed,
  requestPages,
  runOnce,
  type StepResult,
  start,
  startDatabases,
  unusedLines,
  workingHosts,
} from './copy-session.ts';
import { backupFacts, recoveredTime } from './log-proofs.ts';
import { isBroken } from './page-checks.ts';
import {
  inventoryLines,
  type Judgement,
  judgeFiles,
  judgeTables,
  missingRecord,
  type ProofEvidence,
} from './proof-verdicts.ts';
import { listed, volumeNames } from './report-words.ts';
import { inconclusive, type ReleaseFailure, releaseVerdict } from './verdicts.ts';

export interface PastSession extends CopySession {
  /** Undefined unless the data is in a backup. */
  readonly stack: SavedStack | undefined;
}

export const proofSteps: CopySteps<PastSession> = {
  Preparing: prepare,
  Copying: restoreFiles,
  Counting: judgeData,
  Starting: judgeServices,
  Checking: runChecks,
};

export const inspectionSteps: CopySteps<PastSession> = {
  Preparing: prepare,
  Copying: fill,
  Counting: listData,
  Starting: startRest,
};

/** These counts are only shown. */
const briefCount = { limitSeconds: 10 };
/** The user came for the data, so a service that does not start is only a warning. */
const inspectionLimits = { steadyMs: 0, restartsMax: 2, timeoutSeconds: 60 };

/** The record of a backup names its servers, so production need not exist any more, or may run other ones. */
export function pastSession(session: CopySession, stack: SavedStack | undefined): PastSession {
  if (stack === undefined) return { ...session, stack };
  let signs: DatabaseSigns | undefined;
  const databasesOf: CopySession['databasesOf'] = async (release) => {
    const known = signs ?? {
      running: savedDirectories(stack),
      volumes: (await session.run.readData('survey')).volumes,
    };
    signs = known;
    return session.servicesOf(release).filter((each) => runsDatabase(each, known));
  };
  return { ...session, databasesOf, stack };
}

async function prepare(session: PastSession): Promise<StepResult> {
  const { data, planned, run, servicesOf, stack } = session;
  const services = servicesOf(planned);
  const obstacle = (await copyObstacle(run, services, data)) ?? (stack ? undefined : await missingRoom(run, data));
  if (stack === undefined)
    return obstacle === undefined ? { phase: 'Copying', lines: momentLines(session) } : inconclusive(obstacle);
  await run.save({ backup: await backupFacts(run, stack) });
  if (obstacle !== undefined) return inconclusive(obstacle);
  const gaps = gapLines(session, stack);
  const faults = gaps.filter(({ result }) => result === 'failed');
  const verdict = faults.length > 0 ? failed(faults) : missingRecord(expectationOf(session));
  if (verdict !== undefined && run.ports.copy.spec.purpose === 'Proof') return { ...verdict, lines: gaps };
  await placeBackup(run, stack, data, services);
  return { phase: 'Copying', lines: gaps };
}

const momentMs = ({ ports }: CopySession['run']): number | undefined => parseTime(ports.copy.spec.data?.at ?? '');

/** Which moment each volume and host directory reaches. */
function momentLines({ caveat, data, past, run }: CopySession): readonly ReportLine[] {
  const names = volumeNames(data);
  const claims = data.sources.filter((each) => !isPinClaim(each)).map(({ metadata }) => metadata.name ?? '');
  const parts = [...claims, ...data.directories.keys()];
  const line = (result: ReportLine['result'], text: string): ReportLine => ({ subject: 'data', result, text });
  const reached = parts.flatMap((part) => {
    const own = past?.get(part);
    if (own?.kind !== 'archive') return [];
    return line('note', `${names.get(part) ?? part} ${choiceText(own.choice, momentMs(run) ?? 0, formatTime)}`);
  });
  const present = parts.filter((part) => !past?.has(part));
  const text = `there is no earlier data of ${listed(present)}, so the copy has the present data`;
  return [
    ...reached,
    ...(present.length > 0 ? [line('warning', text)] : []),
    ...(caveat ? [line('warning', caveat)] : []),
  ];
}

/** The volumes of the services whose data is not in the backup, or not from one instant. */
function gapLines({ data, run }: CopySession, stack: SavedStack): readonly ReportLine[] {
  const { caveats, failed: reasons, omissions = [] } = stack.saved;
  const sizes = savedBytes(stack);
  const line = (result: ReportLine['result'], text: string): ReportLine => ({ subject: 'restore', result, text });
  const omitted = omissions
    .filter((each) => each.stack === run.source.stack)
    .map((each) => line('failed', each.message));
  const gaps = data.claims.flatMap((claim) => {
    const { annotations, name = '' } = claim.metadata;
    const title = annotations?.[snapshotPartAnnotation] ?? `claim ${name}`;
    const { inconsistency } = caveats?.[name] ?? {};
    if (Object.hasOwn(reasons, name)) return line('failed', `the backup has no data of ${title}: ${reasons[name]}`);
    if (isPinClaim(claim)) return [];
    if (!sizes.has(name)) return line('unchecked', `backups leave ${title} out, so it starts empty`);
    return inconsistency === undefined
      ? []
      : line('warning', `the copy of ${title} is not consistent: ${inconsistency}`);
  });
  return [...omitted, ...gaps];
}

function expectationOf({ data, run, stack }: PastSession): Omit<ProofEvidence, 'report'> {
  const accepted = run.ports.copy.spec.acceptedLosses ?? [];
  const saved = [...(stack ? savedContents(stack) : [])].map(([claim, content]) => {
    // The log can have dropped or emptied any table since the record.
    const servers = content.servers.map((each) => (each.log && momentMs(run) ? { ...each, databases: [] } : each));
    return [claim, { ...content, servers }] as const;
  });
  return { accepted, names: volumeNames(data), saved: new Map(saved) };
}

const evidenceOf = (session: PastSession, report: DataReport): ProofEvidence => ({ ...expectationOf(session), report });
const unlessStopped = (judgement: Judgement, next: ActiveCopyPhase): StepResult =>
  judgement.phase === 'Passed' ? { phase: next, lines: judgement.lines } : judgement;

async function fill({ data, planned, run, servicesOf, stack }: PastSession): Promise<StepResult> {
  const lines = await (stack ? restoreCopy(run, stack, data, servicesOf(planned)) : fillCopy(run, data));
  const atMs = momentMs(run);
  if (stack === undefined || atMs === undefined) return { phase: 'Counting', lines };
  const [wanted, reached = stack.saved.time] = [formatTime(atMs), await recoveredTime(run)];
  const text = `PostgreSQL gets every commit from before ${reached}, and all other data is from ${stack.saved.time}`;
  // The capture of a backup can end after the moment that a proof has chosen.
  if (reached === wanted || (reached > wanted && run.ports.copy.spec.purpose === 'Proof'))
    return {
      phase: 'Counting',
      lines: [...lines, { subject: 'log', result: reached === wanted ? 'passed' : 'note', text }],
    };
  const found =
    reached < wanted ? 'the target has the commits after this backup only until' : 'this backup has the data of';
  return { ...inconclusive(`${found} ${reached}, and ${wanted} was wanted`), lines };
}

async function restoreFiles(session: PastSession): Promise<StepResult> {
  const filled = await fill(session);
  // The first proof has compared the files, and the log has replaced some of them.
  if (momentMs(session.run) !== undefined) return filled;
  const { lines = [] } = filled;
  const judgement = judgeFiles(evidenceOf(session, await session.run.readData('survey')));
  return unlessStopped({ ...judgement, lines: [...lines, ...judgement.lines] }, 'Counting');
}

/** Only a connection that the seal has refused excuses a failure. */
async function verdictOf({ planned, run, servicesOf }: CopySession, failures: readonly ReleaseFailure[]) {
  return releaseVerdict(failures, {
    refused: (await run.ports.refusals()).connections,
    readOnlyPaths: new Map(servicesOf(planned).map(({ name, readOnlyPaths }) => [name, readOnlyPaths])),
    ...{ refusedInControl: [], newDirectories: [], emptyDirectories: new Map() },
  });
}

async function judgeData(session: PastSession): Promise<StepResult> {
  const { planned, run } = session;
  const settled = await startDatabases(session);
  if (settled.failures.length > 0)
    return {
      ...(await verdictOf(session, settled.failures)),
      lines: serviceLines(planned.title, settled.started, settled),
    };
  const started = settled.started.map(({ name }) => name);
  return unlessStopped(judgeTables(evidenceOf(session, await run.readData('inventory')), started), 'Starting');
}

async function judgeServices(session: PastSession): Promise<StepResult> {
  const { planned, run } = session;
  const routes = hostRoutes(planned.objects);
  const working = await workingHosts(run, routes);
  const isFailing = (each: HostAnswer): boolean => isError(each) || isBroken(each, working, routes);
  const { failures, found, lines } = await start(session, planned, async () => ({
    answers: await requestPages(run, { routes, wanted: routes }, (each) => (isFailing(each) ? patienceMs(each, 0) : 0)),
  }));
  const { broken = [], good = [] } = Object.groupBy(found?.answers ?? [], (each) =>
    isFailing(each) ? 'broken' : 'good',
  );
  const silent = found ? routes.filter(({ key }) => !found.answers.some(({ route }) => route.key === key)) : [];
  const page = (result: ReportLine['result'], text: string): ReportLine => ({ subject: 'hosts', result, text });
  const ofServices = await verdictOf(session, [
    ...failures,
    ...broken.map((each) => ({ service: each.workload, text: errorText(each) })),
  ]);
  return {
    ...(ofServices ?? { phase: 'Checking' }),
    lines: [
      ...lines,
      ...(good.length > 0 ? [page('passed', listed(good.map(({ route, status }) => `${route.key} ${status}`)))] : []),
      ...broken.map((each) => page('failed', errorText(each))),
      ...(silent.length > 0
        ? [page('unchecked', `no service answers for ${listed(silent.map(({ key }) => key))}`)]
        : []),
      ...unusedLines(session),
    ],
  };
}

async function runChecks(session: PastSession): Promise<StepResult> {
  const { planned, run, servicesOf } = session;
  const checks = servicesOf(planned).filter(({ role }) => role === 'check');
  const settled = await runOnce(run, checks);
  const verdict = await verdictOf(session, settled.failures);
  return { ...(verdict ?? { phase: 'Passed', services: undefined }), lines: serviceLines('checks', checks, settled) };
}

async function listData(session: PastSession): Promise<StepResult> {
  const settled = await startDatabases(session);
  if (settled.failures.length > 0)
    return { ...failed(settled.failures), lines: serviceLines(session.planned.title, settled.started, settled) };
  const report = await session.run.readData('inventory', briefCount);
  return { phase: 'Starting', lines: inventoryLines(report, volumeNames(session.data)) };
}

async function startRest(session: PastSession): Promise<StepResult> {
  const { lines } = await start(session, session.planned, async () => undefined, inspectionLimits);
  const shown = lines.map((each): ReportLine => (each.result === 'failed' ? { ...each, result: 'warning' } : each));
  return { phase: 'Passed', services: undefined, lines: [...shown, ...unusedLines(session)] };
}
