import { readFile } from 'node:fs/promises';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { serverV1 } from '@berth/wire';
import { writeFileAtomically } from '@berth/world';
import { historyPage, mergePage } from './history-pages.ts';
import type { UsageHistory } from './usage-history.ts';

type History = Pick<UsageHistory, 'lastSlot' | 'store'>;

/** Writes pages, each after its length in four bytes. An empty history writes no file. */
export async function saveHistory({ lastSlot, store }: History, path: string): Promise<void> {
  if (store.all().next().done === true) return;
  function* pages(): Generator<Uint8Array> {
    let cursor = 0;
    do {
      const page = historyPage(store, { fromSlot: 0, toSlot: lastSlot }, cursor);
      const bytes = serverV1.UsageHistoryPage.encode(page).finish();
      const length = Buffer.alloc(4);
      length.writeUInt32BE(bytes.length);
      yield Buffer.concat([length, bytes]);
      ({ cursor } = page);
    } while (cursor !== 0);
  }
  await writeFileAtomically(path, pages());
}

/** A missing file is an empty history. Rejects at the first damaged page, and keeps the pages before it. */
export async function loadHistory(history: History, path: string): Promise<void> {
  const bytes = await readFile(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return Buffer.alloc(0);
    throw error;
  });
  for (let at = 0; at < bytes.length; await nextTurn()) {
    const end = at + 4 + bytes.readUInt32BE(at);
    if (end > bytes.length) throw new Error(`${path} ends after ${bytes.length} bytes; expected at least ${end}`);
    mergePage(history.store, serverV1.UsageHistoryPage.decode(bytes.subarray(at + 4, end)), history.lastSlot);
    at = end;
  }
}
