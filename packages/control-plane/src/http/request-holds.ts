/**
 * The seats and other limited resources that a request holds. They are released when the response is closed and the
 * handler has finished, so that a client that disconnects cannot get a new seat while its old request is still running.
 */
export class RequestHolds {
  #held: Disposable[] = [];
  /** The open response, and each running handler. */
  #users = 1;
  #closing: AbortController | undefined;
  #isClosed = false;

  /** Aborted when the response is closed. Made on demand, because only requests that wait need it. */
  get signal(): AbortSignal {
    this.#closing ??= new AbortController();
    if (this.#isClosed) this.#closing.abort();
    return this.#closing.signal;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  add(held: Disposable): void {
    if (this.#users === 0) held[Symbol.dispose]();
    else this.#held.push(held);
  }

  /** Keeps everything held until the result is disposed of. */
  retain(): Disposable {
    this.#users += 1;
    return { [Symbol.dispose]: () => this.#leave() };
  }

  /** The response is closed. */
  close(): void {
    this.#isClosed = true;
    this.#closing?.abort();
    this.#leave();
  }

  #leave(): void {
    this.#users -= 1;
    if (this.#users > 0) return;
    const held = this.#held;
    this.#held = [];
    for (const each of held) each[Symbol.dispose]();
  }
}
