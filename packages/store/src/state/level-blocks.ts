import type { Level } from '../host/disk.ts';

/** The LevelDB instance of a state database. */
export type StateLevel = Level;

/** Records and bytes per iterator read: a few milliseconds of work for the consumer. */
const readAtOnce = 1000;
const readBytesAtOnce = 512 * 1024;

/**
 * Yields the entries of a range in blocks, and reads one block ahead. Awaiting each of millions would be slower than
 * reading them.
 */
export async function* readBlocks(
  level: StateLevel,
  range: { readonly gte: string; readonly lt: string },
  options: { readonly snapshot?: ReturnType<StateLevel['snapshot']>; readonly reverse?: boolean } = {},
): AsyncGenerator<[string, Uint8Array][], void, undefined> {
  const iterator = level.iterator({ ...range, ...options, highWaterMarkBytes: readBytesAtOnce });
  let next = iterator.nextv(readAtOnce);
  try {
    for (;;) {
      const entries = await next;
      if (entries.length === 0) return;
      next = iterator.nextv(readAtOnce);
      // The next round throws its error. Until then, the rejection must not count as unhandled.
      next.catch(() => undefined);
      yield entries;
    }
  } finally {
    // The result of the read-ahead is no longer needed.
    await next.catch(() => undefined);
    await iterator.close();
  }
}
