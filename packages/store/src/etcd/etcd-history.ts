import { pageTransactions } from '../mvcc/history-page.ts';
import type { HistoryPage, Transaction } from '../store.ts';
import { StoreError } from '../store-error.ts';
import type { EtcdChannel } from './etcd-channel.ts';
import { storeErrorOf } from './etcd-errors.ts';
import { groupEvents } from './etcd-event-groups.ts';
import { asciiBytes, type EtcdKeys } from './etcd-keys.ts';

interface PastPiece {
  readonly from: number;
  readonly before: number;
  /** Maximum number of transactions. */
  readonly limit: number | undefined;
}

/**
 * Reads transactions older than the mirror with a separate watch, which is cancelled at `before`. The cluster must have
 * an event at or after `before`, because only that shows that nothing is missing.
 */
export function readPast(
  channel: EtcdChannel,
  keys: EtcdKeys,
  { before, from, limit = pageTransactions }: PastPiece,
): Promise<HistoryPage> {
  const { promise, resolve, reject } = Promise.withResolvers<HistoryPage>();
  const range = { key: asciiBytes(keys.all.from), rangeEnd: asciiBytes(keys.all.to) };
  const stream = channel.openWatch(range, from);
  const transactions: Transaction[] = [];
  stream.on('data', (response) => {
    if (response.canceled) {
      const text =
        response.compactRevision > 0 ? `history begins at ${response.compactRevision}` : response.cancelReason;
      reject(new StoreError('compacted', `revision ${from} has been compacted, ${text}`));
      stream.cancel();
      return;
    }
    for (const { transaction } of groupEvents(keys, response.events, 0)) {
      if (transaction.revision >= before) return finish(before - 1);
      if (transaction.events.length > 0) transactions.push(transaction);
      if (transactions.length >= limit) return finish(transaction.revision);
    }
  });
  stream.on('error', (error) => reject(storeErrorOf(error, 'read')));
  stream.on('end', () => reject(new StoreError('unavailable', 'etcd closed the watch stream')));
  function finish(through: number): void {
    resolve({ transactions, through });
    stream.cancel();
  }
  return promise;
}
