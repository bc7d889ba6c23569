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
/** A process that is busy for more of a period releases nothing. The heartbeats of 500 nodes take about half of this. */
const quietShare = 0.25;
/** A follower does little of a burst's work, but its heap grows too. */
const burstShare = 0.05;
/** A single quiet period may be a pause within the burst. */
const quietPeriodsMin = 2;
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
  /** The busiest period since the last release. The start counts as a burst. */
  let peakShare = 1;
  let quietPeriods = 0;
  let periodsLeft = 0;
  return onSharedTick(timers, periodMs, () => {
    const busyMs = heap.busyMs();
    const share = (busyMs - lastBusyMs) / periodMs;
    lastBusyMs = busyMs;
    peakShare = Math.max(peakShare, share);
    const isAfterBurst = peakShare >= burstShare && share < Math.min(quietShare, peakShare / 2);
    quietPeriods = isAfterBurst ? quietPeriods + 1 : 0;
    if (periodsLeft > 0) {
      periodsLeft = share < quietShare ? periodsLeft - 1 : 0;
      if (periodsLeft === 0) heap.favor('speed');
    } else if (quietPeriods >= quietPeriodsMin) {
      [peakShare, periodsLeft] = [0, releasePeriods];
      heap.favor('size');
    }
  });
}
