import type { IncomingMessage } from 'node:http';
import type { Timers } from '@berth/world';

/** A client that sends more than this is disconnected. */
const discardedBytesMax = 32 << 20;
const discardingMsMax = 2_000;

/**
 * Drains the rest of a rejected body. Closing the connection while the client is writing would give it a broken pipe
 * instead of the error. Resolves when the client finishes, disconnects or reaches a limit.
 */
export async function discardBody(request: IncomingMessage, timers: Timers): Promise<void> {
  if (request.readableEnded || request.destroyed) return;
  const enough = Promise.withResolvers<void>();
  using _limit = timers.after(discardingMsMax, enough.resolve);
  let discarded = 0;
  request.on('data', (chunk: Buffer) => {
    discarded += chunk.length;
    if (discarded > discardedBytesMax) enough.resolve();
  });
  for (const event of ['end', 'close', 'error']) request.once(event, () => enough.resolve());
  request.resume();
  await enough.promise;
}
