import type { Duplex } from 'node:stream';
import { drained } from './channel-socket.ts';
import { HeaderReader, HeaderWriter, type SpdyHeaders } from './header-block.ts';
import { SpdyStream } from './spdy-stream.ts';

const frame = { open: 1, reply: 2, reset: 3, ping: 6, goAway: 7 } as const;
const headBytes = 8;
const lastFlag = 1;
const cancelled = 5;
/** The maximum frame size. Clients send chunks of 32 KiB. */
const frameBytesMax = 4 * 2 ** 20;
/**
 * The limit for unread bytes across all streams. Above it the whole connection pauses, because there is no per-stream
 * flow control.
 */
const unreadBytesMax = 32 * 2 ** 20;

/**
 * SPDY/3.1 as Kubernetes uses it: streams with headers, without priorities, server push or flow control. Either side
 * may open streams.
 */
export class SpdyConnection {
  /** Resolves when the connection closes for any reason. */
  readonly ended: Promise<void>;
  readonly #socket: Duplex;
  readonly #onStream: (stream: SpdyStream) => void;
  readonly #streams = new Map<number, SpdyStream>();
  readonly #headers = new HeaderWriter();
  #nextId = 1;
  #taken: PromiseWithResolvers<void> | undefined;

  constructor(socket: Duplex, onStream: (stream: SpdyStream) => void = (stream) => stream.destroy()) {
    this.#socket = socket;
    this.#onStream = onStream;
    socket.setMaxListeners(0);
    this.ended = this.#read()
      .catch(() => undefined)
      .finally(() => this.destroy());
  }

  /** For clients, whose streams have odd numbers. */
  open(headers: SpdyHeaders): SpdyStream {
    const id = this.#nextId;
    this.#nextId += 2;
    const body = Buffer.alloc(10);
    body.writeUInt32BE(id);
    this.#control(frame.open, Buffer.concat([body, this.#headers.write(headers)]));
    return this.#add(id, headers);
  }

  /** Closes the connection after flushing. */
  end(): void {
    this.#control(frame.goAway, Buffer.alloc(8));
    this.#socket.end();
  }

  destroy(): void {
    for (const stream of this.#streams.values()) stream.destroy();
    this.#socket.destroy();
  }

  async #read(): Promise<void> {
    using headers = new HeaderReader();
    let pending: Buffer = Buffer.alloc(0);
    for await (const chunk of this.#socket as AsyncIterable<Buffer>) {
      pending = pending.length === 0 ? chunk : Buffer.concat([pending, chunk]);
      let at = 0;
      while (pending.length - at >= headBytes) {
        const length = pending.readUIntBE(at + 5, 3);
        if (length > frameBytesMax) throw new Error(`a frame of ${length} bytes is too large`);
        if (pending.length - at - headBytes < length) break;
        const body = pending.subarray(at + headBytes, at + headBytes + length);
        await this.#take(pending.readUInt32BE(at), pending[at + 4] as number, body, headers);
        at += headBytes + length;
      }
      pending = pending.subarray(at);
    }
  }

  async #take(word: number, flags: number, body: Buffer, headers: HeaderReader): Promise<void> {
    if (word < 2 ** 31) return this.#data(word, flags, body);
    switch (word & 0xffff) {
      case frame.open: {
        const id = body.readUInt32BE(0) & 0x7fffffff;
        const stream = this.#add(id, await headers.read(body.subarray(10)));
        const reply = Buffer.alloc(4);
        reply.writeUInt32BE(id);
        this.#control(frame.reply, Buffer.concat([reply, this.#headers.write({})]));
        if ((flags & lastFlag) !== 0) stream.push(null);
        this.#onStream(stream);
        return;
      }
      case frame.reset:
        this.#streams.get(body.readUInt32BE(0))?.destroy();
        return;
      case frame.ping:
        this.#control(frame.ping, body);
    }
  }

  async #data(id: number, flags: number, bytes: Buffer): Promise<void> {
    const stream = this.#streams.get(id);
    if (stream === undefined || stream.readableEnded) return;
    const hasCapacity = bytes.length === 0 || stream.push(bytes);
    if ((flags & lastFlag) !== 0) stream.push(null);
    while (!hasCapacity && this.#unreadBytes() > unreadBytesMax) {
      this.#taken ??= Promise.withResolvers();
      await this.#taken.promise;
    }
  }

  #unreadBytes(): number {
    return this.#streams.values().reduce((sum, { readableLength }) => sum + readableLength, 0);
  }

  #add(id: number, headers: SpdyHeaders): SpdyStream {
    const stream = new SpdyStream(headers, {
      send: (bytes, isLast) => this.#send(id, bytes, isLast),
      taken: () => {
        this.#taken?.resolve();
        this.#taken = undefined;
      },
      reset: () => this.#reset(id),
    });
    this.#streams.set(id, stream);
    stream.once('close', () => this.#streams.delete(id));
    return stream;
  }

  #send(id: number, bytes: Buffer, isLast: boolean): Promise<void> | undefined {
    const head = Buffer.alloc(headBytes);
    head.writeUInt32BE(id);
    head[4] = isLast ? lastFlag : 0;
    head.writeUIntBE(bytes.length, 5, 3);
    return this.#write(head, bytes) ? undefined : drained(this.#socket);
  }

  #reset(id: number): void {
    const body = Buffer.alloc(8);
    body.writeUInt32BE(id);
    body.writeUInt32BE(cancelled, 4);
    this.#control(frame.reset, body);
  }

  #control(type: number, body: Buffer): void {
    const head = Buffer.alloc(headBytes);
    head.writeUInt16BE(0x8003);
    head.writeUInt16BE(type, 2);
    head.writeUIntBE(body.length, 5, 3);
    this.#write(head, body);
  }

  /**
   * Writes one buffer, because each write inside a WebSocket is a message, and TLS would concatenate the parts anyway.
   */
  #write(head: Buffer, body: Buffer): boolean {
    return !this.#socket.writable || this.#socket.write(Buffer.concat([head, body]));
  }
}
