import type { Worker } from 'node:worker_threads';
import type { NodeAnswer, NodeQuestion } from '@berth/api/requests';
import { workerOnDemand } from '@berth/world';
import type { RecorderInput, RecorderOptions, RecorderState } from './request-recorder.ts';

const startThread = workerOnDemand(new URL('./request-log-worker.ts', import.meta.url));
/** A thread that needs more memory is replaced. */
const resourceLimits = { maxOldGenerationSizeMb: 256, maxYoungGenerationSizeMb: 8 };

type Work =
  | { readonly kind: 'record'; readonly input: RecorderInput }
  | { readonly kind: 'answer'; readonly question: NodeQuestion };

export type ThreadCall = { readonly id: number } & (Work | { readonly kind: 'cancel' });

export interface ThreadReply {
  readonly id: number;
  readonly result?: unknown;
  readonly error?: string;
}

/** The thread that reads, writes and searches the request log. Each call starts it if it does not run. */
export class RequestLogThread implements AsyncDisposable {
  readonly #options: Omit<RecorderOptions, 'clock'>;
  readonly #calls = new Map<number, PromiseWithResolvers<unknown>>();
  #worker: Worker | undefined;
  #stopping: Promise<unknown> | undefined;
  #lastId = 0;

  constructor(options: Omit<RecorderOptions, 'clock'>) {
    this.#options = options;
  }

  /** The thread can be stopped at any moment, because the next one continues from the checkpoint. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#stopping = this.#worker?.terminate() ?? this.#stopping;
    this.#fail(new Error('its thread was stopped'));
    await this.#stopping;
  }

  get isIdle(): boolean {
    return this.#worker !== undefined && this.#calls.size === 0;
  }

  record(input: RecorderInput): Promise<RecorderState> {
    return this.#call({ kind: 'record', input }) as Promise<RecorderState>;
  }

  answer(question: NodeQuestion, signal: AbortSignal): Promise<NodeAnswer> {
    return this.#call({ kind: 'answer', question }, signal) as Promise<NodeAnswer>;
  }

  async #call(work: Work, signal?: AbortSignal): Promise<unknown> {
    await this.#stopping;
    signal?.throwIfAborted();
    const worker = this.#worker ?? this.#start();
    const [id, call] = [++this.#lastId, Promise.withResolvers<unknown>()];
    this.#calls.set(id, call);
    worker.postMessage({ id, ...work } satisfies ThreadCall);
    signal?.addEventListener('abort', () => worker.postMessage({ id, kind: 'cancel' } satisfies ThreadCall));
    return await call.promise;
  }

  #start(): Worker {
    const worker = startThread({ name: 'request-log', resourceLimits, workerData: this.#options });
    worker.on('message', ({ error, id, result }: ThreadReply) => {
      if (error === undefined) this.#calls.get(id)?.resolve(result);
      else this.#calls.get(id)?.reject(new Error(error));
      this.#calls.delete(id);
    });
    worker.on('error', (error: Error) => this.#worker === worker && this.#fail(error));
    this.#worker = worker;
    return worker;
  }

  #fail(error: Error): void {
    this.#worker = undefined;
    for (const call of this.#calls.values()) call.reject(error);
    this.#calls.clear();
  }
}
