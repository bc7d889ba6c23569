import type { EventDraft, View } from '@berth/controllers';
import type { Fence } from '@berth/store';
import type { StallDetector, World } from '@berth/world';
import type { Logger } from 'pino';
import type { LoopMetrics } from './loop-metrics.ts';
import type { LoopCache, LoopExtensions, LoopRegistry } from './loop-ports.ts';
import type { PlanGuard } from './plan-guard.ts';

/** The state that all loops share during one leadership term. */
export interface Leadership {
  readonly registry: LoopRegistry;
  readonly cache: LoopCache;
  readonly view: View;
  /** Set only for controllers with `seesExtensions`. Their `view` also contains these objects. */
  readonly extensions?: LoopExtensions | undefined;
  readonly world: World;
  readonly fence: Fence;
  readonly log: Logger;
  readonly metrics: LoopMetrics;
  readonly guard: PlanGuard;
  /** Started with the leadership term. */
  readonly stallDetector: Pick<StallDetector, 'sinceMonotonicMs' | 'stalledMsSince'>;
  /** Aborted when the leadership term ends. */
  readonly signal: AbortSignal;
  /** Records an event. Best effort, and never blocks. */
  emitEvent(loop: string, event: EventDraft): void;
  /** Resolves when the cache contains every write that was acknowledged to any client before the call. */
  catchUp(): Promise<void>;
  /** Called when the store reports that another server is the leader. */
  end(): void;
}
