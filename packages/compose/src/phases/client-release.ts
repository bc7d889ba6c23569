// Servers of 0.4.0 and earlier carry out no release, so the command and the dashboard run the same phases themselves.
// They take no lock, and do not judge host names.
import { isReleaseFinished, type StackReleaseStatus } from '@berth/api/internal';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { finishDeploy } from './client-completion.ts';
import { carryOut } from './release-phases.ts';
import type { ReleaseRequest } from './release-request.ts';
import { deferredObjects } from './stack-writes.ts';

const pollMs = 500;

/** `show` gets each status, and returns a result when the command has waited enough. */
export async function releaseFromClient<T>(
  context: DeployContext,
  given: ReleaseRequest,
  show: (status: StackReleaseStatus) => Promise<T | undefined>,
): Promise<T> {
  const { clock, random, timers } = context.world;
  const request = { ...given, plan: { ...given.plan, plannedMs: clock.wallMs() } };
  const end = new Error('the command has stopped following the release');
  let status: StackReleaseStatus = {};
  let result: T | undefined;
  const save = async (next: StackReleaseStatus): Promise<void> => {
    if (result === undefined) [status, result] = [next, await show(next)];
    if (result !== undefined && !isReleaseFinished({ status })) throw end;
  };
  // A status that has not changed can still be past the timeout.
  const untilChange = (): Promise<void> => timers.sleep(pollMs).then(() => save(status));
  const ports = { ...context, id: random.uuid(), isManaged: false, timeoutSeconds: undefined, save, untilChange };
  try {
    await carryOut({ ...ports, interruption: () => undefined }, request, status);
  } catch (error) {
    if (error !== end) throw error;
    // Nobody else would complete the release.
    const plan = { ...request.plan, release: status.release };
    if (request.wait || status.deferred)
      await finishDeploy(context, plan, deferredObjects(context, plan, request), 'unknown');
  }
  return result as T;
}
