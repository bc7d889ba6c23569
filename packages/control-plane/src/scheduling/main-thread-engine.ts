import type { Clock } from '@berth/world';
import { inProcessEngine } from './in-process-engine.ts';
import type { PlacementEngine, SchedulerConfig } from './placement-engine.ts';

/** The decisions of one step on the main thread. Other work runs between steps. */
const decisionsMax = 64;
/** After this many consecutive steps that each took more CPU time, the scheduler gets a thread of its own. */
const slowStepMs = 50;
const slowStepsMax = 2;

/**
 * Schedules on the main thread, which saves a thread's memory and the copying of every pod. Calls `onSlow` when steps
 * take long enough to delay the API server.
 */
export function mainThreadEngine(
  schedulers: readonly SchedulerConfig[],
  clock: Clock,
  onSlow: () => void,
): PlacementEngine {
  const engine = inProcessEngine(schedulers, clock);
  // A step that only waited for a CPU would be no faster on another thread.
  const cpuMs = (): number => clock.thread?.cpuMs() ?? clock.monotonicMs();
  let slowSteps = 0;
  return {
    step(request) {
      const startMs = cpuMs();
      const result = engine.step({ ...request, decisions: Math.min(request.decisions, decisionsMax) });
      if (request.decisions + request.reviews > 0) slowSteps = cpuMs() - startMs > slowStepMs ? slowSteps + 1 : 0;
      if (slowSteps >= slowStepsMax) onSlow();
      return result;
    },
    [Symbol.asyncDispose]: () => engine[Symbol.asyncDispose](),
  };
}
