import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { Worker } from 'node:worker_threads';
import { badRequest } from '@berth/api';
import type { Timers } from '@berth/world';
import type { BodyText, TextFormat } from './body-text.ts';

export interface BodyQuestion {
  readonly id: number;
  readonly format: TextFormat;
  readonly bytes: Uint8Array<ArrayBuffer>;
}

export type BodyReply = { readonly id: number } & (
  | { readonly text: BodyText; readonly bytes: Uint8Array<ArrayBuffer> }
  | { readonly fault: string }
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
  #questions = 0;
  #underWay = 0;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Marks a large body of any format as in use until the result is disposed of. */
  begin(): Disposable {
    this.#idle?.[Symbol.dispose]();
    this.#underWay += 1;
    return {
      [Symbol.dispose]: () => {
        this.#underWay -= 1;
        if (this.#underWay === 0) this.#idle = this.#timers.after(idleMs, () => void this.#rest());
      },
    };
  }

  /**
   * Transfers the bytes to the worker and back. Rejects with the error of `readBodyText`, and then does not return the
   * bytes.
   */
  read(format: TextFormat, bytes: Uint8Array<ArrayBuffer>): Promise<ReadBody> {
    this.#thread ??= this.#start();
    const id = ++this.#questions;
    const answer = Promise.withResolvers<ReadBody>();
    this.#waiting.set(id, answer);
    this.#thread.postMessage({ id, format, bytes } satisfies BodyQuestion, [bytes.buffer]);
    return answer.promise;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#idle?.[Symbol.dispose]();
    await this.#thread?.terminate();
  }

  #start(): Worker {
    const thread = new Worker(new URL('./body-worker.ts', import.meta.url), { name: 'bodies' });
    thread.on('message', (reply: BodyReply) => {
      const answer = this.#waiting.get(reply.id);
      this.#waiting.delete(reply.id);
      if ('text' in reply) answer?.resolve({ text: reply.text, bytes: Buffer.from(reply.bytes.buffer) });
      else answer?.reject(badRequest(reply.fault));
    });
    thread.on('error', (error) => this.#lose(thread, error));
    thread.on('exit', (code) => this.#lose(thread, new Error(`the body decoding worker exited with code ${code}`)));
    return thread;
  }

  async #rest(): Promise<void> {
    const thread = this.#thread;
    this.#thread = undefined;
    await thread?.terminate();
    collectGarbage();
  }

  /** The next large body starts a new worker. */
  #lose(thread: Worker, error: unknown): void {
    if (this.#thread !== thread) return;
    this.#thread = undefined;
    for (const answer of this.#waiting.values()) answer.reject(error);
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
