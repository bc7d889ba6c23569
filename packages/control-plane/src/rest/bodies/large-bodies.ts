import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { Worker } from 'node:worker_threads';
import { badRequest } from '@berth/api';
import { type Timers, workerOnDemand } from '@berth/world';
import type { BodyText, TextFormat } from '../../http/body-text.ts';

const startThread = workerOnDemand(new URL('./body-worker.ts', import.meta.url));

export interface BodyRequest {
  readonly id: number;
  readonly format: TextFormat;
  readonly bytes: Uint8Array<ArrayBuffer>;
}

export type BodyReply = { readonly id: number } & (
  | { readonly text: BodyText; readonly bytes: Uint8Array<ArrayBuffer> }
  | { readonly error: string }
);

/** A decoded body, with its bytes transferred back from the worker. */
export interface ReadBody {
  readonly text: BodyText;
  readonly bytes: Buffer;
}

/** Smaller bodies are decoded on the main thread, which takes at most one or two milliseconds. */
export const largeBytes: number = 64 * 1024;
/** After this long without a large body, the worker stops and its memory is released. */
const idleMs = 10_000;

/**
 * Decodes large bodies one at a time in a worker thread, so that they do not block other requests. The worker runs only
 * while it is needed.
 */
export class LargeBodies implements AsyncDisposable {
  readonly #timers: Timers;
  readonly #waiting = new Map<number, PromiseWithResolvers<ReadBody>>();
  #thread: Worker | undefined;
  #idle: Disposable | undefined;
  #lastId = 0;
  #inUse = 0;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Marks a large body of any format as in use until the result is disposed of. */
  begin(): Disposable {
    this.#idle?.[Symbol.dispose]();
    this.#inUse += 1;
    return {
      [Symbol.dispose]: () => {
        this.#inUse -= 1;
        if (this.#inUse === 0) this.#idle = this.#timers.after(idleMs, () => void this.#stopWorker());
      },
    };
  }

  /**
   * Transfers the bytes to the worker and back. Rejects with the error of `readBodyText`, and then does not return the
   * bytes.
   */
  read(format: TextFormat, bytes: Uint8Array<ArrayBuffer>): Promise<ReadBody> {
    this.#thread ??= this.#start();
    const id = ++this.#lastId;
    const pending = Promise.withResolvers<ReadBody>();
    this.#waiting.set(id, pending);
    this.#thread.postMessage({ id, format, bytes } satisfies BodyRequest, [bytes.buffer]);
    return pending.promise;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#idle?.[Symbol.dispose]();
    await this.#thread?.terminate();
  }

  #start(): Worker {
    const thread = startThread({ name: 'bodies' });
    thread.on('message', (reply: BodyReply) => {
      const pending = this.#waiting.get(reply.id);
      this.#waiting.delete(reply.id);
      if ('text' in reply) pending?.resolve({ text: reply.text, bytes: Buffer.from(reply.bytes.buffer) });
      else pending?.reject(badRequest(reply.error));
    });
    thread.on('error', (error) => this.#onWorkerLost(thread, error));
    thread.on('exit', (code) =>
      this.#onWorkerLost(thread, new Error(`the body decoding worker exited with code ${code}`)),
    );
    return thread;
  }

  async #stopWorker(): Promise<void> {
    const thread = this.#thread;
    this.#thread = undefined;
    await thread?.terminate();
    collectGarbage();
  }

  /** The next large body starts a new worker. */
  #onWorkerLost(thread: Worker, error: unknown): void {
    if (this.#thread !== thread) return;
    this.#thread = undefined;
    for (const pending of this.#waiting.values()) pending.reject(error);
    this.#waiting.clear();
  }
}

/** An idle thread collects garbage late and would keep the memory of large bodies for minutes. Takes about 50 ms. */
function collectGarbage(): void {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as (options: {
    readonly type: 'major';
    readonly execution: 'async';
  }) => Promise<void>;
  void collect({ type: 'major', execution: 'async' });
}
