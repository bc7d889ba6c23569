import { type Event, parseTime, resources, type Stored } from '@berth/api';
import type { Controller, Plan } from './controller.ts';
import { objectKey } from './object-key.ts';
import type { ControllerSettings } from './settings.ts';
import { remainingDelayMs } from './stored-time.ts';

const allEvents = '*events';

/**
 * The number of deletions in one plan, and the pause between full plans. Expiry must not starve the writes of users.
 */
const batch = 100;
const batchPauseMs = 200;

/** The longest interval between two checks. */
const idleMs = 60_000;

/** Deletes events an hour after they last happened. */
export function eventExpiryController(settings: Pick<ControllerSettings, 'eventLifetimeMs'>): Controller {
  return {
    name: 'event-expiry',
    watches: [],
    initialKeys: [allEvents],
    reconcile(view, _key, now): Plan {
      const dated = view
        .of(resources.events)
        .list()
        .map((event) => ({ event, remainingMs: remainingDelayMs(lastSeenMs(event), settings.eventLifetimeMs, now) }));
      const expired = dated.filter(({ remainingMs }) => remainingMs <= 0);
      const next = dated.reduce(
        (least, { remainingMs }) => (remainingMs > 0 ? Math.min(least, remainingMs) : least),
        idleMs,
      );
      return {
        writes: expired.slice(0, batch).map(({ event }) => ({
          kind: 'delete',
          resource: 'events',
          key: objectKey(event),
          uid: event.metadata.uid,
          resourceVersion: event.metadata.resourceVersion,
        })),
        requeueAfterMs: expired.length > batch ? batchPauseMs : Math.max(next, 1_000),
      };
    },
  };
}

function lastSeenMs({ series, lastTimestamp, eventTime, metadata }: Stored<Event>): number {
  for (const text of [series?.lastObservedTime, lastTimestamp, eventTime, metadata.creationTimestamp]) {
    const time = parseTime(text ?? '');
    if (time !== undefined) return time;
  }
  return 0;
}
