import { parentPort } from 'node:worker_threads';
import { ApiError } from '@berth/api';
import { scheduleCompileCacheFlush } from '@berth/world';
import { type BodyText, readBodyText } from '../../http/body-text.ts';
import type { BodyReply, BodyRequest } from './large-bodies.ts';

/** The worker thread of `LargeBodies`. It replies to each request in order. */
function serve(port: NonNullable<typeof parentPort>): void {
  port.on('message', ({ bytes, format, id }: BodyRequest) => {
    const reply = replyTo(id, () => ({ text: readBodyText(format, bytes), bytes }));
    port.postMessage(reply, 'bytes' in reply ? [bytes.buffer] : []);
  });
}

function replyTo(
  id: number,
  read: () => { readonly text: BodyText; readonly bytes: Uint8Array<ArrayBuffer> },
): BodyReply {
  try {
    return { id, ...read() };
  } catch (error) {
    if (error instanceof ApiError) return { id, error: error.message };
    throw error;
  }
}

if (parentPort === null) throw new Error('this file runs as a worker thread only');
scheduleCompileCacheFlush();
serve(parentPort);
