import type { Duplex } from 'node:stream';

/**
 * The Kubernetes channel numbers of a stream between a client and a container. `OpenTunnel` in agent.proto describes
 * each.
 */
export const channel = { input: 0, output: 1, errorOutput: 2, status: 3, size: 4, closed: 255 } as const;

export interface ChannelMessage {
  readonly channel: number;
  readonly bytes: Buffer;
  /**
   * The bytes including the leading channel byte, for forwarding without a copy. Absent if the message did not arrive
   * in that form.
   */
  readonly whole?: Buffer;
}

/**
 * A connection that multiplexes several byte streams. It does not read ahead, so a slow reader applies backpressure to
 * the sender.
 */
export interface ChannelEnd {
  /** Can be iterated once. Finishes when the peer closes, and throws if the connection is lost. */
  readonly messages: AsyncIterable<ChannelMessage>;
  /** Returns a promise to wait for if there is backpressure. Bytes sent after the connection has closed are dropped. */
  send(channel: number, bytes: Uint8Array): Promise<void> | undefined;
  /** Closes the connection after flushing. */
  end(): void;
  /** Closes the connection immediately, discarding queued bytes. */
  destroy(): void;
}

/** A larger message is a protocol error. */
const messageBytesMax = 4 * 2 ** 20;
const lengthBytes = 4;

/** Messages over a connection between a server and an agent, framed as specified in agent.proto. */
export class ChannelSocket implements ChannelEnd {
  readonly messages: AsyncGenerator<ChannelMessage, void>;
  /** Resolves when the connection closes, for callers that are not reading messages. */
  readonly closed: Promise<void>;
  readonly #socket: Duplex;

  constructor(socket: Duplex) {
    this.#socket = socket;
    this.messages = messagesOf(socket);
    this.closed = new Promise((resolve) => socket.once('close', resolve));
    // Errors reach the reader through `messages`.
    socket.on('error', () => undefined);
  }

  send(channel: number, bytes: Uint8Array): Promise<void> | undefined {
    const socket = this.#socket;
    if (!socket.writable) return undefined;
    const head = Buffer.allocUnsafe(lengthBytes + 1);
    head.writeUInt32BE(bytes.length + 1);
    head[lengthBytes] = channel;
    socket.cork();
    socket.write(head);
    const hasCapacity = socket.write(bytes);
    socket.uncork();
    return hasCapacity ? undefined : drained(socket);
  }

  end(): void {
    this.#socket.end();
  }

  destroy(): void {
    this.#socket.destroy();
  }
}

async function* messagesOf(socket: Duplex): AsyncGenerator<ChannelMessage, void> {
  const chunks: Buffer[] = [];
  let have = 0;
  let need = lengthBytes;
  for await (const chunk of socket.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
    chunks.push(chunk);
    have += chunk.length;
    if (have < need) continue;
    const bytes = chunks.length === 1 ? chunk : Buffer.concat(chunks, have);
    chunks.length = 0;
    let at = 0;
    for (;;) {
      need = lengthBytes + (bytes.length - at < lengthBytes ? 0 : lengthAt(bytes, at));
      if (bytes.length - at < need || need === lengthBytes) break;
      const start = at + lengthBytes;
      at += need;
      const whole = bytes.subarray(start, at);
      yield { channel: whole[0] as number, bytes: whole.subarray(1), whole };
    }
    have = bytes.length - at;
    if (have > 0) chunks.push(bytes.subarray(at));
  }
}

/** Resolves when a stream drains or closes. */
export function drained(stream: Duplex): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      stream.off('drain', done);
      stream.off('close', done);
      resolve();
    };
    stream.on('drain', done);
    stream.on('close', done);
    if (stream.destroyed) done();
  });
}

function lengthAt(bytes: Buffer, at: number): number {
  const length = bytes.readUInt32BE(at);
  if (length >= 1 && length <= messageBytesMax) return length;
  throw new Error(`invalid message length ${length}: expected 1 to ${messageBytesMax} bytes`);
}
