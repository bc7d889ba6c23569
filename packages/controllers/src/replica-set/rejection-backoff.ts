import { backoffDelay, type Pod, type Stored } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import type { Now } from '../controller.ts';
import { remainingDelayMs } from '../stored-time.ts';

const initialBackoffMs = 1_000;
const maxBackoffMs = 300_000;

/**
 * The backoff before missing pods are created again after nodes rejected them, or 0. It doubles each time all of them
 * are rejected. Without it, one mistake would produce thousands of failed pods.
 */
export function rejectionBackoffMs(pods: readonly Stored<Pod>[], missing: number, now: Now): number {
  const rejected = pods.filter(isRejected);
  const rounds = Math.floor(rejected.length / Math.max(1, missing));
  if (rounds === 0) return 0;
  const lastMs = Math.max(...rejected.map(({ metadata }) => parseTime(metadata.creationTimestamp) ?? 0));
  return remainingDelayMs(lastMs, backoffDelay(rounds - 1, initialBackoffMs, maxBackoffMs), now);
}

/** The node gave a reason for the failure, and no container ever ran. */
function isRejected({ status }: Stored<Pod>): boolean {
  if (status?.phase !== 'Failed' || status.reason === undefined) return false;
  return (status.containerStatuses ?? []).every(
    ({ state }) => state?.running === undefined && state?.terminated === undefined,
  );
}
