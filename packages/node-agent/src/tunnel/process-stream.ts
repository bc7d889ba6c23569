import { type ChannelSocket, channel } from '@berth/wire';
import type { LiveProcess, TerminalSize } from '../engine/engine.ts';

export const success: Buffer = Buffer.from(JSON.stringify({ metadata: {}, status: 'Success' }));

/**
 * Connects a process to a client until either is gone. The first status message confirms the start, and the last
 * reports the exit. The client is watched from the beginning, so that a disconnect during the start leaks no process.
 * After a clean close, a process without a terminal gets all of its input and runs to completion.
 */
export async function serveProcess(client: ChannelSocket, starting: Promise<LiveProcess>): Promise<void> {
  let isOver = false;
  const input = Promise.race([feed(client, starting), client.closed])
    .catch(() => undefined)
    .then(async (ending) => {
      const process = await starting;
      // The output is still read below, and dropped: the engine would stop passing on input if it could not write.
      if (ending === 'orderly' && process.outlivesClient) client.end();
      else if (!isOver) await process.abandon();
    })
    .catch(() => undefined);
  try {
    const process = await starting;
    void client.send(channel.status, success);
    for await (const { stream, bytes } of process.output) {
      const drain = client.send(stream === 'stdout' ? channel.output : channel.errorOutput, bytes);
      if (drain !== undefined) await drain;
    }
    const code = await process.exitCode();
    isOver = true;
    void client.send(channel.status, code === undefined || code === 0 ? success : exitStatus(code));
    client.end();
    await input;
  } finally {
    isOver = true;
  }
}

/** Resolves when the client has left. The server marks an orderly close by closing the output channel. */
async function feed(client: ChannelSocket, starting: Promise<LiveProcess>): Promise<'orderly' | 'lost'> {
  let isOrderly = false;
  let resizing = Promise.resolve();
  let nextSize: TerminalSize | undefined;
  for await (const { channel: number, bytes } of client.messages) {
    const process = await starting;
    if (number === channel.input) {
      const drain = process.write(bytes);
      if (drain !== undefined) await drain;
    } else if (number === channel.closed && bytes[0] === channel.input) process.endInput();
    else if (number === channel.closed && bytes[0] === channel.output) isOrderly = true;
    else if (number === channel.size) {
      const isQueued = nextSize !== undefined;
      nextSize = sizeOf(bytes) ?? nextSize;
      if (isQueued || nextSize === undefined) continue;
      // The engine applies concurrent requests in any order, so only the latest size waits for the current one.
      resizing = resizing.then(() => {
        const size = nextSize;
        nextSize = undefined;
        return size && process.resize(size);
      });
    }
  }
  return isOrderly ? 'orderly' : 'lost';
}

/** Returns undefined for an invalid size, which is ignored so that the terminal stays usable. */
function sizeOf(bytes: Buffer): TerminalSize | undefined {
  try {
    const { Width: columns, Height: rows } = JSON.parse(bytes.toString()) as Readonly<Record<string, unknown>>;
    return isLength(columns) && isLength(rows) ? { columns, rows } : undefined;
  } catch {
    return undefined;
  }
}

function isLength(value: unknown): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value > 0 && value < 2 ** 16;
}

/** In the form from which clients read the exit code. */
function exitStatus(code: number): Buffer {
  return Buffer.from(
    JSON.stringify({
      metadata: {},
      status: 'Failure',
      message: `command terminated with non-zero exit code: exit status ${code}`,
      reason: 'NonZeroExitCode',
      details: { causes: [{ reason: 'ExitCode', message: String(code) }] },
    }),
  );
}
