import type { World } from '@berth/world';
import type { ControlLoop } from './control-loop.ts';

/** The API server shares this thread, so the loops yield after this time. */
const sliceMs = 5;

/** Runs all loops round-robin, one key each, in time slices that leave the thread free for other work. */
export class LoopDispatcher implements Disposable {
  readonly #world: World;
  readonly #loops: readonly Pick<ControlLoop, 'step'>[];
  #isScheduled = false;
  #pause: Disposable | undefined;

  constructor(world: World, loops: readonly Pick<ControlLoop, 'step'>[]) {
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
    queueMicrotask(() => this.#run());
  }

  [Symbol.dispose](): void {
    this.#isScheduled = true;
    this.#pause?.[Symbol.dispose]();
  }

  #run(): void {
    const { clock, timers } = this.#world;
    const startedMs = clock.monotonicMs();
    for (let isBusy = true; isBusy; ) {
      isBusy = false;
      for (const loop of this.#loops) isBusy = loop.step() || isBusy;
      if (isBusy && clock.monotonicMs() - startedMs >= sliceMs) {
        this.#pause = timers.after(0, () => this.#run());
        return;
      }
    }
    this.#isScheduled = false;
  }
}
