import { CodecError } from '../codec/byte-reader.ts';
import type { Transaction } from '../store.ts';
import { resolvePreviousValues } from './previous-values.ts';
import type { StateDatabase } from './state-database.ts';
import { decodeTransaction, recordKeys } from './state-records.ts';

/** History on disk is missing or corrupt: this server cannot serve `revision` or earlier revisions. */
export class HistoryDamage extends Error {
  readonly revision: number;

  constructor(revision: number, cause: unknown) {
    super(`the history on disk is damaged at revision ${revision}: ${String(cause)}`, { cause });
    this.name = 'HistoryDamage';
    this.revision = revision;
  }
}

/** Bytes of records after which a page ends. */
const pageBytes = 1024 * 1024;

/**
 * Reads transactions `from` to `to` (inclusive), as many as fit a page but at least one. Both must be within the
 * retained history. Revisions are consecutive, so a missing one is detected and throws `HistoryDamage`.
 */
export async function readHistory(
  database: StateDatabase,
  from: number,
  to: number,
  limit: number,
): Promise<Transaction[]> {
  const iterator = database.level.iterator({ ...recordKeys.historyFrom(from), limit });
  const transactions: Transaction[] = [];
  let bytes = 0;
  try {
    for (let wanted = from; wanted <= to && transactions.length < limit && bytes < pageBytes; wanted++) {
      const entry = await iterator.next().catch((error) => corrupt(wanted, error));
      transactions.push(decodeAt(wanted, entry));
      bytes += entry?.[1].length ?? 0;
    }
  } finally {
    await iterator.close();
  }
  return await resolvePreviousValues(database, transactions, (at, error) => {
    throw new HistoryDamage(at, error);
  }).catch((error) => corrupt(from, error));
}

/** Wall time of a revision of the kept history. */
export async function wallMsAt(database: StateDatabase, at: number): Promise<number> {
  const key = recordKeys.history(at);
  const record = await database.level.get(key).catch((error) => corrupt(at, error));
  return decodeAt(at, record === undefined ? undefined : [key, record]).wallMs;
}

/** Converts LevelDB's corruption errors to `HistoryDamage`, and rethrows other errors. */
function corrupt(at: number, error: unknown): never {
  if ((error as { code?: string }).code === 'LEVEL_CORRUPTION') throw new HistoryDamage(at, error);
  throw error;
}

function decodeAt(wanted: number, entry: [string, Uint8Array] | undefined): Transaction {
  try {
    if (entry === undefined) throw new CodecError('the record is missing');
    const [key, record] = entry;
    if (recordKeys.revisionOf(key) !== wanted)
      throw new CodecError(`the next record is for revision ${recordKeys.revisionOf(key)}`);
    return decodeTransaction(key, record);
  } catch (error) {
    throw new HistoryDamage(wanted, error);
  }
}
