import type { agentV1 } from '@berth/wire';
import type { PartSender } from '../sections/part-sender.ts';
import type { Message, Outgoing } from '../sections/session-protocol.ts';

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
  readonly #render: (mark: string) => readonly Outgoing[];
  readonly #protocol: Pick<PartSender, 'next'>;
  readonly #marks = new Set<string>();
  readonly #urgent: Message[] = [];
  #isBlocked = false;
  #holdsMarks = false;
  /** False while all marks are deferred. */
  #isDue = false;
  #written = 0;

  constructor(
    stream: MessageStream,
    protocol: Pick<PartSender, 'next'>,
    render: (mark: string) => readonly Outgoing[],
  ) {
    this.#stream = stream;
    this.#protocol = protocol;
    this.#render = render;
    stream.on('drain', () => {
      this.#isBlocked = false;
      this.flush();
    });
  }

  /** Whether the stream is under backpressure. */
  get isBlocked(): boolean {
    return this.#isBlocked;
  }

  /** The number of messages that the stream has accepted. */
  get written(): number {
    return this.#written;
  }

  get waiting(): number {
    return this.#marks.size + this.#urgent.length;
  }

  /** Sends a message ahead of all marks. Drops it and returns false if the queue is full. */
  send(message: Message): boolean {
    if (this.#urgent.length >= urgentMax) return false;
    this.#urgent.push(message);
    this.flush();
    return true;
  }

  /**
   * Queues marks in the order in which they were first added, so that another change to a queued object does not move
   * it behind a later `synced`.
   */
  mark(...marks: readonly string[]): void {
    for (const mark of marks) this.#marks.add(mark);
    this.#isDue = this.#marks.size > 0;
    this.flush();
  }

  /** Queues a mark that is sent with the next call of `mark`. */
  defer(mark: string): void {
    this.#marks.add(mark);
  }

  /** Sends only urgent messages until the result is disposed of. */
  holdMarks(): Disposable {
    this.#holdsMarks = true;
    const release = (): void => {
      this.#holdsMarks = false;
      this.flush();
    };
    return { [Symbol.dispose]: release };
  }

  /** Call when the protocol may be able to send more. */
  flush(): void {
    while (!this.#isBlocked) {
      const urgent = this.#urgent.shift();
      if (urgent !== undefined) {
        this.#write(urgent);
        continue;
      }
      const messages = this.#protocol.next(this.#take);
      if (messages === undefined) return;
      for (const message of messages) this.#write(message);
    }
  }

  readonly #take = (): readonly Outgoing[] | undefined => {
    const [mark] = this.#marks;
    if (mark === undefined || this.#holdsMarks || !this.#isDue) return undefined;
    this.#marks.delete(mark);
    this.#isDue = this.#marks.size > 0;
    return this.#render(mark);
  };

  #write(message: Message): void {
    this.#written += 1;
    if (!this.#stream.write({ message })) this.#isBlocked = true;
  }
}
