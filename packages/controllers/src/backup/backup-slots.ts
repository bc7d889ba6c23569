import { resources } from '@berth/api';
import type { Backup } from '@berth/api/backup';
import { parseTime } from '@berth/api/basics';
import type { Now, View } from '../controller.ts';
import { remainingDelayMs } from '../stored-time.ts';

/** Further namespaces wait. */
const parallelNamespaces = 3;
/** A namespace that takes longer no longer counts against that limit, so that its hooks do not delay the others. */
const slowAfterMs = 30_000;
/** This limit includes the slow ones. */
const parallelNamespacesMax = 16;

/** How many namespaces may begin, given the start times of those in progress. */
export function freeSlots(startTimes: readonly (string | undefined)[], now: Now): number {
  const recent = startTimes.filter((time) => remainingDelayMs(parseTime(time ?? '') ?? 0, slowAfterMs, now) > 0);
  return Math.max(0, Math.min(parallelNamespaces - recent.length, parallelNamespacesMax - startTimes.length));
}

/**
 * Each target has its own queues and slots, so that one that hangs delays no other. Targets that do not exist share
 * theirs, because a team could invent any number of them.
 */
export function targetQueueOf(view: Pick<View, 'of'>, { spec }: Backup): string {
  return view.of(resources.backupTargets).get(spec.target) === undefined ? '' : spec.target;
}
