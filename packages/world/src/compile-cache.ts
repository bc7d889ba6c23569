import { flushCompileCache } from 'node:module';

/** The delay lets startup finish first, and includes the code that the first requests compile. */
const settledMs = 10_000;

/**
 * Flushes the calling thread's compile cache after a delay, if the cache is enabled. Node flushes it only on a clean
 * exit, so a killed process would have to strip and compile all sources again, which is half the CPU time of a start.
 * Takes 20 to 100 ms, once per version. Does not keep the process alive.
 */
export function scheduleCompileCacheFlush(afterMs: number = settledMs): void {
  setTimeout(flushCompileCache, afterMs).unref();
}
