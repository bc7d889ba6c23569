import { ApiError, badRequest } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { type Consistency, type Revision, revision, type Store, StoreError } from '@berth/store';
import type { Moment } from '../contract/history.ts';

/**
 * Resolves a revision or an RFC 3339 time. Rejects with 410, naming the oldest retained revision, if it is before the
 * retained history, and with 400 if it is in the future.
 */
export async function findMoment(store: Store, text: string, fresh: Consistency, nowMs: number): Promise<Moment> {
  if (/^[0-9]{1,15}$/.test(text)) return await momentOfRevision(store, revision(Number(text)), fresh);
  const wallMs = parseTime(text);
  if (wallMs === undefined)
    throw badRequest(`at: expected a revision or a time such as 2026-03-29T02:13:00Z, got ${JSON.stringify(text)}`);
  if (wallMs > nowMs)
    throw badRequest(`at: ${text} is in the future; the current time is ${new Date(nowMs).toISOString()}`);
  return { revision: await revisionAt(store, wallMs, fresh), wallMs };
}

async function revisionAt(store: Store, wallMs: number, fresh: Consistency): Promise<Revision> {
  const known = await store.revisionAt(wallMs);
  // Timestamps never decrease, so if this server has a later revision, the local result is final.
  if (known !== undefined && known < store.status().revision) return known;
  await currentRevision(store, fresh);
  const found = await store.revisionAt(wallMs);
  if (found === undefined) throw await beforeHistory(store, new Date(wallMs).toISOString());
  return found;
}

async function momentOfRevision(store: Store, at: Revision, fresh: Consistency): Promise<Moment> {
  if (at > store.status().revision) {
    const newest = await currentRevision(store, fresh);
    if (at > newest) throw badRequest(`at: revision ${at} is in the future; the current revision is ${newest}`);
  }
  try {
    const { transactions } = await store.history({ from: at, limit: 1 });
    return { revision: at, wallMs: transactions[0]?.wallMs ?? 0 };
  } catch (error) {
    if (error instanceof StoreError && error.code === 'compacted') throw await beforeHistory(store, `revision ${at}`);
    throw error;
  }
}

/** The current revision, read with the given consistency. */
export async function currentRevision(store: Store, consistency: Consistency): Promise<Revision> {
  return (await store.range({ from: '/registry/', countOnly: true, consistency })).revision;
}

/** The start of the retained history; undefined if there are no changes yet. */
export async function oldestMoment(store: Store, notBefore = 0): Promise<Moment | undefined> {
  const from = revision(Math.max(1, notBefore, store.status().compactRevision));
  const [first] = (await store.history({ from, limit: 1 })).transactions;
  return first === undefined ? undefined : { revision: first.revision, wallMs: first.wallMs };
}

async function beforeHistory(store: Store, wanted: string): Promise<ApiError> {
  const oldest = await oldestMoment(store);
  const kept =
    oldest === undefined
      ? 'no changes have been recorded yet'
      : `the oldest available time is ${new Date(oldest.wallMs).toISOString()}, revision ${oldest.revision}`;
  return new ApiError('Expired', `${wanted} is before the retained history: ${kept}`);
}
