/** The most bytes that the sessions of a server have on their way. Then they wait for their turn. */
export const windowBytes: number = 4 * 2 ** 20;
/** More is not counted for one session. */
const sessionBytesMax = windowBytes / 8;

/** One session's use of the window. */
export interface WindowShare extends Disposable {
  /** If it returns false, the session is woken in its turn. */
  maySend(): boolean;
  /** Sets the bytes that have no receipt. They count for this many ticks, so that a stalled agent blocks no other. */
  hold(bytes: number, ticks?: number): void;
  /** Call when the agent has received its first state. */
  synced(): void;
}

type Wake = () => void;

/**
 * Limits the transfers of one server, which would otherwise slow each other down until all of them time out. First
 * states and later changes have one half each, so that neither can hold up the other.
 */
export class SendWindow {
  readonly #firstStates = new WindowHalf();
  readonly #changes = new WindowHalf();

  get isFull(): boolean {
    return this.#firstStates.isFull || this.#changes.isFull;
  }

  share(wake: Wake): WindowShare {
    let half = this.#firstStates;
    const leave = (): void => {
      half.waiting.delete(wake);
      half.hold(wake, 0);
    };
    return {
      maySend() {
        if (half.isFull) half.waiting.add(wake);
        return !half.isFull;
      },
      hold: (bytes, ticks) => half.hold(wake, Math.min(bytes, sessionBytesMax), ticks),
      synced: () => {
        leave();
        half = this.#changes;
      },
      [Symbol.dispose]: leave,
    };
  }

  tick(): void {
    this.#firstStates.tick();
    this.#changes.tick();
  }
}

class WindowHalf {
  readonly waiting = new Set<Wake>();
  readonly #held = new Map<Wake, { readonly bytes: number; ticks: number }>();
  #bytes = 0;

  get isFull(): boolean {
    return this.#bytes >= windowBytes / 2;
  }

  tick(): void {
    for (const [holder, held] of this.#held) if (--held.ticks < 0) this.hold(holder, 0);
  }

  hold(holder: Wake, bytes: number, ticks = 0): void {
    const added = bytes - (this.#held.get(holder)?.bytes ?? 0);
    this.#bytes += added;
    if (bytes === 0) this.#held.delete(holder);
    else this.#held.set(holder, { bytes, ticks });
    if (added >= 0) return;
    for (const wake of this.waiting) {
      if (this.isFull) return;
      this.waiting.delete(wake);
      wake();
    }
  }
}
