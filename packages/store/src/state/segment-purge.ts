import { keyAfter, prefixRange } from '../key-range.ts';
import { deletedAtOnce, type PurgePort } from './history-purge.ts';
import { recordKeys, storesReference } from './state-records.ts';

/** Keys scanned per batch, which takes a few milliseconds. */
const keysScannedAtOnce = 20_000;

/**
 * Deletes the history from its start, `from`, up to the segment boundary `below` (exclusive), without reading it. Only
 * current values refer to it, and they are first moved into their keys' records. `bytes` is the size of the deleted
 * records. A crash leaves a suffix of the range.
 */
export async function purgeSegments(port: PurgePort, from: number, below: number, bytes: number): Promise<void> {
  await moveValues(port, from, below);
  // The previous values that earlier purges retained are older still.
  await port.exclusively(() => port.database.clearPrevious());
  let reported = 0;
  for (let at = from; at < below; at += deletedAtOnce) {
    const count = Math.min(deletedAtOnce, below - at);
    const keys = Array.from({ length: count }, (_, nth) => recordKeys.history(at + nth));
    await port.exclusively(() => port.database.deleteRecords(keys));
    const gone = Math.floor((bytes * (at + count - from)) / (below - from));
    port.deleted(gone - reported);
    reported = gone;
  }
}

/**
 * Values that change meanwhile need not move, because the change is written to LevelDB before the first record is
 * deleted. A key that is created behind the scan position is newer than the deleted history.
 */
async function moveValues({ present, exclusively, database }: PurgePort, from: number, below: number): Promise<void> {
  const { from: first, to } = prefixRange('');
  for (let next: string | undefined = first; next !== undefined;) {
    const start: string = next;
    await exclusively(async () => {
      const kvs = present().slice({ from: start, to }, keysScannedAtOnce);
      const last = kvs.at(-1);
      next = last === undefined ? undefined : keyAfter(last.key);
      const moving = kvs.filter((kv) => kv.modRevision < below && storesReference(kv, from));
      if (moving.length > 0) await database.putValues(moving);
    });
  }
}
