import { performance } from 'node:perf_hooks';
import { setFlagsFromString } from 'node:v8';
import { onSharedTick } from './shared-tick.ts';
import type { Timers } from './timers.ts';

export interface HeapControl {
  /** The time for which the event loop has been busy since the process started. */
  busyMs(): number;
  /** `size` lets the garbage collector compact the heaps of all threads, and return their free pages. */
  favor(goal: 'size' | 'speed'): void;
}

const periodMs = 5_000;
/** A process that is busy for less of a period is quiet. The heartbeats of 500 nodes take about half of this. */
const quietShare = 0.25;
/** V8 looks at the goal every 8 s, and then collects twice. */
const releasePeriods = 3;

const ownHeap: HeapControl = {
  busyMs: () => performance.eventLoopUtilization().active,
  favor: (goal) => setFlagsFromString(goal === 'size' ? '--optimize-for-size' : '--no-optimize-for-size'),
};

/**
 * V8 shrinks a heap when almost nothing is allocated, which heartbeats prevent, or 100 s after the last full collection.
 * This lets it do so soon after a burst, and after the start. The goal is then reset, because it costs CPU time.
 */
export function releaseMemoryAfterBursts(timers: Timers, heap: HeapControl = ownHeap): Disposable {
  let lastBusyMs = heap.busyMs();
  let quietPeriods = 0;
  let isReleasing = false;
  return onSharedTick(timers, periodMs, () => {
    const busyMs = heap.busyMs();
    quietPeriods = busyMs - lastBusyMs < quietShare * periodMs ? quietPeriods + 1 : 0;
    lastBusyMs = busyMs;
    // A single quiet period may be a pause within the burst.
    const shouldRelease = quietPeriods >= 2 && quietPeriods < 2 + releasePeriods;
    if (shouldRelease !== isReleasing) heap.favor(shouldRelease ? 'size' : 'speed');
    isReleasing = shouldRelease;
  });
}
