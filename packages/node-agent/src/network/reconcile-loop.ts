import { messageOf, type World } from '@berth/world';
import type { Log } from '../logging/log.ts';

const retryMs = 1000;

export interface ReconcileLoopOptions {
  readonly reconcile: () => Promise<void>;
  /** Logged with the error, once for as long as it stays the same. */
  readonly failure: string;
  readonly world: World;
  readonly log: Log;
}

/** Runs one pass at a time, coalesces the requests that arrive during it, and repeats a pass that has failed. */
export class ReconcileLoop implements AsyncDisposable {
  /** The failure of the last pass, as one sentence. */
  problem: string | undefined;
  readonly #options: ReconcileLoopOptions;
  #isDirty = false;
  #isClosed = false;
  #working: Promise<void> | undefined;
  #retry: Disposable | undefined;

  constructor(options: ReconcileLoopOptions) {
    this.#options = options;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    await this.#working;
    this.#retry?.[Symbol.dispose]();
  }

  request(): void {
    this.#isDirty = true;
    if (this.#isClosed) return;
    this.#working ??= this.#run().finally(() => {
      this.#working = undefined;
      if (this.#isDirty) this.request();
    });
  }

  async #run(): Promise<void> {
    const { reconcile, failure, world, log } = this.#options;
    // Requests of one turn of the event loop share a pass.
    await Promise.resolve();
    this.#isDirty = false;
    this.#retry?.[Symbol.dispose]();
    try {
      await reconcile();
      this.problem = undefined;
    } catch (error) {
      const problem = `${failure}: ${messageOf(error)}`;
      if (problem !== this.problem) log.error({ error: messageOf(error) }, `${failure}; retrying`);
      this.problem = problem;
      this.#retry = world.timers.after(retryMs, () => this.request());
    }
  }
}
