import { ApiError, backoffDelay } from '@berth/api';
import { statusReasons } from '@berth/api/basics';
import type { Timers } from '@berth/world';

const firstPauseMs = 100;
const longestPauseMs = 5_000;

/** Whether a retry may succeed. An error that is not an `ApiError` is a bug and is not retried. */
export function mayRetry(error: unknown): boolean {
  return error instanceof ApiError && (error.reason === 'Conflict' || statusReasons[error.reason].retry);
}

/** 100 ms, doubling to 5 s. `attempt` counts from 0. Rejects when the signal is aborted. */
export function retryPause(timers: Timers, attempt: number, signal: AbortSignal): Promise<void> {
  return timers.sleep(backoffDelay(attempt, firstPauseMs, longestPauseMs), signal);
}
