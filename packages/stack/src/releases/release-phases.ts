// Carries a release out. A new leader repeats the phase in the status, so each phase must be safe to repeat.

import { formatTime, unreachable } from '@berth/api';
import { restoreCommandOf } from '@berth/api/backup';
import { type ActiveReleasePhase, isReleaseFinished, type StackReleaseStatus } from '@berth/api/stack';
import { objectName } from '@berth/compose';
import { serviceState } from '../cluster/service-state.ts';
import { forgetReads, withSharedReads } from '../cluster/shared-reads.ts';
import { nameOf } from '../cluster/stack-objects.ts';
import { liveServices } from '../cluster/stack-view.ts';
import { concludeRecord } from '../records/release-history.ts';
import { storedReleases } from '../records/release-records.ts';
import { haveSettingsChanged } from '../records/settings-record.ts';
import { awaitOtherRestores, finishRestore, switchVolumes, unlockVolumes } from './data-phases.ts';
import { canChangeData } from './data-risks.ts';
import { hostDuties, hostRoutes, requestHosts } from './host-verdicts.ts';
import { deleteMomentSnapshots } from './moment-snapshots.ts';
import { refusalOf } from './release-gate.ts';
import { nextPhase } from './release-order.ts';
import { recordRelease } from './release-recording.ts';
import type { ReleaseRequest } from './release-request.ts';
import { type ReleasePorts, ReleaseRun, type StatusChange } from './release-run.ts';
import { checkHosts, followRollout, migrationsOf, revertServices } from './rollout-phases.ts';
import { ReplacedTemplate } from './rollout-progress.ts';
import { withReverted } from './safe-reverts.ts';
import { completeDeploy } from './stack-completion.ts';
import { deleteSnapshots, forgetDeletedSnapshots, takeSnapshots } from './stack-snapshots.ts';
import { deferredObjects, patchWorkload, withReleasedExternals, writeObjects } from './stack-writes.ts';
import { beginWatch } from './traffic-start.ts';

const steps: Readonly<Record<ActiveReleasePhase, (run: ReleaseRun) => Promise<StatusChange>>> = {
  Preparing: prepare,
  RestoringData: switchVolumes,
  Applying: apply,
  Unlocking: unlockVolumes,
  RollingOut: followRollout,
  AwaitingApproval: followRollout,
  CheckingHosts: checkHosts,
  Reverting: revertServices,
  Completing: complete,
};
const beforeWrites: readonly ActiveReleasePhase[] = ['Preparing', 'RestoringData', 'Applying'];
const ofOnePhase = { replaceable: undefined, migration: undefined, overdue: undefined };
/** A longer message is cut, so that the status can always be stored. */
const messageLengthMax = 2_000;

/** Continues from `status` until the release has ended. It rejects only if the status cannot be stored. */
export async function carryOut(
  ports: ReleasePorts,
  request: ReleaseRequest,
  status: StackReleaseStatus,
): Promise<void> {
  const run = new ReleaseRun(ports, request, status);
  if (status.phase === undefined) await run.save(await beginning(run));
  for (let isResumed = true; !isReleaseFinished(run); isResumed = false) {
    const phase = run.status.phase as ActiveReleasePhase;
    try {
      if (isResumed && !beforeWrites.includes(phase)) await adoptExternals(run);
      run.change(await steps[phase](run));
    } catch (error) {
      if (run.isDetached) throw error;
      run.change(failureOf(run, error));
    }
    const next = nextPhase(request, run.status);
    const now = formatTime(ports.world.clock.wallMs());
    const isEnd = isReleaseFinished({ status: { phase: next } });
    if (isEnd) await conclude(run, phase);
    if (isEnd) await deleteMomentSnapshots(run);
    if (next === 'Succeeded')
      run.change({ traffic: await beginWatch(run).catch((error: Error) => unwatched(run, error)) });
    await run.save({
      ...ofOnePhase,
      phase: next,
      message: run.status.message?.slice(0, messageLengthMax),
      ...(next === 'RollingOut' && { rolloutStartedAt: now }),
      ...(isEnd && { finishedAt: now }),
    });
  }
}

/** A release uses the settings that are current when it begins, and needs an acceptance for each finding. */
async function beginning({ context, ports, request, status }: ReleaseRun): Promise<StatusChange> {
  const finishedAt = formatTime(ports.world.clock.wallMs());
  const shared = withSharedReads(context);
  let refusal: string | undefined;
  try {
    if (await haveSettingsChanged(shared, request.settingsStamp))
      return { phase: 'Outdated', message: 'the stored settings have changed since it was planned', finishedAt };
    refusal = await refusalOf(shared, request);
  } catch (cause) {
    refusal = `nothing was changed: the release cannot be reviewed: ${(cause as Error).message}`;
  }
  if (refusal === undefined) return { phase: nextPhase(request, status) };
  const error = refusal.slice(0, messageLengthMax);
  return { phase: 'Failed', error, message: error, finishedAt };
}

function unwatched({ context }: ReleaseRun, { message }: Error): undefined {
  context.terminal.error(`Warning: the cluster cannot watch the requests of this release: ${message}`);
}

