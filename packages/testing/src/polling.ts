import { realWorld } from '@berth/world';

/** Polls until the condition holds or the test times out. An error of the condition fails the test. */
export async function until(holds: () => boolean | Promise<boolean>, intervalMs = 10): Promise<void> {
  while (!(await holds())) await realWorld.timers.sleep(intervalMs);
}

/** Repeats the attempt until it succeeds or the test times out, and returns its result. */
export async function eventually<T>(attempt: () => Promise<T>, intervalMs = 20): Promise<T> {
  for (;;) {
    try {
      return await attempt();
    } catch {
      await realWorld.timers.sleep(intervalMs);
    }
  }
}
