import { restoreCommandOf } from '@berth/api/backup';
import type { ReleaseEnd } from '@berth/api/internal';
import { snapshotSets, stackReleases, withSharedReads } from '@berth/compose';
import { omissionLines, omittedMounts } from '../client/omitted-mounts.ts';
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
  const { error, failedHosts = [], message, phase } = status;
  const outcome = end === 'finished' ? outcomes[phase as ReleaseEnd] : end;
  if (end === 'finished' && error !== undefined) throw new Error(error);
  if (status.backup !== undefined && end === 'finished') {
    if (phase !== 'Succeeded') throw new Error(`the restore has not succeeded: ${message ?? phase}`);
    terminal.line(
      `The backup ${status.backup} is restored. To see the services, run "${stackCommandLine('ps', context)}"`,
    );
    return exitCodes.ready;
  }
  if (outcome === undefined) throw new Error(`the release has not succeeded: ${message ?? phase}`);
  const shared = withSharedReads(context);
  const [omitted] = await Promise.all([
    outcome === 'timedOut' ? [] : omittedMounts(shared.client, context, terminal.error),
    outcome === 'ready' && warnOfUnusedPins(shared),
  ]);
  for (const line of omissionLines(omitted)) terminal.line(line);
  if (outcome === 'written' && options.isBrief)
    terminal.line(`The rollout has begun. To see its state, run "${stackCommandLine('ps', context)}"`);
  if (outcome === 'written') return exitCodes.ready;
  const failure = failedHosts.length > 0 ? `the release has failed: ${message}` : undefined;
  const code = await reportRollout(context, { outcome, failures }, { ...options, failure });
  if (outcome === 'timedOut' && status.migration !== undefined)
    terminal.error(
      `The migration ${status.migration} is still running, and other deploys wait for it. To stop it, run "${stackCommandLine('cancel', context)}"`,
    );
  return code;
}

/** After a deploy or rollback that has ended with this exit code, prints the way back if there is a need for one. */
export async function suggestRollbacks(context: StackContext, code: number): Promise<void> {
  const { namespace, stack, terminal } = context;
  if (code === exitCodes.ready || code === exitCodes.manualStep) return;
  // An unreachable cluster must not change the exit code of a timeout.
  const releases = await stackReleases(context, { dryRun: true }).catch(() => []);
  const served = releases.findLast(({ result }) => result === 'served');
  // If the deployed release has served, it is not known to be the cause.
  if (code !== exitCodes.rolledBack && served !== undefined && served !== releases.at(-1))
    terminal.error(
      `To return to release ${served.number} and keep the present data, run "${stackCommandLine('rollback', context)}"`,
    );
  if (releases.length > 0 && snapshotSets(releases).at(-1)?.release === releases.at(-1))
    terminal.error(
      `To return to the code and the data from before this update, run "${restoreCommandOf({ stack }, namespace)}"`,
    );
}
