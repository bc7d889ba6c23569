import type { Timers } from '@berth/world';

/** A file system that has not answered a simple call for this long counts as unresponsive. */
const callLimitMs = 30_000;

/**
 * Wraps a file call that the agent repeats, such as `statfs`. The result is undefined when the call has not returned in
 * time. Callers share a call that is still running, so a dead file system blocks only one of Node's file threads.
 */
export function boundedCall<T>(timers: Timers, call: () => Promise<T>): () => Promise<T | undefined> {
  let running: Promise<T | undefined> | undefined;
  return () => {
    running ??= new Promise((resolve, reject) => {
      const timer = timers.after(callLimitMs, () => resolve(undefined));
      const finish = (): void => {
        timer[Symbol.dispose]();
        running = undefined;
      };
      call().finally(finish).then(resolve, reject);
    });
    return running;
  };
}
