import { type Known, known, type UnknownCause } from '../model/known.ts';
import { ApiError, messageOf } from './api-request.ts';

const causes: Readonly<Record<number, UnknownCause>> = { 403: 'forbidden', 410: 'expired' };

/** What is known after a read has failed. An outage keeps the earlier value as a stale one, and a refusal drops it. */
export function afterFailure<T>(error: unknown, before?: Known<T>): Known<T> {
  const message = messageOf(error);
  const httpCode = error instanceof ApiError ? error.code : 0;
  const isRefused = httpCode >= 400 && httpCode < 500 && httpCode !== 429;
  if (before?.state === 'known' && !isRefused) return known(before.value, message);
  return { state: 'unknown', cause: causes[httpCode] ?? 'failed', message, httpCode };
}
