import type { ServerResponse } from 'node:http';
import type { Http2ServerResponse } from 'node:http2';
import { Socket } from 'node:net';
import { writeChunk } from './chunk-writer.ts';

/** Fastify's raw HTTP/1 or HTTP/2 response. */
export type RawResponse = ServerResponse | Http2ServerResponse;

/** The grace period for a client that has stopped reading, before its connection is destroyed. */
export const lingerMs = 5_000;

/** A streamed response with a bounded buffer, so that a slow client cannot use unlimited memory. */
export interface StreamedResponse {
  /** Whether the client has disconnected, possibly before a listener was attached. */
  readonly isGone: boolean;
  /** Writes the chunks together. Returns false and writes nothing if the buffer is over its limit. */
  offer(...pieces: readonly Uint8Array[]): boolean;
  /** Writes and waits for the buffer to drain. Resolves to false if the client is gone. */
  send(bytes: Uint8Array): Promise<boolean>;
  /** Ends the response gracefully, after sending the buffered data. */
  end(): void;
  /** Destroys the connection, so that the client cannot mistake a partial response for a complete one. */
  abort(): void;
}

/** The body of an HTTP response. */
export class ResponseStream implements StreamedResponse {
  readonly #raw: RawResponse;
  readonly #bytesMax: number;
  #ended = false;

  constructor(raw: RawResponse, bytesMax: number) {
    this.#raw = raw;
    this.#bytesMax = bytesMax;
  }

  get isGone(): boolean {
    return 'stream' in this.#raw ? this.#raw.stream.destroyed : this.#raw.destroyed;
  }

  /** Sends the headers immediately, because the first byte of the body may come much later. */
  open(headers: Readonly<Record<string, string>>): void {
    (this.#raw as ServerResponse).writeHead(200, { ...headers });
    (this.#raw as ServerResponse).flushHeaders();
  }

  offer(...pieces: readonly Uint8Array[]): boolean {
    if (this.#ended) return false;
    if (this.#waitingBytes() > this.#bytesMax) return false;
    const [first] = pieces;
    if (first === undefined) return true;
    const bytes = pieces.length === 1 ? first : Buffer.concat(pieces);
    const { chunkedEncoding, headersSent, socket } = this.#raw as ServerResponse;
    if (chunkedEncoding && headersSent && socket instanceof Socket && socket.writable && bytes.length > 0)
      writeChunk(socket, bytes);
    else this.#write(bytes);
    return true;
  }

  async send(bytes: Uint8Array): Promise<boolean> {
    if (this.#ended) return false;
    if (this.#write(bytes)) return true;
    await new Promise<void>((resolve) => {
      const done = (): void => {
        this.#raw.off('drain', done);
        this.#raw.off('close', done);
        resolve();
      };
      this.#raw.on('drain', done);
      this.#raw.on('close', done);
    });
    return !this.#ended;
  }

  end(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#raw.end();
  }

  abort(): void {
    this.#ended = true;
    if ('stream' in this.#raw) this.#raw.stream.destroy();
    else this.#raw.destroy();
  }

  #write(bytes: Uint8Array): boolean {
    return (this.#raw as ServerResponse).write(bytes);
  }

  #waitingBytes(): number {
    return 'stream' in this.#raw ? this.#raw.stream.writableLength : this.#raw.writableLength;
  }
}
