import { type WorkOptions, WorkStatus } from './work-status.ts';
import type { WorkName } from './work-table.ts';

const retryMsMin = 250;

export interface RetryLoopOptions extends WorkOptions {
  /** The limit of the back-off. 5 s by default. */
  readonly retryMsMax?: number;
  /** Starts an attempt in a microtask instead of at once, so that the requests of one turn share it. */
  readonly defers?: boolean;
}

/**
 * Runs idempotent work on request, one attempt at a time, and repeats it with back-off until it succeeds. Requests
 * during an attempt share the next one. It has no timer while there is nothing to do.
 */
export class RetryLoop implements Disposable, AsyncDisposable {
  readonly #work: () => Promise<unknown>;
  readonly #options: RetryLoopOptions;
  readonly #status: WorkStatus;
  #isRequested = false;
  #isClosed = false;
  #running: PromiseWithResolvers<void> | undefined;
  #timer: Disposable | undefined;
  #retryMs = retryMsMin;

  constructor(name: WorkName, work: () => Promise<unknown>, options: RetryLoopOptions) {
    this.#work = work;
    this.#options = options;
    this.#status = new WorkStatus(name, options);
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#cancelTimer();
    this.#status[Symbol.dispose]();
  }

  /** Also waits for the current attempt. */
  async [Symbol.asyncDispose](): Promise<void> {
    this[Symbol.dispose]();
    await this.running;
  }

  get status(): Pick<WorkStatus, 'error' | 'problem'> {
    return this.#status;
  }

  /** Resolves when the requested work is done or has failed. Undefined between attempts. */
  get running(): Promise<void> | undefined {
    return this.#running?.promise;
  }

  /** Does not wait for the back-off, because the change behind the request may be the repair. */
  request(): void {
    this.#isRequested = true;
    if (this.#running === undefined) void this.#run();
  }

  /** Does nothing if a later attempt is already planned. Any attempt that starts earlier replaces this one. */
  requestAfter(delayMs: number): void {
    if (!this.#isClosed) this.#timer ??= this.#options.world.timers.after(delayMs, () => this.request());
  }

  async #run(): Promise<void> {
    const { defers, retryMsMax = 5_000 } = this.#options;
    this.#running = Promise.withResolvers();
    if (defers) await Promise.resolve();
    while (this.#isRequested && !this.#isClosed) {
      this.#isRequested = false;
      this.#cancelTimer();
      if (await this.#status.attempt(this.#work)) {
        this.#retryMs = retryMsMin;
        continue;
      }
      this.#cancelTimer();
      this.requestAfter(this.#isRequested ? retryMsMin : this.#retryMs);
      this.#retryMs = Math.min(2 * this.#retryMs, retryMsMax);
      break;
    }
    this.#running.resolve();
    this.#running = undefined;
  }

  #cancelTimer(): void {
    this.#timer?.[Symbol.dispose]();
    this.#timer = undefined;
  }
}
