import type { SchedulerConfig } from './placement-engine.ts';

/**
 * The startup data of the scheduler's thread. The thread handles one `StepRequest` at a time and replies with an
 * `EngineAnswer`.
 */
export interface SchedulerThreadData {
  readonly schedulers: readonly SchedulerConfig[];
}
