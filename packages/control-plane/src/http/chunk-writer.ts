import type { Socket } from 'node:net';
import { setTimeout } from 'node:timers';

/** Each write to a socket is a system call, so a change with hundreds of watchers would delay all requests. */
const socketsPerTurn = 16;
/** Turns are a millisecond apart, so that further changes can share a write. Each takes at least this share of the sockets. */
const turnShareMin = 1 / 16;
/** The size of a TLS record. More data is sent without waiting, so that it does not count as a slow client's backlog. */
const waitingBytesMax = 16_384;

const lineEnd = Buffer.from('\r\n');
/** All watchers are offered the same bytes, one after the other. */
let lastChunk: { readonly bytes: Uint8Array; readonly framed: Buffer } | undefined;
/** Corked sockets that have data to send, oldest first. */
const waiting = new Set<Socket>();

/**
 * Writes an HTTP/1.1 chunk as one buffer. Node would frame it for each response, and write four buffers.
 *
 * Sockets take turns, and requests are served between the turns. Chunks that arrive while a socket waits share its
 * system call.
 */
export function writeChunk(socket: Socket, bytes: Uint8Array): void {
  if (lastChunk?.bytes !== bytes)
    lastChunk = { bytes, framed: Buffer.concat([Buffer.from(`${bytes.length.toString(16)}\r\n`), bytes, lineEnd]) };
  if (socket.writableCorked === 0) {
    socket.cork();
    if (waiting.size === 0) process.nextTick(flushTurn);
    waiting.add(socket);
  }
  socket.write(lastChunk.framed);
  if (socket.writableLength >= waitingBytesMax) process.nextTick(() => socket.uncork());
}

function flushTurn(): void {
  const sockets = [...waiting.values().take(Math.max(socketsPerTurn, Math.ceil(waiting.size * turnShareMin)))];
  for (const socket of sockets) waiting.delete(socket);
  if (waiting.size > 0) setTimeout(flushTurn, 1);
  for (const socket of sockets) socket.uncork();
}
