import { resources } from '@berth/api';
import type { Controller, Plan } from './controller.ts';
import { objectKey } from './object-key.ts';
import type { ControllerSettings } from './settings.ts';
import { oldestObjects, remainingDelayMs } from './stored-time.ts';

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
      const events = view.of(resources.events);
      const expiredTimes: string[] = [];
      let next = idleMs;
      for (const time of events.groups('time').keys()) {
        const remainingMs = remainingDelayMs(Number(time), settings.eventLifetimeMs, now);
        if (remainingMs === 0) expiredTimes.push(time);
        else next = Math.min(next, remainingMs);
      }
      const expired = oldestObjects(events, expiredTimes, batch + 1);
      return {
        writes: expired.slice(0, batch).map((event) => ({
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
