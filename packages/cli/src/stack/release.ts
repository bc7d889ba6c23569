import { forgetReads } from '@berth/compose';
import {
  awaitTurn,
  haveSettingsChanged,
  type ReleaseRequest,
  releaseFromClient,
  SettingsChanged,
  StackBusy,
  submitRelease,
  type Turn,
} from '@berth/compose/internal';
import { ReleaseDisplay, type WatchResult } from './release-display.ts';
import { reportRelease } from './release-report.ts';
import { watchRelease } from './release-watch.ts';
import { exitCodes, type WaitOptions } from './rollout-report.ts';
import { readReportAhead, sharing } from './shared-client.ts';
import type { StackContext } from './stack-context.ts';

interface PlannedRelease extends Omit<ReleaseRequest, 'wait'> {
  /** It writes nothing, so the reads of its report need not wait for its end. */
  readonly changesNothing?: boolean;
}

/** Plans a release for the present state of the stack. A number is the exit code of a command that ends without one. */
type Planner = () => Promise<PlannedRelease | number>;

/**
 * Waits for the stack's active release, plans, hands the plan to the cluster, and watches it. If another release gets
 * ahead meanwhile, all of that is repeated. Returns the exit code. Throws `SettingsChanged` before any change if
 * the settings no longer have `settingsStamp`.
 */
export async function release(
  given: StackContext,
  options: WaitOptions & Pick<ReleaseRequest, 'settingsStamp'>,
  planner: Planner,
): Promise<number> {
  const context = { ...given, client: given.client.withRetries(given.world) };
  const shared = sharing(given);
  const { settingsStamp, timeoutSeconds, wait } = options;
  const checkSettings = async (): Promise<void> => {
    if (await haveSettingsChanged(context, settingsStamp)) throw new SettingsChanged();
  };
  for (let isRepeated = false; ; isRepeated = true) {
    let turn: Turn | undefined;
    try {
      turn = await awaitTurn(shared, timeoutSeconds);
    } catch (error) {
      if (!(error instanceof StackBusy)) throw error;
      context.terminal.error(`berth: ${error.message}`);
      return exitCodes.timedOut;
    }
    if (isRepeated || turn?.hasWaited) await checkSettings();
    const planned = await planner();
    if (typeof planned === 'number') return planned;
    const { changesNothing = false, ...plan } = planned;
    const request = { ...plan, wait, settingsStamp };
    // A leader of 0.5.0 does not check the settings.
    const submission = turn && { ...turn, timeoutSeconds, check: checkSettings };
    const started = submission ? await submitRelease(context, request, submission) : void (await checkSettings());
    forgetReads(shared);
    let result: WatchResult | undefined;
    if (started === undefined || started === 'refused') {
      const display = new ReleaseDisplay(context, options);
      result = await releaseFromClient(context, request, (status) => display.show(status));
    } else if (started !== 'outdated') {
      if (wait && changesNothing) readReportAhead(shared);
      result = await watchRelease(given, started, options);
    }
    if (result !== undefined && result.status.phase !== 'Outdated') {
      if (wait && result.status.phase === 'Succeeded') readReportAhead(shared);
      return await reportRelease(shared, result, options);
    }
    forgetReads(shared);
    await checkSettings();
    context.terminal.error('another release has changed the stack meanwhile, so this one is planned again');
  }
}
