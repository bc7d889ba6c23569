import { type Event, resources, type Stored } from '@berth/api';
import { recordedFact, timelineEventsMax, timelineRetentionMs } from '@berth/api/timeline';
import type { Now, View } from './controller.ts';
import { isDeleting } from './ownership.ts';
import { remainingDelayMs } from './stored-time.ts';

interface Entry {
  readonly event: Stored<Event>;
  readonly lastMs: number;
  /** Its stack, reason and service. */
  readonly group: string;
}

/** The Events of timelines that are older than a week, or beyond the limit of their namespace. */
export function expiredTimelineEvents(view: View, now: Now): readonly Stored<Event>[] {
  const events = view.of(resources.events);
  const entries = [...events.groups('timeline').keys()]
    .flatMap((namespace) => events.by('timeline', namespace))
    .flatMap((event): Entry | readonly [] => {
      const fact = isDeleting(event) ? undefined : recordedFact(event);
      return fact ? { event, lastMs: fact.lastMs, group: `${fact.stack} ${fact.reason} ${fact.service}` } : [];
    });
  const { expired = [], recent = [] } = Object.groupBy(entries, ({ lastMs }) =>
    remainingDelayMs(lastMs, timelineRetentionMs, now) === 0 ? 'expired' : 'recent',
  );
  const namespaces = Map.groupBy(recent, ({ event }) => event.metadata.namespace);
  return [...expired, ...namespaces.values().flatMap(surplusOf)].map(({ event }) => event);
}

/** Each group keeps its latest entries, so a service that keeps crashing displaces only its own. */
function surplusOf(entries: readonly Entry[]): readonly Entry[] {
  if (entries.length <= timelineEventsMax) return [];
  const latestFirst = entries.toSorted((a, b) => b.lastMs - a.lastMs);
  return [...Map.groupBy(latestFirst, ({ group }) => group).values()]
    .flatMap((group) => group.map((entry, rank) => ({ entry, rank })))
    .toSorted((a, b) => a.rank - b.rank || b.entry.lastMs - a.entry.lastMs)
    .slice(timelineEventsMax)
    .map(({ entry }) => entry);
}
