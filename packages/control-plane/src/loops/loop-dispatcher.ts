import type { World } from '@berth/world';
import type { ControlLoop } from './control-loop.ts';
import type { PlanGuard, PlanTask } from './plan-guard.ts';

/** The API server shares this thread, so the loops yield after this time. */
const sliceMs = 5;
/** The guard's timeout starts a thread, which costs more than most plans. Keys that arrive within this time share one. */
const batchMs = 10;

/** Runs all loops round-robin, one key each, in time slices that leave the thread free for other work. */
export class LoopDispatcher implements Disposable {
  readonly #world: World;
  readonly #loops: readonly Pick<ControlLoop, 'tasks'>[];
  readonly #guard: PlanGuard;
  #isScheduled = false;
  #pause: Disposable | undefined;
  #lastBatchMs = Number.NEGATIVE_INFINITY;

  constructor(world: World, loops: readonly Pick<ControlLoop, 'tasks'>[], guard: PlanGuard) {
    this.#guard = guard;
    this.#world = world;
    this.#loops = loops;
  }

  /**
   * Signals that there is work. Returns immediately, so that no reconciliation runs while a change is still being
   * applied.
   */
  wake(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    const { clock, timers } = this.#world;
    const delayMs = clock.thread === undefined ? 0 : this.#lastBatchMs + batchMs - clock.monotonicMs();
    if (delayMs >= 1) this.#pause = timers.after(Math.floor(delayMs), () => this.#run());
    else queueMicrotask(() => this.#run());
  }

  [Symbol.dispose](): void {
    this.#isScheduled = true;
    this.#pause?.[Symbol.dispose]();
  }

  #rounds(): readonly (readonly PlanTask[])[] {
    const rounds: PlanTask[][] = [];
    for (const loop of this.#loops)
      loop.tasks().forEach((task, at) => {
        rounds[at] ??= [];
        rounds[at].push(task);
      });
    return rounds;
  }

  #run(): void {
    const { clock, timers } = this.#world;
    const endMs = clock.monotonicMs() + sliceMs;
    for (let rounds = this.#rounds(); rounds.length > 0; rounds = this.#rounds()) {
      this.#lastBatchMs = clock.monotonicMs();
      this.#guard.run(rounds, endMs);
      if (clock.monotonicMs() >= endMs) {
        this.#pause = timers.after(0, () => this.#run());
        return;
      }
    }
    this.#isScheduled = false;
  }
}
