import type { World } from '@berth/world';
import type { Freezer } from '../cgroup/cgroup-freezer.ts';

export interface Freeze {
  /** From the first request to freeze until the last request to thaw. */
  readonly pausedMs: number;
  /**
   * Only with `held` were all containers frozen from the start of the work to its end. With `unfrozen`, some process was
   * still running at the limit, and the work has not begun.
   */
  readonly outcome: 'held' | 'expired' | 'interrupted' | 'unfrozen';
}

const pollMs = 2;
/** A freezer that can stick is thawed and frozen again after this time, which doubles with each attempt. */
const firstRetryMs = 250;

/**
 * Freezes containers, and calls `whileFrozen` when the kernel reports that all of them are frozen. It thaws them when
 * that call has settled, and at the latest `limitMs` after it began. A container that something else has frozen, such
 * as `docker pause`, stays frozen.
 */
export async function freezeFor(
  freezers: readonly Freezer[],
  { limitMs, whileFrozen }: { readonly limitMs: number; readonly whileFrozen: () => Promise<unknown> },
  world: Pick<World, 'clock' | 'timers'>,
): Promise<Freeze> {
  const own = freezers.filter((freezer) => freezer.state() === 'thawed');
  const startedMs = world.clock.monotonicMs();
  const expiry = Promise.withResolvers<'expired'>();
  using _limit = world.timers.after(limitMs, () => expiry.resolve('expired'));
  const hold = async (): Promise<Freeze['outcome']> => {
    if (!(await reachFrozen(freezers, own, startedMs + limitMs, world))) return 'unfrozen';
    if ((await Promise.race([expiry.promise, Promise.allSettled([whileFrozen()])])) === 'expired') return 'expired';
    return freezers.every((freezer) => freezer.state() === 'frozen') ? 'held' : 'interrupted';
  };
  const [held] = await Promise.allSettled([hold()]);
  await setAll(own, 'thawed');
  if (held.status === 'rejected') throw held.reason;
  return { outcome: held.value, pausedMs: world.clock.monotonicMs() - startedMs };
}

async function reachFrozen(
  freezers: readonly Freezer[],
  own: readonly Freezer[],
  untilMs: number,
  { clock, timers }: Pick<World, 'clock' | 'timers'>,
): Promise<boolean> {
  const isRunning = (freezer: Freezer): boolean => ['thawed', 'freezing'].includes(freezer.state());
  let retryMs = firstRetryMs;
  let retryAtMs = clock.monotonicMs() + retryMs;
  for (;;) {
    // With cgroup v1, a repeated request also reaches the processes that the first one has missed.
    await setAll(own.filter(isRunning), 'frozen');
    if (!freezers.some(isRunning)) return true;
    if (clock.monotonicMs() >= retryAtMs) {
      const stuck = own.filter((freezer) => freezer.canStick && isRunning(freezer));
      await setAll(stuck, 'thawed');
      retryMs *= 2;
      retryAtMs = clock.monotonicMs() + retryMs;
    }
    await timers.sleep(pollMs);
    if (clock.monotonicMs() >= untilMs) return false;
  }
}

/** A failure does not keep the other freezers from being set. */
async function setAll(freezers: readonly Freezer[], state: 'frozen' | 'thawed'): Promise<void> {
  const results = await Promise.allSettled(freezers.map(async (freezer) => await freezer.set(state)));
  for (const result of results) if (result.status === 'rejected') throw result.reason;
}
