/** The open long-running responses, such as watches and followed logs. Shutdown closes them. */
export class OpenStreams {
  /** Keyed by response. */
  readonly #ends = new Map<object, Set<() => void>>();

  get size(): number {
    return [...this.#ends.values()].reduce((sum, ends) => sum + ends.size, 0);
  }

  /**
   * `end` is called once at shutdown or when the client loses access. Dispose of the result when the stream ends
   * normally.
   */
  add(response: object, end: () => void): Disposable {
    const ends = this.#ends.get(response) ?? new Set();
    this.#ends.set(response, ends.add(end));
    return {
      [Symbol.dispose]: () => {
        ends.delete(end);
        if (ends.size === 0) this.#ends.delete(response);
      },
    };
  }

  /** Returns false if the response has no stream that can be closed gracefully. */
  end(response: object): boolean {
    const ends = [...(this.#ends.get(response) ?? [])];
    for (const end of ends) end();
    return ends.length > 0;
  }

  endAll(): void {
    for (const response of [...this.#ends.keys()]) this.end(response);
  }
}
