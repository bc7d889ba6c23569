/**
 * Lets one loop sleep until it is notified. A notification that arrives while the loop is not waiting is kept, and
 * several count as one.
 */
export class WakeSignal {
  #isSignalled = false;
  #waiting: (() => void) | undefined;

  notify(): void {
    this.#isSignalled = true;
    this.#waiting?.();
    this.#waiting = undefined;
  }

  async wait(): Promise<void> {
    if (!this.#isSignalled) await new Promise<void>((resolve) => (this.#waiting = resolve));
    this.#isSignalled = false;
  }
}
