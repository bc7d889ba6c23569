import {
  awaitTurn,
  forgetReads,
  haveSettingsChanged,
  type ReleaseRequest,
  SettingsChanged,
  StackBusy,
  submitRelease,
  type Turn,
} from '@berth/stack';
import { reportRelease } from './release-report.ts';
import { watchRelease } from './release-watch.ts';
import { exitCodes, type WaitOptions } from './rollout-report.ts';
import { readReportAhead, sharing } from './shared-client.ts';
import type { StackContext } from './stack-context.ts';

interface PlannedRelease extends Omit<ReleaseRequest, 'wait'> {
  /** It writes nothing, so the reads of its report need not wait for its end. */
  readonly changesNothing?: boolean;
  /** The number of imports that the planner has carried out. Each was a release, and has taken a turn. */
  readonly imports?: number;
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
    let turn: Turn;
    try {
      turn = await awaitTurn(shared, timeoutSeconds);
    } catch (error) {
      if (!(error instanceof StackBusy)) throw error;
      context.terminal.error(`berth: ${error.message}`);
      return exitCodes.timedOut;
    }
    if (isRepeated || turn.hasWaited) await checkSettings();
    const planned = await planner();
    if (typeof planned === 'number') return planned;
    const { changesNothing = false, imports = 0, ...plan } = planned;
    const request = { ...plan, wait, settingsStamp };
    const submission = { ...turn, sequence: turn.sequence + imports, timeoutSeconds, check: checkSettings };
    const started = await submitRelease(context, request, submission);
    forgetReads(shared);
    if (started !== 'outdated') {
      if (wait && changesNothing) readReportAhead(shared);
      const result = await watchRelease(given, started, options);
      if (wait && result.status.phase === 'Succeeded') readReportAhead(shared);
      if (result.status.phase !== 'Outdated') return await reportRelease(shared, result, options);
    }
    forgetReads(shared);
    await checkSettings();
    context.terminal.error('another release has changed the stack meanwhile, so this one is planned again');
  }
}
