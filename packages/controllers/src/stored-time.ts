import type { ApiObject, Stored } from '@berth/api';
import type { KindView, Now } from './controller.ts';

/** A stored time that is further ahead than this was written by a wrong clock. */
const clockSkewMaxMs = 300_000;

export function isInFuture(wallMs: number, now: Now): boolean {
  return wallMs > now.wallMs + clockSkewMaxMs;
}

/** What is left of a delay that began at a stored time. A delay that began in the future is over, or it would last as long as the clock was ahead. */
export function remainingDelayMs(sinceWallMs: number, delayMs: number, now: Now): number {
  return isInFuture(sinceWallMs, now) ? 0 : Math.max(0, sinceWallMs + delayMs - now.wallMs);
}

/** The first `count` objects with these values of the index `time`. Without `compare`, those of one value are in the order of their keys. */
export function oldestObjects<T extends ApiObject>(
  objects: KindView<T>,
  times: Iterable<string>,
  count: number,
  compare?: (left: Stored<T>, right: Stored<T>) => number,
): readonly Stored<T>[] {
  const found: Stored<T>[] = [];
  for (const time of Float64Array.from(times, Number).sort()) {
    if (found.length >= count) break;
    const group = objects.by('time', String(time));
    found.push(...(compare === undefined ? group : group.toSorted(compare)).slice(0, count - found.length));
  }
  return found;
}
