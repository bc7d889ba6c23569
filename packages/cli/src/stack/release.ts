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
import type { StackContext } from './stack-context.ts';

/** Plans a release for the present state of the stack. A number is the exit code of a command that ends without one. */
type Planner = () => Promise<Omit<ReleaseRequest, 'wait'> | number>;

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
  const { settingsStamp, timeoutSeconds, wait } = options;
  const checkSettings = async (): Promise<void> => {
    if (await haveSettingsChanged(context, settingsStamp)) throw new SettingsChanged();
  };
  for (let isRepeated = false; ; isRepeated = true) {
    let turn: Turn | undefined;
    try {
      turn = await awaitTurn(context, timeoutSeconds);
    } catch (error) {
      if (!(error instanceof StackBusy)) throw error;
      context.terminal.error(`berth: ${error.message}`);
      return exitCodes.timedOut;
    }
    if (isRepeated || turn?.hasWaited) await checkSettings();
    const planned = await planner();
    if (typeof planned === 'number') return planned;
    // A leader of 0.5.0 does not check them.
    await checkSettings();
    const request = { ...planned, wait, settingsStamp };
    const started = turn && (await submitRelease(context, request, { ...turn, timeoutSeconds }));
    let result: WatchResult | undefined;
    if (started === undefined || started === 'refused') {
      const display = new ReleaseDisplay(context, options);
      result = await releaseFromClient(context, request, (status) => display.show(status));
    } else if (started !== 'outdated') result = await watchRelease(given, started, options);
    if (result !== undefined && result.status.phase !== 'Outdated') return await reportRelease(given, result, options);
    await checkSettings();
    context.terminal.error('another release has changed the stack meanwhile, so this one is planned again');
  }
}
