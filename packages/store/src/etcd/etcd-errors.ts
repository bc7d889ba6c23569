import { type ServiceError, status } from '@grpc/grpc-js';
import { StoreError, type StoreErrorCode } from '../store-error.ts';

const leaderless = /no leader/;

/** etcd's errors can be distinguished only by their text. The first match wins. */
const byText: readonly (readonly [pattern: RegExp, code: StoreErrorCode])[] = [
  [/has been compacted/, 'compacted'],
  [/is a future revision/, 'future-revision'],
  [/duplicate key|key is not provided/, 'invalid'],
  [/request is too large|too many operations|larger than max/, 'too-large'],
  [/database space exceeded/, 'disk-full'],
  [/too many requests/, 'busy'],
  [leaderless, 'unavailable'],
  [/not capable|raft proposal dropped|not supported for learner/, 'unavailable'],
];

/** A request that surely never left this process. */
const neverSent =
  /ECONNREFUSED|ENOTFOUND|No connection established|Name resolution failed|not connected|closed before call started/;

/** A read can always be retried. A write without a response may have been applied. */
export function storeErrorOf(error: unknown, what: 'read' | 'write'): StoreError {
  if (error instanceof StoreError) return error;
  const { code, details } = error as ServiceError;
  const text = details ?? String(error);
  const options = { cause: error };
  for (const [pattern, known] of byText) if (pattern.test(text)) return new StoreError(known, `etcd: ${text}`, options);
  if (code === status.CANCELLED) return new StoreError('closed', 'the store is shutting down', options);
  if (what === 'read' || neverSent.test(text)) return new StoreError('unavailable', `etcd: ${text}`, options);
  return new StoreError('timeout', `etcd: ${text}; the write may still be applied`, options);
}

/** The member responds but knows no leader: it is partitioned, or an election is in progress. */
export function isLeaderless(error: unknown): boolean {
  return leaderless.test((error as ServiceError).details ?? '');
}
