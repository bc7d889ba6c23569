import type { Duplex } from 'node:stream';
import { onDemand } from '@berth/world';
import type { WebSocket } from 'ws';
import type { ChannelEnd, ChannelMessage } from './channel-socket.ts';

const ws = onDemand<typeof import('ws')>(import.meta.url, 'ws');

/** The number of bytes buffered for one client before backpressure applies. */
const waitingBytesMax = 512 * 1024;

/** The close code of a connection that ended without a close frame (RFC 6455, 7.4.1). */
const abnormalClosure = 1006;

/** A WebSocket with several streams: the first byte of each message is the channel, or the first digit where messages are text. */
export class ChannelWebSocket implements ChannelEnd {
  readonly messages: AsyncIterable<ChannelMessage>;
  /** `orderly` when the peer sent a close frame. Messages from before the close can still be read. */
  readonly closed: Promise<'orderly' | 'lost'>;
  readonly #socket: WebSocket;
  readonly #isText: boolean;

  /** `protocol` is the subprotocol. Those with `base64` in their name use text messages. */
  constructor(socket: WebSocket, protocol: string) {
    this.#socket = socket;
    this.#isText = protocol.includes('base64');
    this.closed = new Promise((resolve) =>
      socket.once('close', (code) => resolve(code === abnormalClosure ? 'lost' : 'orderly')),
    );
    // Start listening now, so that no message is lost before the first read.
    const stream = ws().createWebSocketStream(socket, { readableObjectMode: true });
    // Errors reach the reader through `messages`.
    stream.on('error', () => undefined);
    this.messages = readMessages(stream, this.#isText);
  }

  send(channel: number, bytes: Uint8Array): Promise<void> | undefined {
    return this.#send(this.#isText ? `${channel}${Buffer.from(bytes).toString('base64')}` : prefixed(channel, bytes));
  }

  /** Forwards a message from another connection, without a copy if possible. */
  pass({ bytes, channel, whole }: ChannelMessage): Promise<void> | undefined {
    return whole === undefined || this.#isText ? this.send(channel, bytes) : this.#send(whole);
  }

  #send(message: Buffer | string): Promise<void> | undefined {
    const socket = this.#socket;
    if (socket.bufferedAmount < waitingBytesMax) {
      socket.send(message, () => undefined);
      return undefined;
    }
    return new Promise((resolve) => socket.send(message, () => resolve()));
  }

  end(): void {
    this.#socket.close(1000);
  }

  destroy(): void {
    this.#socket.terminate();
  }
}

async function* readMessages(stream: Duplex, isText: boolean): AsyncGenerator<ChannelMessage> {
  for await (const message of stream.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer | string>) {
    if (message.length === 0) continue;
    if (isText) {
      const text = String(message);
      yield { channel: Number(text[0]), bytes: Buffer.from(text.slice(1), 'base64') };
    } else {
      const bytes = typeof message === 'string' ? Buffer.from(message) : message;
      yield { channel: bytes[0] as number, bytes: bytes.subarray(1) };
    }
  }
}

function prefixed(channel: number, bytes: Uint8Array): Buffer {
  const message = Buffer.allocUnsafe(bytes.length + 1);
  message[0] = channel;
  message.set(bytes, 1);
  return message;
}
