import { Duplex } from 'node:stream';
import { type ChannelEnd, channel } from '@berth/wire';

/** A TCP connection that a node's agent has opened, exposed as a local stream. Each direction closes independently. */
export class NodeConnection extends Duplex {
  readonly #node: ChannelEnd;
  #taken: (() => void) | undefined;
  /** The remote side has closed its output. */
  #isComplete = false;

  constructor(node: ChannelEnd) {
    super({ allowHalfOpen: true });
    this.#node = node;
    this.#follow().then(
      () => this.#leave(),
      (error: Error) => this.destroy(error),
    );
  }

  override _read(): void {
    this.#taken?.();
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    const drain = this.#node.send(channel.input, chunk);
    if (drain === undefined) done();
    else void drain.then(done);
  }

  override _final(done: () => void): void {
    void this.#node.send(channel.closed, Buffer.from([channel.input]));
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#taken?.();
    this.#node.destroy();
    done(error);
  }

  /** Lets even a slow reader consume the data that arrived before the final status. */
  #leave(): void {
    if (this.#isComplete && !this.readableEnded) this.once('end', () => this.destroy());
    else this.destroy();
  }

  /** Resolves after the status message that closes a connection gracefully. */
  async #follow(): Promise<void> {
    for await (const { channel: number, bytes } of this.#node.messages) {
      if (number === channel.status) return;
      if (number === channel.closed) {
        this.#isComplete = true;
        this.push(null);
      } else if (bytes.length > 0 && !this.push(bytes)) await this.#reading();
    }
    throw new Error('the connection to the node was interrupted');
  }

  #reading(): Promise<void> {
    return new Promise((resolve) => {
      this.#taken = resolve;
      if (this.destroyed) resolve();
    });
  }
}

/** Pipes two streams into each other until both directions have ended or one stream closes. */
export function join(one: Duplex, other: Duplex): Promise<void> {
  one.pipe(other);
  other.pipe(one);
  const lost = (from: Duplex, to: Duplex): Promise<void> =>
    new Promise((resolve) => {
      from.on('error', () => undefined);
      from.once('close', () => {
        if (!to.writableEnded || !to.readableEnded) to.destroy();
        resolve();
      });
    });
  return Promise.all([lost(one, other), lost(other, one)]).then(() => undefined);
}
