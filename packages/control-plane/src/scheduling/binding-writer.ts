import { ApiError, backoffDelay, type Pod } from '@berth/api';
import type { Registry, WriteContext } from '@berth/registry';
import { devicesAnnotation } from '@berth/scheduler';
import type { World } from '@berth/world';
import { failureOf } from '../loops/write-outcome.ts';

/** The maximum number of in-flight bindings. At this limit, the scheduler makes no more decisions. */
export const bindingsMax = 512;

/** The backoff before a pod with a failed binding is scheduled again. It doubles with each failure. */
const retryMs = 100;
const retryMsMax = 10_000;

export interface BindingResult {
  readonly pod: Pod;
  readonly node: string;
  readonly outcome: 'bound' | 'conflict' | 'gone' | 'failed';
  readonly durationMs: number;
  readonly error?: ApiError | Error;
}

export interface BindingWriterOptions {
  readonly registry: Pick<Registry, 'bind'>;
  readonly world: Pick<World, 'clock' | 'timers'>;
  readonly context: WriteContext;
  /** Resolves when the scheduler knows of every binding that has been applied. Never rejects. */
  catchUp(): Promise<void>;
  onResult(result: BindingResult): void;
  /** Called when the pod should be scheduled again. */
  onReleased(uid: string): void;
}

/**
 * Writes bindings to the store concurrently. A pod whose binding fails is returned to the scheduler after a backoff.
 */
export class BindingWriter {
  readonly #options: BindingWriterOptions;
  readonly #inFlight = new Set<Promise<void>>();
  readonly #pauses = new Map<string, Disposable>();
  /** Failures in a row, by uid. */
  readonly #failures = new Map<string, number>();
  #isClosed = false;

  constructor(options: BindingWriterOptions) {
    this.#options = options;
  }

  /** How many more may be started. */
  get freeSlots(): number {
    return Math.max(0, bindingsMax - this.#inFlight.size);
  }

  /** `devices` is the value for the pod's devices annotation. */
  bind(pod: Pod, node: string, devices?: string): void {
    const writing = this.#write(pod, node, devices).finally(() => this.#inFlight.delete(writing));
    this.#inFlight.add(writing);
  }

  /** Forgets the failures of a pod that has a node, or is gone. */
  forget(uid: string): void {
    this.#failures.delete(uid);
    this.#pauses.get(uid)?.[Symbol.dispose]();
    this.#pauses.delete(uid);
  }

  /** Resolves when all bindings that are currently in flight have finished. */
  async idle(): Promise<void> {
    await Promise.all(this.#inFlight);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const pause of this.#pauses.values()) pause[Symbol.dispose]();
    this.#pauses.clear();
    await this.idle();
  }

  /** Never rejects. */
  async #write(pod: Pod, node: string, devices: string | undefined): Promise<void> {
    const { registry, world, context, onResult } = this.#options;
    const { namespace = '', name = '', uid = '' } = pod.metadata;
    const startMs = world.clock.monotonicMs();
    try {
      const annotations = devices === undefined ? {} : { [devicesAnnotation]: devices };
      await registry.bind({ namespace, pod: name, uid, nodeName: node, annotations }, context);
      this.#failures.delete(uid);
      onResult({ pod, node, outcome: 'bound', durationMs: world.clock.monotonicMs() - startMs });
    } catch (cause) {
      const error = cause instanceof Error ? cause : new Error(String(cause));
      onResult({ pod, node, outcome: outcomeOf(error), durationMs: world.clock.monotonicMs() - startMs, error });
      // The pod keeps its place on the node until it is known whether it was bound.
      if (failureOf(error) === 'unknown') await this.#options.catchUp();
      this.#releaseAfterBackoff(uid);
    }
  }

  #releaseAfterBackoff(uid: string): void {
    const failures = (this.#failures.get(uid) ?? 0) + 1;
    this.#failures.set(uid, failures);
    const pauseMs = backoffDelay(failures - 1, retryMs, retryMsMax);
    this.#pauses.get(uid)?.[Symbol.dispose]();
    if (this.#isClosed) return;
    const pause = this.#options.world.timers.after(pauseMs, () => {
      this.#pauses.delete(uid);
      this.#options.onReleased(uid);
    });
    this.#pauses.set(uid, pause);
  }
}

function outcomeOf(error: Error): 'conflict' | 'gone' | 'failed' {
  if (!(error instanceof ApiError)) return 'failed';
  if (error.reason === 'NotFound') return 'gone';
  return error.reason === 'Conflict' ? 'conflict' : 'failed';
}
