import { type ChannelEnd, type ChannelMessage, ChannelWebSocket, channel } from '@berth/wire';
import type { StreamClient } from './stream-client.ts';
import type { AcceptedWebSocket } from './web-socket.ts';

/** The subprotocols of `exec` and `attach`, in order of preference. The empty name means the oldest. */
export const channelProtocols: readonly string[] = [
  'v5.channel.k8s.io',
  'v4.channel.k8s.io',
  'v3.channel.k8s.io',
  'v2.channel.k8s.io',
  'channel.k8s.io',
  'v4.base64.channel.k8s.io',
  'base64.channel.k8s.io',
  '',
];

/** A client of `exec` or `attach` with a WebSocket. */
export class WebSocketClient implements StreamClient {
  readonly #socket: ChannelWebSocket;
  readonly #knowsStatus: boolean;

  constructor(accepted: AcceptedWebSocket) {
    this.#socket = new ChannelWebSocket(accepted.socket, accepted.protocol);
    this.#knowsStatus = /^v[45]/.test(accepted.protocol);
    // Older clients wait for a first message before they consider the connection open.
    if (!accepted.protocol.startsWith('v5')) void this.#socket.send(channel.output, Buffer.alloc(0));
  }

  async feed(node: Pick<ChannelEnd, 'send'>): Promise<'orderly' | 'lost'> {
    const { closed } = this.#socket;
    const forwarded = this.#forward(node);
    // Detect a lost client immediately, even while its input is blocked by a command that does not read.
    await Promise.race([forwarded, closed.then((ending) => (ending === 'lost' ? undefined : forwarded))]);
    return await closed;
  }

  async #forward(node: Pick<ChannelEnd, 'send'>): Promise<void> {
    for await (const { channel: number, bytes } of this.#socket.messages) {
      const drain = node.send(number, bytes);
      if (drain !== undefined) await drain;
    }
  }

  send(message: ChannelMessage): Promise<void> | undefined {
    return this.#socket.pass(message);
  }

  finish(status: Buffer): void {
    const message = this.#knowsStatus ? status : failureText(status);
    if (message.length > 0) void this.#socket.send(channel.status, message);
    this.#socket.end();
  }
}

/** Clients before version 4 do not support Status. They get an error message, or nothing on success. */
function failureText(status: Buffer): Buffer {
  const { status: outcome, message = '' } = JSON.parse(status.toString()) as {
    readonly status?: string;
    readonly message?: string;
  };
  return Buffer.from(outcome === 'Success' ? '' : message);
}
