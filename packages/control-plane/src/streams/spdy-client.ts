import type { Duplex } from 'node:stream';
import { type ChannelEnd, type ChannelMessage, channel, SpdyConnection, type SpdyStream } from '@berth/wire';
import type { Timers } from '@berth/world';
import type { StreamClient } from './stream-client.ts';

/** The time that a client has to open its streams, and to disconnect after the final status. */
const timeoutMs = 30_000;

/** How clients name their streams. */
export type StreamType = 'error' | 'stdin' | 'stdout' | 'stderr' | 'resize';

const channelOf: Readonly<Record<StreamType, number>> = {
  error: channel.status,
  stdin: channel.input,
  stdout: channel.output,
  stderr: channel.errorOutput,
  resize: channel.size,
};

/** A client of `exec` or `attach` with one SPDY stream per channel. */
export class SpdyClient implements StreamClient {
  readonly #connection: SpdyConnection;
  readonly #streams = new Map<number, SpdyStream>();
  readonly #complete = Promise.withResolvers<void>();
  readonly #timers: Timers;

  constructor(socket: Duplex, expected: readonly StreamType[], timers: Timers) {
    this.#timers = timers;
    this.#connection = new SpdyConnection(socket, (stream) => {
      const type = stream.headers['streamtype'] as StreamType;
      this.#streams.set(channelOf[type], stream);
      // As in Kubernetes, only the number counts: some clients request a terminal, and open stderr instead of resize.
      if (this.#streams.size >= expected.length) this.#complete.resolve();
    });
    void this.#connection.ended.then(() => this.#complete.resolve());
  }

  /** Resolves when all streams are open or the client has disconnected. */
  async open(): Promise<void> {
    using _limit = this.#timers.after(timeoutMs, () => this.#connection.destroy());
    await this.#complete.promise;
  }

  async feed(node: Pick<ChannelEnd, 'send'>): Promise<'lost'> {
    for (const number of [channel.input, channel.size]) {
      const stream = this.#streams.get(number);
      if (stream !== undefined) void pass(stream, number, node).catch(() => undefined);
    }
    await this.#connection.ended;
    return 'lost';
  }

  send({ bytes, channel: number }: ChannelMessage): Promise<void> | undefined {
    const stream = this.#streams.get(number);
    if (stream?.writable !== true || stream.write(bytes)) return undefined;
    return new Promise((resolve) => {
      stream.once('drain', resolve);
      stream.once('close', resolve);
    });
  }

  finish(status: Buffer): void {
    this.#streams.get(channel.status)?.end(status);
    for (const stream of this.#streams.values()) if (!stream.writableEnded) stream.end();
    const limit = this.#timers.after(timeoutMs, () => this.#connection.destroy());
    void this.#connection.ended.then(() => limit[Symbol.dispose]());
  }
}

async function pass(stream: SpdyStream, number: number, node: Pick<ChannelEnd, 'send'>): Promise<void> {
  for await (const bytes of stream.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
    const drain = node.send(number, bytes);
    if (drain !== undefined) await drain;
  }
  void node.send(channel.closed, Buffer.from([number]));
}
