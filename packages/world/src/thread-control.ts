import { createContext, Script } from 'node:vm';
import type { ThreadControl } from './clock.ts';
import type { World } from './world.ts';

let runner: { readonly script: Script; readonly context: { work?: (() => void) | undefined } } | undefined;

export const realThread: ThreadControl = {
  cpuMs() {
    const { system, user } = process.threadCpuUsage();
    return (system + user) / 1_000;
  },
  runFor(timeoutMs, work) {
    runner ??= { script: new Script('work()'), context: createContext() };
    const { context, script } = runner;
    context.work = work;
    try {
      script.runInContext(context, { timeout: Math.ceil(timeoutMs), displayErrors: false });
      return true;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ERR_SCRIPT_EXECUTION_TIMEOUT') return false;
      throw error;
    } finally {
      context.work = undefined;
    }
  },
};

const turnMs = 10;

/** Runs the work, and lets the event loop turn at its first `yield` after every 10 ms. */
export async function runInTurns<T>(
  { clock, timers }: Pick<World, 'clock' | 'timers'>,
  work: Iterator<void, T, void>,
): Promise<T> {
  for (let startMs = clock.monotonicMs(); ;) {
    const next = work.next();
    if (clock.monotonicMs() - startMs >= turnMs) {
      await new Promise<void>((resolve) => timers.soon(resolve));
      startMs = clock.monotonicMs();
    }
    if (next.done === true) return next.value;
  }
}
