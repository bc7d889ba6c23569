// Relays a loopback port to `HOST:22`, and delays the bytes of each direction: `delay-program.ts PORT HOST ROUND_TRIP_MS`.
// Not every kernel has netem, and the emulator of the local cluster is too slow for a large image.

import { connect, createServer, type Socket } from 'node:net';

const [port, host = '', roundTrip] = process.argv.slice(2);
const roundTripMs = Number(roundTrip);

/** Timers of one duration fire in their order. The windows of SSH limit the bytes that wait. */
function relay(from: Socket, to: Socket): void {
  const later = (pass: () => void) => setTimeout(pass, roundTripMs / 2);
  from.on('data', (bytes) => later(() => to.write(bytes)));
  from.on('close', () => later(() => to.end()));
}

createServer({ noDelay: true }, (client) => {
  client.on('error', () => undefined);
  // The handshake of TCP takes one round trip.
  setTimeout(() => {
    const server = connect({ host, port: 22, noDelay: true }).on('error', () => undefined);
    relay(client, server);
    relay(server, client);
  }, roundTripMs);
}).listen(Number(port), '127.0.0.1');