function failureOf({ context: { namespace, stack }, status }: ReleaseRun, cause: unknown): StatusChange {
  const isLocked = status.restore !== undefined && (status.phase === 'Applying' || status.phase === 'Unlocking');
  const remedy = isLocked ? `. To finish the rollback, run "${restoreCommandOf({ stack }, namespace)}"` : '';
  const error = (cause instanceof Error ? cause.message : String(cause)).slice(0, messageLengthMax) + remedy;
  return { outcome: cause instanceof ReplacedTemplate ? 'Superseded' : 'Failed', error, message: error };
}

async function prepare(run: ReleaseRun): Promise<StatusChange> {
  const { context, request } = run;
  await awaitOtherRestores(run);
  const hosts = await hostsToJudge(run);
  const isDue = request.snapshot || (!run.ports.hasNoData && canChangeData(request));
  const snapshots = isDue ? await takeSnapshots(run) : undefined;
  if (!run.isCancelled) return { ...hosts, snapshots, message: undefined };
  await deleteSnapshots(context, Object.values(snapshots ?? {}));
  return { outcome: 'Cancelled', message: 'it was cancelled before its first change' };
}

async function hostsToJudge({ context, ports, request }: ReleaseRun): Promise<StatusChange> {
  const routes = hostRoutes(request.plan.members);
  const names = request.plan.services
    .filter(({ failureAction }) => failureAction === 'continue')
    .map(({ name }) => objectName(name));
  const unjudged = names.length === 0 ? {} : { unjudgedServices: names };
  const planned = hostRoutes(request.plan.shared);
  if (routes.length + planned.length === 0) return unjudged;
  const [live, releases] = await Promise.all([liveServices(context), storedReleases(context)]);
  const answers = await requestHosts(ports, routes, live);
  return {
    ...unjudged,
    ...hostDuties(answers, { earlier: routes, planned }, releases),
  };
}

async function adoptExternals(run: ReleaseRun): Promise<void> {
  run.request = { ...run.request, plan: await withReleasedExternals(run.context, run.request.plan) };
}

async function apply(run: ReleaseRun): Promise<StatusChange> {
  await adoptExternals(run);
  const { ports, request, status } = run;
  const { snapshots } = status;
  const context = withSharedReads(run.context);
  const details = {
    ...request.details,
    snapshots,
    ...(request.plan.skipsSnapshots && { skipsSnapshots: true as const }),
  };
  if (status.release === undefined) await forgetDeletedSnapshots(context);
  const release = status.release ?? (await recordRelease(context, request, details, ports.id));
  run.change({ release });
  const plan = { ...request.plan, release };
  const deferred = await writeObjects(context, { ...request, plan }, request);
  forgetReads(context);
  if (request.wait) return {};
  // Scripts expect a deploy with --no-wait to have removed what no running service needs.
  const isOpen = request.data !== undefined || (await completeDeploy(context, plan, deferred, undefined)) === 'open';
  return isOpen ? { deferred: true } : {};
}

async function complete(run: ReleaseRun): Promise<StatusChange> {
  const { request, status } = run;
  const context = withSharedReads(run.context);
  if (status.outcome === 'Cancelled') await stopMigrations(run);
  const deferred = deferredObjects(context, request.plan, request);
  const plan = withReverted(request.plan, status.reverted);
  await completeDeploy(context, plan, deferred, status.outcome === 'Succeeded' ? 'succeeded' : 'failed');
  await finishRestore(run);
  return {};
}

/** The next deploy sets the number again, which runs the Job. Without the Job, it could not tell that it had not completed. */
async function stopMigrations(run: ReleaseRun): Promise<void> {
  const { context, request } = run;
  const live = await liveServices(context, request.plan.services);
  for (const { workload } of migrationsOf(run)) {
    const job = live.get(workload.metadata.name ?? '');
    const state = job && serviceState(job.workload, job.pods);
    if (state === undefined || state.isCompleted || state.phase === 'failed') continue;
    await patchWorkload(context, workload, '', { spec: { parallelism: 0 } });
    context.terminal.error(
      `Warning: ${nameOf(workload, context)} was stopped, and may have made some of its changes. Until you deploy again or roll back, the services that wait for it cannot start a replica`,
    );
  }
}

/** Writes the result into the history. `phase` is the last one that ran. */
async function conclude({ context, status }: ReleaseRun, phase: ActiveReleasePhase): Promise<void> {
  const { failedHosts = [], judgedHosts: hosts, outcome = 'Failed', pageHosts: pages, release, services = [] } = status;
  if (release === undefined) return;
  const hasFailed = failedHosts.length > 0 || services.some(({ step }) => step === 'failed' || step === 'rolled back');
  const resultOf = (): 'succeeded' | 'failed' | 'superseded' => {
    switch (outcome) {
      case 'Succeeded':
        return 'succeeded';
      case 'Superseded':
      case 'Outdated':
        return hasFailed ? 'failed' : 'superseded';
      case 'Failed':
      case 'RolledBack':
      case 'Cancelled':
        return 'failed';
      default:
        return unreachable(outcome);
    }
  };
  // The workloads of such a release look healthy, so the command of 0.4.0 would take it for served.
  const isIncomplete = phase === 'Applying' || failedHosts.length > 0;
  await concludeRecord(context, release, { result: resultOf(), isIncomplete, hosts, pages }).catch((error: Error) =>
    context.terminal.error(`Warning: the release history of this stack cannot be updated: ${error.message}`),
  );
}
