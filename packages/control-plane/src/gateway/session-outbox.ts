import type { agentV1 } from '@berth/wire';

export type Message = NonNullable<agentV1.ServerMessage['message']>;

/** The writing side of a session's stream. */
export interface MessageStream {
  /** Returns false if the stream is full; `drain` signals when to continue. */
  write(message: agentV1.ServerMessage): boolean;
  on(event: 'drain', listener: () => void): unknown;
}

/** The maximum number of queued urgent messages, such as tunnel requests. */
const urgentMax = 1_000;

/**
 * The outgoing queue of one agent. It holds marks, which are the names of changed objects, and renders them into
 * messages only when the agent can receive them. So a slow agent costs one mark per object and gets the latest state,
 * however often it changed.
 */
export class SessionOutbox {
  readonly #stream: MessageStream;
  readonly #render: (mark: string) => readonly Message[];
  readonly #marks = new Set<string>();
  readonly #urgent: Message[] = [];
  #isBlocked = false;
  #holdsMarks = false;

  constructor(stream: MessageStream, render: (mark: string) => readonly Message[]) {
    this.#stream = stream;
    this.#render = render;
    stream.on('drain', () => {
      this.#isBlocked = false;
      this.#flush();
    });
  }

  /** Whether the stream is under backpressure. */
  get isBlocked(): boolean {
    return this.#isBlocked;
  }

  get waiting(): number {
    return this.#marks.size + this.#urgent.length;
  }

  /** Sends a message ahead of all marks. Drops it and returns false if the queue is full. */
  send(message: Message): boolean {
    if (this.#urgent.length >= urgentMax) return false;
    this.#urgent.push(message);
    this.#flush();
    return true;
  }

  /**
   * Queues marks in the order in which they were first added, so that another change to a queued object does not move
   * it behind a later `synced`.
   */
  mark(...marks: readonly string[]): void {
    for (const mark of marks) this.#marks.add(mark);
    this.#flush();
  }

  /** Sends only urgent messages until the result is disposed of. */
  holdMarks(): Disposable {
    this.#holdsMarks = true;
    const release = (): void => {
      this.#holdsMarks = false;
      this.#flush();
    };
    return { [Symbol.dispose]: release };
  }

  #flush(): void {
    while (!this.#isBlocked) {
      const urgent = this.#urgent.shift();
      if (urgent !== undefined) {
        this.#write(urgent);
        continue;
      }
      const [mark] = this.#marks;
      if (mark === undefined || this.#holdsMarks) return;
      this.#marks.delete(mark);
      // Write all messages of a mark together: a pod's references, then the pod.
      for (const message of this.#render(mark)) this.#write(message);
    }
  }

  #write(message: Message): void {
    if (!this.#stream.write({ message })) this.#isBlocked = true;
  }
}
