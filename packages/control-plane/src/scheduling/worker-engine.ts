import type { Worker } from 'node:worker_threads';
import { workerOnDemand } from '@berth/world';
import type { PlacementEngine, SchedulerConfig, StepRequest, StepResult } from './placement-engine.ts';
import type { SchedulerThreadData } from './scheduler-message.ts';

const startThread = workerOnDemand(new URL('./scheduler-worker.ts', import.meta.url));

/** Runs the session in a worker thread, so that a large placement never delays the API server. */
export function workerEngine(schedulers: readonly SchedulerConfig[]): PlacementEngine {
  return new WorkerEngine(schedulers);
}

class WorkerEngine implements PlacementEngine {
  readonly #worker: Worker;
  #waiting: PromiseWithResolvers<StepResult> | undefined;
  #failure: Error | undefined;

  constructor(schedulers: readonly SchedulerConfig[]) {
    const workerData: SchedulerThreadData = { schedulers };
    this.#worker = startThread({ workerData, name: 'scheduler' });
    this.#worker.on('message', (answer: StepResult) => {
      this.#waiting?.resolve(answer);
      this.#waiting = undefined;
    });
    this.#worker.on('error', (error) => this.#fail(error instanceof Error ? error : new Error(String(error))));
    this.#worker.on('exit', (code) => this.#fail(new Error(`the scheduler thread exited with code ${code}`)));
  }

  step(request: StepRequest): Promise<StepResult> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    if (this.#waiting !== undefined) return Promise.reject(new Error('a scheduler step is already in progress'));
    this.#waiting = Promise.withResolvers();
    this.#worker.postMessage(request);
    return this.#waiting.promise;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#worker.terminate();
  }

  #fail(failure: Error): void {
    this.#failure ??= failure;
    this.#waiting?.reject(this.#failure);
    this.#waiting = undefined;
  }
}
