/** One-shot and repeating timers. The caller must keep the handle and dispose of it. */
export interface Timers {
  /** Calls `run` once, not before `delayMs` have passed. */
  after(delayMs: number, run: () => void): Disposable;
  /** Calls `run` every `intervalMs`; ticks missed in a stall are lost, not replayed. */
  every(intervalMs: number, run: () => void): Disposable;
  /** Calls `run` in the next turn of the event loop, after pending input. It cannot be cancelled. */
  soon(run: () => void): void;
  /** Resolves after `delayMs`; rejects with the signal's reason when it is aborted first. */
  sleep(delayMs: number, signal?: AbortSignal): Promise<void>;
}
