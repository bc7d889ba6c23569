import { once } from 'node:events';
import type { Duplex } from 'node:stream';
import { type ChannelSocket, channel, drained } from '@berth/wire';

const success = Buffer.from(JSON.stringify({ metadata: {}, status: 'Success' }));

/** Proxies a client to a connection, with half-close in both directions, and then closes both. */
export async function serveConnection(client: ChannelSocket, target: Duplex): Promise<void> {
  target.allowHalfOpen = true;
  target.on('error', () => undefined);
  void client.send(channel.status, success);
  void client.closed.then(() => target.destroy());
  const sending = feed(client, target).catch(() => target.destroy());
  try {
    for await (const bytes of target.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
      const drain = client.send(channel.output, bytes);
      if (drain !== undefined) await drain;
    }
    void client.send(channel.closed, Buffer.from([channel.output]));
    if (!target.writableFinished && !target.destroyed)
      await Promise.race([once(target, 'finish'), once(target, 'close')]);
    void client.send(channel.status, success);
  } finally {
    target.destroy();
    client.end();
    await sending;
  }
}

/** Rejects if the client disconnects without closing the stream. */
async function feed(client: ChannelSocket, target: Duplex): Promise<void> {
  for await (const { channel: number, bytes } of client.messages) {
    if (number === channel.closed) target.end();
    else if (number === channel.input && target.writable && !target.write(bytes)) await drained(target);
  }
  if (!target.writableEnded) target.destroy();
}
