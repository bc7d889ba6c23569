import { restoreCommandOf } from '@berth/api/backup';
import { trafficText, withLastLine } from '@berth/api/health';
import type { ReleaseEnd, StackReleaseStatus } from '@berth/api/stack';
import { type Release, snapshotSets, stackReleases, withSharedReads } from '@berth/stack';
import { omissionLines, omittedMounts } from '../client/omitted-mounts.ts';
import { missingBackupLines } from './backup-warning.ts';
import type { WatchResult } from './release-display.ts';
import type { RolloutResult } from './rollout.ts';
import { exitCodes, reportRollout, type WaitOptions } from './rollout-report.ts';
import { type StackContext, stackCommandLine } from './stack-context.ts';
import { warnOfUnusedPins } from './unused-pins.ts';

const outcomes: Partial<Record<ReleaseEnd, RolloutResult['outcome']>> = {
  Succeeded: 'ready',
  Failed: 'failed',
  RolledBack: 'rolledBack',
};

/** Prints how a release has ended, or why the command has stopped to watch it. Returns the exit code. */
export async function reportRelease(
  given: StackContext,
  { end, failures, status }: WatchResult,
  options: WaitOptions,
): Promise<number> {
  const context = { ...given, client: given.client.withRetries(given.world) };
  const { terminal } = context;
  const { error, failedHosts = [], message, phase, services = [] } = status;
  const outcome = end === 'finished' ? outcomes[phase as ReleaseEnd] : end;
  if (end === 'finished' && error !== undefined) throw new Error(error);
  if (status.backup !== undefined && end === 'finished') {
    if (phase !== 'Succeeded') throw new Error(`the restore has not succeeded: ${message ?? phase}`);
    terminal.line(
      `The backup ${status.backup} is restored. To see the services, run "${stackCommandLine('ps', context)}"`,
    );
    return exitCodes.ready;
  }
  if (status.importedClaim !== undefined && phase === 'Succeeded') {
    terminal.line(`The import into claim ${status.importedClaim} has completed`);
    return exitCodes.ready;
  }
  if (outcome === undefined) throw new Error(`the release has not succeeded: ${message ?? phase}`);
  const shared = withSharedReads(context);
  const [omitted, unprotected] = await Promise.all([
    outcome === 'timedOut' ? [] : omittedMounts(shared.client, context, terminal.error),
    outcome === 'ready' ? missingBackupLines(shared) : [],
    outcome === 'ready' && warnOfUnusedPins(shared),
  ]);
  for (const line of omissionLines(omitted)) terminal.line(line);
  if (outcome === 'written' && options.isBrief)
    terminal.line(`The rollout has begun. To see its state, run "${stackCommandLine('ps', context)}"`);
  if (outcome === 'written') return exitCodes.ready;
  const isExplained = failedHosts.length > 0 || status.lastLine !== undefined;
  const failure = isExplained ? withLastLine(`the release has failed: ${message}`, status) : undefined;
  const code = await reportRollout(context, { outcome, failures }, { ...options, failure });
  if (outcome === 'timedOut' && status.migration !== undefined)
    terminal.error(
      `The migration ${status.migration} is still running, and other deploys wait for it. To stop it, run "${stackCommandLine('cancel', context)}"`,
    );
  const running = services.filter(({ note, step }) => step === 'starting' && note.startsWith('running'));
  if (outcome === 'timedOut' && status.migration === undefined && running.length > 0)
    terminal.error(
      `The release waits for the end of ${running.map(({ name }) => name).join(', ')}. If a service is meant to keep running, give it \`restart: always\`, and deploy again`,
    );
  reportTraffic(context, status);
  for (const line of unprotected) terminal.error(line);
  return code;
}

function reportTraffic(context: StackContext, { release, traffic }: StackReleaseStatus): void {
  if (traffic === undefined) return;
  const { earlierRelease, obstacle, state } = traffic;
  const reaction =
    obstacle === undefined
      ? `returns to release ${earlierRelease}`
      : `notifies you, but does not return to release ${earlierRelease}, because ${obstacle}`;
  context.terminal.line(
    state === 'Watching'
      ? `The cluster watches the site's requests for ten minutes, and this command does not wait for that. If paths that worked now fail, it ${reaction}. "${stackCommandLine('history', context)}" shows the result`
      : `Release ${release} ${trafficText(traffic)}`,
  );
}

/** After a deploy or rollback that has ended with this exit code, prints the way back if there is a need for one. */
export async function suggestRollbacks(context: StackContext, code: number): Promise<void> {
  if (code === exitCodes.ready || code === exitCodes.manualStep) return;
  // An unreachable cluster must not change the exit code of a timeout.
  const releases = await stackReleases(context, { dryRun: true }).catch(() => []);
  for (const line of rollbackAdvice(context, code, releases)) context.terminal.error(line);
}

export function rollbackAdvice(context: StackContext, code: number, releases: readonly Release[]): readonly string[] {
  const { namespace, stack } = context;
  const last = releases.at(-1);
  const served = releases.slice(0, -1).findLast(({ isWithdrawn, result }) => result === 'served' && !isWithdrawn);
  // Without an earlier release that has served, a rollback would return to code that has failed.
  if (last === undefined || served === undefined) return [];
  const lines: string[] = [];
  // If the deployed release has served, it is not known to be the cause.
  if (code !== exitCodes.rolledBack && last.result !== 'served')
    lines.push(
      `To return to release ${served.number} and keep the present data, run "${stackCommandLine('rollback', context)}"`,
    );
  if (last.rollbackOf === undefined && snapshotSets(releases).at(-1)?.release === last)
    lines.push(
      `To return to the code and the data from before this update, run "${restoreCommandOf({ stack }, namespace)}"`,
    );
  return lines;
}
