import { unlessDamaged } from '../codec/byte-reader.ts';
import type { Compare, TxnRequest } from '../store.ts';
import { decodeCommand } from './command.ts';

/** Marks a deletion in the log. It is a comparison that always holds, so members of earlier versions apply the entry unchanged. */
const deletionMark = {
  key: '/berth/deletion-mark',
  target: 'version',
  is: '<',
  version: Number.MAX_SAFE_INTEGER,
} as const satisfies Compare;

export function withDeletionMark(request: TxnRequest): TxnRequest {
  return request.isDeletion === true ? { ...request, compare: [...request.compare, deletionMark] } : request;
}

/** Whether a command is needed to free space: a deletion, a compaction, or the session that a restarted server needs for either. */
export function isNeededToFreeSpace(payload: Uint8Array): boolean {
  const command = unlessDamaged(() => decodeCommand(payload));
  if (command?.kind === 'txn') return command.request.compare.at(-1)?.key === deletionMark.key;
  return command?.kind === 'compact' || command?.kind === 'open-session';
}
