import { awaitTurn, type ReleaseRequest, StackBusy, submitRelease, type Turn } from '@berth/compose/internal';
import { ReleaseDisplay } from './release-display.ts';
import { reportRelease } from './release-report.ts';
import { watchRelease } from './release-watch.ts';
import { exitCodes, type WaitOptions } from './rollout-report.ts';
import type { StackContext } from './stack-context.ts';

/** Plans a release for the present state of the stack. A number is the exit code of a command that ends without one. */
type Planner = (isRepeated: boolean) => Promise<Omit<ReleaseRequest, 'wait'> | number>;

/**
 * Waits for the stack's active release, plans, hands the plan to the cluster, and watches it. If another release gets
 * ahead meanwhile, all of that is repeated. Returns the exit code.
 */
export async function release(given: StackContext, options: WaitOptions, planner: Planner): Promise<number> {
  const context = { ...given, client: given.client.withRetries(given.world) };
  const { timeoutSeconds, wait } = options;
  for (let isRepeated = false; ; isRepeated = true) {
    let turn: Turn | undefined;
    try {
      turn = await awaitTurn(context, timeoutSeconds);
    } catch (error) {
      if (!(error instanceof StackBusy)) throw error;
      context.terminal.error(`berth: ${error.message}`);
      return exitCodes.timedOut;
    }
    const planned = await planner(isRepeated || turn?.hasWaited === true);
    if (typeof planned === 'number') return planned;
    const request = { ...planned, wait };
    const started = turn && (await submitRelease(context, request, { ...turn, timeoutSeconds }));
    if (started === undefined || started === 'refused') {
      const { releaseFromClient } = await import('../earlier-releases/client-release.ts');
      const display = new ReleaseDisplay(context, options);
      return await reportRelease(
        given,
        await releaseFromClient(context, request, (status) => display.show(status)),
        options,
      );
    }
    const result = started === 'outdated' ? undefined : await watchRelease(given, started, options);
    if (result !== undefined && result.status.phase !== 'Outdated') return await reportRelease(given, result, options);
    context.terminal.error('another release has changed the stack meanwhile, so this one is planned again');
  }
}
