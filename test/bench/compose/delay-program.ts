// Relays connections, delays the bytes of each direction, and limits the rate of those that clients send:
// `delay-program.ts LISTEN TARGET ROUND_TRIP_MS UPLINK_MBIT`. An address is `HOST:PORT` or the path of a socket.
// Not every kernel has netem, and the emulator of the local cluster is too slow for a large image.

import { connect, createServer, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

const [listen = '', target = '', roundTrip, uplink] = process.argv.slice(2);
const roundTripMs = Number(roundTrip);
/** A sender waits while the link has a longer queue. */
const queueMsMax = 100;

/** One direction, which all connections share. */
interface Link {
  readonly bytesPerMs: number;
  busyUntilMs: number;
}

const up: Link = { bytesPerMs: Number(uplink) * 125, busyUntilMs: 0 };
const down: Link = { bytesPerMs: Infinity, busyUntilMs: 0 };

function addressOf(text: string): { readonly path: string } | { readonly host: string; readonly port: number } {
  const [host = '', port] = text.split(':');
  return port === undefined ? { path: text } : { host, port: Number(port) };
}

async function until(timeMs: number): Promise<void> {
  if (timeMs > performance.now()) await sleep(timeMs - performance.now());
}

async function relay(from: Socket, to: Socket, link: Link): Promise<void> {
  let delivered = Promise.resolve();
  try {
    for await (const bytes of from.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
      const sentMs = Math.max(link.busyUntilMs, performance.now()) + bytes.length / link.bytesPerMs;
      link.busyUntilMs = sentMs;
      delivered = delivered.then(() => until(sentMs + roundTripMs / 2)).then(() => void to.write(bytes));
      await until(sentMs - queueMsMax);
    }
  } finally {
    await delivered;
    to.end();
  }
}

const options = { noDelay: true, allowHalfOpen: true };
createServer(options, async (client) => {
  client.on('error', () => undefined);
  // The handshake of TCP takes one round trip.
  await until(performance.now() + roundTripMs);
  const server = connect({ ...addressOf(target), ...options }).on('error', () => undefined);
  await Promise.allSettled([relay(client, server, up), relay(server, client, down)]);
}).listen(addressOf(listen));
