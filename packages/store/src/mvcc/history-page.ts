import type { HistoryPage } from '../store.ts';
import type { RecentHistory } from './recent-history.ts';

/** A watcher that catches up gets this many transactions per turn of the event loop. */
export const pageTransactions = 256;

/** The page of `history` that starts at `from`. `history` must reach back that far. */
export function recentPage(
  history: RecentHistory,
  from: number,
  present: number,
  limit: number = pageTransactions,
): HistoryPage {
  const transactions = history.from(from, limit);
  const last = transactions.length < limit ? undefined : transactions.at(-1);
  return { transactions, through: last?.revision ?? present };
}
