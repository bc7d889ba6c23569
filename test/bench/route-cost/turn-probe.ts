import { realThread } from '../../../packages/world/src/thread-control.ts';

/** Returns a function that gives the most CPU time that this thread has spent between two timers since its last call. */
export function turnProbe(): () => number {
  let [lastMs, peakMs] = [realThread.cpuMs(), 0];
  const sample = (): void => {
    const nowMs = realThread.cpuMs();
    [lastMs, peakMs] = [nowMs, Math.max(peakMs, nowMs - lastMs)];
  };
  setInterval(sample, 4).unref();
  return () => {
    sample();
    const result = peakMs;
    peakMs = 0;
    return result;
  };
}
