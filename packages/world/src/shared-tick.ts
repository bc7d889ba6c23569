import type { Timers } from './timers.ts';

const secondMs = 1_000;

interface Task {
  readonly run: () => void;
  readonly ticks: number;
}

interface Tick {
  readonly tasks: Set<Task>;
  readonly timer: Disposable;
}

const ticksOfTimers = new WeakMap<Timers, Map<number, Tick>>();

/**
 * Like `timers.every`, for work that repeats while a process is idle, where waking up costs more than the work. All
 * intervals of whole seconds use one timer, and so do equal shorter ones. The first call can therefore come at any
 * time within `intervalMs`.
 */
export function onSharedTick(timers: Timers, intervalMs: number, run: () => void): Disposable {
  const tickMs = intervalMs % secondMs === 0 ? secondMs : intervalMs;
  const ticks = ticksOfTimers.get(timers) ?? new Map<number, Tick>();
  ticksOfTimers.set(timers, ticks);
  const tick = ticks.get(tickMs) ?? startTick(timers, tickMs);
  ticks.set(tickMs, tick);
  const task = { run, ticks: intervalMs / tickMs };
  tick.tasks.add(task);
  return {
    [Symbol.dispose]() {
      if (!tick.tasks.delete(task) || tick.tasks.size > 0) return;
      tick.timer[Symbol.dispose]();
      ticks.delete(tickMs);
    },
  };
}

function startTick(timers: Timers, tickMs: number): Tick {
  const tasks = new Set<Task>();
  let count = 0;
  const timer = timers.every(tickMs, () => {
    count += 1;
    // A task can add and remove others.
    for (const task of [...tasks]) if (count % task.ticks === 0 && tasks.has(task)) task.run();
  });
  return { tasks, timer };
}
