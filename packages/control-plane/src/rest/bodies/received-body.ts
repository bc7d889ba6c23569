import type { Readable } from 'node:stream';
import { errorCodes, type FastifyRequest } from 'fastify';
import { largeBytes } from './large-bodies.ts';

type Done = (error: Error | null, body?: Buffer) => void;

/**
 * A content type parser that returns the raw bytes. A large body is written in place as it arrives, which avoids a
 * final copy, into its own buffer, which can be transferred to the worker thread.
 */
export function receiveBody(bytesMax: number) {
  return (request: FastifyRequest, sent: Readable, done: Done): void => {
    const announced = request.headers['content-length'];
    const length = announced === undefined ? undefined : Number(announced);
    const body = length !== undefined && length > largeBytes && length <= bytesMax ? ownBytes(length) : undefined;
    const chunks: Buffer[] = [];
    let received = 0;
    const end = (error: Error | null, whole?: Buffer): void => {
      sent.off('data', take).off('end', finish).off('error', end);
      done(error, whole);
    };
    const take = (chunk: Buffer): void => {
      const start = received;
      received += chunk.length;
      if (received > bytesMax) end(new errorCodes.FST_ERR_CTP_BODY_TOO_LARGE());
      else if (body === undefined) chunks.push(chunk);
      else if (received <= body.length) body.set(chunk, start);
    };
    const finish = (): void => {
      if (length !== undefined && received !== length) end(new errorCodes.FST_ERR_CTP_INVALID_CONTENT_LENGTH());
      else end(null, body ?? joined(chunks, received));
    };
    if (length !== undefined && length > bytesMax) end(new errorCodes.FST_ERR_CTP_BODY_TOO_LARGE());
    else sent.on('data', take).on('end', finish).on('error', end);
  };
}

const ownBytes = (length: number): Buffer => Buffer.allocUnsafeSlow(length);

/** Always copies, because the socket may reuse the memory of a chunk. */
function joined(chunks: readonly Buffer[], length: number): Buffer {
  if (length <= largeBytes) return Buffer.concat(chunks, length);
  const body = ownBytes(length);
  let at = 0;
  for (const chunk of chunks) at += chunk.copy(body, at);
  return body;
}
