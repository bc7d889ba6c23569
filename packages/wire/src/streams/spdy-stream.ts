import { Duplex } from 'node:stream';
import type { SpdyHeaders } from './header-block.ts';

/** The connection operations that a stream needs. */
export interface SpdyStreamPort {
  /** Returns a promise to wait for if there is backpressure. */
  send(bytes: Buffer, isLast: boolean): Promise<void> | undefined;
  /** Called when the reader has consumed data. */
  taken(): void;
  reset(): void;
}

/** One stream of a SPDY connection. Each direction closes independently. */
export class SpdyStream extends Duplex {
  readonly headers: SpdyHeaders;
  readonly #port: SpdyStreamPort;

  constructor(headers: SpdyHeaders, port: SpdyStreamPort) {
    super({ allowHalfOpen: true });
    this.headers = headers;
    this.#port = port;
    // Readers and writers receive errors themselves.
    this.on('error', () => undefined);
  }

  override _read(): void {
    this.#port.taken();
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    const backpressure = this.#port.send(chunk, false);
    if (backpressure === undefined) done();
    else void backpressure.then(done);
  }

  override _final(done: () => void): void {
    void this.#port.send(Buffer.alloc(0), true);
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    if (!this.writableFinished || !this.readableEnded) this.#port.reset();
    this.#port.taken();
    done(error);
  }
}
