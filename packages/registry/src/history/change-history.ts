import {
  boundedRange,
  gapAt,
  inRange,
  revision,
  type Store,
  StoreError,
  type StoreEvent,
  type Transaction,
} from '@berth/store';
import type { HistoryChange, HistoryChanges, HistoryRequest } from '../contract/history.ts';
import { parseCause } from './cause.ts';
import { keyOf } from './cause-chain.ts';
import { currentRevision } from './moment.ts';

/** The maximum number and size of transactions read at once. A single transaction may be larger. */
const blockTransactions = 256;
const blockBytes = 8 * 1024 * 1024;
/** The maximum number of revisions and bytes that one request scans. The client continues with another request. */
const searchedMax = 20_000;
const searchedBytesMax = 64 * 1024 * 1024;
/** A request stops once the old and new values of the changes that it has found reach this size. */
export const foundBytesMax: number = 16 * 1024 * 1024;

/** What remains to be scanned: all revisions up to `upTo`, or only that one if it is known to hold the next change. */
interface Search {
  readonly upTo: number;
  readonly isNext: boolean;
}

/**
 * Returns the change history of a key range. Each version of a key points to the previous one, so a single key needs no
 * scan, unless it has been deleted or changes from before its creation are wanted.
 */
export async function readChanges(store: Store, request: HistoryRequest): Promise<HistoryChanges> {
  const range = boundedRange(request);
  const isSingle = request.to === undefined;
  const reader = new BackwardReader(store);
  const changes: HistoryChange[] = [];
  let foundBytes = 0;
  const isFull = (): boolean => changes.length >= request.limit || foundBytes >= foundBytesMax;
  let search = await beginning(store, request);
  while (!isFull() && !reader.isExhausted) {
    const { compactRevision, gaps = [] } = store.status();
    const floor = Math.max(2, compactRevision, (request.after ?? 0) + 1);
    const gap = gapAt(gaps, search.upTo);
    if (gap !== undefined) search = { upTo: gap.from - 1, isNext: false };
    if (search.upTo < floor) return { changes };
    const block = await reader.endingAt(search.upTo, search.isNext ? search.upTo : floor);
    if (block === undefined) return { changes };
    search = { upTo: block.from - 1, isNext: false };
    for (const transaction of block.transactions.toReversed()) {
      const events = transaction.events.filter((event) => inRange(range, keyOf(event)));
      if (events.length === 0) continue;
      const found = await wantedChanges(transaction, events, request);
      changes.push(...found);
      if (found.length > 0) foundBytes += transaction.bytes;
      if (!isSingle && !isFull()) continue;
      const replaced = isSingle ? events[0]?.previous?.modRevision : undefined;
      search = { upTo: replaced ?? transaction.revision - 1, isNext: replaced !== undefined };
      break;
    }
  }
  return { changes, before: revision(search.upTo + 1) };
}

async function wantedChanges(
  { cause, revision: at, wallMs }: Transaction,
  events: readonly StoreEvent[],
  { by, wants }: HistoryRequest,
): Promise<readonly HistoryChange[]> {
  if (by !== undefined && parseCause(cause).kind !== by) return [];
  const wanted: HistoryChange[] = [];
  for (const event of events) {
    const change = { revision: at, wallMs, cause, event };
    if (wants === undefined || (await wants(change))) wanted.push(change);
  }
  return wanted;
}

async function beginning(store: Store, { before, fresh, from, to }: HistoryRequest): Promise<Search> {
  const newest = await currentRevision(store, fresh);
  if (before !== undefined) return { upTo: Math.min(newest, before - 1), isNext: false };
  if (to !== undefined) return { upTo: newest, isNext: false };
  const { kvs } = await store.range({ from, consistency: { kind: 'atLeast', revision: newest } });
  return { upTo: kvs[0]?.modRevision ?? newest, isNext: kvs[0] !== undefined };
}

interface Block {
  readonly from: number;
  readonly transactions: readonly Transaction[];
}

/** Reads the history from new to old in blocks of bounded size. The store reads only forwards, so a block that turns out too large is read again, shorter. */
class BackwardReader {
  readonly #store: Store;
  #length = blockTransactions;
  #revisions = 0;
  #bytes = 0;

  constructor(store: Store) {
    this.#store = store;
  }

  get isExhausted(): boolean {
    return this.#revisions >= searchedMax || this.#bytes >= searchedBytesMax;
  }

  /** A block that ends at `to` and begins at `floor` or later; undefined when it was compacted meanwhile. */
  async endingAt(to: number, floor: number): Promise<Block | undefined> {
    try {
      for (;;) {
        const from = Math.max(floor, to - this.#length + 1);
        const transactions = await this.#between(from, to);
        if (transactions === undefined) continue;
        this.#revisions += to - from + 1;
        return { from, transactions };
      }
    } catch (error) {
      if (error instanceof StoreError && error.code === 'compacted') return undefined;
      throw error;
    }
  }

  /** Both revisions included. Undefined when they are too large; the next block is then shorter. */
  async #between(from: number, to: number): Promise<readonly Transaction[] | undefined> {
    const found: Transaction[] = [];
    let bytes = 0;
    for (let next = from; next <= to;) {
      const page = await this.#store.history({ from: revision(next), limit: to - next + 1 });
      for (const transaction of page.transactions) {
        if (transaction.revision > to) break;
        found.push(transaction);
        bytes += transaction.bytes;
        this.#bytes += transaction.bytes;
        if (bytes <= blockBytes || from === to) continue;
        this.#length = Math.ceil((to - from + 1) / 4);
        return undefined;
      }
      next = page.through + 1;
    }
    if (bytes < blockBytes / 4) this.#length = Math.min(blockTransactions, this.#length * 2);
    return found;
  }
}
