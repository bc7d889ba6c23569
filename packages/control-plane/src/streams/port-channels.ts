import type { Duplex } from 'node:stream';
import { ApiError } from '@berth/api';
import { ChannelWebSocket, drained } from '@berth/wire';
import type { Timers } from '@berth/world';
import type { AcceptedWebSocket } from './web-socket.ts';

export const portChannelProtocols: readonly string[] = ['v4.channel.k8s.io', 'v4.base64.channel.k8s.io', ''];

/** After an orderly close by the client, a program has this long to read the rest of the input and close its connection. */
const lingerMs = 60_000;

/**
 * Forwards one connection for each port in the URL, as client libraries expect. The port at index i uses channel 2i for
 * data and channel 2i + 1 for errors.
 */
export async function forwardByChannels(
  accepted: AcceptedWebSocket,
  ports: readonly number[],
  dial: (port: number) => Promise<Duplex>,
  timers: Pick<Timers, 'after'>,
): Promise<void> {
  const client = new ChannelWebSocket(accepted.socket, accepted.protocol);
  greet(client, ports);
  const targets = ports.map((port) => dial(port));
  const outputs = targets.map((target, index) => passOutput(client, target, index));
  const opened = targets.map((target) => target.catch(() => undefined));
  const destroyAll = (): void => {
    for (const target of opened) void target.then((connection) => connection?.destroy());
  };
  const input = passInput(client, opened);
  const linger = client.closed.then((ending) => timers.after(ending === 'orderly' ? lingerMs : 0, destroyAll));
  await Promise.all(outputs);
  client.end();
  await input;
  (await linger)[Symbol.dispose]();
  destroyAll();
}

/** The first message on each channel is its port, which tells the client that the channel is open. */
function greet(client: ChannelWebSocket, ports: readonly number[]): void {
  for (const [index, port] of ports.entries()) {
    const greeting = Buffer.alloc(2);
    greeting.writeUInt16LE(port);
    for (const channel of [2 * index, 2 * index + 1]) void client.send(channel, greeting);
  }
}

async function passOutput(client: ChannelWebSocket, dialled: Promise<Duplex>, index: number): Promise<void> {
  try {
    const target = await dialled;
    for await (const bytes of target.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
      const drain = client.send(2 * index, bytes);
      if (drain !== undefined) await drain;
    }
  } catch (error) {
    const message = error instanceof ApiError ? error.message : 'the connection was lost';
    void client.send(2 * index + 1, Buffer.from(message));
  }
}

/** Forwards the client's bytes until it disconnects. After an orderly close, the targets see the end of their input. */
async function passInput(client: ChannelWebSocket, opened: readonly Promise<Duplex | undefined>[]): Promise<void> {
  try {
    for await (const { channel, bytes } of client.messages) {
      const target = await opened[channel / 2];
      if (target?.writable === true && !target.write(bytes)) await drained(target);
    }
  } catch {
    return;
  }
  if ((await client.closed) === 'orderly') for (const target of opened) (await target)?.end();
}
