import {
  boundedRange,
  type Consistency,
  gapAt,
  inRange,
  type KeyRange,
  type Revision,
  revision,
  type Store,
  StoreError,
  type StoreEvent,
  type Transaction,
} from '@berth/store';
import { parseCause } from './cause.ts';
import { present } from './moment.ts';

/** One change of one key. */
export interface PastChange {
  readonly revision: Revision;
  readonly wallMs: number;
  readonly cause: string;
  readonly event: StoreEvent;
}

export interface PastChangesRequest extends KeyRange {
  /** Of the keys in the range only these. */
  readonly wants?: (key: string) => boolean;
  /** Only what was caused so: `user`, `controller`… */
  readonly by?: string;
  /** Only what happened before this revision; absent: up to the present. */
  readonly before?: Revision;
  /** Only what happened after this one; absent: all that is kept. */
  readonly after?: Revision;
  readonly fresh: Consistency;
  /** Changes wanted; the last transaction is told whole, so that there may be some more. */
  readonly limit: number;
}

export interface PastChanges {
  /** Newest first. */
  readonly changes: readonly PastChange[];
  /** There may be more before this revision; absent: this is all that is kept. */
  readonly before?: Revision;
}

/** Transactions read at once while something is looked for. */
const blockTransactions = 256;
/** One question looks through so many revisions: who wants to know more asks again from there. */
const searchedMax = 20_000;

/** What is still to be looked at: everything up to `upTo`, or that transaction alone when it is known to be the next one. */
interface Search {
  readonly upTo: number;
  readonly isNext: boolean;
}

/**
 * What happened to some keys. The versions of one key lead from each to the one before, however much else happened in between; only a key that is
 * gone, and what was there before it was made, has to be looked for.
 */
export async function pastChanges(store: Store, request: PastChangesRequest): Promise<PastChanges> {
  const range = boundedRange(request);
  const isWanted = (event: StoreEvent): boolean => {
    const key = event.kind === 'put' ? event.kv.key : event.key;
    return inRange(range, key) && (request.wants?.(key) ?? true);
  };
  const isSingle = request.to === undefined;
  const changes: PastChange[] = [];
  let search = await beginning(store, request);
  for (let searched = 0; changes.length < request.limit && searched < searchedMax; ) {
    const { compactRevision, gaps = [] } = store.status();
    const floor = Math.max(2, compactRevision, (request.after ?? 0) + 1);
    const gap = gapAt(gaps, search.upTo);
    if (gap !== undefined) search = { upTo: gap.from - 1, isNext: false };
    if (search.upTo < floor) return { changes };
    const from = search.isNext ? search.upTo : Math.max(floor, search.upTo - blockTransactions + 1);
    const block = await transactionsBetween(store, from, search.upTo);
    if (block === undefined) return { changes };
    searched += search.upTo - from + 1;
    search = { upTo: from - 1, isNext: false };
    for (const transaction of block.toReversed()) {
      const isBy = request.by === undefined || parseCause(transaction.cause).kind === request.by;
      const found = isBy ? transaction.events.filter(isWanted) : [];
      changes.push(...found.map((event) => changeOf(transaction, event)));
      const replaced = found[0]?.previous?.modRevision;
      if (found.length === 0 || (!isSingle && changes.length < request.limit)) continue;
      search =
        isSingle && replaced !== undefined
          ? { upTo: replaced, isNext: true }
          : { upTo: transaction.revision - 1, isNext: false };
      break;
    }
  }
  return { changes, before: revision(search.upTo + 1) };
}

async function beginning(store: Store, { before, fresh, from, to }: PastChangesRequest): Promise<Search> {
  const newest = await present(store, fresh);
  if (before !== undefined) return { upTo: Math.min(newest, before - 1), isNext: false };
  if (to !== undefined) return { upTo: newest, isNext: false };
  const { kvs } = await store.range({ from, consistency: { kind: 'atLeast', revision: newest } });
  return { upTo: kvs[0]?.modRevision ?? newest, isNext: kvs[0] !== undefined };
}

/** Both revisions included; undefined when they were forgotten meanwhile. */
async function transactionsBetween(
  store: Store,
  from: number,
  to: number,
): Promise<readonly Transaction[] | undefined> {
  const found: Transaction[] = [];
  try {
    for (let next = from; next <= to; ) {
      const page = await store.history({ from: revision(next), limit: to - next + 1 });
      found.push(...page.transactions.filter((transaction) => transaction.revision <= to));
      next = page.through + 1;
    }
    return found;
  } catch (error) {
    if (error instanceof StoreError && error.code === 'compacted') return undefined;
    throw error;
  }
}

function changeOf({ cause, revision: at, wallMs }: Transaction, event: StoreEvent): PastChange {
  return { revision: at, wallMs, cause, event };
}
