import { resources } from '@berth/api';
import type { AnyObject, Controller, Plan } from './controller.ts';
import { objectKey } from './object-key.ts';
import type { ControllerSettings } from './settings.ts';
import { oldestObjects, remainingDelayMs } from './stored-time.ts';
import { expiredTimelineEvents } from './timeline-expiry.ts';

const allEvents = '*events';
const timelines = '*timelines';

/**
 * The number of deletions in one plan, and the pause between full plans. Expiry must not starve the writes of users.
 */
const batch = 100;
const batchPauseMs = 200;

/** The longest interval between two checks. */
const idleMs = 60_000;

/** Deletes events an hour after they last happened, and those of timelines after a week. */
export function eventExpiryController(settings: Pick<ControllerSettings, 'eventLifetimeMs'>): Controller {
  return {
    name: 'event-expiry',
    watches: [],
    initialKeys: [allEvents, timelines],
    reconcile(view, key, now): Plan {
      if (key === timelines) return deletions(expiredTimelineEvents(view, now), idleMs);
      const events = view.of(resources.events);
      const expiredTimes: string[] = [];
      let next = idleMs;
      for (const time of events.groups('time').keys()) {
        const remainingMs = remainingDelayMs(Number(time), settings.eventLifetimeMs, now);
        if (remainingMs === 0) expiredTimes.push(time);
        else next = Math.min(next, remainingMs);
      }
      return deletions(oldestObjects(events, expiredTimes, batch + 1), Math.max(next, 1_000));
    },
  };
}

function deletions(expired: readonly AnyObject[], nextMs: number): Plan {
  return {
    writes: expired.slice(0, batch).map((event) => ({
      kind: 'delete',
      resource: 'events',
      key: objectKey(event),
      uid: event.metadata.uid,
      resourceVersion: event.metadata.resourceVersion,
    })),
    requeueAfterMs: expired.length > batch ? batchPauseMs : nextMs,
  };
}
