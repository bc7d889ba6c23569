import { once } from 'node:events';
import { deserialize } from 'node:v8';
import type { Worker } from 'node:worker_threads';
import { mapResumably, type Resumable } from '@berth/api';
import type { ProxyEntries } from '@berth/proxy';
import { runInTurns, type World, workerOnDemand } from '@berth/world';
import { type PlanJob, planWithin, type RenderedPlan, renderedPlan } from './plan-job.ts';
import type { PlanRequest, PlanResponse } from './plan-worker.ts';

const startThread = workerOnDemand(new URL('./plan-worker.ts', import.meta.url));

/** A plan that takes longer on the main thread is stopped, and made in a worker thread. */
const mainThreadMsMax = 40;

/** Makes one plan at a time. The worker thread exists only while plans are large. */
export class ProxyPlanner implements Disposable {
  readonly #world: World;
  #worker: Worker | undefined;
  #sent: ProxyEntries = {};

  constructor(world: World) {
    this.#world = world;
  }

  /** Call it between plans. */
  [Symbol.dispose](): void {
    void this.#worker?.terminate();
    this.#worker = undefined;
    this.#sent = {};
  }

  /** Undefined if the plan needs more CPU time, or more memory than a thread has. */
  async plan(job: PlanJob, cpuMsMax: number): Promise<RenderedPlan | undefined> {
    const {
      clock: { thread },
      timers,
    } = this.#world;
    if (thread === undefined) return renderedPlan(job);
    // An attempt may have waited for a CPU, or have checked new entries, which the next need not repeat.
    for (let spentMs = 0; spentMs < 3 * mainThreadMsMax && this.#worker === undefined;) {
      await timers.sleep(0);
      const { cpuMs, plan } = planWithin(thread, mainThreadMsMax, job);
      spentMs += Math.max(1, cpuMs);
      if (plan !== undefined) return plan;
    }
    try {
      return await this.#planInThread(job, cpuMsMax);
    } catch (error) {
      this[Symbol.dispose]();
      if ((error as NodeJS.ErrnoException).code === 'ERR_WORKER_OUT_OF_MEMORY') return undefined;
      throw error;
    }
  }

  async #planInThread(job: PlanJob, cpuMsMax: number): Promise<RenderedPlan | undefined> {
    this.#worker ??= startThread({});
    const [[response]] = await Promise.all([
      once(this.#worker, 'message'),
      runInTurns(this.#world, this.#send(this.#worker, job, cpuMsMax)),
    ]);
    const { backends, cpuMs, plan } = response as PlanResponse;
    if (cpuMs < mainThreadMsMax / 4) this[Symbol.dispose]();
    const parts = await runInTurns(this.#world, mapResumably(backends, deserialize));
    return plan && { ...plan, backends: new Map(parts.flat()) };
  }

  *#send(worker: Worker, { entries, ...job }: PlanJob, cpuMsMax: number): Resumable<void> {
    const post = (request: PlanRequest): void => worker.postMessage(request);
    const sent = this.#sent;
    this.#sent = entries;
    yield;
    for (const key in sent) if (!Object.hasOwn(entries, key)) yield post({ key, entry: undefined });
    yield;
    for (const key in entries) if (entries[key] !== sent[key]) yield post({ key, entry: entries[key] });
    post({ job, cpuMsMax });
  }
}
