import { Readable } from 'node:stream';
import { setImmediate } from 'node:timers';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import type { FastifyReply, FastifyRequest } from 'fastify';

/** Encrypting and writing a chunk of this size takes one or two milliseconds. */
const chunkBytes = 256 * 1024;

/** Smaller responses fit in a few packets anyway. */
const zippedFromBytes = 16 * 1024;
const zip = promisify(gzip);

/** An `onSend` hook. Small responses pass it synchronously. */
export function prepareLargeResponse(
  request: FastifyRequest,
  reply: FastifyReply,
  payload: unknown,
  done: (error: Error | null, payload?: unknown) => void,
): void {
  if (!(payload instanceof Uint8Array) || payload.length < zippedFromBytes) done(null, payload);
  else compressForBrowsers(request, reply, payload).then((bytes) => done(null, sendInChunks(reply, bytes)), done);
}

/**
 * Compresses large responses for browsers, which may be remote. Other clients are usually close,
 * so compression would only add latency.
 */
async function compressForBrowsers(
  request: FastifyRequest,
  reply: FastifyReply,
  payload: Uint8Array,
): Promise<unknown> {
  const { 'accept-encoding': accepted = '', 'sec-fetch-mode': mode } = request.headers;
  const isBrowser = mode !== undefined && /\bgzip\b/.test(String(accepted));
  if (!isBrowser) return payload;
  if (reply.hasHeader('content-encoding')) return payload;
  reply.headers({ 'content-encoding': 'gzip', vary: 'accept-encoding' }).removeHeader('content-length');
  return await zip(payload, { level: 1 });
}

/** Writes a large response in chunks and yields to the event loop between them. */
function sendInChunks(reply: FastifyReply, payload: unknown): unknown {
  if (!(payload instanceof Uint8Array) || payload.length <= chunkBytes) return payload;
  reply.header('content-length', payload.length);
  return chunksOf(payload);
}

function chunksOf(bytes: Uint8Array): Readable {
  let written = 0;
  return new Readable({
    highWaterMark: chunkBytes,
    read() {
      setImmediate(() => {
        this.push(written < bytes.length ? bytes.subarray(written, written + chunkBytes) : null);
        written += chunkBytes;
      });
    },
  });
}
